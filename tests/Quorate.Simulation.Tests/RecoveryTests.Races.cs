using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Simulation.Tests;

/// <summary>Cases in which a loss or a crash interrupts other work.</summary>
public sealed partial class RecoveryTests
{
    private static readonly AttemptId Attempt = new(Driver: 7, Sequence: 1);
    private static readonly byte[] TransferKey = "transfer"u8.ToArray();
    private static readonly ReadOnlyMemory<byte> TransferPart =
        KvPart.Encode([], [new KvCommand.Put(TransferKey, TransferKey)], null);

    // Method: the standby member receives the participant's abort, but not the coordinator's fence that came before.
    [Fact]
    public void A_driver_that_outlives_a_takeover_commits_no_half_of_an_aborted_transaction()
    {
        using SimCluster cluster = StartTwoShards(out ShardId coordinator, out ShardId participant);
        SimNode standby = cluster.Nodes[3];
        cluster.Network.Cut(0, standby.Index, isCut: true);
        LogIndex vote = Apply(cluster, standby, participant, new Prepare(Attempt, 1, coordinator, TransferPart))
            .PreparedIn;
        cluster.RunUntil(c => c.Nodes[1].Core!.StatusOf(participant)!.Transactions.Prepared == 0, Within);
        Pass(cluster, seconds: 1);

        Recover(cluster, Destroy(cluster, [.. cluster.Nodes[..3]]));
        var decide = new Decide(Attempt, 1, TransferPart) { Participants = [new(participant, vote)] };
        bool isCommitted = Apply(cluster, standby, coordinator, decide).Status == TransactionStatus.Done;
        Pass(cluster, seconds: 5);
        Assert.Equal(
            (isCommitted, isCommitted), (HasTransfer(standby, coordinator), HasTransfer(standby, participant)));
    }

    // Method: the standby member lacks a Prepare, so the takeover drops the Decide and many entries after it.
    [Fact]
    public void No_timer_and_no_command_counts_on_the_entries_that_a_takeover_has_dropped()
    {
        using SimCluster cluster = StartTwoShards(out ShardId coordinator, out ShardId participant);
        SimNode standby = cluster.Nodes[3];
        cluster.Network.Partition(new HashSet<int> { standby.Index });
        CommitTransfer(cluster, coordinator, participant);
        for (int i = 0; i < 20; i++) { Apply(cluster, cluster.Nodes[0], coordinator, new Settle([])); }
        cluster.Network.Partition(new HashSet<int> { 0, standby.Index });
        LogIndex end = cluster.Nodes[0].Core!.StatusOf(coordinator)!.Commit;
        cluster.RunUntil(_ => standby.Core!.StatusOf(coordinator)!.Commit >= end, Within);
        Pass(cluster, seconds: 5);
        cluster.Changed += cluster.Recovery!.Heard;
        Recover(cluster, Destroy(cluster, [.. cluster.Nodes[..3]]));

        Write(new KvCommand.LeaseGrant(Id: 1, Seconds: 3));
        Write(new KvCommand.Put(TransferKey, TransferKey) { Lease = 1 });
        cluster.RunUntil(_ => HasTransfer(standby, coordinator), Within);
        cluster.RunUntil(_ => !HasTransfer(standby, coordinator), Within);

        // A repeated command is recognized only in the entries from its first index on.
        LogIndex commit = standby.Core!.StatusOf(coordinator)!.Commit;
        Assert.True(commit < end);
        Assert.Equal(commit, Send(standby, coordinator, new Settle([])).FirstIndex);

        void Write(KvCommand command)
        {
            var bytes = new ByteWriter();
            command.Encode(bytes);
            cluster.ProposeAtLeader(coordinator, bytes.WrittenMemory);
        }
    }

    // Method: a driver of the first region sends one step through the standby member, which lacks the step before.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_step_that_waits_at_a_standby_member_does_not_follow_a_lost_one(bool isDecided)
    {
        using SimCluster cluster = StartTwoShards(out ShardId coordinator, out ShardId participant);
        SimNode standby = cluster.Nodes[3];
        HashSet<int> region = [standby.Index];
        if (!isDecided) { cluster.Network.Partition(region); }
        var prepare = new Prepare(Attempt, 1, coordinator, TransferPart);
        LogIndex vote = Apply(cluster, isDecided ? standby : cluster.Nodes[1], participant, prepare).PreparedIn;
        cluster.Network.Partition(region);
        var decide = new Decide(Attempt, 1, TransferPart) { Participants = [new(participant, vote)] };
        if (isDecided) { Apply(cluster, cluster.Nodes[0], coordinator, decide); }
        Step waiting = isDecided
            ? Send(standby, participant, new Settle([new(Attempt, vote)]))
            : Send(standby, coordinator, decide);
        Pass(cluster, seconds: 5);

        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        Assert.Null(waiting.Outcome);
        Recover(cluster, survivors);
        Pass(cluster, seconds: 5);
        Assert.Equal((false, false), (HasTransfer(standby, coordinator), HasTransfer(standby, participant)));
        Assert.Equal(RequestOutcome.Unknown, waiting.Outcome);
    }

