using Quorate.Core;

namespace Quorate.S3.Door.Upkeep;

/// <summary>The keepers of a member's replicas. It lends each to one worker at a time. Thread-safe.</summary>
internal sealed class KeeperSet(UpkeepContext context)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ShardId, VolumeKeeper> _keepers = [];
    private readonly HashSet<ShardId> _lent = [];

    public VolumeKeeper[] All
    {
        get
        {
            lock (_gate) { return [.. _keepers.Values]; }
        }
    }

    private IEnumerable<VolumeKeeper> Idle => _keepers.Values.Where(keeper => !_lent.Contains(keeper.Volume.Shard));

    public VolumeKeeper? Find(ShardId volume)
    {
        lock (_gate) { return _keepers.GetValueOrDefault(volume); }
    }

    /// <summary>Keeps exactly the replicas that this member has of these keyspaces' volumes.</summary>
    public void Follow(IEnumerable<Keyspace> keyspaces)
    {
        lock (_gate)
        {
            HashSet<ShardId> present = [];
            foreach (Keyspace keyspace in keyspaces)
            {
                foreach (KeyspaceVolume volume in keyspace.Volumes)
                {
                    if (context.Node.Volumes.ReplicaOf(volume.Shard) is not { } replica) { continue; }
                    present.Add(volume.Shard);
                    VolumeKeeper? old = _keepers.GetValueOrDefault(volume.Shard);
                    if (old?.Volume.Replica == replica.Id) { continue; }
                    old?.Dispose();
                    _keepers[volume.Shard] = new(new(context, keyspace.Name, keyspace.Shard, volume, replica.Id));
                }
            }

            foreach (ShardId gone in _keepers.Keys.Where(shard => !present.Contains(shard)).ToList())
            {
                _keepers[gone].Dispose();
                _keepers.Remove(gone);
            }
        }
    }

    /// <summary>Lends the keeper that has waited longest for a comparison, if any.</summary>
    public VolumeKeeper? TakeToCompare()
    {
        lock (_gate)
        {
            return Lend(Idle.OrderBy(static one => one.ComparedAt).FirstOrDefault(static one => one.NeedsComparison));
        }
    }

    /// <summary>Lends the keeper of the most endangered chunk, if any.</summary>
    public VolumeKeeper? TakeToRepair()
    {
        lock (_gate)
        {
            return Lend(Idle.Where(static one => one.RepairUrgency is not null)
                .MinBy(static one => (one.RepairUrgency, one.ComparedAt)));
        }
    }

    public void GiveBack(VolumeKeeper keeper)
    {
        lock (_gate) { _lent.Remove(keeper.Volume.Shard); }
    }

    private VolumeKeeper? Lend(VolumeKeeper? keeper)
    {
        if (keeper is not null) { _lent.Add(keeper.Volume.Shard); }
        return keeper;
    }
}
