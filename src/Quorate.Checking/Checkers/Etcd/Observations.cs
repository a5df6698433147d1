namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// The observed effect that a missing revision had on one key. A missing revision (a gap) is a revision that no
/// acknowledged write created.
/// </summary>
/// <param name="Kv">The version, or null if the key was deleted.</param>
/// <param name="Observer">The operation that observed the effect.</param>
/// <param name="IsPutAndDelete">True if the revision both set and deleted the key, in an unknown order.</param>
internal sealed record Observation(EtcdKv? Kv, EtcdOperation Observer, bool IsPutAndDelete = false);

/// <summary>
/// Infers the effects of the missing revisions from all observed versions and events, and assigns those revisions to
/// writes of unknown outcome.
/// </summary>
internal sealed class Observations
{
    private readonly Dictionary<long, SortedDictionary<string, Observation>> _byRevision = [];
    private readonly Dictionary<long, UnknownWrite> _writers = [];

    /// <param name="operations">All operations of the history.</param>
    /// <param name="gaps">The missing revisions.</param>
    public Observations(EtcdOperation[] operations, List<long> gaps)
    {
        foreach (long gap in gaps) { _byRevision.Add(gap, new(StringComparer.Ordinal)); }
        if (gaps.Count == 0) { return; }
        foreach (EtcdOperation operation in operations)
        {
            if (operation.Response is { } response) { Collect(response, operation); }
        }
    }

    /// <summary>The keys that a missing revision is known to have changed, in key order.</summary>
    public IReadOnlyDictionary<string, Observation> EffectsAt(long gap) => _byRevision[gap];

    /// <summary>Returns the write assigned to a missing revision, or null if no write could be identified.</summary>
    public UnknownWrite? WriterOf(long gap) => _writers.GetValueOrDefault(gap);

    /// <summary>
    /// Assigns each missing revision with observed effects to a write, if exactly one write can have created it.
    /// </summary>
    public void AssignRevisions(UnknownWrite[] unknownWrites, RevisionOrder order, Findings findings)
    {
        var candidates = new SortedDictionary<long, List<UnknownWrite>>();
        ILookup<(string, string), UnknownWrite> writersByValue = unknownWrites.SelectMany(u => u.Puts().Distinct().Select(p => (p, u))).ToLookup(x => x.p, x => x.u);
        foreach (long gap in order.Gaps)
        {
            SortedDictionary<string, Observation> observed = _byRevision[gap];
            if (observed.Count == 0) { continue; }
            (string first, Observation? put) = observed.FirstOrDefault(s => s.Value.Kv?.Value is not null);
            IEnumerable<UnknownWrite> pool = put is null ? unknownWrites : writersByValue[(first, put.Kv!.Value!)];
            long deadline = order.Deadline(gap);
            List<UnknownWrite> possible = [.. pool.Where(u => u.Invoked <= deadline && observed.All(s => CouldProduce(u, s.Key, s.Value)))];
            if (possible.Count == 0) { ReportUnexplained(gap, observed, findings); }
            candidates.Add(gap, possible);
        }

        // Each write creates at most one revision, so assigning a write to one revision may leave another revision with
        // a single candidate write.
        while (true)
        {
            long[] certain = [.. candidates.Where(c => c.Value.Count == 1).Select(c => c.Key)];
            if (certain.Length == 0) { return; }
            foreach (long gap in certain)
            {
                UnknownWrite writer = candidates[gap][0];
                candidates.Remove(gap);
                if (writer.Revision != 0)
                {
                    ReportUnexplained(gap, _byRevision[gap], findings);
                    continue;
                }

                writer.Revision = gap;
                _writers.Add(gap, writer);
            }

            foreach (List<UnknownWrite> possible in candidates.Values) { possible.RemoveAll(u => u.Revision != 0); }
            foreach ((long gap, List<UnknownWrite> possible) in candidates.Where(c => c.Value.Count == 0)) { ReportUnexplained(gap, _byRevision[gap], findings); }
        }
    }

    private static bool CouldProduce(UnknownWrite write, string key, Observation observed) =>
        (observed.Kv is null || write.MayPut(key, observed.Kv.Value)) && ((observed.Kv is not null && !observed.IsPutAndDelete) || write.MayDelete(key));

    private static void ReportUnexplained(
        long gap, SortedDictionary<string, Observation> observed, Findings findings) => findings.Add(
        "change nobody asked for",
        $"Revision {gap} was seen to have " + string.Join(" and ", observed.Take(3).Select(s =>
            s.Value.Kv is null ? $"deleted {s.Key}" : $"set {s.Key} to {s.Value.Kv.Value ?? "a value"}"))
        + ", but no answered change has this revision, and no unanswered one (that is not another revision already) can have done it.",
        [.. observed.Values.Take(3).Select(s => s.Observer)]);

    private void Collect(EtcdResponse response, EtcdOperation observer)
    {
        switch (response)
        {
            case EtcdResponse.Put { Prev: { } prev }:
                Collect(prev, observer);
                break;
            case EtcdResponse.Delete { PrevKvs: { } prevs }:
                foreach (EtcdKv kv in prevs) { Collect(kv, observer); }
                break;
            case EtcdResponse.Range range:
                foreach (EtcdKv kv in range.Kvs) { Collect(kv, observer); }
                break;
            case EtcdResponse.Txn txn:
                foreach (EtcdResponse part in txn.Responses) { Collect(part, observer); }
                break;
            case EtcdResponse.WatchNext watch:
                foreach (EtcdEvent e in watch.Events) { Collect(e, observer); }
                break;
            default:
                break;
        }
    }

    private void Collect(EtcdEvent e, EtcdOperation observer)
    {
        if (e.Prev is not null) { Collect(e.Prev, observer); }
        if (e.IsPut) { Collect(e.Kv, observer); }
        else if (_byRevision.TryGetValue(e.Kv.Mod, out SortedDictionary<string, Observation>? observed))
        {
            observed[e.Kv.Key] = observed.TryGetValue(e.Kv.Key, out Observation? before) && before.Kv is not null
                ? before with { IsPutAndDelete = true }
                : new Observation(null, observer);
        }
    }

    private void Collect(EtcdKv kv, EtcdOperation observer)
    {
        if (_byRevision.TryGetValue(kv.Mod, out SortedDictionary<string, Observation>? observed))
        {
            Record(observed, kv, observer);
        }

        // The version that created the key must have existed, even if no client observed it.
        if (kv.Create != kv.Mod
            && _byRevision.TryGetValue(kv.Create, out SortedDictionary<string, Observation>? created))
        {
            Record(created, new EtcdKv(kv.Key, null, kv.Create, kv.Create, Version: 1, Lease: -1), observer);
        }
    }

    private static void Record(SortedDictionary<string, Observation> observed, EtcdKv kv, EtcdOperation observer)
    {
        if (!observed.TryGetValue(kv.Key, out Observation? before))
        {
            observed.Add(kv.Key, new Observation(kv, observer));
        }
        else if (before.Kv is null) { observed[kv.Key] = new Observation(kv, observer, IsPutAndDelete: true); }
        else if (before.Kv.Value is null && kv.Value is not null)
        {
            observed[kv.Key] = before with { Kv = kv, Observer = observer };
        }
    }
}
