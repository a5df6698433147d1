namespace Quorate.Checking.Checkers;

/// <summary>
/// Resolves the operations whose outcome is unknown because they received no response. All written values must be
/// unique. An operation that observed a value proves that the value was written before that operation returned. An
/// unanswered write whose value was never observed can be dropped.
/// </summary>
internal static class UnknownOutcomes
{
    /// <summary>
    /// Returns the answered operations, except compare-and-sets whose comparison failed, and the unanswered operations
    /// whose written value was observed. Each unanswered operation in the result has an inferred return time.
    /// </summary>
    public static RegisterOperation[] Resolve(IReadOnlyList<RegisterOperation> operations)
    {
        var unknown = new Dictionary<int, RegisterOperation>();
        foreach (RegisterOperation o in operations)
        {
            if (o.IsUnknown && o.MayWrite) { unknown.Add(o.Value, o); }
        }

        RegisterOperation[] answered = [.. operations.Where(o => !o.IsUnknown && o.Kind != RegisterKind.Mismatch)];
        if (unknown.Count == 0) { return answered; }

        // Maps the value of an unanswered write to the earliest return time of an operation that observed the value.
        var firstObservedAt = new Dictionary<int, long>();
        foreach (RegisterOperation o in answered)
        {
            if (o.Observes) { MarkObserved(o.Observed, o.Returned); }
        }

        return [.. answered,
            .. firstObservedAt.Select(seen => unknown[seen.Key] is var o && o.Kind == RegisterKind.UnknownSwap
            ? o with { Kind = RegisterKind.Swap, Returned = seen.Value }
            : o with { Returned = seen.Value })];

        // A compare-and-set whose new value was observed has succeeded. It therefore observed its expected value, which
        // may also come from an unanswered write.
        void MarkObserved(int value, long observedAt)
        {
            while (unknown.TryGetValue(value, out RegisterOperation? writer) && (!firstObservedAt.TryGetValue(value, out long known) || observedAt < known))
            {
                firstObservedAt[value] = observedAt;
                if (writer.Kind != RegisterKind.UnknownSwap) { return; }
                value = writer.Observed;
            }
        }
    }
}
