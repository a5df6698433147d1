using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Plans for random clusters, each step done as a cluster would do it, until nothing is left to plan.</summary>
public sealed class PlacementPlanTests
{
    private const int MostRounds = 3_000;

    // Goal: whatever a cluster looks like, plans come to an end, in which every shard has its copies, on members that are to hold them; no step is taken back, and the
    // same facts give the same plan.
    [Fact]
    [Trait("Category", "Long")]
    public void A_cluster_comes_to_rest_with_all_copies_where_they_belong()
    {
        for (ulong seed = 1; seed <= 300; seed++)
        {
            var cluster = new PlannedCluster(seed);
            for (int change = 0; change < 4; change++)
            {
                cluster.ChangeAtRandom();
                var done = new HashSet<(ShardId, NodeId From, NodeId To)>();
                int rounds = 0;
                for (PlacementPlan plan = cluster.Plan(); !plan.Steps.IsEmpty || !plan.Leaders.IsEmpty; plan = cluster.Plan())
                {
                    Assert.True(++rounds < MostRounds, $"seed {seed}, change {change}: no end, {string.Join("; ", plan.Steps.Take(3))}; {string.Join("; ", plan.Leaders.Take(3))}");
                    Assert.Equal(plan.Steps, cluster.Plan().Steps);
                    foreach (PlacementStep step in plan.Steps)
                    {
                        Assert.False(done.Contains((step.Shard, step.To, step.From)), $"seed {seed}: {step} takes a step back");
                        done.Add((step.Shard, step.From, step.To));
                    }

                    cluster.Do(plan);
                }

                cluster.ExpectOrder($"seed {seed}, change {change}");
            }
        }
    }

    // A recovery can leave a drained member as the only voter.
    [Fact]
    public void A_learner_does_not_take_the_place_of_a_drained_voter()
    {
        ImmutableArray<Placement> replicas =
            [new(new(1), new(1), ReplicaRole.Voter), new(new(2), new(2), ReplicaRole.Learner)];
        PlacementTable table = PlacementTable.Empty.With(new(ShardId.First, replicas, new(1), replicas, new(1)));
        ImmutableArray<NodeFacts> members =
        [
            new(new(new(1), "", 1)) { IsVoter = true, Mode = MemberMode.Leaving },
            new(new(new(2), "", 1)),
        ];
        Assert.Empty(PlacementPlan.Make(table, members, new(), ImmutableHashSet<ShardId>.Empty).Steps);
    }

    // Goal: what is to be on all members, and is on three so far, is not left with two by one that leaves.
    [Fact]
    public void Who_leaves_waits_for_a_third_copy_of_what_all_are_to_hold()
    {
        var cluster = new PlannedCluster(members: 5, shards: 1, copies: 3);
        cluster.Settle();
        ShardPlacements shard = cluster.Table.All.Single();
        NodeId[] holders = PlanDraft.HostsOf(shard);
        cluster.Leave(holders[0]);
        foreach (NodeFacts other in cluster.Report().Nodes.Where(member => !holders.Contains(member.Node))) { cluster.Silence(other.Node); }
        Assert.Empty(
            (cluster.Report() with { Table = cluster.Table.With(shard with { ReplicationFactor = 0 }) }).Plan.Steps);
    }

    // Goal: who comes to a balanced cluster gets its share, about 1/N of all, and nothing else moves.
    [Theory]
    [InlineData(4, 3)]
    [InlineData(7, 3)]
    [InlineData(11, 5)]
    [Trait("Category", "Slow")]
    public void The_next_member_gets_its_share_and_nothing_else_moves(int members, int copies)
    {
        var cluster = new PlannedCluster(members, shards: 120, copies);
        cluster.Settle();
        NodeId next = cluster.Join(weight: 100);
        int moves = 0;
        for (PlacementPlan plan = cluster.Plan(); !plan.Steps.IsEmpty; plan = cluster.Plan())
        {
            Assert.All(plan.Steps, step => Assert.Equal((PlacementReason.Balance, next), (step.Reason, step.To)));
            moves += plan.Steps.Length;
            cluster.Do(plan);
        }

        int share = 120 * copies / (members + 1);
        Assert.InRange(moves, share * 85 / 100, (share * 105 / 100) + 1);
    }

