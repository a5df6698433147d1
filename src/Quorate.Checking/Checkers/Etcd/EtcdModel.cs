using Quorate.Checking.Checkers.Etcd;

namespace Quorate.Checking.Checkers;

/// <summary>
/// The model of a whole etcd store. It checks puts, deletes, ranges, transactions, compactions and watches in the order
/// of the revisions that the store reported.
/// </summary>
/// <remarks>
/// The store starts empty at revision 1, and only the recorded clients change it. Each lease may expire once. Keys are
/// ordered by UTF-16 code unit, which matches etcd's byte order below U+D800.
///
/// The model is sound: it never rejects a history that etcd's guarantees allow. It is complete if all writes were
/// answered, which means that their outcome is known. The effect of an unanswered write is inferred from any response
/// that shows it. If none does, every possible response is accepted.
///
/// The cost is O(n log n) plus the keys that ranges cover, plus all changes for each watch of a range. DESIGN.md in
/// this folder lists the fields of each operation.
/// </remarks>
internal sealed class EtcdModel : IModel
{
    /// <inheritdoc/>
    public string Name => "etcd";

    /// <inheritdoc/>
    public string About =>
        "Each change to an etcd store has one revision. Every response matches the store at its revision, "
        + "and watches deliver each change exactly once.";

    /// <inheritdoc/>
    public Verdict Check(History history, CheckOptions options)
    {
        Verdict? first = null;
        foreach (EtcdOperation[] operations in EpochJumps.Numberings(EtcdReader.Read(history)))
        {
            Verdict verdict = Check(history, operations, options);
            if (verdict.Violations is []) { return verdict; }
            first ??= verdict;
        }

        return first!;
    }

    private Verdict Check(History history, EtcdOperation[] operations, CheckOptions options)
    {
        var findings = new Findings(history, options);
        string[] keys = HistoryKeys.Of(operations);
        UnknownWrite[] unknown = Effects.Unknown(operations);
        var order = new RevisionOrder(operations, findings);
        order.Check(unknown.Select(u => u.Invoked));
        CompactionRules.Check(operations, findings);
        int watches = 0;

        // If the revision order is already invalid, a replay would only report the same defect again.
        if (findings.All.Count == 0)
        {
            var table = new StoreTable(keys);
            var observations = new Observations(operations, order.Gaps);
            observations.AssignRevisions(unknown, order, findings);
            MarkPossibleWrites(table, unknown, order, observations);
            new StoreReplay(order, observations, table, findings).Run(operations);
            watches = new WatchRules(table, CompactionRules.Greatest(operations), findings).Check(operations);
        }

        return new Verdict
        {
            Model = Name,
            Operations = operations.Length,
            Unknown = history.Unknown,
            Keys = keys.Length,
            Violations = findings.All,
            Figures = [$"{order.Writes.Length} known revisions", $"{order.Gaps.Count} others", $"{watches} watches"],
        };
    }

    // A missing revision is one that no acknowledged write created. An unanswered write that was not matched to one may
    // have created any unmatched missing revision, unless a client had seen that revision before the write was sent.
    private static void MarkPossibleWrites(
        StoreTable table, UnknownWrite[] unknown, RevisionOrder order, Observations observations)
    {
        long[] open = [.. order.Gaps.Where(g => observations.WriterOf(g) is null)];
        long[] deadlines = [.. open.Select(order.Deadline)];
        foreach (UnknownWrite write in unknown.Where(u => u.Revision == 0))
        {
            int first = SetHistory.FirstNotBefore(deadlines, write.Invoked);
            if (first == open.Length) { continue; }
            foreach ((string key, string _) in write.Puts()) { table.MayChange(new KeySpan(key, null), open[first], isPut: true); }
            foreach (KeySpan span in write.Deletes()) { table.MayChange(span, open[first], isPut: false); }
        }
    }
}
