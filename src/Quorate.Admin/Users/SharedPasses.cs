namespace Quorate.Admin;

/// <summary>Runs one pass at a time, for all requests that arrived before it began. Any thread.</summary>
/// <param name="run">Runs a pass, given how long to wait for a keyspace's mark. It must end by itself.</param>
internal sealed class SharedPasses(Func<TimeSpan, ValueTask<SpreadPass>> run)
{
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;
    private Task<SpreadPass>? _next;
    private TimeSpan _timeout;

    /// <summary>Returns a pass that begins after this call. It uses the longest timeout of its requests.</summary>
    public Task<SpreadPass> JoinAsync(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (_next is null) { _last = _next = RunAfterAsync(_last); }
            if (timeout > _timeout) { _timeout = timeout; }
            return _next;
        }
    }

    private async Task<SpreadPass> RunAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        TimeSpan timeout;
        lock (_gate) { (timeout, _timeout, _next) = (_timeout, TimeSpan.Zero, null); }
        return await run(timeout).ConfigureAwait(false);
    }
}
