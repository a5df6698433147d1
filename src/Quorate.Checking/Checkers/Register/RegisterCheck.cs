namespace Quorate.Checking.Checkers;

/// <summary>The result of a linearizability check of one register.</summary>
/// <param name="Kind">The verdict. It is undecided only if the search reached its state limit.</param>
/// <param name="States">The number of states searched, or 0 if no search was needed.</param>
/// <param name="ViolationTime">
/// If the search found a violation, the time of the earliest response that no linearization can explain. Null if no
/// search was needed.
/// </param>
internal readonly record struct RegisterDecision(VerdictKind Kind, int States = 0, long? ViolationTime = null);

/// <summary>Checks one register for linearizability.</summary>
internal static class RegisterCheck
{
    /// <summary>
    /// Uses the O(n log n) algorithm in <see cref="Zones"/> if written values are unique. Falls back to
    /// <see cref="LinearizationSearch"/> if values repeat, or if the failed compare-and-sets do not fit the order that
    /// the first algorithm found.
    /// </summary>
    /// <param name="operations">All operations that may have taken effect, in any order.</param>
    /// <param name="maxStates">The maximum number of states to search.</param>
    public static RegisterDecision Decide(IReadOnlyList<RegisterOperation> operations, int maxStates)
    {
        if (HasUniqueValues(operations))
        {
            RegisterOperation[] resolved = UnknownOutcomes.Resolve(operations);
            if (Zones.FindOrder(resolved) is not { } order) { return new(VerdictKind.Violated); }
            if (Mismatches.CanInsert(order, [.. operations.Where(o => o.Kind == RegisterKind.Mismatch)])) { return new(VerdictKind.Legal); }
        }

        return LinearizationSearch.Decide(operations, maxStates);
    }

    // A unique value identifies the operation that wrote it, so the order follows from the observations.
    private static bool HasUniqueValues(IReadOnlyList<RegisterOperation> operations)
    {
        var values = new HashSet<int> { RegisterOperation.NoValue };
        return operations.All(o => !o.MayWrite || values.Add(o.Value));
    }
}
