namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// Replays all writes in revision order, and checks every response against the store at its revision. A missing
/// revision (a gap) is a revision that no acknowledged write created. The effects of a gap are inferred from what
/// clients observed.
/// </summary>
internal sealed class StoreReplay
{
    private readonly RevisionOrder _order;
    private readonly Observations _observations;
    private readonly StoreTable _table;
    private readonly ResponseRules _rules;

    // The reads, and the other requests that changed nothing. Each is checked when the replay reaches its revision. The
    // queue is ordered by revision, then by request time.
    private readonly PriorityQueue<(EtcdOperation By, EtcdRequest Request, EtcdResponse Response), (long, long)> _reads = new();

    /// <param name="order">The writes and the missing revisions, already validated.</param>
    /// <param name="observations">The observed effects of the missing revisions.</param>
    /// <param name="table">The empty store.</param>
    /// <param name="findings">Receives the violations.</param>
    public StoreReplay(RevisionOrder order, Observations observations, StoreTable table, Findings findings)
    {
        _order = order;
        _observations = observations;
        _table = table;
        _rules = new ResponseRules(table, findings);
    }

    /// <summary>Runs the replay, which leaves the table at the last revision.</summary>
    public void Run(EtcdOperation[] operations)
    {
        foreach (EtcdOperation operation in operations)
        {
            if (operation.Response is { } response) { Enqueue(operation, response); }
        }

        int gap = 0;
        foreach (EtcdOperation write in _order.Writes)
        {
            for (; gap < _order.Gaps.Count && _order.Gaps[gap] < write.Revision; gap++) { ReplayGap(_order.Gaps[gap]); }
            CheckReadsBefore(write.Revision);
            Apply(write);
        }

        for (; gap < _order.Gaps.Count; gap++) { ReplayGap(_order.Gaps[gap]); }
        CheckReadsBefore(long.MaxValue);
    }

    private void Enqueue(EtcdOperation operation, EtcdResponse response)
    {
        if (!operation.CreatedRevision && operation.Request is (EtcdRequest.Range { Revision: 0 } or EtcdRequest.Txn or EtcdRequest.Delete))
        {
            _reads.Enqueue((operation, operation.Request, response), (operation.Revision, operation.Invoked));
        }

        // A read of a past revision (a historical read) in a transaction cannot see the revision that the transaction
        // creates.
        EnqueueHistorical(operation, operation.Request, response, operation.CreatedRevision ? operation.Revision - 1 : operation.Revision);
    }

    // A historical read is checked at the revision that it requested.
    private void EnqueueHistorical(EtcdOperation op, EtcdRequest request, EtcdResponse response, long newest)
    {
        if (request is EtcdRequest.Range { Revision: > 0 } past)
        {
            if (_rules.CheckNotFuture(op, past, newest)) { _reads.Enqueue((op, request, response), (past.Revision, op.Invoked)); }
        }
        else if (response is EtcdResponse.Txn txn)
        {
            EtcdRequest[] branch = BranchOf((EtcdRequest.Txn)request, txn.Succeeded);
            for (int i = 0; i < branch.Length; i++) { EnqueueHistorical(op, branch[i], txn.Responses[i], newest); }
        }
    }

    private void CheckReadsBefore(long revision)
    {
        while (_reads.TryPeek(out (EtcdOperation By, EtcdRequest Request, EtcdResponse Response) read, out (long At, long) when) && when.At < revision)
        {
            _reads.Dequeue();
            if (read.Request is EtcdRequest.Txn txn) { _rules.CheckConditions(read.By, txn, (EtcdResponse.Txn)read.Response); }
            Run(read.By, read.Request, read.Response, when.At);
        }
    }

    private void Apply(EtcdOperation write)
    {
        if (write.Request is EtcdRequest.Txn txn) { _rules.CheckConditions(write, txn, (EtcdResponse.Txn)write.Response!); }
        Run(write, write.Request, write.Response!, write.Revision);
    }

    private void Run(EtcdOperation op, EtcdRequest request, EtcdResponse response, long revision)
    {
        switch (request)
        {
            case EtcdRequest.Put put:
                int key = IndexOf(put.Key);
                if (put.PrevKv) { _rules.CheckPrevious(op, key, ((EtcdResponse.Put)response).Prev); }
                _table.Put(key, revision, put.Value, put.Lease, op);
                break;
            case EtcdRequest.Delete delete:
                _rules.CheckDelete(op, delete, (EtcdResponse.Delete)response);
                if (op.CreatedRevision) { Delete(delete.Span, revision, op); }
                break;
            case EtcdRequest.Range range:
                _rules.CheckRange(op, range, (EtcdResponse.Range)response, revision);
                break;
            case EtcdRequest.Txn txn:
                EtcdResponse.Txn txnResponse = (EtcdResponse.Txn)response;
                EtcdRequest[] branch = BranchOf(txn, txnResponse.Succeeded);
                for (int i = 0; i < branch.Length; i++)
                {
                    if (branch[i] is not EtcdRequest.Range { Revision: > 0 }) { Run(op, branch[i], txnResponse.Responses[i], revision); }
                }

                break;
            default:
                break;
        }
    }

