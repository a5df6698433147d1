using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>An operator moves replicas of volumes from member to member.</summary>
public sealed record VolumeMoves : SimFault
{
    /// <summary>The mean time between two moves.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>True if the replicas of all other shards move too, except those of sites. Default: false.</summary>
    public bool MovesAllShards { get; init; }

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () =>
        {
            if (cluster.LeaderOf(ShardId.Cluster) is not { Core.Map: { Placements: { } table } map } leader) { return; }
            PlacementChange.Move[] moves =
            [
                .. from volume in table.All
                   where MayMove(cluster, map, volume.Shard) && volume.Desired.SequenceEqual(volume.Members)
                   from source in volume.Desired
                   from target in map.Members
                   where target.Role == ReplicaRole.Voter && volume.DesiredOn(target.Node) is null
                   select new PlacementChange.Move(volume.Shard, volume.DesiredAt, target.Node, source.Node),
            ];
            if (moves.Length > 0) { leader.Do(core => core.Move(moves[random.Below(moves.Length)], static _ => { })); }
        });

    private bool MayMove(SimCluster cluster, ShardMap map, ShardId shard) =>
        MovesAllShards ? !cluster.IsSite(shard) : map.Keyspaces.RoleOf(shard).StoresFiles;
}