    // Goal: of members that hold as much, those to whose copies more is written give some away.
    [Fact]
    public void Who_is_written_to_more_gives_some_away()
    {
        Assert.Empty(Moves(pace: 0));
        Assert.All(Moves(pace: 1 << 20), static step => Assert.Equal((PlacementReason.Balance, new NodeId(1), new NodeId(2)), (step.Reason, step.From, step.To)));
        Assert.NotEmpty(Moves(pace: 1 << 20));

        // Members 1 and 2 hold six each, of which those of the first are written to.
        static ImmutableArray<PlacementStep> Moves(long pace)
        {
            PlacementTable table = PlacementTable.Empty;
            for (ulong id = 1; id <= 12; id++)
            {
                ImmutableArray<Placement> on = [new(new(100 + id), new(id <= 6 ? 1UL : 2), ReplicaRole.Voter)];
                table = table.With(new(new(id), on, new(1), on, new(1)) { ReplicationFactor = 1 });
            }

            return PlacementPlan.Make(
                table,
                [.. new ulong[] { 1, 2 }.Select(node => new NodeFacts(new MemberTraits(new(node), "", 1))
                {
                    IsVoter = true,
                    Load = new(0, 0, 0, [.. table.All.Where(shard => shard.DesiredOn(new(node)) is not null).Select(shard => new ReplicaLoad(shard.Shard, 1_000_000, true) { WriteRate = node == 1 ? pace : 0 })]),
                })],
                new(),
                ImmutableHashSet<ShardId>.Empty).Steps;
        }
    }

    // Goal: a member that is lost is replaced, the shard with the fewest copies first; but when a third is gone, or a second zone, nothing is copied.
    [Fact]
    public void What_is_lost_is_made_anew_unless_it_is_an_outage()
    {
        var cluster = new PlannedCluster(7, shards: 30, copies: 3);
        cluster.Settle();
        cluster.Lose(new(1));
        PlacementPlan plan = cluster.Plan();
        Assert.False(plan.IsOutage);
        Assert.All(plan.Steps, static step => Assert.Equal((PlacementReason.Repair, new NodeId(1)), (step.Reason, step.From)));
        cluster.Lose(new(2));
        plan = cluster.Plan();
        ShardPlacements first = cluster.Table.Find(plan.Steps[0].Shard)!;
        Assert.Contains(first.Desired, static placement => placement.Node.Value == 1);
        Assert.Contains(first.Desired, static placement => placement.Node.Value == 2);
        cluster.Lose(new(3));
        plan = cluster.Plan();
        Assert.True(plan.IsOutage);
        Assert.DoesNotContain(plan.Steps, static step => step.From.Value <= 3);
    }

    // Goal: a zone whose only member is dead for a while is still a zone: what it holds is not taken for spread, and nobody moves into another one's place.
    [Fact]
    public void The_dead_count_where_they_stand()
    {
        var cluster = new PlannedCluster(5, shards: 20, copies: 3, zones: ["a", "a", "b", "b", "c"]);
        cluster.Settle();
        Assert.All(cluster.Table.All, shard => Assert.Equal(3, cluster.ZonesOf(shard)));
        cluster.Silence(new(5));
        Assert.Empty(cluster.Plan().Steps);
        cluster.Join(weight: 1_000, zone: "a");
        cluster.Settle();
        Assert.All(cluster.Table.All, shard => Assert.Equal(3, cluster.ZonesOf(shard)));
    }

    // Goal: disks that are nearly full get nothing and give something away; without a member that has room nothing happens.
    [Fact]
    public void A_full_disk_is_relieved_by_those_that_have_room()
    {
        var cluster = new PlannedCluster(5, shards: 10, copies: 3);
        cluster.Settle();
        cluster.Fill(new(2), percent: 90);
        PlacementStep step = Assert.Single(cluster.Plan().Steps);
        Assert.Equal((PlacementReason.FullDisk, new NodeId(2)), (step.Reason, step.From));
        foreach (ulong node in new ulong[] { 1, 3, 4, 5 }) { cluster.Fill(new(node), percent: 80); }
        Assert.Empty(cluster.Plan().Steps);
    }

