using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// An operator says how many copies keyspaces are to have, empties members and lets them be switched off. In the end every keyspace must have as many copies as were asked for last,
/// if there are members for them, and none on a member that leaves.
/// If members have labels, the operator also ties keyspaces to them, even if too few members have the label. A replica
/// must then lack its label only if no member with the label is left for it.
/// </summary>
public sealed record PlacementWishes : SimFault
{
    private const int FewestLeft = 4; // Members that may hold copies.

    private static readonly string[] Labels = ["fast", "fast", "large", "large", "missing", ""];

    /// <summary>Mean time between two.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Now and then all members are to hold a keyspace. Default: true.</summary>
    public bool WantsAll { get; init; } = true;

    /// <summary>Some keyspaces are to have a single copy. Default: true.</summary>
    public bool WantsOne { get; init; } = true;

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => [];

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        for (int i = 1; i <= cluster.Options.Keyspaces; i++) { Ask(cluster, random, new KvCommand.KeyspaceCopies($"served-{i}", i % 3 == 0 && WantsOne ? 1 : 3)); }
        Every(cluster, random, Interval, end, () =>
        {
            if (cluster.LeaderOf(ShardId.Cluster)?.Core is not { Map.Placements: { } table } leader) { return; }
            ulong some = leader.Map.Members[random.Below(leader.Map.Members.Length)].Node.Value;
            int left = leader.Map.Members.Count(member => member.Role == ReplicaRole.Voter && table.TraitsOf(member.Node).Mode != MemberMode.Leaving);
            int keyspace = random.Below(cluster.Options.Keyspaces + 1);
            KvCommand? wish = random.Below(6) switch
            {
                0 or 1 => new KvCommand.KeyspaceCopies(keyspace == 0 ? KeyspaceRules.DefaultName : $"served-{keyspace}", random.Below(5) switch { 0 when WantsAll => 0, 1 when WantsOne => 1, 2 => 5, _ => 3 }),
                2 or 3 when left > FewestLeft => new KvCommand.MemberSetMode(some, MemberMode.Leaving, 0),
                4 => new KvCommand.MemberSetMode(some, MemberMode.Maintenance, random.Between(500, 5_000)),
                _ => new KvCommand.MemberSetMode(some, MemberMode.Full, 0),
            };
            Ask(cluster, random, wish);
            if (cluster.Options.HasLabels) { Tie(cluster, random); }
        });
    }

    internal override void Finish(SimCluster cluster)
    {
        PlacementReport report = cluster.LeaderOf(ShardId.Cluster)!.Core!.GetPlacementReport()!;
        NodeId[] full = [.. report.Nodes.Where(static member => member is { IsVoter: true, Mode: MemberMode.Full }).Select(static member => member.Node)];
        HashSet<NodeId> leaving = [.. report.Nodes.Where(static member => member.Mode == MemberMode.Leaving).Select(static member => member.Node)];
        foreach (PlacedGroup group in report.Groups().Where(static group => group.Shard.ReplicationFactor > 0))
        {
            int copies = group.Shard.ReplicationFactor;
            bool areEnough = group.Voters.Length <= copies && group.Voters.Length >= Math.Min(copies, full.Length);
            cluster.Demand(areEnough, SimCheck.Protocol, $"{group.Shard.Shard} has {group.Voters.Length} copies of {copies}, and {full.Length} members could have one: {string.Join(' ', group.Shard.Desired)}");
            NodeId[] labeled = [.. full.Where(HasLabel)];
            cluster.Demand(
                group.Voters.All(HasLabel) || labeled.All(group.Voters.Contains), SimCheck.Protocol,
                $"{group.Shard.Shard} has a replica without the label {group.Shard.Label}, although a member with it "
                + $"has none: {string.Join(' ', group.Shard.Desired)}");

            // A drain waits rather than take the label from a replica.
            bool isWell = group.Voters.Where(leaving.Contains)
                .All(holder => (HasLabel(holder) ? labeled : full).Length < copies);
            cluster.Demand(isWell, SimCheck.Protocol, $"{group.Shard.Shard} has a copy on a member that leaves: {string.Join(' ', group.Shard.Desired)}");

            bool HasLabel(NodeId node) => cluster.Options.LabelsOf(node).Satisfies(group.Shard.Label);
        }

        if (report.Limits.BalancesLeaders && report.Keyspaces.All.All(static keyspace => keyspace.HasOneShard))
        {
            LeaderInvariant.Check(cluster);
        }
    }

    private static void Tie(SimCluster cluster, Prng random)
    {
        for (int i = 0; i <= cluster.Options.Keyspaces; i++)
        {
            if (!random.Chance(1, 2)) { continue; }
            string name = i == 0 ? KeyspaceRules.DefaultName : $"served-{i}";
            string label = Labels[random.Below(Labels.Length)];
            Ask(cluster, random, new KvCommand.KeyspaceLabel(name, label, Copies: random.Chance(1, 4) ? 3 : 0));
        }
    }

    private static void Ask(SimCluster cluster, Prng random, KvCommand wish) => AnyNode(cluster, random).Do(core => SimCluster.Propose(core, wish, static _ => { }));
}
