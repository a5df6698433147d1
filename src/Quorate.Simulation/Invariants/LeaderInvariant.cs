using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>Checks the leaders of a healed cluster whose keyspaces have one shard each.</summary>
internal static class LeaderInvariant
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);

    // This is longer than the rest of a shard and the pause between two rounds of transfers together.
    private static readonly TimeSpan Watched = TimeSpan.FromSeconds(6);

    /// <summary>The leaders are spread and stay, and so do those that an operator then gathers on one member.</summary>
    public static void Check(SimCluster cluster)
    {
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        PlacementReport report = cluster.LeaderOf(ShardId.Cluster)!.Core!.GetPlacementReport()!;
        NodeId[] full = [.. report.Nodes.Where(IsFull).Select(static member => member.Node)];
        Dictionary<ShardId, NodeId> leaders =
            report.Table.All.ToDictionary(static one => one.Shard, one => cluster.LeaderOf(one.Shard)!.Id);
        PlacedGroup[] groups = [.. report.Groups().Where(static group => group.Shard.Shard != ShardId.First)];
        foreach (PlacedGroup group in groups) { CheckSpread(cluster, group, full, leaders); }
        DemandStable("although nothing has changed");
        foreach (PlacedGroup group in groups.Where(group => group.Voters.Any(full.Contains)))
        {
            leaders[group.Shard.Shard] = full.First(group.Voters.Contains);
            Pin(cluster, group.Shard.Shard, leaders[group.Shard.Shard]);
        }

        DemandStable("although an operator has chosen it");

        static bool IsFull(NodeFacts member) => member is { IsVoter: true, IsReachable: true, Mode: MemberMode.Full };

        void DemandStable(string reason)
        {
            long end = cluster.Now + (long)Watched.TotalMicroseconds;
            cluster.RunUntil(c => c.Now >= end || Moved() != default, Within);
            cluster.Demand(Moved() == default, SimCheck.Protocol, $"{Moved()} has lost its leader, {reason}");
        }

        ShardId Moved() => leaders.Keys.FirstOrDefault(shard => cluster.LeaderOf(shard)?.Id != leaders[shard]);
    }

    /// <summary>Transfers a leadership as an operator does, and waits for it.</summary>
    public static void Pin(SimCluster cluster, ShardId shard, NodeId to)
    {
        var request = new Transfer { Shard = shard, To = to };
        cluster.LeaderOf(shard)!.Do(core => core.TransferAndPinLeadership(request));
        cluster.RunUntil(_ => request.IsDone, Within);
    }

    /// <summary>True if the planner knows the real leaders, and no wait keeps it from a transfer.</summary>
    public static bool IsPlanFinal(SimCluster cluster, PlacementReport report) => !report.Limits.BalancesLeaders
        || (report.CoolingDown.Count == 0 && report.Nodes.Where(static member => member.IsReachable).All(member =>
            member is { Mode: not MemberMode.Maintenance, Load: { } load } && load.Shards.All(held =>
                !held.IsUnreadyToLead && held.IsLeader == (cluster.LeaderOf(held.Shard)?.Id == member.Node))));

    private static void CheckSpread(
        SimCluster cluster, PlacedGroup group, NodeId[] full, Dictionary<ShardId, NodeId> leaders)
    {
        (SimOptions options, NodeId leader) = (cluster.Options, leaders[group.Shard.Shard]);
        int best = group.Voters.Max(Rank);
        foreach (NodeId other in group.Voters.Where(voter => full.Contains(voter) && Rank(voter) == best))
        {
            cluster.Demand(
                Rank(leader) == best, SimCheck.Protocol,
                $"{leader} leads {group.Shard.Shard}, although only {other} has its label or its region");

            // No simulated member has less than three quarters of the full weight.
            cluster.Demand(
                3 * Leads(leader) <= 4 * (Leads(other) + 1), SimCheck.Protocol,
                $"{leader} leads {Leads(leader)} shards with {group.Shard.Shard}, and {other} only {Leads(other)}");
        }

        int Leads(NodeId member) => leaders.Values.Count(one => one == member);

        int InZoneOf(NodeId voter) => group.Voters.Count(one => options.ZoneOf(one) == options.ZoneOf(voter));

        int Rank(NodeId voter) => (options.LabelsOf(voter).Satisfies(group.Shard.Label) ? 2 : 0)
            + (2 * InZoneOf(voter) > group.Voters.Length ? 1 : 0);
    }

    private sealed class Transfer : LeadershipTransferRequest
    {
        public bool IsDone { get; private set; }

        public override void Complete(bool isDone) => IsDone = isDone;
    }
}
