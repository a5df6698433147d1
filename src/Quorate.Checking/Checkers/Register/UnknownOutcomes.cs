namespace Quorate.Checking.Checkers;

/// <summary>
/// Resolves the operations of unknown outcome (unanswered ones) when all written values are unique. An operation that
/// observed a value proves that the value was written before that operation returned. A write that was never observed
/// can be dropped.
/// </summary>
internal static class UnknownOutcomes
{
    /// <summary>
    /// Returns the answered operations except failed compare-and-sets, plus the unanswered ones that were observed,
    /// with an inferred return time.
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

        // For each observed value of an unanswered write: the earliest return of an observer.
        var firstObservedAt = new Dictionary<int, long>();
        foreach (RegisterOperation o in answered)
        {
            if (o.Observes) { MarkObserved(o.Observed, o.Returned); }
        }

        return [.. answered,
            .. firstObservedAt.Select(seen => unknown[seen.Key] is var o && o.Kind == RegisterKind.UnknownSwap
            ? o with { Kind = RegisterKind.Swap, Returned = seen.Value }
            : o with { Returned = seen.Value })];

        // A compare-and-set whose new value was observed has succeeded, so it observed its expected value, whose write
        // may be unanswered too.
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
