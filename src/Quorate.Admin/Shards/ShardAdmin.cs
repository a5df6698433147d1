using Quorate.Core;
using Quorate.Doors.Dashboard.Reports;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Splits shards, and configures automatic splits (keyspacepb.Keyspaces/Split, Grow and AutoSplit).</summary>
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
        bool isSharded = keyspace is null or { DataRole.HasSlots: true } or { TargetShardCount: > 0 };
        return AutoSplitRules.Objection(_node, asked, isSharded, isCache) is { } objection
            ? objection
            : await records.Propose(AutoSplitRules.CommandOf(request.Name, asked), call).ConfigureAwait(false);
    }

    public async ValueTask<RpcResult> Grow(KeyspaceGrowRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? error = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false)
            ?? await records.CatchUp(call).ConfigureAwait(false)
            ?? await ObjectionAsync(request, call).ConfigureAwait(false);
        if (error is not null) { return error; }

        // This comes last, so that nobody deletes a change topic for a growth that is then refused.
        if (_node.Keyspaces.CdcKeyspaces.Contains(request.Name)) { return RpcErrors.GrowthWithChanges; }
        var grow = new KvCommand.KeyspaceGrow(request.Name, request.Shards);
        return await records.Propose(grow, call).ConfigureAwait(false);
    }

    private static RpcError Refusal(string reason) =>
        new(GrpcStatus.FailedPrecondition, $"the number of shards was not changed: {reason}");

    private async ValueTask<RpcError?> ObjectionAsync(KeyspaceGrowRequest request, RpcCall call)
    {
        if (request.Shards is < 1 or > GrowthPlan.MaxShards)
        {
            return new(GrpcStatus.InvalidArgument, $"--shards must be from 1 to {GrowthPlan.MaxShards}");
        }

        Keyspace? keyspace =
            request.Name == KeyspaceRules.DefaultName
                ? Catalog.DefaultKeyspace
                : _node.Keyspaces.FindIncludingRestoring(request.Name);
        if (keyspace is null) { return RpcErrors.KeyspaceNotFound; }
        if (keyspace.IsRestoring) { return RpcErrors.Of(KvRefusal.Restoring); }
        MachineKind kind = served.Kinds.Find(keyspace.Machine)!;
        if (kind.Slots is not { } layout) { return RpcErrors.OneGroup(kind, served.Kinds); }
        if (keyspace.DataRole.IsRedundant) { return Refusal("a keyspace with sites cannot be sharded"); }
        await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        if (_node.Level < FeatureLevel.KeyspaceGrowth)
        {
            return RpcErrors.NotEverywhere("adding shards", FeatureLevel.KeyspaceGrowth, _node.MemberLevels);
        }

        int shards = keyspace.AllShards.Count();
        if (request.Shards < shards) { return Refusal($"the keyspace has {shards} shards, which cannot be merged"); }

        // A growth that is under way waits for room by itself.
        if (request.Shards == shards || keyspace.TargetShardCount > 0) { return null; }
        if (await IsCache(keyspace.Shard, call).ConfigureAwait(false)) { return RpcErrors.ShardOfCache; }
        bool rewritesRows = keyspace.DataRole.IsOnlyDataShard && layout.RewritesRows;
        return await _node.PlacementsAsync().ConfigureAwait(false) is { } report
            && GrowthRules.ReasonNotToStart(report, keyspace, rewritesRows, NameOf) is { } reason
                ? Refusal(reason)
                : null;
    }

    // The shard itself refuses too, but cannot say why. All shards of a keyspace have the same limit.
    private async ValueTask<bool> IsCache(ShardId shard, RpcCall call)
    {
        if (_node.Keyspaces.Find(shard) is not { } keyspace || !_node.CanServe(keyspace.Shard)) { return false; }
        ReadResult read =
            await _node.ReadAsync(keyspace.Shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view) { return served.Kinds.Find(keyspace.Machine)?.Slots?.MaySplit(view) == false; }
    }

    private string NameOf(NodeId member) => MemberNames.Of(_node)[member];
}