    // Goal: a client that is refused tries again with a new id, so its abandoned request must not commit as well.
    [Fact]
    public void A_request_that_has_waited_through_a_takeover_begins_no_new_attempt()
    {
        using SimCluster cluster = StartTwoShards(out ShardId coordinator, out ShardId participant);
        SimNode standby = cluster.Nodes[3];
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        var request = new SimTransaction { Id = "abandoned" };
        request.Add("coordinator", new("put", "transfer", "paid"));
        request.Add("participant", new("put", "transfer", "paid"));
        List<CommitFate> fates = [];
        Serve();
        Pass(cluster, seconds: 1);
        Assert.Empty(fates);

        Recover(cluster, survivors);
        cluster.RunUntil(_ => fates.Count == 1, Within);
        Assert.Equal((false, false), (HasTransfer(standby, coordinator), HasTransfer(standby, participant)));
        Serve();
        cluster.RunUntil(_ => fates.Count == 2, Within);
        Assert.Equal([CommitFate.Refused, CommitFate.Committed], fates);

        void Serve() => standby.Do(
            _ => cluster.Transactions!.Servers[standby.Index].Serve(request, answer => fates.Add(answer.Fate)));
    }

    // Method: the only new voter loses power before its disk records the commit, which a learner knows by then.
    [Fact]
    public void A_shard_is_forced_again_if_only_a_learner_knows_of_the_commit()
    {
        using SimCluster cluster = StartWithStandby(standbys: 2);
        SimNode[] survivors = Destroy(cluster, [.. cluster.Nodes[..3]]);
        foreach (SimNode node in survivors) { node.ExtraSyncMicros = 20_000; }
        List<SimNode> changed = [];
        int elections = 0;
        cluster.Changed += (node, change) =>
        {
            if (change.Shard != ShardId.First) { return; }
            if (change.Name == "shard-forced" && changed.Count > 0) { elections++; }
            if (change.Name != "membership-changed") { return; }
            changed.Add(cluster.Nodes[node]);
            if (changed is not [var voter, _]) { return; }
            cluster.After(0, () =>
            {
                voter.Crash(SimCrash.LoseUnsynced);
                voter.Start();
            });
        };

        Recover(cluster, survivors);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        Assert.NotEqual(0, elections);
    }

    // Goal: the same holds for an ordinary change. Here it has removed the second voter, which is now lost.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_shard_has_a_quorum_only_if_its_voter_knows_that_it_needs_no_lost_one(bool voterKnows)
    {
        Membership after = Membership.Empty with { Voters = [new(1)], Learners = [new(3)] };
        Membership before = after with { Voters = [new(1), new(2)] };
        RecoveryReplica voter = voterKnows ? SurveyOf(1, commit: 9, [after]) : SurveyOf(1, commit: 8, [before, after]);
        var shard = new SurvivingShard(new(ShardId.First, "default"), [voter, SurveyOf(3, commit: 9, [after])]);
        Assert.Equal(voterKnows, shard.HasQuorum);

        static RecoveryReplica SurveyOf(ulong id, ulong commit, ImmutableArray<Membership> known) =>
            new(ShardId.First, new(new(id), new(id)), new(1), new(new(9), new(1)), new(commit)) { Memberships = known };
    }

    // Goal: a split after the run's last restart would look like a log that replays to another state.
    [Fact]
    public void The_automatic_splits_that_precede_a_quorum_loss_end_when_the_run_heals()
    {
        using SimCluster cluster = Start(Waiting);
        var create = new KvCommand.KeyspaceCreate("split", 0) { Machine = RedisKind.Machine.Id, Groups = 2 };
        Ask(cluster, create, static core => core.Keyspaces.Find("split") is not null);
        var splits = new AutomaticSplits { Policy = new(Bytes: 1 << 20, BytesPerSecond: 0) };
        cluster.Run(TimeSpan.FromSeconds(3), [], splits);
        Assert.True(IsOn());

        new QuorumLoss { Before = [splits] }.Mend(cluster, Within);
        Assert.False(IsOn());

        bool IsOn() => cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.Find("split")!.AutoSplit.IsEnabled;
    }

