namespace Quorate.Checking.Checkers;

/// <summary>
/// Inserts failed compare-and-sets (mismatches) into a register's linearization that was computed without the
/// mismatches. Each mismatch needs a position that respects real time, and at which the register does not hold the
/// expected value.
/// </summary>
internal static class Mismatches
{
    /// <summary>
    /// Returns true if all mismatches can be inserted. A false result does not prove a violation, because the
    /// mismatches may fit into another linearization.
    /// </summary>
    /// <param name="order">The linearization. The register holds each value for one contiguous interval.</param>
    /// <param name="mismatches">The failed compare-and-sets.</param>
    public static bool CanInsert(RegisterOperation[] order, RegisterOperation[] mismatches)
    {
        if (mismatches.Length == 0) { return true; }

        // Position p is the point after the first p operations. The register holds value[p] at all positions from p up
        // to, but not including, valueEnd[p].
        int count = order.Length;
        int[] value = new int[count + 1];
        for (int i = 0; i < count; i++) { value[i + 1] = order[i].MayWrite ? order[i].Value : value[i]; }
        int[] valueEnd = new int[count + 1];
        valueEnd[count] = count + 1;
        for (int i = count - 1; i >= 0; i--) { valueEnd[i] = value[i] == value[i + 1] ? valueEnd[i + 1] : i + 1; }
        long[] suffixMinReturnTime = new long[count];
        long[] prefixMaxCallTime = new long[count];
        for (int i = 0; i < count; i++)
        {
            prefixMaxCallTime[i] = Math.Max(i > 0 ? prefixMaxCallTime[i - 1] : -1, order[i].Invoked);
        }

        for (int i = count - 1; i >= 0; i--) { suffixMinReturnTime[i] = Math.Min(i + 1 < count ? suffixMinReturnTime[i + 1] : long.MaxValue, order[i].Returned); }

        // The earliest valid position is always best, because the position of one mismatch constrains later mismatches
        // only as a lower bound.
        RegisterOperation[] byInvocation = [.. mismatches.OrderBy(m => m.Invoked)];
        var placedByReturn = new PriorityQueue<int, long>();
        int minPosition = 0;
        foreach (RegisterOperation mismatch in byInvocation)
        {
            while (placedByReturn.TryPeek(out int position, out long returned) && returned < mismatch.Invoked)
            {
                minPosition = Math.Max(minPosition, position);
                placedByReturn.Dequeue();
            }

            int first = Math.Max(minPosition, FirstIndex(suffixMinReturnTime, t => t >= mismatch.Invoked));
            int last = FirstIndex(prefixMaxCallTime, t => t > mismatch.Returned);
            if (value[first] == mismatch.Observed) { first = valueEnd[first]; }
            if (first > last) { return false; }
            placedByReturn.Enqueue(first, mismatch.Returned);
        }

        return true;
    }

    // Returns the first index at which a sorted sequence satisfies the condition, or its length if there is none.
    private static int FirstIndex(long[] sorted, Func<long, bool> condition)
    {
        int low = 0;
        int high = sorted.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (condition(sorted[middle])) { high = middle; } else { low = middle + 1; }
        }

        return low;
    }
}
