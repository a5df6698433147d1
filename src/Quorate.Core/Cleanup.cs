namespace Quorate.Core;

/// <summary>Deletes a bounded number of expired rows. It must be deterministic across replicas.</summary>
/// <param name="position">
/// Empty at the start of a pass, and otherwise the position that an earlier step returned.
/// </param>
/// <param name="clock">The shard's monotonic clock; see <see cref="CommittedCommand.Clock"/>.</param>
/// <param name="store">The shard's state.</param>
/// <returns>The position of the next step; empty if the pass is complete.</returns>
public delegate byte[] CleanupStep(ReadOnlySpan<byte> position, long clock, IStoreWriter store);

/// <summary>
/// A background task that deletes expired rows of one type, even if no client writes. It scans the rows in a pass of
/// several steps, and the leader proposes each step as a log entry. Unlike a timer
/// (<see cref="IStateMachine.NextDeadline"/>), a cleanup may run late, so an idle shard does not have to keep ticking
/// while it waits for a cleanup. The properties of this class only tell the leader what to propose. They are not
/// replicated state, and may differ between replicas.
/// </summary>
/// <param name="interval">The minimum number of milliseconds between two passes.</param>
/// <param name="step">
/// Deletes expired rows, and calls <see cref="RecordExpiry"/> for each row that expires later.
/// </param>
public sealed class Cleanup(long interval, CleanupStep step)
{
    /// <summary>The minimum number of milliseconds between two passes.</summary>
    public long Interval => interval;

    /// <summary>A lower bound on the next expiry time, by the shard's clock. Null if no row will expire.</summary>
    public long? NextExpiry { get; private set; }

    /// <summary>The position at which the current pass continues. Empty between passes.</summary>
    public ReadOnlyMemory<byte> Position { get; private set; }

    /// <summary>
    /// Resets the cleanup after the state machine is opened. No row expires before <paramref name="expiry"/>; null
    /// means that no row will expire.
    /// </summary>
    public void Reset(long? expiry) => (NextExpiry, Position) = (expiry, default);

    /// <summary>Records that a row expires at the given time.</summary>
    public void RecordExpiry(long expiry) => NextExpiry = Math.Min(NextExpiry ?? expiry, expiry);

    /// <summary>Applies a step that a leader has proposed.</summary>
    public void Apply(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        // A new pass recomputes NextExpiry from the rows that it keeps. If a step does not continue where the previous
        // step ended, the pass may have missed rows, so another pass is due immediately.
        if (position.IsEmpty) { NextExpiry = null; }
        else if (!position.SequenceEqual(Position.Span)) { RecordExpiry(clock); }
        Position = step(position, clock, store);
    }
}
