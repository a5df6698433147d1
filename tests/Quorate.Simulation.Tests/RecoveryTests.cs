using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Cases of recovery from quorum loss that the scenario quorum-loss meets rarely, or does not judge.</summary>
public sealed partial class RecoveryTests
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);
    private static readonly SimOptions Waiting =
        new() { ClusterGroup = true, PlacesCopies = true, StartWaitTicks = 500 };

    [Fact]
    public void Nothing_is_given_up_while_a_quorum_remains_or_a_member_answers()
    {
        using SimCluster cluster = Start(new() { ClusterGroup = true });
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        var minorityLost = RecoveryPlan.Make(Surveys(cluster.Nodes[..2]));
        Assert.True(minorityLost.IsDone);
        Assert.Empty(minorityLost.DeclaredLost);

        ImmutableArray<NodeId> others = [.. cluster.Nodes.Remove(leader).Select(static node => node.Id)];
        var refused = RecoveryPlan.Make(Surveys([leader]), new(others));
        Assert.Equal<NodeId>(others, refused.StillReachable);
        Assert.NotNull(refused.RefusalReason);
        Assert.Empty(refused.Orders);

        // The operator has confirmed only one of the two.
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes.Remove(leader)]);
        Assert.Contains("plan again", RecoveryPlan.Make(Surveys(survivors), new(others[..1])).RefusalReason);
    }

    [Theory]
    [InlineData(3, true)]
    [InlineData(4, false)]
    public void The_plan_says_whether_writes_may_be_lost(int members, bool mayLoseWrites)
    {
        using SimCluster cluster = Start(new() { Nodes = members });
        var plan = RecoveryPlan.Make(Surveys(Destroy(cluster, cluster.Nodes[0], cluster.Nodes[1])));
        ShardRecovery shard = Assert.Single(plan.Shards);
        Assert.Equal(
            ("default", members, members - 2, mayLoseWrites),
            (shard.Keyspace, shard.Voters, shard.SurvivingVoters, shard.MayLoseWrites));
        Assert.Empty(plan.Orders);
    }

    // Goal: of seven members, three are lost. One keyspace keeps its quorum, one loses it, and one loses all replicas.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_shards_without_a_quorum_are_forced_and_get_their_replicas_back(bool startsEmpty)
    {
        using SimCluster cluster = Start(new() { Nodes = 7, ClusterGroup = true, PlacesCopies = true });
        ShardId healthy = Create(cluster, "healthy", 1, 4, 5);
        ShardId broken = Create(cluster, "broken", 1, 2, 6);
        ShardId lost = Create(cluster, "lost", 1, 2, 3);
        var forced = new SortedSet<ShardId>();
        cluster.Changed += (_, change) => forced.UnionWith(change.Name == "shard-forced" ? [change.Shard] : []);
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        ImmutableArray<ShardRecovery> shards = RecoveryPlan.Make(Surveys(survivors)).Shards;
        Assert.True(shards.Single(shard => shard.Shard == lost).IsLost);

        Recover(cluster, survivors, startsEmpty);
        Assert.Equal(
            (false, false, true, startsEmpty),
            (forced.Contains(ShardId.First), forced.Contains(healthy), forced.Contains(broken), forced.Contains(lost)));
        if (!startsEmpty)
        {
            Ask(cluster, new KvCommand.KeyspaceDelete("lost"), core => core.Keyspaces.IsDeleted(lost));
        }

        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        NodeCore leader = cluster.LeaderOf(ShardId.Cluster)!.Core!;
        Assert.Equal(survivors.Select(static node => node.Id), leader.Map.Members.Select(static member => member.Node));
        Assert.All(leader.Keyspaces.Shards, shard => Assert.Equal(3, leader.Map.NodesHosting(shard).Length));
    }

    [Fact]
    public void A_learner_alone_recovers_the_cluster()
    {
        using SimCluster cluster = Start(new() { Spares = 1, ClusterGroup = true });
        SimNode learner = cluster.Nodes[3];
        var id = new ReplicaId(learner.Id.Value);
        var change = new MembershipChange([(MembershipStep.AddLearner, id)], JointTransition.Auto, default);
        cluster.LeaderOf(ShardId.Cluster)!.Do(
            core => core.ChangeMembership(ShardId.Cluster, change, [new(id, learner.Id)]));
        cluster.RunUntil(c => learner.Core!.CanServe(ShardId.First) && c.ReplicasAgree(), Within);

        Recover(cluster, Destroy(cluster, [.. cluster.Nodes[..3]]));
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        Assert.Equal([new(id, learner.Id, ReplicaRole.Voter)], learner.Core!.Map.Members.AsEnumerable());
    }

    // Goal: only a takeover skips the unborn shard of a split, so all its rounds must count as one.
    [Fact]
    public void A_takeover_stays_one_after_the_standby_member_has_got_its_vote()
    {
        using SimCluster cluster =
            Start(new() { Spares = 1, HasStandby = true, ClusterGroup = true, PlacesCopies = true });
        cluster.AddStandby(Within);
        SimNode standby = cluster.Nodes[3];
        cluster.RunUntil(
            c => c.ReplicasAgree() && standby.Core!.GetRecoveryReport().Standby == StandbyState.Consistent, Within);
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        var request = new RecoveryRequest(RecoveryPlan.Make(Surveys(survivors)).DeclaredLost);
        cluster.RunUntil(
            _ =>
            {
                if (!standby.Core!.Map.IsStandby(standby.Id)) { return true; }
                foreach (RecoveryOrder order in RecoveryPlan.Make(Surveys(survivors), request).Orders)
                {
                    standby.Do(core => Assert.Null(core.Recover(order)));
                }

                return false;
            },
            Within);
        Pass(cluster, seconds: 3);
        Assert.True(RecoveryPlan.Make(Surveys(survivors), request).IsTakeover);

        Recover(cluster, survivors);
        cluster.RunUntil(_ => standby.Core!.GetRecoveryReport().Standby == StandbyState.None, Within);
    }

    [Fact]
    public void A_member_that_is_promoted_while_it_waits_for_a_split_gets_the_new_shard()
    {
        using SimCluster cluster = StartWithStandby(standbys: 1);
        SimNode standby = cluster.Nodes[3];
        var create =
            new KvCommand.KeyspaceCreate("split", 0) { Machine = RedisKind.Machine.Id, Groups = 3, Copies = 1 };
        Ask(cluster, create, static core => core.Keyspaces.Find("split") is not null);
        Pass(cluster, seconds: 3);
        ShardId parent = standby.Core!.Keyspaces.Find("split")!.Groups
            .Last(group => cluster.LeaderOf(group.Shard) != cluster.LeaderOf(ShardId.Cluster)).Shard;
        ShardId child = standby.Core.Keyspaces.Next;
        cluster.Network.Cut(cluster.LeaderOf(parent)!.Index, standby.Index, isCut: true);
        Ask(
            cluster, new KvCommand.ShardSplit(parent.Value, 0),
            _ => standby.Core.Keyspaces.Find(child)?.SplitThatCreated(child) is { Stage: SplitStage.Done });
        Assert.Null(standby.Core.StatusOf(child));
        cluster.LeaderOf(ShardId.Cluster)!.Do(core => core.BeginSwitchover(standby.Id, static _ => { }));
        cluster.RunUntil(_ => standby.Core.View.Standby == StandbyState.None, Within);
        Pass(cluster, seconds: 1);
        Assert.NotNull(standby.Core.StatusOf(child));
        cluster.Network.MendCuts();
        cluster.RunUntil(c => c.LeaderOf(child) == standby, Within);
    }

    // A member applies its first entries before it records its role, so they have not passed the gate.
    [Fact]
    public void A_takeover_keeps_a_write_that_a_restarted_member_applied_before_it_stood_by()
    {
        using SimCluster cluster =
            Start(new() { Spares = 1, HasStandby = true, ClusterGroup = true, PlacesCopies = true });
        cluster.AddStandby(Within);
        SimNode standby = cluster.Nodes[3];
        cluster.RunUntil(_ => standby.Core!.StatusOf(ShardId.First)?.Applied > LogIndex.Zero, Within);
        var put = new ByteWriter();
        new KvCommand.Put(TransferKey, TransferKey).Encode(put);
        cluster.ProposeAtLeader(ShardId.First, put.WrittenMemory);
        cluster.RunUntil(_ => HasTransfer(standby, ShardId.First), Within);
        Assert.Equal(StandbyState.None, standby.Core!.View.Standby);
        AwaitConsistency(cluster);
        SimNode[] survivors = Destroy(cluster, cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        standby.Crash(SimCrash.LoseUnsynced);
        standby.Start();
        Pass(cluster, seconds: 10);
        Recover(cluster, survivors);
        Assert.True(HasTransfer(standby, ShardId.First));
    }

    // Goal: the given-up members can leave before the old shard has rejected its split. That causes no objection.
    [Fact]
    public void A_takeover_that_starts_shards_empty_outlasts_the_unborn_shard_of_a_split()
    {
        using SimCluster cluster =
            Start(new() { Spares = 1, HasStandby = true, ClusterGroup = true, PlacesCopies = true });
        cluster.AddStandby(Within);
        SimNode standby = cluster.Nodes[3];
        var create =
            new KvCommand.KeyspaceCreate("split", 0) { Machine = RedisKind.Machine.Id, Groups = 2, Copies = 1 };
        Ask(cluster, create, static core => core.Keyspaces.Find("split") is not null);
        cluster.RunUntil(
            c => c.ReplicasAgree() && standby.Core!.GetRecoveryReport().Standby == StandbyState.Consistent, Within);
        ShardId parent = standby.Core!.Keyspaces.Find("split")!.Groups[0].Shard;
        cluster.RunUntil(c => c.LeaderOf(parent) is not null, Within);
        cluster.LeaderOf(parent)!.Kill();
        cluster.AskUntil(
            _ => IsSplitting(), Within,
            core => SimCluster.Propose(core, new KvCommand.ShardSplit(parent.Value, 0), static _ => { }));
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);

        // Only the cluster group is forced at first, so the split stays in the map.
        var request = new RecoveryRequest(RecoveryPlan.Make(Surveys(survivors)).DeclaredLost) { StartsEmpty = true };
        cluster.RunUntil(
            c =>
            {
                RecoveryOrder? order = c.LeaderOf(ShardId.Cluster) == standby
                    ? new(standby.Id) { RemoveMembers = request.DeclaredLost }
                    : RecoveryPlan.Make(Surveys(survivors), request).Orders.FirstOrDefault();
                if (order is not null) { standby.Do(core => Assert.Null(core.Recover(order))); }
                return standby.Core!.Map.Members.Length == 1;
            },
            Within);
        Pass(cluster, seconds: 3);
        Assert.True(IsSplitting());
        Assert.Null(RecoveryPlan.Make(Surveys(survivors), request).RefusalReason);

        Recover(cluster, survivors, startsEmpty: true);
        cluster.RunUntil(_ => !IsSplitting() && standby.Core!.GetRecoveryReport().Standby == StandbyState.None, Within);

        bool IsSplitting() => standby.Core!.Keyspaces.Find("split")!.ActiveSplit is not null;
    }

    [Fact]
    public void A_member_that_is_added_after_the_last_step_is_not_given_up()
    {
        using SimCluster cluster = Start(new() { Spares = 1, ClusterGroup = true });
        (SimNode survivor, SimNode added) = (cluster.Nodes[0], cluster.Nodes[3]);
        added.Crash(SimCrash.LoseUnsynced);
        Destroy(cluster, cluster.Nodes[1], cluster.Nodes[2]);
        var request = new RecoveryRequest(RecoveryPlan.Make(Surveys([survivor])).DeclaredLost);
        Recover(cluster, [survivor]);

        var id = new ReplicaId(added.Id.Value);
        var change = new MembershipChange([(MembershipStep.AddLearner, id)], JointTransition.Auto, default);
        survivor.Do(core => core.ChangeMembership(ShardId.Cluster, change, [new(id, added.Id)]));
        cluster.RunUntil(_ => survivor.Core!.StatusOf(ShardId.Cluster)!.Learners.Contains(added.Id), Within);
        var plan = RecoveryPlan.Make(Surveys([survivor]), request);
        Assert.Equal((null, true), (plan.RefusalReason, plan.IsDone));
    }

    // Method: the survivor stops hearing the leader of one of the two groups, or both, at each step of the move.
    [Theory]
    [InlineData("frozen")]
    [InlineData("kept")]
    [InlineData("given")]
    public void A_move_of_the_cluster_records_is_finished(string state)
    {
        for (ulong seed = 1; seed <= 6; seed++)
        {
            using var cluster = SimCluster.Start(seed, new() { ClusterGroup = true });
            SimNode survivor = cluster.Nodes[(int)(seed % 3)];
            bool isReached = false;
            cluster.Changed += (_, change) =>
            {
                if (isReached || change.Detail != $"state={state}") { return; }
                isReached = true;
                cluster.After(0, () => cluster.Network.Partition(new HashSet<int> { survivor.Index }));
            };
            cluster.RunUntil(_ => isReached, Within);
            Recover(cluster, Destroy(cluster, [.. cluster.Nodes.Remove(survivor)]));
            cluster.RunUntil(static c => c.ReplicasAgree(), Within);
            Assert.Equal(ShardId.Cluster, survivor.Core!.Map.MapShard);
        }
    }

    [Fact]
    public void A_member_that_returns_records_that_it_was_given_up_and_never_opens_again()
    {
        using SimCluster cluster = Start(new() { ClusterGroup = true });
        SimNode[] survivors = Destroy(cluster, cluster.Nodes[0], cluster.Nodes[1]);
        Recover(cluster, survivors);
        survivors[0].Crash(SimCrash.LoseUnsynced);
        survivors[0].Start();

        // The second one hears of it only from the first.
        cluster.Network.Shape(static (from, to) => from + to == 3);
        cluster.Nodes[1].StartAnyway();
        cluster.Nodes[0].StartAnyway();
        cluster.RunUntil(static c => c.Reported.GetValueOrDefault(NodeEvent.DeclaredLost) == 2, Within);
        cluster.Nodes[0].Crash(SimCrash.LoseUnsynced);
        Assert.Equal(survivors[0].Id, NodeCore.DeclaredLostBy(cluster.Nodes[0].Disk));
        SimulationException refusal = Assert.Throws<SimulationException>(cluster.Nodes[0].StartAnyway);
        Assert.Contains("gave this member up", refusal.Message, StringComparison.Ordinal);
    }

    // Goal: the only voter of a shard needs no other member to lead, so only its wait after the start holds it back.
    [Theory]
    [InlineData(4, false)]
    [InlineData(8, true)]
    public void A_member_that_returns_leads_only_if_no_survivor_answers_during_its_wait(int silentSeconds, bool leads)
    {
        using SimCluster cluster = Start(Waiting);
        ShardId lone = Create(cluster, "lone", 1);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        SimNode[] survivors = Destroy(cluster, cluster.Nodes[0], cluster.Nodes[1]);
        Recover(cluster, survivors);

        cluster.Network.Partition(new HashSet<int> { survivors[0].Index });
        foreach (SimNode node in cluster.Nodes[..2]) { node.StartAnyway(); }
        Pass(cluster, silentSeconds);
        Assert.Equal(leads, HasLeader());

        cluster.Network.MendCuts();
        cluster.RunUntil(static c => c.Reported.GetValueOrDefault(NodeEvent.DeclaredLost) == 2, Within);
        Pass(cluster, seconds: 10);
        Assert.Equal(leads, HasLeader());
        Assert.Equal(survivors[0].Id, Assert.Single(survivors[0].Core!.Map.Members).Node);

        bool HasLeader() => cluster.Nodes.Any(node => node.Core?.StatusOf(lone) is { Role: Role.Leader });
    }

    [Fact]
    public void A_restart_into_a_running_cluster_waits_for_no_member_that_is_down()
    {
        using SimCluster cluster = Start(Waiting with { Nodes = 5 });
        SimNode[] followers = [.. cluster.Nodes.Remove(cluster.LeaderOf(ShardId.Cluster)!)];
        ShardId lone = Create(cluster, "lone", followers[0].Id.Value);
        foreach (SimNode node in followers[..2]) { node.Kill(); }
        followers[0].Start();
        Assert.True(followers[0].Core!.IsCampaignBlocked);
        Pass(cluster, seconds: 2);
        Assert.Equal(followers[0], cluster.LeaderOf(lone));
    }

    [Fact]
    public void A_replica_that_is_being_created_when_the_wait_ends_can_lead()
    {
        // With another member down, the wait lasts until the tick after the leader is heard. The job runs before it.
        using SimCluster cluster = Start(Waiting with { Nodes = 5, TickMilliseconds = 100, MaxJobMicros = 100 });
        SimNode[] followers = [.. cluster.Nodes.Remove(cluster.LeaderOf(ShardId.Cluster)!)];
        SimNode member = followers[0];
        followers[1].Kill();
        member.JobResultMicros = 200_000;
        for (int round = 0; round < 5; round++)
        {
            member.Kill();
            ShardId lone = Declare(cluster, $"lone{round}", member.Id.Value);
            member.Start();
            cluster.RunUntil(c => c.LeaderOf(lone) == member, Within);
        }
    }

    [Fact]
    public void Surveys_and_orders_that_are_cut_short_are_rejected()
    {
        using SimCluster cluster = Start(new() { ClusterGroup = true });
        byte[] survey = cluster.Nodes[0].Core!.GetRecoveryReport().Encode();
        ImmutableArray<ReplicaLocation> places = [new(new(1), new(1))];
        var order = new RecoveryOrder(new NodeId(1)) { Elections = [new(ShardId.First, new(9), places, places)] };
        byte[] bytes = order.Encode();
        Assert.Equal(survey, RecoveryReport.Decode(survey)!.Encode());
        Assert.Equal(bytes, RecoveryOrder.Decode(bytes)!.Encode());
        for (int end = 0; end < survey.Length; end++) { Assert.Null(RecoveryReport.Decode(survey.AsSpan(0, end))); }
        for (int end = 0; end < bytes.Length; end++) { Assert.Null(RecoveryOrder.Decode(bytes.AsSpan(0, end))); }
        RecoveryOrder noVoters = order with { Elections = [order.Elections[0] with { Voters = [] }] };
        Assert.Null(RecoveryOrder.Decode(noVoters.Encode()));
    }

    private static SimCluster Start(SimOptions options)
    {
        var cluster = SimCluster.Start(1, options);
        cluster.Recovery = new(cluster, losesWrites: true);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        return cluster;
    }

    private static RecoveryReport[] Surveys(IEnumerable<SimNode> nodes) =>
        [.. nodes.Select(static node => node.Core!.GetRecoveryReport())];

    // Returns the survivors, once they no longer hear the others.
    private static SimNode[] Destroy(SimCluster cluster, params SimNode[] lost)
    {
        foreach (SimNode node in lost) { node.GiveUp(isSilent: false); }
        (cluster.Recovery ??= new(cluster, losesWrites: true)).QuorumLost();
        cluster.Network.MendCuts();
        Pass(cluster, seconds: 2);
        return [.. cluster.Nodes.Except(lost)];
    }

    private static void Pass(SimCluster cluster, int seconds)
    {
        long until = cluster.Now + (seconds * 1_000_000L);
        cluster.RunUntil(c => c.Now >= until, Within);
    }

    private static void Recover(SimCluster cluster, SimNode[] survivors, bool startsEmpty = false)
    {
        var request =
            new RecoveryRequest(RecoveryPlan.Make(Surveys(survivors)).DeclaredLost) { StartsEmpty = startsEmpty };
        cluster.RunUntil(
            _ =>
            {
                var plan = RecoveryPlan.Make(Surveys(survivors), request);
                Assert.Null(plan.RefusalReason);
                foreach (RecoveryOrder order in plan.Orders)
                {
                    survivors.Single(node => node.Id == order.Member).Do(core => Assert.Null(core.Recover(order)));
                }

                return plan.IsDone;
            },
            Within);
    }

    private static ShardId Create(SimCluster cluster, string name, params ulong[] members)
    {
        ShardId shard = Declare(cluster, name, members);
        cluster.RunUntil(c => c.LeaderOf(shard) is not null, Within);
        return shard;
    }

    private static ShardId Declare(SimCluster cluster, string name, params ulong[] members)
    {
        var create = new KvCommand.KeyspaceCreate(name, 0)
        {
            Copies = members.Length,
            Places = [.. members.Select(static member => new NodeId(member))],
        };
        Ask(cluster, create, core => core.Keyspaces.Find(name) is not null);
        return cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.Find(name)!.Shard;
    }

    private static void Ask(SimCluster cluster, KvCommand command, Func<NodeCore, bool> isDone)
    {
        SimNode leader = cluster.LeaderOf(ShardId.Cluster)!;
        leader.Do(core => SimCluster.Propose(core, command, static _ => { }));
        cluster.RunUntil(_ => isDone(leader.Core!), Within);
    }
}
