namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Checks etcd's compaction guarantees in a client history. Once a compaction at revision R is acknowledged, the store
/// must reject later linearizable reads below R, and later compactions at or below R. The store must also reject a
/// compaction at a future revision.
/// </summary>
internal static class CompactionRules
{
    /// <summary>Checks all compactions and all linearizable reads of past revisions.</summary>
    public static void Check(EtcdOperation[] operations, Findings findings)
    {
        EtcdOperation[] compactions = [.. operations.Where(o => o is { Request: EtcdRequest.Compact, Response: not null }).OrderBy(o => o.Returned)];
        EtcdOperation? highest = null;
        int next = 0;
        foreach (EtcdOperation operation in operations.Where(o => o.Response is not null && o.IsLinearizable).OrderBy(o => o.Invoked))
        {
            if (operation.Request is EtcdRequest.Compact compact && compact.Revision > operation.Revision)
            {
                findings.Add(
                    "compaction of the future",
                    $"Revision {compact.Revision} was compacted when the newest was {operation.Revision}; that is refused.",
                    operation);
            }

            for (; next < compactions.Length && compactions[next].Returned < operation.Invoked; next++)
            {
                if (highest is null || TargetRevision(compactions[next]) > TargetRevision(highest)) { highest = compactions[next]; }
            }

            if (highest is null) { continue; }
            long compacted = TargetRevision(highest);
            if (operation.Request is EtcdRequest.Compact repeated && repeated.Revision <= compacted)
            {
                findings.Add("compacted twice", $"Revision {compacted} had been compacted, and then {repeated.Revision} was; that is refused.", highest, operation);
            }
            else if (HistoricalReadRevisions(operation.Request, operation.Response!).Any(r => r < compacted))
            {
                findings.Add("read of compacted revision", $"Revision {compacted} had been compacted, and an older one was read; that is refused.", highest, operation);
            }
        }
    }

    /// <summary>The greatest revision that may have been compacted; 0 if none.</summary>
    public static long MaxCompactedRevision(EtcdOperation[] operations) => operations
        .Where(o => o.Source.Outcome != HistoryOutcome.Failed && o.Request is EtcdRequest.Compact).Select(TargetRevision).DefaultIfEmpty(0).Max();

    private static long TargetRevision(EtcdOperation compaction) => ((EtcdRequest.Compact)compaction.Request).Revision;

    private static IEnumerable<long> HistoricalReadRevisions(EtcdRequest request, EtcdResponse response) =>
        (request, response) switch
        {
            (EtcdRequest.Range { Revision: > 0 } range, _) => [range.Revision],
            (EtcdRequest.Txn txn, EtcdResponse.Txn txnResponse) =>
                (txnResponse.Succeeded ? txn.Success : txn.Failure).Zip(txnResponse.Responses, HistoricalReadRevisions)
                    .SelectMany(r => r),
            _ => [],
        };
}
