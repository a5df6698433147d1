using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// etcdserverpb.KV.
internal sealed partial class EtcdService
{
    // What the fields of a put take besides its key and value.
    private const int PutOverheadBytes = 40;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<RpcResult> Range(RangeRequest request, RpcCall call)
    {
        RangeQuery query = EtcdMessages.ToQuery(request);
        KvRefusal refusal = RequestChecks.Check(query);
        if (refusal != KvRefusal.None) { return RpcErrors.Of(refusal); }

        ReadLevel level = Served.LevelOf(call, request.Serializable);
        (IReadView? view, RpcError? error) = await Served.Read(
            level, call, allowedOnLearner: level.Kind != ReadKind.Linearizable, KvNeeds.Range(query.Key, query.RangeEnd)).ConfigureAwait(false);
        if (view is null) { return error!; }

        if (!query.RangeEnd.IsEmpty)
        {
            using (view) { return await ReadMany(view, query, call).ConfigureAwait(false); }
        }

        RangeResult result;
        using (view) { result = KvQueries.Range(view, query); }
        if (result.Refusal != KvRefusal.None) { return RpcErrors.Of(result.Refusal); }
        long bytes = result.Records.IsEmpty ? 0 : result.Records[0].Key.Length + result.Records[0].Value.Length;
        return await Whole(
            EtcdMessages.ToMessage(result, Served.Header(result.Revision)), bytes, call).ConfigureAwait(false);
    }

    public ValueTask<RpcResult> Put(PutRequest request, RpcCall call)
    {
        ReadOnlySpan<byte> key = request.Key.Span;
        ReadOnlySpan<byte> value = request.Value.Span;
        KvRefusal refusal =
            RequestChecks.CheckPut(key, value, request.Lease, request.IgnoreValue, request.IgnoreLease);
        if (refusal != KvRefusal.None) { return new(RpcErrors.Of(refusal)); }
        if (ExceedsQuota(CostOfPut(key.Length, value.Length))) { return RefuseForSpace(call, KvNeeds.Txn(new KvCommand.Txn([], [EtcdMessages.ToCommand(request)], []))); }

        // A fresh buffer each time: the node may still hold it after the caller gave up.
        var command = new ByteWriter(key.Length + value.Length + PutOverheadBytes);
        KvCommand.EncodePut(
            command, key, value, request.Lease, request.PrevKv, request.IgnoreValue, request.IgnoreLease);
        return Propose(command.WrittenMemory, call);
    }

    public ValueTask<RpcResult> DeleteRange(DeleteRangeRequest request, RpcCall call)
    {
        KvCommand.DeleteRange delete = EtcdMessages.ToCommand(request);
        KvRefusal refusal = RequestChecks.Check(delete, _options.MaxTxnOps);
        return refusal == KvRefusal.None ? ProposeWrite(delete, call) : new(RpcErrors.Of(refusal));
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<RpcResult> Txn(TxnRequest request, RpcCall call)
    {
        KvCommand.Txn txn = EtcdMessages.ToCommand(request);
        KvRefusal refusal = RequestChecks.Check(txn, _options.MaxTxnOps);
        if (refusal != KvRefusal.None) { return RpcErrors.Of(refusal); }
        if (ExceedsQuota(txn)) { return await RefuseForSpace(call, KvNeeds.Txn(txn)).ConfigureAwait(false); }
        if (!txn.IsReadOnly) { return await ProposeWrite(txn, call).ConfigureAwait(false); }

        // Nothing to replicate. Linearizable unless all its ranges say that they need not be (etcd).
        ReadLevel level = Served.LevelOf(call, EtcdMessages.IsSerializable(request));
        (IReadView? view, RpcError? error) = await Served.Read(
            level, call, allowedOnLearner: false, KvNeeds.Txn(txn)).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view) { return await ReadTxn(view, txn, call).ConfigureAwait(false); }
    }

    public async ValueTask<RpcResult> Compact(CompactionRequest request, RpcCall call)
    {
        RpcResult result = await Propose(new KvCommand.Compact(request.Revision, request.Physical), call).ConfigureAwait(false);
        if (request.Physical && result.Error is null) { _node.Reclaim(_shard); }
        return result;
    }

    private ValueTask<RpcResult> Propose(KvCommand command, RpcCall call)
    {
        KvRefusal refusal = RequestChecks.Check(command, _options.MaxTxnOps);
        return refusal == KvRefusal.None ? ProposeChecked(command, call) : new(RpcErrors.Of(refusal));
    }

    private ValueTask<RpcResult> ProposeChecked(KvCommand command, RpcCall call)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        return Propose(bytes.WrittenMemory, call);
    }
}
