namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Checks one etcd response against the replayed state in the <see cref="StoreTable"/>. Where writes of unknown outcome
/// leave that state uncertain, any possible response is accepted.
/// </summary>
internal sealed class ResponseRules(StoreTable table, Findings findings)
{
    /// <summary>Checks that a range did not read a future revision.</summary>
    public bool CheckNotFuture(EtcdOperation op, EtcdRequest.Range range, long newest)
    {
        if (range.Revision <= newest) { return true; }
        findings.Add("read of the future", $"Revision {range.Revision} was read when the newest was {newest}; such a read is refused.", op);
        return false;
    }

    /// <summary>Checks the keys, versions, count and <c>more</c> flag of a range response.</summary>
    public void CheckRange(EtcdOperation op, EtcdRequest.Range range, EtcdResponse.Range response, long revision)
    {
        (long min, long max) = (0, 0);
        if (range.CountOnly)
        {
            if (response.Kvs.Length > 0) { findings.Add("wrong keys", "A range that asked for a count only was answered with keys.", op); }
            (int from, int to) = range.Span.IndexRangeIn(table.Keys);
            AddCountBounds(from, to, ref min, ref max);
        }
        else
        {
            if (range.Limit > 0 && response.Kvs.Length > range.Limit)
            {
                findings.Add("limit ignored", $"A range asked for at most {range.Limit} keys and got {response.Kvs.Length}.", op);
                return;
            }

            if (!CheckKeys(op, range.Span, response.Kvs, range.Limit, revision, out int keyIndex, out int end))
            {
                return;
            }

            (min, max) = (response.Kvs.Length, response.Kvs.Length);
            AddCountBounds(keyIndex, end, ref min, ref max);
        }

        if (response.Count >= 0 && (response.Count < min || response.Count > max))
        {
            findings.Add(
                "wrong count",
                $"A range at revision {revision} counted {response.Count} keys; there were {(min == max ? $"{min}" : $"{min} to {max}")}.",
                op);
        }
        else if (response.More is { } more && !range.CountOnly && (more ? max <= response.Kvs.Length : min > response.Kvs.Length))
        {
            findings.Add(
                "wrong more",
                $"A range at revision {revision} gave {response.Kvs.Length} keys and said that there are {(more ? "" : "no ")}more; there were {min} in all.",
                op);
        }
    }

    /// <summary>Checks the count and the previous versions in a delete response.</summary>
    public void CheckDelete(EtcdOperation op, EtcdRequest.Delete delete, EtcdResponse.Delete response)
    {
        (long min, long max) = (0, 0);
        (int from, int to) = delete.Span.IndexRangeIn(table.Keys);
        AddCountBounds(from, to, ref min, ref max);
        if (response.Deleted < min || response.Deleted > max)
        {
            findings.Add(
                "wrong delete count",
                $"A delete says that it deleted {response.Deleted} keys; there were {(min == max ? $"{min}" : $"{min} to {max}")}.",
                [op, .. WritersOf(from, to)]);
        }
        else if (delete.PrevKv && response.PrevKvs is { } prevs && CheckKeys(op, delete.Span, prevs, limit: 0, op.Revision, out _, out _)
            && prevs.Length != response.Deleted)
        {
            findings.Add("wrong delete count", $"A delete says that it deleted {response.Deleted} keys, and lists {prevs.Length}.", op);
        }
    }

    /// <summary>Checks the previous version in a put response.</summary>
    public void CheckPrevious(EtcdOperation op, int key, EtcdKv? prev)
    {
        if (prev is not null && prev.Key != table.Keys[key])
        {
            findings.Add("wrong keys", $"A put of {table.Keys[key]} returned {prev.Key} as the previous version.", op);
        }
        else if (prev is not null) { CheckVersion(op, key, prev, op.Revision); }
        else if (table.IsCertainlyPresent(key)) { ReportMissing(op, key, op.Revision - 1); }
    }

    /// <summary>
    /// Checks the branch that a transaction took. Nested transactions are evaluated against the same state.
    /// </summary>
    public void CheckConditions(EtcdOperation op, EtcdRequest.Txn txn, EtcdResponse.Txn response)
    {
        if (Evaluate(txn) is { } holds && holds != response.Succeeded)
        {
            List<EtcdOperation?> writers = [op];
            foreach (EtcdRequest.Compare compare in txn.Compares)
            {
                (int from, int to) = compare.Span.IndexRangeIn(table.Keys);
                writers.AddRange(WritersOf(from, to));
            }

            findings.Add(
                "wrong branch",
                $"The conditions of a transaction {(holds ? "held" : "did not hold")} in the store just before it, and it ran the list for the other case.",
                [.. writers.Take(4)]);
        }

        EtcdRequest[] branch = response.Succeeded ? txn.Success : txn.Failure;
        for (int i = 0; i < branch.Length; i++)
        {
            if (branch[i] is EtcdRequest.Txn inner)
            {
                CheckConditions(op, inner, (EtcdResponse.Txn)response.Responses[i]);
            }
        }
    }

    /// <summary>Evaluates a transaction's conditions. Returns null if the result is uncertain.</summary>
    public bool? Evaluate(EtcdRequest.Txn txn)
    {
        bool isKnown = true;
        foreach (EtcdRequest.Compare compare in txn.Compares)
        {
            bool? holds = Evaluate(compare);
            if (holds == false) { return false; }
            isKnown &= holds is not null;
        }

        return isKnown ? true : null;
    }

