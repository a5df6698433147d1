namespace Quorate.Checking.Checkers;

/// <summary>
/// Shrinks a non-linearizable register history to a small counterexample. Every reduction step preserves
/// linearizability, so if a reduced history is not linearizable, the original history is not linearizable either. A
/// swap is a successful compare-and-set, and a mismatch is a failed compare-and-set.
/// </summary>
internal sealed class CounterExample
{
    // The maximum number of states that the search of one reduced history may visit: a tenth of the total budget.
    private readonly int _maxStates;
    private long _budget;

    private CounterExample(int maxStates)
    {
        _budget = maxStates;
        _maxStates = maxStates / 10;
    }

    /// <summary>Removes operations as long as the remaining operations are still not linearizable.</summary>
    /// <param name="failing">Operations that are not linearizable.</param>
    /// <param name="maxStates">The budget for the reduction, as a number of search states.</param>
    public static IReadOnlyList<RegisterOperation> Minimize(IReadOnlyList<RegisterOperation> failing, int maxStates) =>
        new CounterExample(maxStates).Run(failing, RegisterCheck.Decide(failing, maxStates).ViolationTime);

    private IReadOnlyList<RegisterOperation> Run(IReadOnlyList<RegisterOperation> failing, long? stuckAt)
    {
        IReadOnlyList<RegisterOperation> remaining = stuckAt is { } end ? ShortestSuffix(Prefix(failing, end)) : ShortestPrefix(failing);
        int before;
        do
        {
            before = remaining.Count;
            remaining = RemoveChunks(remaining, ReadOnlyGroups(remaining));
            remaining = WeakenSwaps(remaining);
            remaining = RemoveChunks(remaining, RemovableBlocks(remaining));
        }
        while (remaining.Count < before);

        return remaining;
    }

    private bool IsViolation(IReadOnlyList<RegisterOperation> operations)
    {
        if (_budget <= 0) { return false; }
        RegisterDecision decision = RegisterCheck.Decide(operations, _maxStates);
        _budget -= decision.States;
        return decision.Kind == VerdictKind.Violated;
    }

    // Every prefix of a legal history is legal, if the operations that are still in flight at its end are given an
    // unknown outcome.
    private IReadOnlyList<RegisterOperation> ShortestPrefix(IReadOnlyList<RegisterOperation> failing)
    {
        long[] ends = [.. failing.Where(o => !o.IsUnknown).Select(o => o.Returned).Distinct().Order()];
        int low = 0;
        int high = ends.Length - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (IsViolation(Prefix(failing, ends[middle]))) { high = middle; } else { low = middle + 1; }
        }

