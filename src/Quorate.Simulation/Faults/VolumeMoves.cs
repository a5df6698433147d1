using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>An operator moves replicas of volumes from member to member.</summary>
public sealed record VolumeMoves : SimFault
{
    /// <summary>The mean time between two moves.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, Interval, end, () =>
        {
            if (cluster.LeaderOf(ShardId.Cluster) is not { Core.Map: { Placements: { } table } map } leader) { return; }
            PlacementChange.Move[] moves =
            [
                .. from volume in table.All
                   where map.Keyspaces.VolumeOf(volume.Shard) is not null && volume.Wanted.SequenceEqual(volume.Members)
                   from source in volume.Wanted
                   from target in map.Members
                   where target.Part == ReplicaPart.Voter && volume.On(target.Node) is null
                   select new PlacementChange.Move(volume.Shard, volume.WantedAt, target.Node, source.Node),
            ];
            if (moves.Length > 0) { leader.Do(core => core.Move(moves[random.Below(moves.Length)], static _ => { })); }
        });
}
