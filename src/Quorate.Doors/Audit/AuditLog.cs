using System.Text;
using System.Threading.Channels;
using Quorate.Node;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>
/// Records who logged in and who changed the cluster, as JSON lines. A caller never waits for the destination.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Any client can cause logins and refusals at will. Their repeats within a minute are therefore counted in one line,
/// and each of the two has its own limit. A flood of them cannot displace a change, or a login that succeeded.
/// </remarks>
internal sealed class AuditLog : IAsyncDisposable
{
    /// <summary>The number of different logins, and of different refusals, that get a line in one window.</summary>
    public const int MaxDistinct = 2000;

    /// <summary>The time within which repeats are counted.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private const int MaxWaiting = 10 * MaxDistinct;
    private const int MaxBatchLength = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _logins = [];
    private readonly Dictionary<string, long> _failedLogins = [];
    private readonly Dictionary<string, long> _refusals = [];
    private readonly Channel<(string Text, long Count)> _lines = Channel.CreateBounded<(string, long)>(MaxWaiting);
    private readonly LineLimiter _limiter = new(Window);
    private readonly ulong _member;
    private readonly TimeProvider _clock;
    private readonly ITimer? _timer;
    private readonly Task _writing = Task.CompletedTask;
    private long _dropped;
    private long _reportedDropped;

    /// <param name="append">Writes whole lines to the destination; null turns the log off.</param>
    /// <param name="member">The id of this member.</param>
    /// <param name="log">Gets a line if the destination fails.</param>
    /// <param name="clock">Gives the time of the lines.</param>
    public AuditLog(Action<byte[]>? append, ulong member, INodeLog log, TimeProvider clock)
    {
        (_member, _clock) = (member, clock);
        if (append is null) { return; }
        _timer = clock.CreateTimer(_ => EndWindow(), null, Window, Window);
        _writing = Task.Run(() => WriteLinesAsync(append, log));
    }

    /// <summary>Records nothing.</summary>
    public static AuditLog None { get; } = new(null, 0, NoLog.Instance, MemberClock.Real);

    /// <summary>False if events are discarded, so that callers need not build them.</summary>
    public bool IsOn => _timer is not null;

    /// <summary>The number of events that were lost to a limit or to a failure of the destination.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Records an event.</summary>
    public void Write(AuditEvent audited)
    {
        if (!IsOn) { return; }
        string body = AuditLine.Body(audited);
        Dictionary<string, long>? repeats =
            audited.Name == AuditEvent.Login ? (audited.Outcome == AuditOutcome.Ok ? _logins : _failedLogins)
            : audited.Outcome is AuditOutcome.Denied or AuditOutcome.Failed ? _refusals
            : null;
        lock (_gate)
        {
            if (repeats is null) { Enqueue(body, 1); }
            else if (repeats.TryGetValue(body, out long count)) { repeats[body] = count + 1; }
            else if (repeats.Count >= MaxDistinct) { Interlocked.Increment(ref _dropped); }
            else
            {
                repeats[body] = 0;
                Enqueue(body, 1);
            }
        }
    }

    /// <summary>Awaits the check of a password. It records a failed login if the check is abandoned.</summary>
    public async ValueTask<T> WatchLoginAsync<T>(
        ValueTask<T> check, string protocol, string keyspace, string user, string from)
    {
        try { return await check.ConfigureAwait(false); }
        catch (OperationCanceledException)
        {
            Write(new(AuditEvent.Login, protocol, keyspace, user, from, AuditOutcome.Failed)
            {
                Reason = AuditEvent.Unfinished,
            });
            throw;
        }
    }

    /// <summary>Writes what is pending, and waits for at most two seconds.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_timer is null) { return; }
        await _timer.DisposeAsync().ConfigureAwait(false);
        EndWindow();
        _lines.Writer.TryComplete();
        await _writing.WaitAsync(TimeSpan.FromSeconds(2), _clock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void EndWindow()
    {
        lock (_gate)
        {
            foreach ((string body, long count) in _logins.Concat(_failedLogins).Concat(_refusals))
            {
                if (count > 0) { Enqueue(body, count); }
            }

            _logins.Clear();
            _failedLogins.Clear();
            _refusals.Clear();
            long dropped = Dropped;
            if (dropped > _reportedDropped) { Enqueue("""{"event":"events-dropped"}""", dropped - _reportedDropped); }
            _reportedDropped = dropped;
        }
    }

    private void Enqueue(string body, long count)
    {
        string line = AuditLine.Complete(body, _clock.GetUtcNow(), _member, count);
        if (!_lines.Writer.TryWrite((line, count))) { Interlocked.Add(ref _dropped, count); }
    }

    private async Task WriteLinesAsync(Action<byte[]> append, INodeLog log)
    {
        var batch = new StringBuilder();
        while (await _lines.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            long events = 0;
            while (batch.Length < MaxBatchLength && _lines.Reader.TryRead(out (string Text, long Count) line))
            {
                batch.Append(line.Text);
                events += line.Count;
            }

            try { append(Encoding.UTF8.GetBytes(batch.ToString())); }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
            {
                Interlocked.Add(ref _dropped, events);
                if (_limiter.MayWrite("", out _))
                {
                    log.Write(LogSeverity.Error, "audit-log-failed", new LogField("reason", e.Message));
                }
            }

            batch.Clear();
        }
    }
}
