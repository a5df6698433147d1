namespace Quorate.Redis.Door;

/// <summary>Runs work once at a time. All callers that arrive during a run share the next one. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="name">The name under which a failure is logged.</param>
/// <param name="work">Returns true if it has succeeded.</param>
internal sealed class SharedWork(RedisKeyspace keyspace, string name, Func<Task<bool>> work)
{
    private readonly Lock _gate = new();
    private readonly List<TaskCompletionSource<bool>> _waiting = []; // A simulated task may have only one awaiter.
    private bool _isRunning;

    /// <summary>Returns the result of a run that begins after this call.</summary>
    public Task<bool> RunAsync()
    {
        var result = new TaskCompletionSource<bool>(
            keyspace.Scheduler.HasThreads ? TaskCreationOptions.RunContinuationsAsynchronously : default);
        lock (_gate)
        {
            _waiting.Add(result);
            if (_isRunning) { return result.Task; }
            _isRunning = true;
        }

        _ = keyspace.Node.Supervisor.RunAsync(name, RunAllAsync);
        return result.Task;
    }

    private async Task RunAllAsync()
    {
        while (true)
        {
            TaskCompletionSource<bool>[] callers;
            lock (_gate)
            {
                callers = [.. _waiting];
                _waiting.Clear();
                _isRunning = callers.Length > 0;
            }

            if (callers.Length == 0) { return; }
            bool isDone = false;
            try { isDone = await work().ConfigureAwait(false); }
            finally { Array.ForEach(callers, caller => caller.SetResult(isDone)); }
        }
    }
}
