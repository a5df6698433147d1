namespace Quorate.Checking.Checkers;

/// <summary>
/// Linearizes operations with known outcomes and unique values, without a search. It follows Gibbons and Korach,
/// "Testing shared memories" (1997), extended to chains of compare-and-sets.
/// </summary>
/// <remarks>
/// A block is a sequence of operations that must be contiguous in the linearization: an unconditional write, the reads
/// of its value, the successful compare-and-set (swap) that replaced the value, the reads of the new value, and so on.
/// The order within a block is fixed. Block A must precede block B if and only if A's earliest return is before B's
/// latest call.
///
/// A block's zone is the interval between the block's earliest return and its latest call. The zone is forward if the
/// return comes first, and backward otherwise. Any cycle of constraints contains a cycle of two blocks. A linearization
/// therefore exists if and only if no two forward zones overlap and no backward zone lies inside a forward zone.
/// </remarks>
internal static class Zones
{
    /// <summary>Returns a linearization, or null if there is none.</summary>
    /// <param name="operations">
    /// Reads, writes and swaps, all with a return time. No value may be written twice, and no operation may write
    /// <see cref="RegisterOperation.NoValue"/>.
    /// </param>
    public static RegisterOperation[]? FindOrder(RegisterOperation[] operations)
    {
        if (BlocksOf(operations) is not { } blocks) { return null; }
        Block[] forward = [.. blocks.Where(b => b.MinReturn < b.MaxCall).OrderBy(b => b.MinReturn)];
        for (int i = 1; i < forward.Length; i++)
        {
            if (forward[i].MinReturn < forward[i - 1].MaxCall) { return null; }
        }

        long[] starts = [.. forward.Select(b => b.MinReturn)];
        foreach (Block backward in blocks.Where(b => b.MinReturn >= b.MaxCall))
        {
            int enclosing = LastIndexBelow(starts, backward.MaxCall);
            if (enclosing >= 0 && backward.MinReturn < forward[enclosing].MaxCall) { return null; }
        }

        // Sort the zones by their start. On a tie, a backward zone comes first.
        return [.. blocks
            .OrderBy(b => Math.Min(b.MinReturn, b.MaxCall))
            .ThenBy(b => b.MinReturn < b.MaxCall)
            .SelectMany(b => b.Operations)];
    }

    private static List<Block>? BlocksOf(RegisterOperation[] operations)
    {
        var readers = operations.Where(o => o.Kind == RegisterKind.Read).ToLookup(o => o.Observed);
        var swaps = new Dictionary<int, RegisterOperation>();
        foreach (RegisterOperation swap in operations.Where(o => o.Kind == RegisterKind.Swap))
        {
            if (!swaps.TryAdd(swap.Observed, swap)) { return null; } // Two swaps replaced the same value.
        }

        var blocks = new List<Block>();
        int placed = 0;

        // The initial empty value counts as written before all operations.
        if (!TryAddChain(new Block { MinReturn = -1 }, RegisterOperation.NoValue)) { return null; }
        foreach (RegisterOperation write in operations.Where(o => o.Kind == RegisterKind.Write))
        {
            var block = new Block();
            if (!block.TryAppend([write]) || !TryAddChain(block, write.Value)) { return null; }
        }

        // Any remaining operation observed a value that was never written, or belongs to a cycle of swaps.
        return placed == operations.Length ? blocks : null;

        // Extends the block with the reads of a value, the swap that replaced the value, and so on, and then stores the
        // block. Returns false if that order contradicts the real-time order.
        bool TryAddChain(Block block, int value)
        {
            while (true)
            {
                if (!block.TryAppend(readers[value].OrderBy(read => read.Invoked))) { return false; }
                if (!swaps.TryGetValue(value, out RegisterOperation? swap)) { break; }
                if (!block.TryAppend([swap])) { return false; }
                value = swap.Value;
            }

            if (block.Operations.Count == 0) { return true; } // No operation observed the empty register.
            placed += block.Operations.Count;
            blocks.Add(block);
            return true;
        }
    }

    private static int LastIndexBelow(long[] sorted, long bound)
    {
        int low = 0;
        int high = sorted.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (sorted[middle] < bound) { low = middle + 1; } else { high = middle; }
        }

        return low - 1;
    }

    private sealed class Block
    {
        public List<RegisterOperation> Operations { get; } = [];

        public long MinReturn { get; set; } = long.MaxValue;

        public long MaxCall { get; private set; } = -1;

        // Appends operations that must follow all operations already in the block. Returns false if a new operation
        // returned before an operation already in the block was called.
        public bool TryAppend(IEnumerable<RegisterOperation> stage)
        {
            long callsBefore = MaxCall;
            foreach (RegisterOperation operation in stage)
            {
                if (operation.Returned < callsBefore) { return false; }
                Operations.Add(operation);
                MinReturn = Math.Min(MinReturn, operation.Returned);
                MaxCall = Math.Max(MaxCall, operation.Invoked);
            }

            return true;
        }
    }
}
