namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Renumbers the revisions of a history consecutively. After a restore or a recovery from quorum loss, Quorate begins a
/// new epoch, whose revisions continue from the current Unix time in microseconds. Without renumbering, the revisions
/// that this jump skips would look like lost writes.
/// </summary>
/// <param name="jumps">The last revision before each jump and the first one after it, oldest first.</param>
internal sealed class EpochJumps((long Last, long First)[] jumps)
{
    // Only a revision that is derived from a Unix time in microseconds is this large.
    private const long MinFirst = 1L << 50;
    private const long MinJump = 500_000; // Epochs are at least a second apart.
    private const int MaxNumberings = 256;

    /// <summary>
    /// Returns the possible numberings, up to a limit. There can be several, because writes that got no response may
    /// have created unobserved revisions before a jump.
    /// </summary>
    public static IEnumerable<EtcdOperation[]> Numberings(EtcdOperation[] operations)
    {
        long[] seen =
        [
            .. operations.SelectMany(static one => RevisionsIn(one.Response)).Append(1)
                .Where(static revision => revision < MinFirst || revision % 1000 != 999).Distinct().Order(),
        ];
        int unknown = operations.Count(static one => one.IsUnknownWrite);
        IEnumerable<(long Last, long First)[]> choices = [[]];
        foreach ((long before, long after) in seen.Zip(seen.Skip(1)))
        {
            if (after < MinFirst || after - before < MinJump) { continue; }

            // The first revision of an epoch is a multiple of 1,000, but no client need have observed it.
            long first = after - (after % 1000);
            choices = choices.SelectMany(
                _ => Enumerable.Range(0, unknown + 1),
                (earlier, hidden) => earlier.Append((before + hidden, first)).ToArray());
        }

        return choices.Take(MaxNumberings)
            .Select(choice => choice.Length == 0 ? operations : new EpochJumps(choice).Renumber(operations));
    }

    private static IEnumerable<long> RevisionsIn(EtcdResponse? response) => response switch
    {
        null => [],
        EtcdResponse.Put put => ModsOf([put.Prev]).Append(put.Revision),
        EtcdResponse.Delete delete => ModsOf(delete.Prevs ?? []).Append(delete.Revision),
        EtcdResponse.Range range => ModsOf(range.Kvs).Append(range.Revision),
        EtcdResponse.Txn txn => txn.Parts.SelectMany(static part => RevisionsIn(part)).Append(txn.Revision),
        EtcdResponse.WatchNext next => next.Events.Select(static one => one.Kv.Mod).Append(next.Revision),
        _ => [response.Revision],
    };

    private static IEnumerable<long> ModsOf(IEnumerable<EtcdKv?> kvs) =>
        kvs.OfType<EtcdKv>().Select(static kv => kv.Mod);

    // Compactions at skipped revisions may be renumbered to the same revision, which would look like compacting it
    // twice. Such duplicates are dropped.
    private EtcdOperation[] Renumber(EtcdOperation[] operations)
    {
        HashSet<long> compacted =
        [
            .. operations.Where(static one => one.Response is not null).Select(static one => one.Request)
                .OfType<EtcdRequest.Compact>().Select(static one => one.Revision).Where(one => !IsSkipped(one))
                .Select(AtOrBefore),
        ];
        return
        [
            .. operations
                .Where(one => one is not { Request: EtcdRequest.Compact compact, Response: not null }
                    || !IsSkipped(compact.Revision) || compacted.Add(AtOrBefore(compact.Revision)))
                .Select(one => new EtcdOperation(
                    one.Source, Renumber(one.Request), one.Response is null ? null : Renumber(one.Response))),
        ];
    }

    private bool IsSkipped(long revision) => jumps.Any(jump => revision > jump.Last && revision < jump.First);

    // Returns the new number of a revision. A skipped revision maps to the last one before its jump.
    private long AtOrBefore(long revision) =>
        revision - jumps.Sum(jump => Math.Max(0, Math.Min(revision, jump.First - 1) - jump.Last));

    // Returns the new number of a revision. A skipped revision maps to the first one after its jump.
    private long AtOrAfter(long revision) => AtOrBefore(revision) + (IsSkipped(revision) ? 1 : 0);

    private EtcdRequest Renumber(EtcdRequest request) => request switch
    {
        EtcdRequest.Range range => range with { Revision = AtOrBefore(range.Revision) },
        EtcdRequest.Compact compact => compact with { Revision = AtOrBefore(compact.Revision) },
        EtcdRequest.Watch watch => watch with { Start = AtOrAfter(watch.Start) },
        EtcdRequest.Txn txn => new EtcdRequest.Txn(
            [.. txn.Compares.Select(one => Renumber(one))],
            [.. txn.Success.Select(one => Renumber(one))],
            [.. txn.Failure.Select(one => Renumber(one))]),
        _ => request,
    };

    // No key has a skipped revision, so an equality test against one becomes a test against -1.
    private EtcdRequest.Compare Renumber(EtcdRequest.Compare compare) => compare.Target is not ("mod" or "create")
        ? compare
        : compare with
        {
            Number = compare.Result switch
            {
                ">" => AtOrBefore(compare.Number),
                "<" => AtOrAfter(compare.Number),
                _ => IsSkipped(compare.Number) ? -1 : AtOrBefore(compare.Number),
            },
        };

    private EtcdResponse Renumber(EtcdResponse response)
    {
        EtcdResponse inner = response switch
        {
            EtcdResponse.Put { Prev: { } previous } put => put with { Prev = Renumber(previous) },
            EtcdResponse.Delete { Prevs: { } previous } delete =>
                delete with { Prevs = [.. previous.Select(one => Renumber(one))] },
            EtcdResponse.Range range => range with { Kvs = [.. range.Kvs.Select(one => Renumber(one))] },
            EtcdResponse.Txn txn => txn with { Parts = [.. txn.Parts.Select(one => Renumber(one))] },
            EtcdResponse.WatchNext next => next with { Events = [.. next.Events.Select(one => Renumber(one))] },
            _ => response,
        };
        return inner with { Revision = AtOrBefore(response.Revision) };
    }

    private EtcdEvent Renumber(EtcdEvent change) =>
        new(change.IsPut, Renumber(change.Kv), change.Prev is null ? null : Renumber(change.Prev));

    private EtcdKv Renumber(EtcdKv kv) => kv with { Create = AtOrBefore(kv.Create), Mod = AtOrBefore(kv.Mod) };
}
