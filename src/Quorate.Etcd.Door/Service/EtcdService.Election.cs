using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// v3electionpb.Election.
internal sealed partial class EtcdService
{
    public ValueTask<RpcResult> Campaign(CampaignRequest request, RpcCall call) => ServeRecipe(call, async inner =>
    {
        (QueueEntry? place, RpcError? error) = await Enqueue(request.Name, request.Lease, request.Value, inner).ConfigureAwait(false);
        if (place is null) { return error!; }
        var leader = new LeaderKey { Name = request.Name, Key = place.Key, Rev = place.Revision, Lease = place.Lease };
        if (place.OldValue is { } old && old != request.Value)
        {
            RpcResult proclaimed = await Proclaim(leader, request.Value, inner).ConfigureAwait(false);
            if (proclaimed.Error is not null)
            {
                await Leave(place, inner).ConfigureAwait(false);
                return proclaimed;
            }
        }

        if (!place.IsFirst)
        {
            (_, error) = await WaitToBeFirst(place, RpcErrors.ElectionNotLeader, inner).ConfigureAwait(false);
            request.Lease = place.Lease; // As for a lock.
            if (error is not null) { return error; }
        }

        return RpcResult.Of(new CampaignResponse { Header = place.Header, Leader = leader });
    });

    public ValueTask<RpcResult> Proclaim(ProclaimRequest request, RpcCall call) => ServeRecipe(
        call, inner => request.Leader is { } leader ? Proclaim(leader, request.Value, inner) : new(RpcErrors.MissingLeaderKey));

    public ValueTask<RpcResult> Leader(LeaderRequest request, RpcCall call) => ServeRecipe(call, async inner =>
    {
        RpcResult read = await (await Range(QueueEntry.First(request.Name), inner).ConfigureAwait(false)).InOne().ConfigureAwait(false);
        if (read.Response is not RangeResponse response) { return read; }
        return response.Kvs.Count == 0
            ? RpcErrors.ElectionNoLeader
            : RpcResult.Of(new LeaderResponse { Header = response.Header, Kv = response.Kvs[0] });
    });

    public ValueTask<RpcResult> Resign(ResignRequest request, RpcCall call) => ServeRecipe(call, async inner =>
    {
        if (request.Leader is not { } leader) { return RpcErrors.MissingLeaderKey; }
        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = leader.Key } };
        RpcResult result = await Txn(QueueEntry.IfCreatedAt(leader.Key, leader.Rev, delete), inner).ConfigureAwait(false);

        // Whoever does not lead any more need not resign.
        return result.Response is TxnResponse txn ? RpcResult.Of(new ResignResponse { Header = txn.Header }) : result;
    });

    /// <summary>Tells the leader and what it proclaims, then each value that it proclaims, then the next leader; until the caller goes.</summary>
    public async ValueTask<RpcError?> Observe(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not LeaderRequest request) { return read.Error ?? RpcErrors.CutShort; }
        using CancellationTokenRegistration stopped = WakeOnStop(stream, call);
        KeyValue? told = null;
        var guard = new WatchGuard(Served.Access.Gate, OpenLocal);
        while (true)
        {
            (IReadView? view, RpcError? error) = await Served.Read(
                ReadLevel.Linearizable, call, allowedOnLearner: false, NeedsOf(request.Name)).ConfigureAwait(false);
            if (error == RpcErrors.KeyspaceNotHere)
            {
                stream.Leave(new CarriedObservation(request, told));
                return error;
            }

            if (view is null) { return error! with { Status = GrpcStatus.Unknown }; }
            new AuditedCall(Served, "/v3electionpb.Election/Observe", AuditClass.Read, call).End(request, error: null);
            long revision;
            KeyValue? leader;
            using (view)
            {
                guard.Admit(view, call);
                revision = KvQueries.CurrentRevision(view);
                leader = Single(view, QueueEntry.First(request.Name));
            }

            if (leader is not null && !leader.Equals(told))
            {
                await Tell(stream, Served.Header(revision), leader, call).ConfigureAwait(false);
            }

            told = leader ?? told;
            if (leader is null)
            {
                leader = await FirstToCome(stream, request.Name, revision + 1, call).ConfigureAwait(false);
                if (leader is null || IsRevoked()) { continue; }
                revision = leader.ModRevision;
                told = leader;
                await Tell(stream, Served.Header(revision), leader, call).ConfigureAwait(false);
            }

            told = await Follow(stream, told!, revision + 1, call, IsRevoked).ConfigureAwait(false);
        }

        // The next read then ends the call with the reason.
        bool IsRevoked() => guard.IsDue && guard.Check([NeedsOf(request.Name)]) is not null;
    }

    private async ValueTask<RpcResult> Proclaim(LeaderKey leader, ByteString value, RpcCall call)
    {
        (long lease, RpcError? error) = await LeaseOf(leader.Lease, call).ConfigureAwait(false);
        if (error is not null) { return error; }
        var put = new RequestOp { RequestPut = new PutRequest { Key = leader.Key, Value = value, Lease = lease } };
        RpcResult result = await Txn(QueueEntry.IfCreatedAt(leader.Key, leader.Rev, put), call).ConfigureAwait(false);
        if (result.Response is not TxnResponse txn) { return result; }
        return txn.Succeeded ? RpcResult.Of(new ProclaimResponse { Header = txn.Header }) : RpcErrors.ElectionNotLeader;
    }

    // Whoever comes first into an empty queue leads. Null: the watch is lost.
    private async ValueTask<KeyValue?> FirstToCome(IRpcStream stream, ByteString name, long start, RpcCall call)
    {
        using KeyWatch watch = NewWatch(stream);
        (ByteString key, ByteString end) = QueueEntry.KeysOf(name);
        watch.Add(key, end, start, deletesOnly: false);
        while (await watch.NextAsync(call.Stop).ConfigureAwait(false) is { } response)
        {
            foreach (Event change in response.Events.Select(Event.Parser.ParseFrom))
            {
                if (change.Type == Event.Types.EventType.Put) { return change.Kv; }
            }
        }

        return null;
    }

    // Tells what the leader proclaims, until its key is deleted or the watch is lost. Returns what was told last.
    private async ValueTask<KeyValue> Follow(
        IRpcStream stream, KeyValue leader, long start, RpcCall call, Func<bool> isRevoked)
    {
        using KeyWatch watch = NewWatch(stream);
        watch.Add(leader.Key, ByteString.Empty, start, deletesOnly: false);
        while (await watch.NextAsync(call.Stop).ConfigureAwait(false) is { } response)
        {
            foreach (Event change in response.Events.Select(Event.Parser.ParseFrom))
            {
                if (change.Type == Event.Types.EventType.Delete || isRevoked()) { return leader; }
                leader = change.Kv;
                await Tell(stream, response.Header, leader, call).ConfigureAwait(false);
            }
        }

        return leader;
    }

    private static async ValueTask Tell(IRpcStream stream, ResponseHeader header, KeyValue leader, RpcCall call)
    {
        await stream.WriteAsync(new LeaderResponse { Header = header, Kv = leader }, call.Stop).ConfigureAwait(false);
        await stream.FlushAsync(call.Stop).ConfigureAwait(false);
    }
}
