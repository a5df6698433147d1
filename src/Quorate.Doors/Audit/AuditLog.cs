using System.Collections.Immutable;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>
/// Decides which events get a line of the audit log. Thread-safe.
/// </summary>
/// <remarks>
/// Any client can cause logins and refusals at will. Their repeats within a minute are therefore counted in one line,
/// and each of the two has its own limit. A flood of them cannot displace a change, or a login that succeeded.
/// </remarks>
internal sealed class AuditLog : IAsyncDisposable
{
    /// <summary>The number of different logins, and of different refusals, that get a line in one window.</summary>
    public const int MaxDistinct = 2000;

    /// <summary>The error for a request that the log <see cref="Refuses"/>.</summary>
    public const string Refusal = "The member cannot write its audit log, so it has not run this request. Use another "
        + "member, or repair the destination of --audit-log.";

    /// <summary>The time within which repeats are counted.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private const int MaxDistinctLength = 512 * MaxDistinct;

    private readonly Lock _gate = new();
    private readonly Repeats _logins = new(isUrgent: true);
    private readonly Repeats _failedLogins = new(isUrgent: false);
    private readonly Repeats _refusals = new(isUrgent: false);
    private readonly Repeats _withoutDetails = new(isUrgent: false);
    private readonly INodeLog _log;
    private readonly ulong _member;
    private readonly TimeProvider _clock;
    private readonly ITimer? _timer;
    private readonly AuditWriter? _writer;
    private long _dropped;
    private long _reportedDropped;

    /// <param name="append">Writes whole lines to the destination; null turns the log off.</param>
    /// <param name="member">The id of this member.</param>
    /// <param name="log">Gets a line if the destination fails.</param>
    /// <param name="clock">Gives the time of the lines.</param>
    public AuditLog(AppendLines? append, ulong member, INodeLog log, TimeProvider clock)
    {
        (_member, _log, _clock) = (member, log, clock);
        if (append is null) { return; }
        _writer = new(append, log, clock);
        _timer = clock.CreateTimer(_ => EndWindow(), null, Window, Window);
    }

    /// <summary>Records nothing.</summary>
    public static AuditLog None { get; } = new(null, 0, NoLog.Instance, MemberClock.Real);

    /// <summary>False if events are discarded, so that callers need not build them.</summary>
    public bool IsOn => _timer is not null;

    /// <summary>The number of events that were lost to a limit or to a failure of the destination.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>True while the destination fails or hangs, so that recorded changes are refused.</summary>
    public bool IsFailing => _writer is { IsFailing: true };

    /// <summary>The keyspaces whose reads and writes are recorded. An asterisk stands for all.</summary>
    public ImmutableArray<string> DataKeyspaces { get; init; } = [];

    /// <summary>True if the reads and writes of a keyspace are recorded.</summary>
    public bool RecordsData(string keyspace) =>
        !DataKeyspaces.IsEmpty && (DataKeyspaces.Contains(keyspace) || DataKeyspaces.Contains("*"));

    /// <summary>True if a request gets a line. A door asks this before it builds the event.</summary>
    public bool Wants(AuditClass sort, string keyspace, AuditOutcome outcome = AuditOutcome.Ok) => IsOn
        && (sort == AuditClass.Admin || outcome == AuditOutcome.Denied
            || (sort != AuditClass.Session && RecordsData(keyspace)));

    /// <summary>True if a request must get <see cref="Refusal"/>. A door asks this before the request runs.</summary>
    public bool Refuses(AuditClass sort, string keyspace) =>
        IsFailing && (sort == AuditClass.Admin || (sort == AuditClass.Write && RecordsData(keyspace)));

    /// <summary>Returns the member's health problem while the log fails.</summary>
    public IEnumerable<HealthProblem> Problems() => IsFailing
        ? [new(HealthProblem.AuditLog, "the audit log cannot be written, so the changes that it records are refused")]
        : [];

    /// <summary>Records a login, or an event that the log <see cref="Wants"/>.</summary>
    /// <returns>What the reply to a change must wait for.</returns>
    public AuditReceipt Write(AuditEvent audited)
    {
        bool isLogin = audited.Name == AuditEvent.Login;
        if (!(isLogin ? IsOn : Wants(audited.Class, audited.Keyspace, audited.Outcome))) { return default; }
        string body = AuditLine.Body(audited);
        bool isAdmin = audited.Class == AuditClass.Admin;
        Repeats? repeats = isLogin ? (audited.Outcome == AuditOutcome.Ok ? _logins : _failedLogins)
            : audited.MayBePartial ? null
            : audited.Outcome == AuditOutcome.Denied || (isAdmin && audited.Outcome == AuditOutcome.Failed) ? _refusals
            : null;
        lock (_gate)
        {
            if (repeats is null) { return Enqueue(body, 1, isAdmin, isAdmin || audited.Class == AuditClass.Write); }
            if (!TryCount(repeats, body)
                && (isLogin || !TryCount(_withoutDetails, AuditLine.Body(audited, hasDetails: false))))
            {
                Interlocked.Increment(ref _dropped);
            }

            return default;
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
        long lost = await _writer!.CloseAsync().ConfigureAwait(false) + Dropped - _reportedDropped;
        if (lost == 0) { return; }
        _log.Write(
            LogSeverity.Error, "audit-log-failed",
            new("reason", "the member stops before the destination has taken all events"), new("events", lost));
    }

    private void EndWindow()
    {
        lock (_gate)
        {
            foreach (Repeats repeats in (Repeats[])[_logins, _failedLogins, _refusals, _withoutDetails])
            {
                foreach ((string body, long count) in repeats.Counts)
                {
                    if (count > 0) { Enqueue(body, count, repeats.IsUrgent, isChange: false); }
                }

                repeats.Counts.Clear();
                repeats.Length = 0;
            }

            long missing = Dropped - _reportedDropped;
            if (missing > 0 && TryEnqueue("""{"event":"events-dropped"}""", missing, isUrgent: true) is not null)
            {
                _reportedDropped += missing;
            }
        }
    }

    private bool TryCount(Repeats repeats, string body)
    {
        if (repeats.Counts.TryGetValue(body, out long count))
        {
            repeats.Counts[body] = count + 1;
            return true;
        }

        if (repeats.Counts.Count >= MaxDistinct || repeats.Length >= MaxDistinctLength) { return false; }
        repeats.Counts[body] = TryEnqueue(body, 1, repeats.IsUrgent) is null ? 1 : 0;
        repeats.Length += body.Length;
        return true;
    }

    private AuditReceipt Enqueue(string body, long count, bool isUrgent, bool isChange)
    {
        if (TryEnqueue(body, count, isUrgent, isChange) is { } receipt) { return receipt; }
        Interlocked.Add(ref _dropped, count);
        return default;
    }

    private AuditReceipt? TryEnqueue(string body, long count, bool isUrgent, bool isChange = false) =>
        _writer!.TryAdd(AuditLine.Complete(body, _clock.GetUtcNow(), _member, count), count, isUrgent, isChange);

    // The different events of a window, each with the number of its repeats that have no line yet.
    private sealed class Repeats(bool isUrgent)
    {
        public bool IsUrgent => isUrgent;

        public Dictionary<string, long> Counts { get; } = [];

        public int Length { get; set; }
    }
}
