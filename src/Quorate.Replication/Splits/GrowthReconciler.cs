using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Splits a keyspace until it has the number of shards that an operator requested. An unsharded keyspace is first
/// converted, which rewrites its rows by hash slot. The leader of the keyspace's first shard derives each step from the
/// cluster's placement map and from that shard's state, so any leader can continue. See Splits.md.
/// </summary>
internal sealed class GrowthReconciler(NodeCore node)
{
    private readonly List<ShardId> _converting = [];
    private readonly HashSet<ShardId> _asking = [];
    private readonly Dictionary<ShardId, long> _reclaimingSince = [];
    private ShardMap? _seen;
    private Keyspace[] _growing = [];

    /// <summary>Continues the conversions, and advances the growing keyspaces once per heartbeat interval.</summary>
    public void Tick()
    {
        if (node.IsStopping || node.Level < FeatureLevel.KeyspaceGrowth) { return; }
        foreach (ShardId shard in _converting) { node.SendTo(shard, static first => first.Splits.ConvertRows()); }
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0) { return; }
        if (!ReferenceEquals(_seen, node.Map))
        {
            _seen = node.Map;
            _growing = [.. node.Keyspaces.All.Where(one => one.WantedShards > 0 || NeedsAllMembers(one))];
        }

        if (_growing.Length + _converting.Count > 0) { node.Control(Advance); }
    }

    // True if the first shard of a sharded keyspace has yet to be placed on all members. Until the first split has
    // shrunk it, it keeps the replication factor of the unsharded keyspace.
    private bool NeedsAllMembers(Keyspace keyspace) =>
        keyspace.DataRole.HasSlots && node.Map.Placements?.Find(keyspace.Shard) is { Copies: > 0 };

    private void Advance()
    {
        _converting.Clear();
        if (node.Map.Placements is not { } table) { return; }
        foreach (Keyspace keyspace in _growing.Where(static one => one.Splitting is null))
        {
            ShardId shard = keyspace.Shard;
            if (node.Find(shard) is not { Role: Role.Leader, IsHalted: false, IsUnfinished: false } first) { continue; }
            var machine = (ISplitMachine)first.Machine;
            if (NextStep(keyspace, first, machine, table) is not { } step || !_asking.Add(shard)) { continue; }
            var growth = new PlacementChange.Growth(shard, step, machine.ConvertedPercent, node.GivenUpMembers.Count);
            node.ChangeMap(HostCommand.Growth(growth), _ => _asking.Remove(shard));
        }
    }

    private GrowthStep? NextStep(Keyspace keyspace, Replica first, ISplitMachine machine, PlacementTable table)
    {
        if (NeedsAllMembers(keyspace)) { return HasShrunk(first) ? GrowthStep.PlaceEverywhere : null; }
        if (keyspace.Shards.Count() >= keyspace.WantedShards) { return GrowthStep.Advance; }
        if (first.Splits.IsIndivisible) { return GrowthStep.Abandon; }
        bool mayContinue = node.Placements() is not { } report || GrowthRules.Obstacle(report, keyspace) is null;
        if (keyspace.DataRole.IsWhole)
        {
            // Load reports are too stale for a small quota, so the size is measured here.
            mayContinue &= !GrowthRules.IsNearQuota(keyspace, first.MeasureSize());
            if (mayContinue && machine.ConvertedPercent < 100) { _converting.Add(first.Shard); }
            if (machine.ConvertedPercent != keyspace.ConvertedPercent) { return GrowthStep.Progress; }
            if (machine.ConvertedPercent < 100) { return null; }
        }

        return mayContinue && GrowthRules.IsSettled(table, keyspace) ? GrowthStep.Advance : null;
    }

    // A new replica receives the leader's files, so those should first be compacted to drop the rows that moved to the
    // new shard. Under heavy load that may never finish, so the wait has a limit. Most of the space is freed at the
    // start.
    private bool HasShrunk(Replica first)
    {
        if (first.Splits.IsOpen) { return false; }
        if (_reclaimingSince.TryAdd(first.Shard, node.Now)) { first.Reclaim(); }
        return !first.Engine.IsReclaiming
            || node.Now - _reclaimingSince[first.Shard] > node.Config.Placement?.RestTicks;
    }
}
