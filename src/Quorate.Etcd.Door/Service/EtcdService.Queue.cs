using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// The queue that locks and elections are made of, from ordinary transactions, reads and watches: nothing is kept in this node.
internal sealed partial class EtcdService
{
    // As etcd's concurrency package.
    private const long OwnLeaseSeconds = 60;

    /// <summary>Takes a place at the end of a queue, or finds the one that the lease has already.</summary>
    private async ValueTask<(QueueEntry? Place, RpcError? Error)> Enqueue(ByteString name, long lease, ByteString value, RpcCall call)
    {
        bool isOwn = lease == 0;
        (lease, RpcError? error) = await LeaseOf(lease, call).ConfigureAwait(false);
        if (error is not null) { return (null, error); }
        ByteString key = QueueEntry.KeyOf(name, lease);
        var first = new RequestOp { RequestRange = QueueEntry.First(name) };
        TxnRequest txn = QueueEntry.IfCreatedAt(
            key, 0, new RequestOp { RequestPut = new PutRequest { Key = key, Value = value, Lease = lease } }, first);
        txn.Failure.Add(new RequestOp { RequestRange = new RangeRequest { Key = key } });
        txn.Failure.Add(first);
        RpcResult result = await (await Txn(txn, call).ConfigureAwait(false)).InOne().ConfigureAwait(false);
        if (result.Error is not null)
        {
            // Of an outcome that is unknown only this undoes the rest. A lease of the caller's may have had the place before.
            if (isOwn) { await LeaseRevoke(new LeaseRevokeRequest { ID = lease }, WithoutCaller(call)).ConfigureAwait(false); }
            return (null, result.Error);
        }

        var answer = (TxnResponse)result.Response!;
        KeyValue? old = answer.Succeeded ? null : answer.Responses[0].ResponseRange.Kvs[0];
        long revision = old?.CreateRevision ?? answer.Header.Revision;
        return (new QueueEntry(name, key, revision, lease)
        {
            HasOwnLease = isOwn,
            IsFirst = answer.Responses[1].ResponseRange.Kvs[0].CreateRevision == revision,
            Header = answer.Header,
            OldValue = old?.Value,
        }, null);
    }

    /// <summary>Waits until the place is the first; if that fails, for whatever reason, the place is given up.</summary>
    /// <returns>The header of the read that has found it first, or what went wrong.</returns>
    /// <exception cref="OperationCanceledException">The call is to stop.</exception>
    private async ValueTask<(ResponseHeader? Header, RpcError? Error)> WaitToBeFirst(QueueEntry place, RpcError ifLost, RpcCall call)
    {
        ResponseHeader? header = null;
        bool goesOn = false; // At another member, which finds the place.
        try
        {
            IWakeSignal signal = _newSignal();
            using CancellationTokenRegistration stopped = WakeOnStop(signal, call);
            while (true)
            {
                // One view for both questions: at its revision the place was held, and nobody was before it. Who may wait was judged when it
                // entered the queue; its token may have ended since.
                (IReadView? view, RpcError? error) = await Served.Read(
                    ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
                if (view is null)
                {
                    goesOn = error == RpcErrors.KeyspaceNotHere;
                    return (null, error);
                }

                long revision;
                KeyValue? own;
                KeyValue? before;
                using (view)
                {
                    revision = KvQueries.CurrentRevision(view);
                    own = Single(view, new RangeRequest { Key = place.Key });
                    before = Single(view, QueueEntry.LastBefore(place.Name, place.Revision));
                }

                if (own?.CreateRevision != place.Revision) { return (null, ifLost); }
                if (before is null)
                {
                    header = Served.Header(revision);
                    return (header, null);
                }

                using KeyWatch watch = NewWatch(signal);
                watch.Add(before.Key, ByteString.Empty, revision + 1, deletesOnly: true);
                watch.Add(place.Key, ByteString.Empty, revision + 1, deletesOnly: true);
                await watch.NextAsync(call.Stop).ConfigureAwait(false);
            }
        }
        finally
        {
            // Who has brought the call asks the next member, also if this one stops.
            goesOn |= call.MayGoOnElsewhere is { } mayGoOn && (_shared.HasEndedStreams || mayGoOn());
            if (header is null && !goesOn) { await Leave(place, call).ConfigureAwait(false); }
        }
    }

    // If it fails, the place stays as long as its lease: that is what leases are for.
    private async ValueTask Leave(QueueEntry place, RpcCall call)
    {
        RpcCall withoutCaller = WithoutCaller(call);
        if (place.HasOwnLease)
        {
            await LeaseRevoke(new LeaseRevokeRequest { ID = place.Lease }, withoutCaller).ConfigureAwait(false);
            return;
        }

        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = place.Key } };
        await Txn(QueueEntry.IfCreatedAt(place.Key, place.Revision, delete), withoutCaller).ConfigureAwait(false);
    }

    /// <summary>The caller's lease, or, if it has none, a new one.</summary>
    private async ValueTask<(long Lease, RpcError? Error)> LeaseOf(long lease, RpcCall call)
    {
        if (lease != 0) { return (lease, null); }
        RpcResult granted = await LeaseGrant(new LeaseGrantRequest { TTL = OwnLeaseSeconds, ID = call.OwnLease }, call).ConfigureAwait(false);
        if (granted.Error == RpcErrors.LeaseExists && call.OwnLease != 0) { return (call.OwnLease, null); } // Another member had made it for the same call.
        return granted.Response is LeaseGrantResponse response ? (response.ID, null) : (0, granted.Error);
    }

    // To read the whole queue, its own place in it too.
    private static KvNeeds NeedsOf(ByteString name)
    {
        (ByteString key, ByteString end) = QueueEntry.KeysOf(name);
        return KvNeeds.Range(key.Memory, end.Memory);
    }

    private KeyWatch NewWatch(IWakeSignal signal) => new(
        new WatchSession(
            Watches, OpenLocal, Served.Header, signal.Wake, _options.MaxRequestBytes, _options.MaxWatchQueueBytes),
        signal);

    private static KeyValue? Single(IReadView view, RangeRequest request)
    {
        RangeResult result = KvQueries.Range(view, EtcdMessages.ToQuery(request));
        return result.Records.Length == 0 ? null : EtcdMessages.ToMessage(result.Records[0]);
    }

    // What is undone when the caller has gone must not stop because it has, nor because its token has ended.
    private static RpcCall WithoutCaller(RpcCall call) => call with { Stop = CancellationToken.None, IsMember = true };

    private static CancellationTokenRegistration WakeOnStop(IWakeSignal signal, RpcCall call) =>
        call.Stop.UnsafeRegister(static waiting => ((IWakeSignal)waiting!).Wake(), signal);

    /// <summary>
    /// Serves an RPC of a recipe, which consists of other requests and may wait for long. Their errors get the code
    /// Unknown, as in etcd, where the recipe is a client of the server that it runs in.
    /// </summary>
    private ValueTask<RpcResult> ServeRecipe(RpcCall call, Func<RpcCall, ValueTask<RpcResult>> recipe)
    {
        if (Served.Refusal(call, allowedOnLearner: false) is { } refusal) { return new(refusal); }
        return _shared.ServeLasting(call with { RequireLeader = false }, async inner =>
        {
            RpcResult result = await recipe(inner).ConfigureAwait(false);
            return result.Error is { } error && error != RpcErrors.KeyspaceNotHere
                ? error with { Status = GrpcStatus.Unknown }
                : result;
        });
    }
}
