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
            if (o.IsUnknown && o.Sets) { unknown.Add(o.Value, o); }
        }

        RegisterOperation[] answered = [.. operations.Where(o => !o.IsUnknown && o.Kind != RegisterKind.Mismatch)];
        if (unknown.Count == 0) { return answered; }

        // For each observed value of an unanswered write: the earliest return of an observer.
        var seenBy = new Dictionary<int, long>();
        foreach (RegisterOperation o in answered)
        {
            if (o.Sees) { See(o.Seen, o.Returned); }
        }

        return [.. answered, .. seenBy.Select(seen => unknown[seen.Key] is var o && o.Kind == RegisterKind.Attempt
            ? o with { Kind = RegisterKind.Swap, Returned = seen.Value }
            : o with { Returned = seen.Value })];

        // A compare-and-set whose new value was observed has succeeded, so it observed its expected value, whose write
        // may be unanswered too.
        void See(int value, long before)
        {
            while (unknown.TryGetValue(value, out RegisterOperation? writer) && (!seenBy.TryGetValue(value, out long known) || before < known))
            {
                seenBy[value] = before;
                if (writer.Kind != RegisterKind.Attempt) { return; }
                value = writer.Seen;
            }
        }
    }
}