        IReadOnlyList<RegisterOperation> prefix = Prefix(failing, ends[low]);
        return IsViolation(prefix) ? prefix : failing;
    }

    private static RegisterOperation[] Prefix(IReadOnlyList<RegisterOperation> operations, long end) =>
        [.. operations.Where(o => o.Invoked <= end && (o.Returned <= end || o.MayWrite)).Select(o => o.Returned <= end ? o : WithUnknownOutcome(o))];

    // The input is a prefix that ends at the time at which the linearization search failed, so the violation probably
    // involves the last operations. This method tries a short suffix first, and doubles the suffix length until the
    // suffix is not linearizable.
    private IReadOnlyList<RegisterOperation> ShortestSuffix(RegisterOperation[] failing)
    {
        long[] starts = [.. failing.Select(o => o.Invoked).Distinct().OrderDescending()];
        for (int count = 4; count < starts.Length; count *= 2)
        {
            List<RegisterOperation> suffix = Suffix(failing, starts[count]);
            if (IsViolation(suffix)) { return suffix; }
        }

        return failing;
    }

    // A suffix of a legal history is legal if the register may start with any earlier value. Synthetic writes at the
    // start represent those values. Operations that are in flight at the start of the suffix may already have taken
    // effect, so they are given an unknown outcome.
    private static List<RegisterOperation> Suffix(RegisterOperation[] operations, long start)
    {
        var suffix = operations
            .Where(o => o.Invoked >= start || (o.Returned >= start && o.MayWrite)).Select(o => o.Invoked >= start ? o : WithUnknownOutcome(o)).ToList();

        // The values that the register may hold at the start, each with its last writer. int.MaxValue stands for any
        // value that the suffix does not mention.
        var before = new SortedDictionary<int, HistoryOperation?> { [RegisterOperation.NoValue] = null, [int.MaxValue] = null };
        foreach (RegisterOperation o in operations.Where(o => o.MayWrite && o.Invoked < start).OrderBy(o => o.Invoked)) { before[o.Value] = o.Source; }
        HashSet<int> needed =
            [int.MaxValue, .. suffix.Where(o => o.Kind != RegisterKind.Write).Select(o => o.Observed)];
        suffix.AddRange(before.Where(b => needed.Contains(b.Key)).Select(b => new RegisterOperation
        {
            Source = b.Value,
            Kind = RegisterKind.Write,
            Value = b.Key,
            Invoked = start - 1,
            Returned = start - 1,
        }));
        return suffix;
    }

    private static RegisterOperation WithUnknownOutcome(RegisterOperation o) =>
        o with { Returned = long.MaxValue, Kind = o.Kind == RegisterKind.Write ? o.Kind : RegisterKind.UnknownSwap };

    // Weakens a successful compare-and-set (a swap) to an unconditional write, so that the operations before it can be
    // removed.
    private IReadOnlyList<RegisterOperation> WeakenSwaps(IReadOnlyList<RegisterOperation> operations)
    {
        IReadOnlyList<RegisterOperation> remaining = operations;
        for (int i = 0; i < remaining.Count; i++)
        {
            if (remaining[i].Kind != RegisterKind.Swap) { continue; }
            int at = i;
            RegisterOperation[] relaxed = [.. remaining.Select((o, k) => k == at ? o with { Kind = RegisterKind.Write, Observed = RegisterOperation.NoValue } : o)];
            if (IsViolation(relaxed)) { remaining = relaxed; }
        }

        return remaining;
    }

    // Returns one group for each read and each mismatch. These operations do not change the register, so each of them
    // can be removed independently.
    private static List<HashSet<RegisterOperation>> ReadOnlyGroups(IReadOnlyList<RegisterOperation> operations) =>
        [.. operations.Where(o => !o.MayWrite).Select(o => new HashSet<RegisterOperation>(ReferenceEqualityComparer.Instance) { o })];

    // A block consists of all operations that wrote or observed one value. If a compare-and-set replaced that value,
    // the block also includes the operations of the new value, transitively. Removing a block affects no other
    // operation except a failed compare-and-set (a mismatch): without the block's values, the register might hold the
    // expected value.
    private static List<HashSet<RegisterOperation>> RemovableBlocks(IReadOnlyList<RegisterOperation> operations)
    {
        var blocks = new List<HashSet<RegisterOperation>>();
        var visited = new HashSet<RegisterOperation>(ReferenceEqualityComparer.Instance);
        ILookup<int, RegisterOperation> byValue = operations.SelectMany(o => ValuesOf(o).Select(v => (Value: v, Operation: o))).ToLookup(p => p.Value, p => p.Operation);
        ILookup<int, RegisterOperation> setters = operations.Where(o => o.MayWrite).ToLookup(o => o.Value);
        RegisterOperation[] mismatches = [.. operations.Where(o => o.Kind == RegisterKind.Mismatch)];
        foreach (RegisterOperation root in operations.Where(o => o.MayWrite))
        {
            if (visited.Contains(root)) { continue; }
            var block = new HashSet<RegisterOperation>(ReferenceEqualityComparer.Instance) { root };
            var pending = new Stack<int>([root.Value]);
            var values = new HashSet<int>();
            while (pending.TryPop(out int value))
            {
                if (value == RegisterOperation.NoValue || !values.Add(value)) { continue; }
                foreach (RegisterOperation o in byValue[value])
                {
                    block.Add(o);
                    if (o.MayWrite) { pending.Push(o.Value); }
                }
            }

            visited.UnionWith(block);
            long end = block.Max(o => o.Returned);
            bool isSafe = mismatches.All(m => block.Contains(m)
                || (m.Observed != RegisterOperation.NoValue
                    && setters[m.Observed].All(setter => end < setter.Invoked)));
            if (isSafe && !values.Contains(RegisterOperation.NoValue) && root.Value != RegisterOperation.NoValue) { blocks.Add(block); }
        }

        return blocks;
    }

    private static int[] ValuesOf(RegisterOperation o) => o.Kind switch
    {
        RegisterKind.Write => [o.Value],
        RegisterKind.Swap or RegisterKind.UnknownSwap => o.Observed == o.Value ? [o.Value] : [o.Observed, o.Value],
        _ => [o.Observed],
    };

    // Removes chunks of decreasing size, as in delta debugging: halves, then quarters, down to single items.
    private IReadOnlyList<RegisterOperation> RemoveChunks(IReadOnlyList<RegisterOperation> operations, List<HashSet<RegisterOperation>> removable)
    {
        IReadOnlyList<RegisterOperation> remaining = operations;
        for (int chunk = Math.Max(1, removable.Count / 2); removable.Count > 0; chunk /= 2)
        {
            for (int i = 0; i < removable.Count;)
            {
                int chunkSize = Math.Min(chunk, removable.Count - i);
                HashSet<RegisterOperation> removed = new(removable.Skip(i).Take(chunkSize).SelectMany(o => o), ReferenceEqualityComparer.Instance);
                RegisterOperation[] candidate = [.. remaining.Where(o => !removed.Contains(o))];
                if (IsViolation(candidate))
                {
                    remaining = candidate;
                    removable.RemoveRange(i, chunkSize);
                }
                else
                {
                    i += chunkSize;
                }
            }

            if (chunk == 1) { break; }
        }

        return remaining;
    }
}
