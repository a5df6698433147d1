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
/// The model is sound: it never rejects a history that etcd's guarantees allow. The model is complete (it detects every
/// violation) if the outcome of every write is known. The effect of a write of unknown outcome is inferred from any
/// response that shows the effect. If no response shows it, the model accepts every response that the write could
/// explain.
///
/// Checking n operations takes O(n log n) time. In addition, each range request costs time linear in the number of keys
/// that it covers, and each watch of a key range costs time linear in the total number of changes. DESIGN.md in this
/// folder lists the fields of each operation.
/// </remarks>
internal sealed class EtcdModel : IModel
{
    /// <inheritdoc/>
    public string Name => "etcd";

    /// <inheritdoc/>
    public string Description =>
        "Each change to an etcd store has one revision. Every response matches the store at its revision, "
        + "and watches deliver each change exactly once.";

    /// <inheritdoc/>
    public Verdict Check(History history, CheckOptions options)
    {
        Verdict? first = null;
        foreach (EtcdOperation[] operations in EpochJumps.CandidateNumberings(EtcdReader.Read(history)))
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
        string[] keys = HistoryKeys.Collect(operations);
        UnknownWrite[] unknownWrites = RequestEffects.FindUnknownWrites(operations);
        var order = new RevisionOrder(operations, findings);
        order.Check(unknownWrites.Select(u => u.Invoked));
        CompactionRules.Check(operations, findings);
        int watches = 0;

        // If the revision order is already invalid, a replay would only report the same defect again.
        if (findings.Violations.Count == 0)
        {
            var table = new StoreTable(keys);
            var observations = new Observations(operations, order.Gaps);
            observations.AssignRevisions(unknownWrites, order, findings);
            MarkPossibleWrites(table, unknownWrites, order, observations);
            new StoreReplay(order, observations, table, findings).Run(operations);
            watches =
                new WatchRules(table, CompactionRules.MaxCompactedRevision(operations), findings).Check(operations);
        }

        return new Verdict
        {
            Model = Name,
            Operations = operations.Length,
            UnknownCount = history.UnknownCount,
            Keys = keys.Length,
            Violations = findings.Violations,
            Statistics = [$"{order.Writes.Length} known revisions", $"{order.Gaps.Count} others", $"{watches} watches"],
        };
    }

    // A missing revision (a gap) is a revision that no acknowledged write created. A write of unknown outcome that has
    // no assigned revision may have created any unassigned gap, unless a client had seen that revision before the write
    // was sent.
    private static void MarkPossibleWrites(
        StoreTable table, UnknownWrite[] unknownWrites, RevisionOrder order, Observations observations)
    {
        long[] unassignedGaps = [.. order.Gaps.Where(g => observations.WriterOf(g) is null)];
        long[] deadlines = [.. unassignedGaps.Select(order.Deadline)];
        foreach (UnknownWrite write in unknownWrites.Where(u => u.Revision == 0))
        {
            int first = SetHistory.LowerBound(deadlines, write.Invoked);
            if (first == unassignedGaps.Length) { continue; }
            foreach ((string key, string _) in write.Puts()) { table.MarkPossibleWrite(new KeySpan(key, null), unassignedGaps[first], isPut: true); }
            foreach (KeySpan span in write.Deletes())
            {
                table.MarkPossibleWrite(span, unassignedGaps[first], isPut: false);
            }
        }
    }
}
