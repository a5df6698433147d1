using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;

namespace Quorate.FrontDoors.Etcd;

// The groups of keyspaces that have several.
internal sealed partial class EtcdService
{
    public async ValueTask<EtcdResult> ShardSplit(ShardSplitRequest request, EtcdCall call)
    {
        if (request.Slot is < 0 or >= SlotRange.Count) { return EtcdErrors.ShardSlot; }
        if (_node.Level < FeatureLevel.Splits) { return EtcdErrors.NotEverywhere("splits of groups", FeatureLevel.Splits, _node.MemberLevels); }
        return await IsCache(new(request.Shard), call).ConfigureAwait(false) ? EtcdErrors.ShardOfCache
            : await ProposeKeyspace(new KvCommand.ShardSplit(request.Shard, request.Slot), call).ConfigureAwait(false);
    }

    // The group itself refuses too, but nobody hears why. All of a keyspace have the same limit, and the first is on each member.
    private async ValueTask<bool> IsCache(ShardId shard, EtcdCall call)
    {
        if (_node.Keyspaces.Find(shard) is not { IsSpread: true } keyspace || !_node.Shows(keyspace.Shard)) { return false; }
        ReadResult read = await _node.ReadAsync(keyspace.Shard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view) { return Kinds.Find(keyspace.Machine)?.Slots?.MaySplit(view) == false; }
    }

    // What is not here is known from what members tell each other.
    private IEnumerable<GroupInfo> PartsOf(Keyspace keyspace, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        foreach (ShardId shard in keyspace.IsSpread ? keyspace.AllShards : [])
        {
            GroupSplit? split = keyspace.SplitInto(shard);
            bool isBegun = split is { Stage: SplitStage.Begun };
            SlotRange slots = isBegun ? split!.Child.Slots : keyspace.SlotsOf(shard);
            var info = new GroupInfo { Shard = shard.Value, FirstSlot = slots.First, LastSlot = slots.Last, SplitFrom = split?.Parent.Value ?? 0, IsBegun = isBegun };
            if (_node.StatusOf(shard) is { } status)
            {
                (info.Leader, info.RaftTerm, info.RaftAppliedIndex, info.DbSize) = (status.LeaderNode.Value, status.Term.Value, status.Applied.Value, status.DiskBytes);
                info.Members.AddRange(status.Members.Select(static member => member.Node.Value));
            }
            else
            {
                (NodeId leader, info.DbSize) = held.GetValueOrDefault(shard);
                info.Leader = leader.Value;
                info.Members.AddRange(_node.HoldersOf(shard).Select(static member => member.Value));
            }

            yield return info;
        }
    }
}
