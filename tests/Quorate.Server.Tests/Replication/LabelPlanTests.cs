using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Replication;

/// <summary>How the planner treats shards that are tied to a label.</summary>
public sealed class LabelPlanTests
{
    private static readonly string[] MemberChoices = ["", "fast", "fast", "large", "fast,large"];
    private static readonly string[] TieChoices = ["", "fast", "fast", "large", "missing"];

    [Fact]
    public void Random_clusters_come_to_rest_and_only_a_repair_gives_up_a_label() => CheckSeeds(1, 25);

    [Fact]
    [Trait("Category", "Long")]
    public void The_same_holds_for_more_seeds() => CheckSeeds(26, 200);

    [Fact]
    public void A_lost_member_is_replaced_without_the_label_and_the_replica_returns_later()
    {
        PlannedCluster cluster = Tied(members: 5, labeled: 3, shards: 1);
        cluster.Lose(new(1));
        cluster.Settle();
        PlacedGroup group = cluster.Report().Groups().Single();
        Assert.Equal((3, false), (group.Voters.Length, group.IsUnderReplicated));
        NodeId stray = Assert.Single(group.WithoutLabel);
        cluster.Return(new(1));
        PlacementStep step = Assert.Single(cluster.Plan().Steps);
        Assert.Equal((PlacementReason.Label, stray, new NodeId(1)), (step.Reason, step.From, step.To));
    }

    [Fact]
    public void Repairs_wait_for_a_busy_member_with_the_label()
    {
        PlannedCluster cluster = Tied(members: 6, labeled: 3, shards: 40);
        cluster.Label(new(4), "fast");
        cluster.Lose(new(1));
        for (PlacementPlan plan = cluster.Plan(); !plan.Steps.IsEmpty; plan = cluster.Plan())
        {
            Assert.All(plan.Steps, static step => Assert.Equal(new(4), step.To));
            cluster.Do(plan);
        }

        Assert.Equal(40, cluster.Report().ReplicaCountOn(new(4)));
    }

    [Fact]
    public void A_member_that_loses_the_label_keeps_its_replica_until_another_has_it()
    {
        PlannedCluster cluster = Tied(members: 5, labeled: 3, shards: 1);
        cluster.Label(new(2), "");
        Assert.Empty(cluster.Plan().Steps);
        Assert.Equal(new(2), Assert.Single(cluster.Report().Groups().Single().WithoutLabel));
        cluster.Label(new(5), "fast");
        cluster.Settle();
        Assert.Equal("135", Holders(cluster.Table.All.Single()));
    }

    [Fact]
    public void A_drain_is_refused_and_waits_until_a_member_with_the_label_can_take_over()
    {
        PlannedCluster cluster = Tied(members: 5, labeled: 3, shards: 1);
        Assert.StartsWith(
            "keyspace default needs 3 members with the label fast, but only 2 would remain",
            LabelRules.AgainstLeaving(cluster.Report(), new(1), isReachable: true), StringComparison.Ordinal);
        Assert.Null(LabelRules.AgainstLeaving(cluster.Report(), new(1), isReachable: false));
        Assert.Null(LabelRules.AgainstLeaving(cluster.Report(), new(4), isReachable: true));
        cluster.Leave(new(1));
        Assert.Empty(cluster.Plan().Steps);
        cluster.Label(new(5), "fast");
        Assert.Null(LabelRules.AgainstLeaving(cluster.Report(), new(1), isReachable: true));
        Assert.NotNull(LabelRules.AgainstLeaving(cluster.Report(), new(5), isReachable: true));
        cluster.Settle();
        Assert.Equal("235", Holders(cluster.Table.All.Single()));
    }

    [Fact]
    public void An_operator_cannot_move_a_replica_to_a_member_without_the_label() => Assert.Contains(
        "tied to the label fast, which 4 lacks",
        MoveRules.Objection(Tied(5, 3, 1).Report(), null, ShardId.First, new(1), new(4), static _ => ""),
        StringComparison.Ordinal);

    [Fact]
    public void A_new_member_with_the_label_gets_its_share_of_the_tied_shards()
    {
        PlannedCluster cluster = Tied(members: 12, labeled: 3, shards: 40);
        cluster.Label(new(4), "fast");
        cluster.Settle();
        Assert.InRange(cluster.Report().ReplicaCountOn(new(4)), 27, 30);
    }