    // Applies the effects of a missing revision, as far as they are known.
    private void ReplayGap(long gap)
    {
        CheckReadsBefore(gap);
        IReadOnlyDictionary<string, Observation> observed = _observations.EffectsAt(gap);
        switch (_observations.WriterOf(gap))
        {
            case null:
                ApplyObserved(gap, observed, op: null);
                _table.AdvancePastUnassignedGap(gap);
                break;
            case UnknownWrite.Request { Operation: { Request: EtcdRequest.Txn txn } operation }:
                bool? holds = _rules.Evaluate(txn);
                bool successFits = CouldProduce(txn.Success, observed);
                bool failureFits = CouldProduce(txn.Failure, observed);
                if (holds is { } result && !(result ? successFits : failureFits)) { _rules.ReportWrongBranch(operation, gap, result, observed.Values.First().Observer); }
                EtcdRequest[]? branch = holds is { } known ? BranchOf(txn, known) : successFits == failureFits ? null : BranchOf(txn, successFits);
                if (branch is null || branch.Any(t => t is EtcdRequest.Txn)) { ApplyPartlyKnown(operation.Request, gap, observed, operation); }
                else { ApplyUnknownWrite(branch, gap, operation); }
                break;
            case UnknownWrite.Request request:
                ApplyUnknownWrite([request.Operation.Request], gap, request.Operation);
                break;
            case UnknownWrite.LeaseExpiry lease:
                ApplyObserved(gap, observed, op: null);
                foreach (KeySpan key in lease.Deletes().Where(d => !observed.ContainsKey(d.Key)))
                {
                    _table.MarkUncertain(IndexOf(key.Key), gap, mayBePut: false, mayBeDeleted: true);
                }

                break;
            default:
                break;
        }
    }

    private void ApplyUnknownWrite(EtcdRequest[] requests, long revision, EtcdOperation op)
    {
        foreach (EtcdRequest request in requests)
        {
            if (request is EtcdRequest.Put put) { _table.Put(IndexOf(put.Key), revision, put.Value, put.Lease, op); }
            else if (request is EtcdRequest.Delete delete) { Delete(delete.Span, revision, op); }
        }
    }

    // Applies the changes that clients observed at a missing revision.
    private void ApplyObserved(long gap, IReadOnlyDictionary<string, Observation> observed, EtcdOperation? op)
    {
        foreach ((string name, Observation observation) in observed)
        {
            int key = IndexOf(name);
            if (observation.IsPutAndDelete) { _table.MarkUncertain(key, gap, mayBePut: true, mayBeDeleted: true); }
            else if (observation.Kv is { } kv) { _table.Put(key, gap, kv.Value, kv.Lease, op); }
            else { _table.Delete(key, gap, op); }
        }
    }

    // Handles a transaction of unknown outcome whose exact effects cannot be determined. It applies the observed
    // changes, and marks the other keys that the transaction may have written as uncertain.
    private void ApplyPartlyKnown(
        EtcdRequest request, long gap, IReadOnlyDictionary<string, Observation> observed, EtcdOperation op)
    {
        ApplyObserved(gap, observed, op);
        var uncertain = new SortedDictionary<string, (bool Put, bool Delete)>(StringComparer.Ordinal);
        foreach ((string key, string _) in RequestEffects.Puts(request))
        {
            uncertain[key] = (Put: true, Delete: false);
        }

        foreach (KeySpan span in RequestEffects.Deletes(request))
        {
            (int from, int to) = span.IndexRangeIn(_table.Keys);
            foreach (string key in _table.Keys[from..to]) { uncertain[key] = (uncertain.GetValueOrDefault(key).Put, Delete: true); }
        }

        foreach ((string key, (bool put, bool delete)) in uncertain)
        {
            if (!observed.ContainsKey(key)) { _table.MarkUncertain(IndexOf(key), gap, put, delete); }
        }
    }

    private void Delete(KeySpan span, long revision, EtcdOperation? op)
    {
        (int from, int to) = span.IndexRangeIn(_table.Keys);
        for (int key = from; key < to; key++) { _table.Delete(key, revision, op); }
    }

    private static bool CouldProduce(EtcdRequest[] list, IReadOnlyDictionary<string, Observation> observed)
    {
        var wrapper = new EtcdRequest.Txn([], list, []);
        return observed.All(s =>
            (s.Value.Kv is null || RequestEffects.Puts(wrapper).Any(p => p.Key == s.Key && (s.Value.Kv.Value is null || p.Value == s.Value.Kv.Value)))
            && (s.Value.Kv is not null || RequestEffects.Deletes(wrapper).Any(d => d.Contains(s.Key))));
    }

    private int IndexOf(string key) => Array.BinarySearch(_table.Keys, key, StringComparer.Ordinal);

    private static EtcdRequest[] BranchOf(EtcdRequest.Txn txn, bool succeeded) => succeeded ? txn.Success : txn.Failure;
}
