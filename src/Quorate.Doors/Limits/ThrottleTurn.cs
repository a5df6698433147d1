namespace Quorate.Doors.Limits;

/// <summary>The limit that has delayed or refused a client.</summary>
internal enum ThrottleReason
{
    /// <summary>The number of connections.</summary>
    Connections,

    /// <summary>The requests per second.</summary>
    Requests,

    /// <summary>The bytes per second.</summary>
    Bytes,
}

/// <summary>A place in the queues of a <see cref="KeyspaceThrottle"/>. The default value need not wait.</summary>
/// <param name="Reason">The limit that it waits for; null if it need not wait.</param>
/// <param name="Since">The timestamp at which it began to wait.</param>
/// <param name="Places">Its places in the two buckets.</param>
/// <param name="Tokens">What it has taken from them.</param>
internal readonly record struct ThrottleTurn(
    ThrottleReason? Reason, long Since, (double Requests, double Bytes) Places, (int Requests, long Bytes) Tokens)
{
    /// <summary>True if the door must wait for it.</summary>
    public bool MustWait => Reason is not null;
}
