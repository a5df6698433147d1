namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Renumbers the revisions of a history consecutively. After a restore or a recovery from quorum loss, Quorate begins a
/// new epoch, whose revisions continue from the current Unix time in microseconds. Without renumbering, the revisions
/// that this jump skips would look like lost writes.
/// </summary>
/// <param name="jumps">
/// The last revision before each jump and the first revision after the jump, ordered from the oldest jump to the
/// newest.
/// </param>
internal sealed class EpochJumps((long Last, long First)[] jumps)
{
    // Only a revision that is derived from a Unix time in microseconds is this large.
    private const long MinEpochRevision = 1L << 50;
    private const long MinJump = 500_000; // Epochs are at least a second apart.
    private const int MaxNumberings = 256;

    /// <summary>
    /// Returns the operations once for each possible numbering, up to <see cref="MaxNumberings"/> times. Several
    /// numberings can be possible, because writes that got no response may have created unobserved revisions before a
    /// jump.
    /// </summary>
    public static IEnumerable<EtcdOperation[]> CandidateNumberings(EtcdOperation[] operations)
    {
        long[] observed =
        [
            .. operations.SelectMany(static item => RevisionsIn(item.Response)).Append(1)
                .Where(static revision => revision < MinEpochRevision || revision % 1000 != 999).Distinct().Order(),
        ];
        int unknownWrites = operations.Count(static item => item.IsUnknownWrite);
        IEnumerable<(long Last, long First)[]> choices = [[]];
        foreach ((long before, long after) in observed.Zip(observed.Skip(1)))
        {
            if (after < MinEpochRevision || after - before < MinJump) { continue; }

            // The first revision of an epoch is a multiple of 1,000, but it is possible that no client observed that
            // revision.
            long first = after - (after % 1000);
            choices = choices.SelectMany(
                _ => Enumerable.Range(0, unknownWrites + 1),
                (earlier, unobserved) => earlier.Append((before + unobserved, first)).ToArray());
        }

        return choices.Take(MaxNumberings)
            .Select(choice => choice.Length == 0 ? operations : new EpochJumps(choice).Renumber(operations));
    }

    private static IEnumerable<long> RevisionsIn(EtcdResponse? response) => response switch
    {
        null => [],
        EtcdResponse.Put put => ModRevisionsOf([put.Prev]).Append(put.Revision),
        EtcdResponse.Delete delete => ModRevisionsOf(delete.PrevKvs ?? []).Append(delete.Revision),
        EtcdResponse.Range range => ModRevisionsOf(range.Kvs).Append(range.Revision),
        EtcdResponse.Txn txn => txn.Responses.SelectMany(static part => RevisionsIn(part)).Append(txn.Revision),
        EtcdResponse.WatchNext next => next.Events.Select(static item => item.Kv.Mod).Append(next.Revision),
        _ => [response.Revision],
    };

    private static IEnumerable<long> ModRevisionsOf(IEnumerable<EtcdKv?> kvs) =>
        kvs.OfType<EtcdKv>().Select(static kv => kv.Mod);

    // Compactions at skipped revisions may be renumbered to the same revision, which would look like two compactions at
    // one revision. This method drops such duplicates.
    private EtcdOperation[] Renumber(EtcdOperation[] operations)
    {
        HashSet<long> compacted =
        [
            .. operations.Where(static item => item.Response is not null).Select(static item => item.Request)
                .OfType<EtcdRequest.Compact>().Select(static item => item.Revision).Where(item => !IsSkipped(item))
                .Select(RenumberFloor),
        ];
        return
        [
            .. operations
                .Where(item => item is not { Request: EtcdRequest.Compact compact, Response: not null }
                    || !IsSkipped(compact.Revision) || compacted.Add(RenumberFloor(compact.Revision)))
                .Select(item => new EtcdOperation(
                    item.Source, Renumber(item.Request), item.Response is null ? null : Renumber(item.Response))),
        ];
    }

    private bool IsSkipped(long revision) => jumps.Any(jump => revision > jump.Last && revision < jump.First);

    // Returns the new number of a revision. A skipped revision maps to the last revision before the jump.
    private long RenumberFloor(long revision) =>
        revision - jumps.Sum(jump => Math.Max(0, Math.Min(revision, jump.First - 1) - jump.Last));

    // Returns the new number of a revision. A skipped revision maps to the first revision after the jump.
    private long RenumberCeiling(long revision) => RenumberFloor(revision) + (IsSkipped(revision) ? 1 : 0);

    private EtcdRequest Renumber(EtcdRequest request) => request switch
    {
        EtcdRequest.Range range => range with { Revision = RenumberFloor(range.Revision) },
        EtcdRequest.Compact compact => compact with { Revision = RenumberFloor(compact.Revision) },
        EtcdRequest.Watch watch => watch with { StartRevision = RenumberCeiling(watch.StartRevision) },
        EtcdRequest.Txn txn => new EtcdRequest.Txn(
            [.. txn.Compares.Select(item => Renumber(item))],
            [.. txn.Success.Select(item => Renumber(item))],
            [.. txn.Failure.Select(item => Renumber(item))]),
        _ => request,
    };

    // No key has a skipped revision, so an equality test against a skipped revision becomes a test against -1, which
    // matches no key either.
    private EtcdRequest.Compare Renumber(EtcdRequest.Compare compare) => compare.Target is not ("mod" or "create")
        ? compare
        : compare with
        {
            Number = compare.Result switch
            {
                ">" => RenumberFloor(compare.Number),
                "<" => RenumberCeiling(compare.Number),
                _ => IsSkipped(compare.Number) ? -1 : RenumberFloor(compare.Number),
            },
        };

    private EtcdResponse Renumber(EtcdResponse response)
    {
        EtcdResponse inner = response switch
        {
            EtcdResponse.Put { Prev: { } previous } put => put with { Prev = Renumber(previous) },
            EtcdResponse.Delete { PrevKvs: { } previous } delete =>
                delete with { PrevKvs = [.. previous.Select(item => Renumber(item))] },
            EtcdResponse.Range range => range with { Kvs = [.. range.Kvs.Select(item => Renumber(item))] },
            EtcdResponse.Txn txn => txn with { Responses = [.. txn.Responses.Select(item => Renumber(item))] },
            EtcdResponse.WatchNext next => next with { Events = [.. next.Events.Select(item => Renumber(item))] },
            _ => response,
        };
        return inner with { Revision = RenumberFloor(response.Revision) };
    }

    private EtcdEvent Renumber(EtcdEvent change) =>
        new(change.IsPut, Renumber(change.Kv), change.Prev is null ? null : Renumber(change.Prev));

    private EtcdKv Renumber(EtcdKv kv) => kv with { Create = RenumberFloor(kv.Create), Mod = RenumberFloor(kv.Mod) };
}
