namespace Quorate.Doors.Audit;

/// <summary>What a door awaits before it reports the success of a change. The default needs no wait.</summary>
/// <param name="stored">True once this line and all earlier ones are on the disk, or false at a failure.</param>
/// <param name="clock">Limits the wait.</param>
internal readonly struct AuditReceipt(Task<bool>? stored, TimeProvider? clock)
{
    /// <summary>The error that replaces a success, in protocols that can return one.</summary>
    public const string Failure = "The request has run, but the member cannot write its audit log, and so confirms no "
        + "audited change. See the event audit-log-failed in its log.";

    /// <summary>How long a request waits for a destination that hangs.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Stands for a line that has found no room.</summary>
    public static AuditReceipt Dropped => new(Task.FromResult(false), clock: null);

    /// <summary>True if the reply depends on <see cref="WaitAsync"/>.</summary>
    public bool IsDue => stored is not null;

    /// <summary>Returns a receipt for this line and a later one.</summary>
    public AuditReceipt And(AuditReceipt later) => !later.IsDue || (IsDue && clock is null) ? this : later;

    /// <summary>Returns false if the line is not stored. The client must then see no success.</summary>
    public ValueTask<bool> WaitAsync() => stored is null || clock is null ? new(!IsDue) : LimitAsync(stored, clock);

    private static async ValueTask<bool> LimitAsync(Task<bool> line, TimeProvider time)
    {
        try { return await line.WaitAsync(Timeout, time).ConfigureAwait(false); }
        catch (TimeoutException) { return false; }
    }
}
