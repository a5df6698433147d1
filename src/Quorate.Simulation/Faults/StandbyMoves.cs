using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>Gives standby members further replicas, so that the planner drops others.</summary>
public sealed record StandbyMoves : SimFault
{
    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    /// <summary>Asks for the first step of a move.</summary>
    internal static void Add(NodeCore core, ShardPlacements shard, NodeId to) => core.ProposeMapChange(
        HostCommand.Move(new(shard.Shard, shard.DesiredAt, to, NodeId.None), isStandby: true), static _ => { });

    internal override void Start(SimCluster cluster, Prng random, long end) =>
        Every(cluster, random, TimeSpan.FromSeconds(1), end, () => AnyNode(cluster, random).Do(core =>
        {
            (ShardPlacements Shard, NodeId To)[] moves =
            [
                .. from shard in core.Map.Placements?.All ?? []
                   where shard.Desired.SequenceEqual(shard.Members)
                   from member in core.Map.Placements!.StandbyMembers
                   where shard.DesiredOn(member) is null
                   select (shard, member),
            ];
            if (moves.Length == 0) { return; }
            (ShardPlacements chosen, NodeId to) = moves[random.Below(moves.Length)];
            Add(core, chosen, to);
        }));
}