    // By the five zones of the cluster, four replicas in zone a would be no worse than three.
    [Fact]
    public void Replicas_are_spread_over_the_zones_that_have_the_label()
    {
        var cluster = new PlannedCluster(11, shards: 10, copies: 5, [.. "aaaaabbbcde".Select(zone => $"{zone}")]);
        for (ulong member = 1; member <= 8; member++) { cluster.Label(new(member), "fast"); }
        foreach (ShardPlacements shard in cluster.Table.All) { cluster.Tie(shard.Shard, "fast"); }
        cluster.Settle();
        Assert.All(cluster.Table.All, static shard => Assert.Matches("^[1-5]{2,3}[6-8]{2,3}$", Holders(shard)));
    }

    [Fact]
    public void A_new_shard_begins_only_on_members_with_the_label()
    {
        PlacementReport report = Tied(members: 6, labeled: 3, shards: 5).Report();
        Assert.Equal("123", string.Concat(report.ChooseNodes(new(9), 5, "fast").Select(static node => node.Value)));
    }

    private static PlannedCluster Tied(int members, ulong labeled, int shards)
    {
        var cluster = new PlannedCluster(members, shards, copies: 3);
        for (ulong member = 1; member <= labeled; member++) { cluster.Label(new(member), "fast"); }
        foreach (ShardPlacements shard in cluster.Table.All) { cluster.Tie(shard.Shard, "fast"); }
        cluster.Settle();
        return cluster;
    }

    private static string Holders(ShardPlacements shard) =>
        string.Concat(PlanDraft.HostsOf(shard).Select(static node => node.Value).Order());

    private static void CheckSeeds(ulong first, ulong last)
    {
        for (ulong seed = first; seed <= last; seed++)
        {
            var (cluster, random) = (new PlannedCluster(seed), new Prng(~seed));
            for (int change = 0; change < 4; change++)
            {
                cluster.ChangeAtRandom();
                foreach (NodeFacts member in cluster.Report().Nodes.Where(_ => change == 0 || random.Chance(1, 5)))
                {
                    cluster.Label(member.Node, MemberChoices[random.Below(MemberChoices.Length)]);
                }

                foreach (ShardPlacements shard in cluster.Table.All.Where(
                    one => one.ReplicationFactor > 0 && random.Chance(1, 3)))
                {
                    cluster.Tie(shard.Shard, TieChoices[random.Below(TieChoices.Length)]);
                }

                Follow(cluster, $"seed {seed}, change {change}");
            }
        }
    }

    private static void Follow(PlannedCluster cluster, string where)
    {
        var done = new HashSet<(ShardId, NodeId From, NodeId To)>();
        for (int round = 0; cluster.Plan() is { Steps.IsEmpty: false } plan; round++)
        {
            Assert.True(round < 1_000, $"{where}: no end");
            PlacementReport report = cluster.Report();
            Assert.Equal(plan.Steps, report.Plan.Steps);
            foreach (PlacementStep step in plan.Steps)
            {
                Assert.False(done.Contains((step.Shard, step.To, step.From)), $"{where}: {step} takes a step back");
                done.Add((step.Shard, step.From, step.To));
                ShardPlacements shard = report.Table.Find(step.Shard)!;
                if (shard.Label.Length == 0) { continue; }
                Assert.True(
                    step.To != NodeId.None || shard.Desired.Length > shard.ReplicationFactor,
                    $"{where}: {step} costs a replica");
                NodeFacts[] labeled = [.. report.WithLabel(shard.Label).Nodes];
                if (step.To == NodeId.None || labeled.Any(member => member.Node == step.To)) { continue; }
                Assert.True(
                    step.Reason == PlacementReason.Repair || labeled.All(member => member.Node != step.From),
                    $"{where}: {step} gives up the label");
                Assert.DoesNotContain(
                    labeled,
                    one => one is { IsReachable: true, Mode: MemberMode.Full } && shard.DesiredOn(one.Node) is null);
            }

            cluster.Do(plan);
        }

        cluster.ExpectOrder(where);
    }
}
