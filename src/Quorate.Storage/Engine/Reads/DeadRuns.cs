namespace Quorate.Storage.Engine;

/// <summary>
/// A node of a treap of dead runs: disjoint key ranges in which every row is deleted. The treap is immutable, so a read
/// view keeps the version that matches its snapshot while the engine continues to write. Null is the empty tree.
/// </summary>
internal sealed class DeadRuns(KeyRange run, ulong priority, DeadRuns? left, DeadRuns? right)
{
    private const int NodeBytes = 128; // A node and the headers of its two keys.

    private readonly ulong _priority = priority;
    private readonly DeadRuns? _left = left;
    private readonly DeadRuns? _right = right;

    public KeyRange Run { get; } = run;

    /// <summary>The memory of the whole tree.</summary>
    public long Bytes { get; } = BytesOf(run) + (left?.Bytes ?? 0) + (right?.Bytes ?? 0);

    public static long BytesOf(KeyRange run) => (long)NodeBytes + run.Lower.Length + run.Upper.Length;

    /// <summary>Returns the run that contains the key. If there is none, returns null and the runs around it.</summary>
    public static DeadRuns? Find(DeadRuns? tree, ReadOnlySpan<byte> key, out DeadRuns? before, out DeadRuns? after)
    {
        (before, after) = (null, null);
        while (tree is not null)
        {
            if (key.SequenceCompareTo(tree.Run.Lower) < 0) { (after, tree) = (tree, tree._left); }
            else if (key.SequenceCompareTo(tree.Run.Upper) >= 0) { (before, tree) = (tree, tree._right); }
            else { break; }
        }

        return tree;
    }

    /// <summary>True if a run overlaps the range. An empty upper bound means no bound.</summary>
    public bool Overlaps(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        Find(this, lower, out _, out DeadRuns? after) is not null
        || (after is not null && (upper.IsEmpty || upper.SequenceCompareTo(after.Run.Lower) > 0));

    /// <summary>Adds a run, and merges it with the runs that it overlaps or touches.</summary>
    public static DeadRuns? With(DeadRuns? tree, KeyRange run, ulong priority)
    {
        if (run.Lower.AsSpan().SequenceCompareTo(run.Upper) >= 0) { return tree; }
        (DeadRuns? before, DeadRuns? met, DeadRuns? after) = Around(tree, run);
        if (met is not null)
        {
            (DeadRuns first, DeadRuns last) = (met, met);
            while (first._left is not null) { first = first._left; }
            while (last._right is not null) { last = last._right; }
            run = new(
                first.Run.Lower.AsSpan().SequenceCompareTo(run.Lower) < 0 ? first.Run.Lower : run.Lower,
                last.Run.Upper.AsSpan().SequenceCompareTo(run.Upper) > 0 ? last.Run.Upper : run.Upper);
        }

        return Join(Join(before, new(run, priority, null, null)), after);
    }

    /// <summary>Removes one of the tree's runs.</summary>
    public static DeadRuns? Without(DeadRuns tree, KeyRange run)
    {
        (DeadRuns? before, _, DeadRuns? after) = Around(tree, run);
        return Join(before, after);
    }

    private static (DeadRuns? Before, DeadRuns? Met, DeadRuns? EndOfRun) Around(DeadRuns? tree, KeyRange run)
    {
        (DeadRuns? before, DeadRuns? rest) = Split(tree, one => one.Upper.AsSpan().SequenceCompareTo(run.Lower) < 0);
        (DeadRuns? met, DeadRuns? after) = Split(rest, one => one.Lower.AsSpan().SequenceCompareTo(run.Upper) <= 0);
        return (before, met, after);
    }

    private static (DeadRuns? Left, DeadRuns? Right) Split(DeadRuns? tree, Func<KeyRange, bool> goesLeft)
    {
        if (tree is null) { return default; }
        bool isLeft = goesLeft(tree.Run);
        (DeadRuns? low, DeadRuns? high) = Split(isLeft ? tree._right : tree._left, goesLeft);
        return isLeft ? (tree.Above(tree._left, low), high) : (low, tree.Above(high, tree._right));
    }

    private static DeadRuns? Join(DeadRuns? low, DeadRuns? high) =>
        low is null || high is null ? low ?? high
        : low._priority > high._priority ? low.Above(low._left, Join(low._right, high))
        : high.Above(Join(low, high._left), high._right);

    private DeadRuns Above(DeadRuns? low, DeadRuns? high) =>
        low == _left && high == _right ? this : new(Run, _priority, low, high);
}

/// <summary>
/// An input of a <see cref="MergingCursor"/> that has no records, and presents the known deleted key ranges as range
/// tombstones, so that the other inputs seek past them.
/// </summary>
internal sealed class DeadRunCursor(DeadRuns runs) : SourceCursor
{
    private bool _isBetween; // The last key lay between these two runs, and the next key probably does too.
    private DeadRuns? _before;
    private DeadRuns? _after;

    public override bool IsValid => false;

    public override ReadOnlySpan<byte> Key => default;

    public override ReadOnlySpan<byte> Value => default;

    public override bool IsTombstone => false;

    public override bool HidesOlder => true;

    public override void SeekFirst()
    {
    }

    public override void SeekLast()
    {
    }

    public override void Seek(ReadOnlySpan<byte> key)
    {
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
    }

    public override void Next()
    {
    }

    public override void Previous()
    {
    }

    public override bool TrySkipRange(SourceCursor older, bool isForward)
    {
        ReadOnlySpan<byte> key = older.Key;
        if (_isBetween && (_before is null || key.SequenceCompareTo(_before.Run.Upper) >= 0)
            && (_after is null || key.SequenceCompareTo(_after.Run.Lower) < 0))
        {
            return false;
        }

        DeadRuns? found = DeadRuns.Find(runs, key, out _before, out _after);
        _isBetween = found is null;
        if (found is null) { return false; }
        if (isForward) { older.Seek(found.Run.Upper); }
        else { older.SeekBefore(found.Run.Lower); }
        return true;
    }
}