    /// <summary>
    /// Reports that a transaction of unknown outcome executed the wrong branch, according to its observed effects.
    /// </summary>
    public void ReportWrongBranch(EtcdOperation op, long revision, bool holds, EtcdOperation observer) => findings.Add(
        "wrong branch",
        $"A transaction without an answer was seen to have made revision {revision}. Its conditions {(holds ? "held" : "did not hold")} in the "
        + "store just before, but what was seen is of the list for the other case.",
        op,
        observer);

    // Compares the returned keys with the keys of the span. Returns false after reporting a violation. Otherwise
    // [keyIndex, end) are the table indexes that were not examined because the limit was reached.
    private bool CheckKeys(EtcdOperation op, KeySpan span, EtcdKv[] kvs, long limit, long revision, out int keyIndex, out int end)
    {
        (keyIndex, end) = span.IndexRangeIn(table.Keys);
        int next = 0;
        for (; keyIndex < end; keyIndex++)
        {
            if (limit > 0 && next == limit) { break; }
            if (next < kvs.Length && kvs[next].Key == table.Keys[keyIndex])
            {
                if (!CheckVersion(op, keyIndex, kvs[next], revision)) { return false; }
                next++;
            }
            else if (table.IsCertainlyPresent(keyIndex))
            {
                if (next < kvs.Length && !CheckKeyOrder(op, span, kvs)) { return false; }
                ReportMissing(op, keyIndex, revision);
                return false;
            }
        }

        return next == kvs.Length || CheckKeyOrder(op, span, kvs);
    }

    private bool CheckKeyOrder(EtcdOperation op, KeySpan span, EtcdKv[] kvs)
    {
        for (int i = 0; i < kvs.Length; i++)
        {
            if (!span.Contains(kvs[i].Key))
            {
                findings.Add("wrong keys", $"{kvs[i].Key} was answered, which is not among the keys that were asked for ({span}).", op);
                return false;
            }

            if (i > 0 && string.CompareOrdinal(kvs[i - 1].Key, kvs[i].Key) >= 0)
            {
                findings.Add("wrong keys", $"{kvs[i - 1].Key} comes before {kvs[i].Key} in an answer that must be in order of keys, each once.", op);
                return false;
            }
        }

        return true;
    }

    private bool CheckVersion(EtcdOperation op, int key, EtcdKv observed, long revision)
    {
        KeyVersion known = table[key];
        if (observed.Mod > revision)
        {
            findings.Add("version of the future", $"{observed} was in the store at revision {revision}, before it was made.", op);
            return false;
        }

        if (observed.Mod == known.ModRevision && known.IsPresent)
        {
            if (known.MergeObservation(observed) is not { } difference) { return true; }
            findings.Add("wrong version", $"{table.Keys[key]} of revision {observed.Mod} was seen with {difference}.", known.Writer, op);
            return false;
        }

        if (observed.Mod < known.ModRevision)
        {
            findings.Add(
                known.IsPresent ? "old version" : "deleted key",
                $"{observed} was in the store at revision {revision}, but revision {known.ModRevision} {(known.IsPresent ? "set" : "deleted")} {table.Keys[key]}.",
                known.Writer,
                op);
            return false;
        }

        if (table.MayBePutSince(key, observed.Mod)) { return true; }
        findings.Add("version nobody made", $"{observed} was in the store at revision {revision}, but revision {observed.Mod} did not set {observed.Key}.", op);
        return false;
    }

    private void ReportMissing(EtcdOperation op, int key, long revision) => findings.Add(
        "missing key",
        $"{table.Keys[key]} was not in the store at revision {revision}, but revision {table[key].ModRevision} had set it and nothing had deleted it.",
        table[key].Writer,
        op);

    // Counts the keys in an index range. Adds the number of keys that certainly exist to min, and the number of keys
    // that may exist to max.
    private void AddCountBounds(int from, int to, ref long min, ref long max)
    {
        for (int key = from; key < to; key++)
        {
            if (table.IsCertainlyPresent(key)) { min++; }
            if (table.MayBePresent(key)) { max++; }
        }
    }

    private IEnumerable<EtcdOperation?> WritersOf(int from, int to) => Enumerable.Range(from, to - from).Select(k => table[k].Writer).Where(b => b is not null).Take(3);

    private bool? Evaluate(EtcdRequest.Compare compare)
    {
        (int from, int to) = compare.Span.IndexRangeIn(table.Keys);
        bool isKnown = true;
        bool hasKeys = false;
        for (int key = from; key < to; key++)
        {
            if (table.VersionIfCertain(key) is not { } version)
            {
                isKnown = false;
                continue;
            }

            if (!version.IsPresent) { continue; }
            hasKeys = true;
            bool? holds = Evaluate(compare, version);
            if (holds == false) { return false; }
            isKnown &= holds is not null;
        }

        if (!isKnown) { return null; }
        return hasKeys || (compare.Target != "value" && compare.IsSatisfiedBy(0L.CompareTo(compare.Number)));
    }

    private static bool? Evaluate(EtcdRequest.Compare compare, KeyVersion version) => compare.Target switch
    {
        "value" =>
            version.Value is null ? null : compare.IsSatisfiedBy(string.CompareOrdinal(version.Value, compare.Value)),
        "mod" => compare.IsSatisfiedBy(version.ModRevision.CompareTo(compare.Number)),
        "create" => version.CreateRevision == 0
            ? null
            : compare.IsSatisfiedBy(version.CreateRevision.CompareTo(compare.Number)),
        "version" => version.Version == 0 ? null : compare.IsSatisfiedBy(version.Version.CompareTo(compare.Number)),
        _ => version.Lease < 0 ? null : compare.IsSatisfiedBy(version.Lease.CompareTo(compare.Number)),
    };
}
