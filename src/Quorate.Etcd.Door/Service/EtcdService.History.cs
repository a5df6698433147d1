using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// The history of the keys: its hash, its bounds, and automatic compaction.
internal sealed partial class EtcdService
{
    public async ValueTask<RpcResult> HashKV(HashKVRequest request, RpcCall call)
    {
        // This member's own state, as in etcd: what it shows is to be compared with the others'.
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Local, call, allowedOnLearner: false, KvNeeds.Nothing).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            return await Shared(async share =>
            {
                var walk = new KvHistoryHash(view, request.Revision, share);
                await _scans.RunAsync(view, walk.Step, call.Stop).ConfigureAwait(false);
                (KvRefusal refusal, KvHash hash) = walk.Take();
                return refusal != KvRefusal.None ? ErrorOf(refusal) : RpcResult.Of(new HashKVResponse
                {
                    Header = Served.Header(KvQueries.CurrentRevision(view)),
                    Hash = hash.Hash,
                    CompactRevision = hash.CompactedRevision,
                    HashRevision = hash.Revision,
                });
            }).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public (long Current, long Compacted)? Revisions()
    {
        using IReadView? view = OpenLocal();
        return view is null ? null : (KvQueries.CurrentRevision(view), KvQueries.CompactedRevision(view));
    }

    /// <summary>Compacts on the server's own account.</summary>
    /// <returns>Null if this call or an earlier one has compacted that far, and otherwise the reason.</returns>
    public async ValueTask<RpcError?> CompactTo(long revision, CancellationToken stop)
    {
        var call = new RpcCall(RequireLeader: false, stop) { IsMember = true };
        RpcResult result =
            await ProposeChecked(new KvCommand.Compact(revision, Physical: false), call).ConfigureAwait(false);
        return result.Error is { } error && error != RpcErrors.Compacted ? error : null;
    }
}
