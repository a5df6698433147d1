namespace Quorate.Doors.Limits;

/// <summary>What the clients of a keyspace have used on this member, with or without limits. Thread-safe.</summary>
internal sealed class KeyspaceUsage
{
    private readonly long[] _throttled = new long[3];
    private readonly long[] _throttledTicks = new long[3];
    private int _connections;
    private long _requests;
    private long _received;
    private long _sent;

    /// <summary>The connections that are open.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The requests that the limits apply to.</summary>
    public long Requests => Volatile.Read(ref _requests);

    /// <summary>The bytes from clients.</summary>
    public long ReceivedBytes => Volatile.Read(ref _received);

    /// <summary>The bytes to clients.</summary>
    public long SentBytes => Volatile.Read(ref _sent);

    /// <summary>Returns how many connections were refused, or how many requests and transfers had to wait.</summary>
    public long Throttled(ThrottleReason reason) => Volatile.Read(ref _throttled[(int)reason]);

    /// <summary>Returns the sum of the waits that have ended.</summary>
    public TimeSpan ThrottledTime(ThrottleReason reason) => new(Volatile.Read(ref _throttledTicks[(int)reason]));

    /// <summary>Counts connections that have begun or ended, and returns how many are open.</summary>
    public int AddConnections(int change) => Interlocked.Add(ref _connections, change);

    /// <summary>Counts requests and bytes.</summary>
    public void Add(int requests, long received, long sent)
    {
        if (requests != 0) { Interlocked.Add(ref _requests, requests); }
        if (received != 0) { Interlocked.Add(ref _received, received); }
        if (sent != 0) { Interlocked.Add(ref _sent, sent); }
    }

    /// <summary>Counts a refused connection, or a wait that begins.</summary>
    public void AddThrottled(ThrottleReason reason) => Interlocked.Increment(ref _throttled[(int)reason]);

    /// <summary>Counts the time of a wait that has ended.</summary>
    public void AddThrottledTime(ThrottleReason reason, TimeSpan time) =>
        Interlocked.Add(ref _throttledTicks[(int)reason], time.Ticks);
}
