namespace Quorate.Core;

/// <summary>Deletes a bounded number of expired rows. It must do the same on every replica.</summary>
/// <param name="position">Empty at the start of a pass, and otherwise the result of an earlier step.</param>
/// <param name="clock">The shard's monotonic clock; see <see cref="CommittedCommand.Clock"/>.</param>
/// <param name="store">The shard's state.</param>
/// <returns>The position of the next step; empty if the pass is complete.</returns>
public delegate byte[] CleanupStep(ReadOnlySpan<byte> position, long clock, IStoreWriter store);

/// <summary>
/// A background task that deletes one type of expired rows, even if no client writes. It scans the rows in a pass of
/// several steps, each of which the leader proposes as a log entry. Unlike a timer
/// (<see cref="IStateMachine.NextDeadline"/>), a cleanup may run late, and an idle shard need not tick until it is due.
/// The properties of this class only tell the leader what to propose and are not replicated state, so they may differ
/// between replicas.
/// </summary>
/// <param name="interval">The minimum number of milliseconds between two passes.</param>
/// <param name="step">Deletes rows, and calls <see cref="RecordExpiry"/> for those that it keeps.</param>
public sealed class Cleanup(long interval, CleanupStep step)
{
    /// <summary>The minimum number of milliseconds between two passes.</summary>
    public long Interval => interval;

    /// <summary>A lower bound on the next expiry time, by the shard's clock. Null if no row will expire.</summary>
    public long? NextExpiry { get; private set; }

    /// <summary>Where the current pass continues; empty between passes.</summary>
    public ReadOnlyMemory<byte> Position { get; private set; }

    /// <summary>
    /// Resets the cleanup for a newly opened state, in which no row expires before <paramref name="expiry"/>.
    /// </summary>
    public void Reset(long? expiry) => (NextExpiry, Position) = (expiry, default);

    /// <summary>Records that a row expires at this time.</summary>
    public void RecordExpiry(long expiry) => NextExpiry = Math.Min(NextExpiry ?? expiry, expiry);

    /// <summary>Applies a step that a leader has proposed.</summary>
    public void Apply(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        // A new pass recomputes NextExpiry from the rows that it keeps. If a step does not continue where the last one
        // ended, the pass may have missed rows, so another pass is due at once.
        if (position.IsEmpty) { NextExpiry = null; }
        else if (!position.SequenceEqual(Position.Span)) { RecordExpiry(clock); }
        Position = step(position, clock, store);
    }
}