    // Goal: what all members hold moves only for members that come, leave or have lost it: an upgraded cluster stays as it is.
    [Fact]
    public void What_all_members_hold_stays_where_it_is()
    {
        var cluster = new PlannedCluster(5, shards: 10, copies: 0, zones: ["a", "a", "a", "a", "b"]);
        Assert.Empty(cluster.Plan().Steps);
        Assert.Empty((cluster.Report() with { Limits = new() { BalancesLeaders = false } }).Plan.Leaders);
        cluster.Lose(new(1));
        Assert.Empty(cluster.Plan().Steps);
        cluster.Leave(new(2));
        cluster.Settle();
        Assert.All(cluster.Table.All, static shard => Assert.Equal("1 3 4 5", string.Join(" ", PlanDraft.HostsOf(shard).Select(static node => node.Value).Order())));
    }

    // Goal: who takes no writes gets nothing to lead, though it is below its share.
    [Fact]
    public void Who_refuses_writes_gets_nothing_to_lead()
    {
        ImmutableArray<Placement> on = Voters(3);
        PlacementTable table = PlacementTable.Empty;
        for (ulong id = 1; id <= 12; id++)
        {
            table = table.With(new(new(id), on, new(1), on, new(1)) { ReplicationFactor = 3 });
        }

        Assert.Contains(LeadersWith(pressure: 0), static step => step.To.Value == 3);
        Assert.Empty(LeadersWith(pressure: 1000));

        // Members 1 and 2 lead six each.
        ImmutableArray<LeaderStep> LeadersWith(int pressure) => PlacementPlan.Make(
            table,
            [.. on.Select(one => new NodeFacts(new MemberTraits(one.Node, "", 1))
            {
                IsVoter = true,
                Load = new(0, 0, one.Node.Value == 3 ? pressure : 0, [.. table.All.Select(shard => new ReplicaLoad(shard.Shard, 0, 1 + (shard.Shard.Value % 2) == one.Node.Value))]),
            })],
            new(),
            ImmutableHashSet<ShardId>.Empty).Leaders;
    }

    // Goal: who leaves stays as long as a shard's majority needs it, though there are copies enough: the silent ones go first.
    [Fact]
    public void Who_leaves_is_not_taken_from_a_bare_majority()
    {
        ImmutableArray<Placement> on = Voters(5);
        PlacementTable table = PlacementTable.Empty.With(new(new(1), on, new(1), on, new(1)) { ReplicationFactor = 3 });
        ImmutableArray<NodeFacts> nodes = [.. on.Select(static one => new NodeFacts(new MemberTraits(one.Node, "", 1))
        {
            IsVoter = true,
            UnreachableMilliseconds = one.Node.Value is 2 or 3 ? 5_000 : 0,
            Mode = one.Node.Value == 4 ? MemberMode.Leaving : MemberMode.Full,
            Load = new(0, 0, 0, []),
        })];
        PlacementStep step = Assert.Single(PlacementPlan.Make(table, nodes, new(), ImmutableHashSet<ShardId>.Empty).Steps);
        Assert.Contains(step.From.Value, new ulong[] { 2, 3 });
    }

    // Goal: who was replaced long ago, and was never removed, does not make an outage of the next loss.
    [Fact]
    public void Who_was_replaced_does_not_count_as_gone_at_once()
    {
        ImmutableArray<Placement> on = Voters(5);
        ImmutableArray<Placement> three = [.. on.Take(3)];
        PlacementTable table = PlacementTable.Empty.With(new(new(1), on, new(1), on, new(1))).With(new(new(2), three, new(2), three, new(1)) { ReplicationFactor = 3 });
        ImmutableArray<NodeFacts> nodes = [.. on.Select(static one => new NodeFacts(new MemberTraits(one.Node, "", 1))
        {
            IsVoter = true,
            UnreachableMilliseconds = one.Node.Value is 3 or 4 ? 900_000 : 0,
            IsLost = one.Node.Value is 3 or 4,
            Load = new(0, 0, 0, []),
        })];
        PlacementPlan plan = PlacementPlan.Make(table, nodes, new(), ImmutableHashSet<ShardId>.Empty);
        Assert.False(plan.IsOutage);
        Assert.Equal(new NodeId(5), Assert.Single(plan.Steps).To);
    }

    private static ImmutableArray<Placement> Voters(int count) => [.. Enumerable.Range(1, count).Select(static node => new Placement(new((ulong)node), new((ulong)node), ReplicaRole.Voter))];
}
