namespace Quorate.Storage.Engine;

/// <summary>
/// A node of a treap of dead runs: disjoint key ranges in which every row is deleted. The treap is immutable, so a read
/// view keeps the version that matches its snapshot while the engine continues to write. Null is the empty tree.
/// </summary>
internal sealed class DeadRunTree(KeyRange run, ulong priority, DeadRunTree? left, DeadRunTree? right)
{
    private const int NodeBytes = 128; // The estimated memory of a tree node and of the array headers of its two keys.

    private readonly ulong _priority = priority;
    private readonly DeadRunTree? _left = left;
    private readonly DeadRunTree? _right = right;

    public KeyRange Run { get; } = run;

    /// <summary>The estimated memory of the subtree that is rooted at this node.</summary>
    public long Bytes { get; } = BytesOf(run) + (left?.Bytes ?? 0) + (right?.Bytes ?? 0);

    public static long BytesOf(KeyRange run) => (long)NodeBytes + run.Lower.Length + run.Upper.Length;

    /// <summary>
    /// Returns the node whose run contains the key. If there is no such node, returns null and sets before and after to
    /// the neighboring nodes.
    /// </summary>
    public static DeadRunTree? Find(
        DeadRunTree? tree, ReadOnlySpan<byte> key, out DeadRunTree? before, out DeadRunTree? after)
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
        Find(this, lower, out _, out DeadRunTree? after) is not null
        || (after is not null && (upper.IsEmpty || upper.SequenceCompareTo(after.Run.Lower) > 0));

    /// <summary>Adds a run, and merges it with the runs that it overlaps or touches.</summary>
    public static DeadRunTree? With(DeadRunTree? tree, KeyRange run, ulong priority)
    {
        if (run.Lower.AsSpan().SequenceCompareTo(run.Upper) >= 0) { return tree; }
        (DeadRunTree? before, DeadRunTree? overlapping, DeadRunTree? after) = SplitAround(tree, run);
        if (overlapping is not null)
        {
            (DeadRunTree first, DeadRunTree last) = (overlapping, overlapping);
            while (first._left is not null) { first = first._left; }
            while (last._right is not null) { last = last._right; }
            run = new(
                first.Run.Lower.AsSpan().SequenceCompareTo(run.Lower) < 0 ? first.Run.Lower : run.Lower,
                last.Run.Upper.AsSpan().SequenceCompareTo(run.Upper) > 0 ? last.Run.Upper : run.Upper);
        }

        return Join(Join(before, new(run, priority, null, null)), after);
    }

    /// <summary>Removes one of the tree's runs.</summary>
    public static DeadRunTree? Without(DeadRunTree tree, KeyRange run)
    {
        (DeadRunTree? before, _, DeadRunTree? after) = SplitAround(tree, run);
        return Join(before, after);
    }

    private static (DeadRunTree? Before, DeadRunTree? Met, DeadRunTree? EndOfRun) SplitAround(
        DeadRunTree? tree, KeyRange run)
    {
        (DeadRunTree? before, DeadRunTree? rest) =
            Split(tree, candidate => candidate.Upper.AsSpan().SequenceCompareTo(run.Lower) < 0);
        (DeadRunTree? overlapping, DeadRunTree? after) =
            Split(rest, candidate => candidate.Lower.AsSpan().SequenceCompareTo(run.Upper) <= 0);
        return (before, overlapping, after);
    }

    private static (DeadRunTree? Left, DeadRunTree? Right) Split(DeadRunTree? tree, Func<KeyRange, bool> goesLeft)
    {
        if (tree is null) { return default; }
        bool isLeft = goesLeft(tree.Run);
        (DeadRunTree? low, DeadRunTree? high) = Split(isLeft ? tree._right : tree._left, goesLeft);
        return isLeft ? (tree.WithChildren(tree._left, low), high) : (low, tree.WithChildren(high, tree._right));
    }

    private static DeadRunTree? Join(DeadRunTree? low, DeadRunTree? high) =>
        low is null || high is null ? low ?? high
        : low._priority > high._priority ? low.WithChildren(low._left, Join(low._right, high))
        : high.WithChildren(Join(low, high._left), high._right);

    private DeadRunTree WithChildren(DeadRunTree? low, DeadRunTree? high) =>
        low == _left && high == _right ? this : new(Run, _priority, low, high);
}

/// <summary>
/// An input of a <see cref="MergingCursor"/> that has no records, and presents the known deleted key ranges as range
/// tombstones, so that the other inputs seek past them.
/// </summary>
internal sealed class DeadRunCursor(DeadRunTree runs) : SourceCursor
{
    // True if the previous key lay between the runs _before and _after. The next key probably lies there too.
    private bool _isInGap;
    private DeadRunTree? _before;
    private DeadRunTree? _after;

    public override bool IsValid => false;

    public override ReadOnlySpan<byte> Key => default;

    public override ReadOnlySpan<byte> Value => default;

    public override bool IsTombstone => false;

    public override bool HasRangeTombstones => true;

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

    public override bool TrySkipCoveredRange(SourceCursor older, bool isForward)
    {
        ReadOnlySpan<byte> key = older.Key;
        if (_isInGap && (_before is null || key.SequenceCompareTo(_before.Run.Upper) >= 0)
            && (_after is null || key.SequenceCompareTo(_after.Run.Lower) < 0))
        {
            return false;
        }

        DeadRunTree? found = DeadRunTree.Find(runs, key, out _before, out _after);
        _isInGap = found is null;
        if (found is null) { return false; }
        if (isForward) { older.Seek(found.Run.Upper); }
        else { older.SeekBefore(found.Run.Lower); }
        return true;
    }
}
