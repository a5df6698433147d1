namespace Quorate.Core;

/// <summary>Deletes a bounded number of expired rows. It must do the same on every replica.</summary>
/// <param name="position">Empty at the start of a pass, and otherwise the result of an earlier step.</param>
/// <param name="clock">The shard's clock.</param>
/// <param name="store">The shard's state.</param>
/// <returns>The position of the next step; empty if the pass is complete.</returns>
public delegate byte[] CleanupStep(ReadOnlySpan<byte> position, long clock, IStoreWriter store);

/// <summary>
/// Frees one sort of expired rows, even if no client writes. Unlike a deadline, it may be late, and the shard sleeps
/// until it is due. Its properties only tell a leader what to propose, so they may differ between replicas.
/// </summary>
/// <param name="interval">The minimum number of milliseconds between two passes.</param>
/// <param name="step">Deletes rows, and calls <see cref="Expect"/> for those that it keeps.</param>
public sealed class Cleanup(long interval, CleanupStep step)
{
    /// <summary>The minimum number of milliseconds between two passes.</summary>
    public long Interval => interval;

    /// <summary>When the next row expires by the shard's clock, or earlier; null if none will.</summary>
    public long? Due { get; private set; }

    /// <summary>Where the current pass continues; empty between passes.</summary>
    public ReadOnlyMemory<byte> Position { get; private set; }

    /// <summary>Starts again with a state whose first row expires at this time, or later.</summary>
    public void Open(long? due) => (Due, Position) = (due, default);

    /// <summary>Notes that a row expires at this time.</summary>
    public void Expect(long due) => Due = Math.Min(Due ?? due, due);

    /// <summary>Applies a step that a leader has proposed.</summary>
    public void Apply(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        // Only a pass without a gap sees all rows.
        if (position.IsEmpty) { Due = null; }
        else if (!position.SequenceEqual(Position.Span)) { Expect(clock); }
        Position = step(position, clock, store);
    }
}
