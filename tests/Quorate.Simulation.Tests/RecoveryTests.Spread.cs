using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Simulation.Tests;

/// <summary>Takeovers by a standby region that spreads its shards.</summary>
public sealed partial class RecoveryTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void A_step_on_one_of_three_standby_replicas_is_not_relied_on()
    {
        using var region = new SpreadRegion(participants: 3);
        SimNode[] holders = region.HoldersOf(region.Participant);
        region.CutOff(region.Participant, holders[1..]);
        region.Transfer();
        Pass(region.Cluster, seconds: 5);
        Assert.False(HasTransfer(region.HoldersOf(region.Coordinator)[0], region.Coordinator));
        Assert.Equal((false, false), region.TakeOver(region.Lose(holders[0])));
    }

    [Fact]
    public void A_takeover_without_two_of_three_standby_replicas_is_refused()
    {
        using var region = new SpreadRegion(participants: 3);
        SimNode[] holders = region.HoldersOf(region.Participant);
        region.CutOff(region.Participant, holders[0]);
        region.Transfer();
        AssertRefused(region.Lose(holders[1..]), "'participant' lacks its replicas");
    }

    [Fact]
    public void A_takeover_without_a_shard_is_refused()
    {
        using var region = new SpreadRegion(participants: 1);
        AssertRefused(region.Lose(region.HoldersOf(region.Participant)), "no surviving standby member holds");
    }

    // Method: the coordinator's member restarts, and gets no answers at first, so it cannot replay its Decide.
    [Fact]
    public void No_standby_member_seals_while_another_may_have_the_step_that_it_waits_for()
    {
        using var region = new SpreadRegion(participants: 1);
        region.Transfer();
        SimNode[] survivors = region.Lose();
        SimNode restarted = region.HoldersOf(region.Coordinator)[0];
        restarted.Crash(SimCrash.LoseUnsynced);
        region.Cluster.Network.Partition(new HashSet<int> { restarted.Index });
        restarted.Start();
        Pass(region.Cluster, seconds: 1);
        Assert.False(HasTransfer(restarted, region.Coordinator));
        region.Cluster.After(2_000_000, region.Cluster.Network.MendCuts);
        Assert.Equal((true, true), region.TakeOver(survivors));
    }

    [Fact]
    public void A_takeover_is_refused_if_only_the_snapshot_of_a_moving_replica_has_a_step()
    {
        using var region = new SpreadRegion(participants: 1);
        region.CutOff(region.Participant, region.HoldersOf(region.Participant));
        region.Transfer();
        region.Cluster.Nodes[0].Do(core => core.Find(region.Coordinator)!.RequestFlush());
        Pass(region.Cluster, seconds: 1);
        SimNode target = region.BeginMove(region.Coordinator);
        region.Cluster.RunUntil(_ => HasTransfer(target, region.Coordinator), Within);
        Pass(region.Cluster, seconds: 5);
        AssertRefused(region.Lose(), "'coordinator' was catching up");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void A_standby_replica_stays_until_its_successor_is_current(bool hasSnapshot)
    {
        using var region = new SpreadRegion(participants: 1);
        region.Transfer();

        // The successor cannot be verified while another shard lags.
        region.CutOff(region.Participant, region.HoldersOf(region.Participant));
        if (!hasSnapshot) { region.CutOff(region.Coordinator, region.Unused); }
        region.BeginMove(region.Coordinator);
        Pass(region.Cluster, seconds: 5);
        Assert.Equal(2, region.HoldersOf(region.Coordinator).Length);
        Assert.Equal((true, true), region.TakeOver(region.Lose()));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_takeover_is_refused_if_a_dropped_standby_replica_was_ahead_of_its_successor()
    {
        using var region = new SpreadRegion(participants: 1);
        SimNode old = region.HoldersOf(region.Participant)[0];

        // While the successor cannot be verified, the planner leaves the drop to this test.
        SimNode target = region.Unused;
        region.Cluster.Network.Cut(region.HoldersOf(region.Coordinator)[0].Index, target.Index, isCut: true);
        region.BeginMove(region.Participant);
        region.Cluster.RunUntil(_ => target.Core!.CanServe(region.Participant), Within);
        Pass(region.Cluster, seconds: 3);
        region.CutOff(region.Participant, target);
        region.Transfer();
        region.Cluster.Nodes[2].Do(core => core.Place(new(region.Participant, old.Id, ReplicaRole.None)));
        region.Cluster.RunUntil(_ => old.Core!.StatusOf(region.Participant) is null, Within);
        region.Cluster.Network.Cut(region.HoldersOf(region.Coordinator)[0].Index, target.Index, isCut: false);
        Pass(region.Cluster, seconds: 3);
        AssertRefused(region.Lose(), "'participant' has just lost its replica");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void The_replicas_of_a_lost_or_removed_standby_member_are_rebuilt(bool isRemoved)
    {
        using var region = new SpreadRegion(participants: 1);
        SimNode gone = region.HoldersOf(region.Participant)[0];
        gone.Kill();
        var removal =
            new MembershipChange([(MembershipStep.Remove, new(gone.Id.Value))], JointTransition.Auto, default);
        if (isRemoved) { region.Cluster.Nodes[2].Do(core => core.ChangeMembership(ShardId.Cluster, removal, [])); }
        region.Transfer();
        Pass(region.Cluster, seconds: 15);
        Assert.NotEqual(gone, Assert.Single(region.HoldersOf(region.Participant)));
        Assert.Equal((true, true), region.TakeOver(region.Lose(gone)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void An_upgraded_standby_region_drops_replicas_only_down_to_the_replication_factors()
    {
        using SimCluster cluster = StartWithStandby(standbys: 6);
        ShardId[] shards = [.. "abcde".Select(name => Create(cluster, $"{name}", 1, 2, 3))];
        AwaitConsistency(cluster);
        Assert.All(shards, shard => Assert.Equal(6, Holders(shard)));
        cluster.Nodes[3].Do(static core => core.ProposeMapChange(HostCommand.DistributeStandby, static _ => { }));
        cluster.RunUntil(
            c =>
            {
                Assert.All(shards, shard => Assert.InRange(Holders(shard), 3, 6));
                return shards.All(shard => Holders(shard) == 3) && c.ReplicasAgree();
            },
            Within);
        Assert.All(cluster.Nodes[3..], node => Assert.InRange(shards.Count(node.Core!.CanServe), 1, 4));

        int Holders(ShardId shard) => cluster.Nodes[3..].Count(node => node.Core!.CanServe(shard));
    }

    [Fact]
    public void A_takeover_ends_although_a_survivor_has_never_heard_of_the_holder_that_it_waits_for()
    {
        using SimCluster cluster = Start(
            new()
            {
                Spares = 2,
                HasStandby = true,
                DistributesStandby = true,
                ClusterGroup = true,
                PlacesCopies = true,
            });
        cluster.Changed += cluster.Recovery!.Heard;
        (SimNode stale, SimNode late) = (cluster.Nodes[3], cluster.Nodes[4]);
        Join(stale);
        ShardId coordinator = Create(cluster, "coordinator", 1);
        ShardId participant = Create(cluster, "participant", 2);
        Pass(cluster, seconds: 3);
        cluster.Network.Cut(cluster.Nodes[1].Index, stale.Index, isCut: true);
        CommitTransfer(cluster, coordinator, participant);
        cluster.Network.Partition(new HashSet<int> { stale.Index });
        Join(late);
        foreach (ShardId shard in new[] { coordinator, participant })
        {
            cluster.AskUntil(
                map => map.ShouldHost(late.Id, shard), Within,
                core => StandbyMoves.Add(core, core.Map.Placements!.Find(shard)!, late.Id));
        }

        Pass(cluster, seconds: 5);
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        Assert.False(stale.Core!.Map.IsStandby(late.Id));
        Recover(cluster, survivors);
        Pass(cluster, seconds: 5);
        Assert.All([coordinator, participant], shard => Assert.True(HasTransfer(cluster.LeaderOf(shard)!, shard)));

        void Join(SimNode node)
        {
            var id = new ReplicaId(node.Id.Value);
            var change = new MembershipChange([(MembershipStep.AddLearner, id)], JointTransition.Auto, default);
            cluster.AskUntil(
                map => map.Members.Any(member => member.Node == node.Id), Within,
                core => core.ChangeMembership(ShardId.Cluster, change, [new(id, node.Id)]));
            cluster.RunUntil(_ => node.Core!.Map.IsStandby(node.Id), Within);
        }
    }

    private static void CommitTransfer(SimCluster cluster, ShardId coordinator, ShardId participant)
    {
        var prepare = new Prepare(Attempt, 1, coordinator, TransferPart);
        LogIndex vote = Apply(cluster, cluster.Nodes[1], participant, prepare).PreparedIn;
        var decide = new Decide(Attempt, 1, TransferPart) { Participants = [new(participant, vote)] };
        Apply(cluster, cluster.Nodes[0], coordinator, decide);
        Apply(cluster, cluster.Nodes[1], participant, new Settle([new(Attempt, vote)]));
        Pass(cluster, seconds: 1);
    }

    private static void AssertRefused(SimNode[] survivors, string reason)
    {
        var shown = RecoveryPlan.Make(Surveys(survivors));
        Assert.False(shown.KeepsTransactions);
        Assert.Contains(reason, shown.TakeoverRisk, StringComparison.Ordinal);
        var refused = RecoveryPlan.Make(Surveys(survivors), new(shown.DeclaredLost));
        Assert.Contains(reason, refused.RefusalReason, StringComparison.Ordinal);
        Assert.Empty(refused.Orders);
        Assert.NotEmpty(RecoveryPlan.Make(Surveys(survivors), new(shown.DeclaredLost) { AllowsPartial = true }).Orders);
    }

    // The three full members lead the coordinator, the participant and the map. No standby member has both shards.
    private sealed class SpreadRegion : IDisposable
    {
        public SpreadRegion(int participants)
        {
            var options = new SimOptions { HasStandby = true, ClusterGroup = true, PlacesCopies = true };
            Cluster = Start(options with { Spares = 6, DistributesStandby = true });
            Cluster.Changed += Cluster.Recovery!.Heard;
            Cluster.AddStandby(Within);
            Participant = Create(Cluster, "participant", participants == 1 ? [2] : [1, 2, 3]);
            Coordinator = Create(Cluster, "coordinator", 1);
            Lead(Participant, Cluster.Nodes[1]);
            Lead(ShardId.Cluster, Cluster.Nodes[2]);
            Lead(ShardId.First, Cluster.Nodes[2]);
            AwaitConsistency(Cluster);
            Assert.Empty(HoldersOf(Coordinator).Intersect(HoldersOf(Participant)));
        }

        public SimCluster Cluster { get; }

        public ShardId Coordinator { get; }

        public ShardId Participant { get; }

        public SimNode Unused =>
            Cluster.Nodes[3..].Except(HoldersOf(Coordinator)).Except(HoldersOf(Participant)).First();

        public SimNode[] HoldersOf(ShardId shard)
        {
            ShardMap map = Cluster.Nodes.First(static node => node.Core is not null).Core!.Map;
            return [.. Cluster.Nodes[3..].Where(node => map.ShouldHost(node.Id, shard))];
        }

        public void CutOff(ShardId shard, params SimNode[] nodes)
        {
            foreach (SimNode node in nodes) { Cluster.Network.Cut(Cluster.LeaderOf(shard)!.Index, node.Index, true); }
        }

        public SimNode BeginMove(ShardId shard)
        {
            SimNode target = Unused;
            Cluster.AskUntil(
                map => map.ShouldHost(target.Id, shard), Within,
                core => StandbyMoves.Add(core, core.Map.Placements!.Find(shard)!, target.Id));
            return target;
        }

        public void Transfer() => CommitTransfer(Cluster, Coordinator, Participant);

        public SimNode[] Lose(params SimNode[] standbys) => Destroy(Cluster, [.. Cluster.Nodes[..3], .. standbys]);

        public (bool AtCoordinator, bool AtParticipant) TakeOver(SimNode[] survivors)
        {
            Assert.True(RecoveryPlan.Make(Surveys(survivors)).KeepsTransactions);
            Recover(Cluster, survivors);
            Pass(Cluster, seconds: 5);
            return (HasTransfer(Cluster.LeaderOf(Coordinator)!, Coordinator),
                HasTransfer(Cluster.LeaderOf(Participant)!, Participant));
        }

        public void Dispose() => Cluster.Dispose();

        private void Lead(ShardId shard, SimNode node) => Cluster.RunUntil(
            c =>
            {
                if (c.LeaderOf(shard) == node) { return true; }
                ReplicaId replica = node.Core!.StatusOf(shard)?.Replica ?? ReplicaId.None;
                if (!replica.IsNone) { c.LeaderOf(shard)?.Do(core => core.TransferLeadership(shard, replica)); }
                return false;
            },
            Within);
    }
}
