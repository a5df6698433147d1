using System.Diagnostics;

namespace Quorate.Doors.Metrics;

/// <summary>How a request ended, in words that all doors share.</summary>
public enum CallOutcome
{
    /// <summary>As was asked for.</summary>
    Ok,

    /// <summary>The request is wrong, or fits neither the data nor what its user may do.</summary>
    Refused,

    /// <summary>The node could not serve it then: no leader, no room, no answer in time. A write may have happened.</summary>
    Unavailable,

    /// <summary>The client did not wait for the end. A write may have happened.</summary>
    Canceled,

    /// <summary>A bug of ours, or damaged files.</summary>
    Failed,
}

/// <summary>
/// Counts the requests of one kind, and how long they take, for <c>quorate_requests_total</c> and <c>quorate_request_duration_seconds</c>, and for the dashboard. Any thread; a
/// request costs two looks at the clock and three additions: a half of a percent of a put.
/// </summary>
public class CallMeter
{
    private static readonly long[] BoundTicks = [.. Bounds.ToArray().Select(static seconds => (long)(seconds * TimeSpan.TicksPerSecond))];

    private readonly long[] _ended; // By the door's own number of an ending.
    private long[]? _times; // Most kinds are never asked for.
    private long _elapsed;

    /// <param name="call">What the door's clients call it: <c>GET</c>.</param>
    public CallMeter(string call)
        : this(call, Outcomes.Length)
    {
    }

    /// <summary>Creates one that tells more endings apart than all doors share.</summary>
    /// <param name="call">As above.</param>
    /// <param name="endings">How many there are.</param>
    protected CallMeter(string call, int endings)
    {
        Call = call;
        _ended = new long[endings];
    }

    /// <summary>All outcomes.</summary>
    public static ReadOnlySpan<CallOutcome> Outcomes => [CallOutcome.Ok, CallOutcome.Refused, CallOutcome.Unavailable, CallOutcome.Canceled, CallOutcome.Failed];

    /// <summary>Bounds of the times measured, in seconds: from 5 ms on those of Prometheus' own client libraries.</summary>
    public static ReadOnlySpan<double> Bounds => [.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10];

    /// <summary>What the door's clients call it.</summary>
    public string Call { get; }

    /// <summary>Times by bucket, and their sum in seconds, for metrics.</summary>
    public (long[] Counts, double Sum) Times => (Latencies, TimeSpan.FromTicks(Volatile.Read(ref _elapsed)).TotalSeconds);

    /// <summary>How many requests took how long, by bucket.</summary>
    public long[] Latencies => _times is { } times ? [.. times] : new long[Bounds.Length + 1];

    /// <summary>Requests that ended.</summary>
    public long Total
    {
        get
        {
            long sum = 0;
            for (int i = 0; i < _ended.Length; i++) { sum += Ended(i); }
            return sum;
        }
    }

    /// <summary>True if such a request waits for what others do, so that its time says nothing of the server: a lock, a stream.</summary>
    public virtual bool Waits => false;

    /// <summary>True if such a request is there to change something.</summary>
    public virtual bool Writes => false;

    /// <summary>Requests that ended so.</summary>
    public virtual long Count(CallOutcome outcome) => Ended((int)outcome);

    /// <summary>A request begins.</summary>
    /// <returns>To be given back when it ends.</returns>
    public static long Begin() => Stopwatch.GetTimestamp();

    /// <summary>A request has ended.</summary>
    /// <returns>How long it took.</returns>
    public TimeSpan End(CallOutcome outcome, long begun) => End((int)outcome, begun);

    /// <summary>Requests that had the door's ending of this number.</summary>
    protected long Ended(int ending) => Volatile.Read(ref _ended[ending]);

    /// <summary>A request has ended.</summary>
    protected TimeSpan End(int ending, long begun)
    {
        TimeSpan elapsed = Stopwatch.GetElapsedTime(begun);
        Note(ending, elapsed);
        return elapsed;
    }

    /// <summary>A request has ended that took so long, or several that did each.</summary>
    protected void Note(int ending, TimeSpan elapsed, int requests = 1)
    {
        Interlocked.Add(ref _ended[ending], requests);
        int bucket = 0;
        while (bucket < BoundTicks.Length && elapsed.Ticks > BoundTicks[bucket]) { bucket++; }
        long[] times = _times ?? Interlocked.CompareExchange(ref _times, new long[BoundTicks.Length + 1], null) ?? _times;
        Interlocked.Add(ref times[bucket], requests);
        Interlocked.Add(ref _elapsed, elapsed.Ticks * requests);
    }
}

/// <summary>What a door has counted of the requests to one keyspace.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="Calls">One of each kind.</param>
public sealed record KeyspaceCalls(string Keyspace, IEnumerable<CallMeter> Calls);
