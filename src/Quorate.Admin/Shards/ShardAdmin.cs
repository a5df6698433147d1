using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Splits shards, and configures automatic splits (keyspacepb.Keyspaces/Split and AutoSplit).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
internal sealed class ShardAdmin(ServedKeyspace served, ClusterRecords records)
{
    private readonly INodeClient _node = served.Node;

    public async ValueTask<RpcResult> Split(ShardSplitRequest request, RpcCall call)
    {
        if (request.Slot is < 0 or >= SlotRange.Count) { return RpcErrors.ShardSlot; }
        if (_node.Level < FeatureLevel.Splits)
        {
            return RpcErrors.NotEverywhere("shard splits", FeatureLevel.Splits, _node.MemberLevels);
        }

        return await IsCache(new(request.Shard), call).ConfigureAwait(false) ? RpcErrors.ShardOfCache
            : await records.ProposeInDefault(
                new KvCommand.ShardSplit(request.Shard, request.Slot), call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> SetAutoSplit(KeyspaceAutoSplitRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? error = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false)
            ?? await records.CatchUp(call).ConfigureAwait(false);
        if (error is not null) { return error; }
        await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        if (_node.Level < FeatureLevel.AutomaticSplits)
        {
            return RpcErrors.NotEverywhere("automatic splits", FeatureLevel.AutomaticSplits, _node.MemberLevels);
        }

        // The command reports a keyspace that does not exist, or is the default one.
        AutoSplitSettings asked = request.AutoSplit ?? new();
        Keyspace? keyspace = _node.Keyspaces.Find(request.Name);
        bool isCache = keyspace is not null && !asked.Off && await IsCache(keyspace.Shard, call).ConfigureAwait(false);
        return AutoSplitRules.Objection(_node, asked, keyspace?.DataRole.HasSlots != false, isCache) is { } objection
            ? objection
            : await records.Propose(AutoSplitRules.CommandOf(request.Name, asked), call).ConfigureAwait(false);
    }

    // The group itself refuses too, but nobody hears why. All of a keyspace have the same limit, and the first is on
    // each member.
    private async ValueTask<bool> IsCache(ShardId shard, RpcCall call)
    {
        if (_node.Keyspaces.Find(shard) is not { DataRole.HasSlots: true } keyspace || !_node.Shows(keyspace.Shard))
        {
            return false;
        }

        ReadResult read =
            await _node.ReadAsync(keyspace.Shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view) { return served.Kinds.Find(keyspace.Machine)?.Slots?.MaySplit(view) == false; }
    }
}