    // Goal: a member that hears no leader of the cluster may have been removed, so it must not keep leading any shard.
    [Fact]
    public void A_cut_off_member_hands_over_a_shard_that_its_map_has_lost_in_a_restart()
    {
        using SimCluster cluster = Start(new() { Nodes = 5, ClusterGroup = true });
        SimNode keeper = cluster.LeaderOf(ShardId.Cluster)!;
        SimNode member = cluster.Nodes.First(node => node != keeper);

        // The member must still know after its restart that the cluster group keeps the map.
        Declare(cluster, "old");
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        ShardId shard = Declare(cluster, "new");
        cluster.RunUntil(_ => member.Core!.CanServe(shard), Within);
        cluster.Network.Cut(keeper.Index, member.Index, isCut: true);
        member.Crash(SimCrash.LoseUnsynced);
        member.Start();
        cluster.RunUntil(
            c =>
            {
                SimNode? leader = c.LeaderOf(shard);
                if (leader == member) { return true; }
                SimNode next = leader == keeper ? c.Nodes.Last(node => node != keeper) : member;
                leader?.Do(core => core.TransferLeadership(shard, next.Core!.Peek(shard)!.Id));
                return false;
            },
            Within);
        cluster.RunUntil(c => c.LeaderOf(shard) is { } leader && leader != member, Within);
        Assert.Null(member.Core!.Keyspaces.Find(shard));
    }

    // Goal: members that may all have been removed do not keep a leadership among themselves.
    [Fact]
    public void Members_without_news_of_the_cluster_offer_a_leadership_to_every_voter()
    {
        using SimCluster cluster = Start(new() { Nodes = 7, ClusterGroup = true });
        ShardId shard = Create(cluster, "kept", 1, 2, 3);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        cluster.LeaderOf(shard)!.Do(core => core.TransferLeadership(shard, cluster.Nodes[0].Core!.Peek(shard)!.Id));
        cluster.RunUntil(c => c.LeaderOf(shard) == c.Nodes[0], Within);

        cluster.Network.Shape(static (from, to) => Math.Min(from, to) < 2 && Math.Max(from, to) > 2);
        cluster.RunUntil(
            c =>
            {
                if (c.LeaderOf(ShardId.Cluster) is { Index: 2 } between)
                {
                    between.Do(core => core.TransferLeadership(ShardId.Cluster, new(4)));
                }

                return c.LeaderOf(shard) == c.Nodes[2];
            },
            Within);
    }

    // The member holds no entry back before it has recorded its role, so it must not seem to have caught up.
    [Fact]
    public void A_new_standby_member_reports_an_unknown_lag_as_soon_as_the_map_lists_it()
    {
        using SimCluster cluster =
            Start(new() { ClusterGroup = true, PlacesCopies = true, Spares = 1, HasStandby = true });
        SimNode standby = cluster.Nodes[^1];
        cluster.AddStandby(Within);
        cluster.RunUntil(_ => standby.Core!.Map.IsStandby(standby.Id), Within);
        Assert.Equal(StandbyState.None, standby.Core!.GetRecoveryReport().Standby);
        Assert.Equal(TimeSpan.MaxValue, standby.Core.StandbyLag);
    }

    private static SimCluster StartWithStandby(int standbys)
    {
        var options = new SimOptions { ClusterGroup = true, PlacesCopies = true, Transactions = true };
        SimCluster cluster = Start(options with { Spares = standbys, HasStandby = true, RequestTicks = 3_000 });
        cluster.AddStandby(Within);
        AwaitConsistency(cluster);
        return cluster;
    }

    // The coordinator's only voter is on the first member, and the participant's on the second.
    private static SimCluster StartTwoShards(out ShardId coordinator, out ShardId participant)
    {
        SimCluster cluster = StartWithStandby(standbys: 1);
        coordinator = Create(cluster, "coordinator", 1);
        participant = Create(cluster, "participant", 2);
        AwaitConsistency(cluster);
        return cluster;
    }

    private static void AwaitConsistency(SimCluster cluster) => cluster.RunUntil(
        static c => c.ReplicasAgree()
            && Surveys(c.Nodes[3..]).All(static survey => survey.Standby == StandbyState.Consistent),
        Within);

    private static bool HasTransfer(SimNode node, ShardId shard) =>
        node.Look(shard, static view => KvQueries.Range(view, new() { Key = TransferKey }).Records is [_]);

    private static Step Send(SimNode node, ShardId shard, TransactionCommand command)
    {
        var step = new Step { Shard = shard, Command = command.Encode() };
        node.Do(core => core.Propose(step));
        return step;
    }

    private static TransactionReply Apply(SimCluster cluster, SimNode node, ShardId shard, TransactionCommand command)
    {
        Step step = Send(node, shard, command);
        cluster.RunUntil(_ => step.Outcome is not null, Within);
        Assert.Equal(RequestOutcome.Done, step.Outcome);
        return TransactionReply.Decode(step.Reply);
    }

    private sealed class Step : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public byte[] Reply { get; private set; } = [];

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) =>
            (Outcome, Reply) = (outcome, reply.ToArray());
    }
}
