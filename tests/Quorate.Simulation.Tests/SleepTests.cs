using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Groups on which nothing is under way sleep; what must wake them does.</summary>
public sealed class SleepTests
{
    private const int Shards = 12;

    // Goal: groups sleep on all nodes; when a node dies, those that it led have a new leader in bounded time, whether its peers hear of it or not,
    // and the others sleep on; when it is back, all sleep again and serve.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void A_dead_node_wakes_only_the_groups_that_it_led(bool isSilent)
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            using var cluster = SimCluster.Start(seed, new SimOptions { Shards = Shards });
            cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
            SimNode lost = cluster.LeaderOf(new(1))!;
            ShardId[] kept = [.. cluster.Shards.Where(shard => cluster.LeaderOf(shard) != lost)];
            Term[] terms = [.. kept.Select(shard => cluster.LeaderOf(shard)!.Core!.StatusOf(shard)!.Term)];
            lost.Crash(SimCrash.LoseUnsynced, isSilent);
            cluster.RunUntil(c => c.Shards.All(shard => c.LeaderOf(shard) is not null), within: TimeSpan.FromSeconds(6));
            cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(10));
            Assert.Equal(terms, kept.Select(shard => cluster.LeaderOf(shard)!.Core!.StatusOf(shard)!.Term));

            lost.Start();
            cluster.RunUntil(c => AllSleep(c) && c.ReplicasAgree(), within: TimeSpan.FromSeconds(20));
            var workload = new RegisterWorkload();
            cluster.Run(TimeSpan.FromSeconds(5), workload);
            Assert.Equal(0, workload.History.UnknownCount);
            workload.Check();
        }
    }

    // Goal: a leader that is back at once with an empty disk is nobody's leader any more, though its node is there: its groups elect another one.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_lost_its_disk_keeps_no_group_asleep(bool isSilent)
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            using var cluster = SimCluster.Start(seed, new SimOptions { Shards = Shards });
            cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
            SimNode lost = cluster.LeaderOf(new(1))!;
            lost.Crash(SimCrash.LoseUnsynced, isSilent);
            lost.Disk.Erase();
            lost.Start();
            cluster.RunUntil(c => c.Shards.All(shard => c.LeaderOf(shard) is { } leader && leader != lost), within: TimeSpan.FromSeconds(10));
        }
    }

    // Goal: a member that was cut off while its group slept, and one that missed entries, follow again when the link is mended.
    [Fact]
    public void A_member_that_was_cut_off_is_woken()
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            using var cluster = SimCluster.Start(seed, new SimOptions { Streams = seed % 2 == 0 });
            cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
            SimNode away = cluster.Nodes.First(node => node != cluster.LeaderOf(new(1)));
            cluster.Network.Partition(new SortedSet<int> { away.Index });
            cluster.Run(TimeSpan.FromSeconds(4), new RegisterWorkload());
            cluster.Run(TimeSpan.FromSeconds(4), new RegisterWorkload { Clients = 0 });
            cluster.Heal();
            cluster.RunUntil(c => AllSleep(c) && c.ReplicasAgree(), within: TimeSpan.FromSeconds(20));
        }
    }

    // Goal: a newcomer that was cut off before it knew any member gets the state when the link is mended, though the group sleeps.
    [Fact]
    public void A_newcomer_that_was_cut_off_at_once_is_woken()
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            var shard = new ShardId(1);
            using var cluster = SimCluster.Start(seed, new SimOptions { Spares = 1 });
            SimNode newcomer = cluster.Nodes[3];
            cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
            var change = new MembershipChange([(MembershipStep.AddLearner, new(4))], JointTransition.Auto, default);
            cluster.LeaderOf(shard)!.Do(core => core.ChangeMembership(shard, change, [new(new(4), newcomer.Id)]));
            cluster.RunUntil(_ => newcomer.Core?.StatusOf(shard) is not null, within: TimeSpan.FromSeconds(5));
            cluster.Network.Partition(new SortedSet<int> { newcomer.Index });
            Assert.Equal(LogIndex.Zero, newcomer.Core!.StatusOf(shard)!.Applied);
            cluster.Run(TimeSpan.FromSeconds(60), new RegisterWorkload { Clients = 0 });
            cluster.Heal();
            cluster.RunUntil(c => AllSleep(c) && c.ReplicasAgree() && newcomer.Core.StatusOf(shard)!.Applied > LogIndex.Zero, within: TimeSpan.FromSeconds(20));
        }
    }

    // Goal: a learner finds its leader again that has stood still in its sleep, and so has missed nobody.
    [Fact]
    public void A_learner_wakes_a_leader_that_has_stood_still()
    {
        using var cluster = SimCluster.Start(1, new SimOptions { Nodes = 1, Spares = 1 });
        (SimNode leader, SimNode learner) = (cluster.Nodes[0], cluster.Nodes[1]);
        cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(20));
        leader.Do(core => core.ChangeMembership(ShardId.First, new([(MembershipStep.AddLearner, new(2))], JointTransition.Auto, default), [new(new(2), learner.Id)]));
        cluster.RunUntil(c => learner.Core!.IsAsleep(ShardId.First) && c.ReplicasAgree(), within: TimeSpan.FromSeconds(20));
        leader.Pause();
        cluster.RunUntil(_ => learner.Core!.StatusOf(ShardId.First)!.Leader.IsNone, within: TimeSpan.FromSeconds(5));
        leader.Resume();
        cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(5));
    }

    // Goal: groups that nobody asks hold neither a file open nor a log in memory; a request finds all of it within milliseconds, and a power cut of all nodes takes nothing.
    [Fact]
    public void Sleepers_take_nothing_and_lose_nothing()
    {
        for (ulong seed = 1; seed <= 2; seed++)
        {
            using var cluster = SimCluster.Start(seed, new SimOptions { Shards = Shards, Streams = seed % 2 == 0 });
            var workload = new RegisterWorkload { Keys = Shards };
            cluster.Run(TimeSpan.FromSeconds(5), workload);
            cluster.RunUntil(static c => c.AllRest(), within: TimeSpan.FromSeconds(30));
            using (IReadView view = cluster.Nodes[0].Core!.OpenLocalView(cluster.Shards.First())!)
            using (ICursor cursor = view.OpenCursor(default, default))
            {
                Assert.True(cursor.SeekFirst());
                Assert.False(cluster.AllRest());
            }

            cluster.RunUntil(static c => c.AllRest(), within: TimeSpan.FromSeconds(30)); // Who only reads wakes nobody, and what he has opened is closed again.
            foreach (ShardId shard in cluster.Shards)
            {
                var request = new Request { Shard = shard, Command = SimKinds.Of(cluster.MachineOf(shard)).Idle };
                cluster.LeaderOf(shard)!.Do(core => core.Propose(request));
                cluster.RunUntil(_ => request.Outcome is not null, within: TimeSpan.FromMilliseconds(100));
                Assert.Equal(RequestOutcome.Done, request.Outcome);
            }

            cluster.RunUntil(static c => c.AllRest(), within: TimeSpan.FromSeconds(30));
            foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.LoseUnsynced); }
            foreach (SimNode node in cluster.Nodes) { node.Start(); }
            cluster.RunUntil(static c => c.ReplicasAgree(), within: TimeSpan.FromSeconds(30));
            cluster.Run(TimeSpan.FromSeconds(5), workload);
            Assert.Equal(0, workload.History.UnknownCount);
            workload.Finish(cluster);
            workload.Check();
        }
    }

    // Goal: an operator who asks for space need not wait until somebody writes.
    [Fact]
    public void A_sleeper_gives_back_space_when_it_is_asked()
    {
        var shard = new ShardId(1);
        using var cluster = SimCluster.Start(3, new SimOptions { FlushAsleepTicks = long.MaxValue });
        cluster.Run(TimeSpan.FromSeconds(2), new RegisterWorkload());
        cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
        foreach (SimNode node in cluster.Nodes) { node.Do(core => core.Reclaim(shard)); }
        cluster.RunUntil(static c => c.AllRest(), within: TimeSpan.FromSeconds(10));
    }

    // Only a flush lets the node's log drop the entries, and the memtable is far from full.
    [Fact]
    public void A_shard_at_rest_flushes_a_long_log()
    {
        var options = new SimOptions { Nodes = 1, FlushAsleepTicks = long.MaxValue, FlushEntries = 100_000 };
        using var cluster = SimCluster.Start(
            3, options with { Engine = options.Engine with { MemTableBytes = 8 * 1024 * 1024 } });
        cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
        SimNode node = cluster.Nodes.Single();
        byte[] value = new byte[50_000];
        new Prng(1).Fill(value);
        for (byte key = 1; key <= 40; key++)
        {
            bool isDone = false;
            var put = new KvCommand.Put(new[] { key }, value);
            node.Do(core => SimCluster.Propose(core, put, _ => isDone = true));
            cluster.RunUntil(_ => isDone, within: TimeSpan.FromSeconds(5));
        }

        cluster.RunUntil(
            _ => node.Core!.StatusOf(ShardId.First)!.FlushedBytes > 30 * value.Length,
            within: TimeSpan.FromSeconds(10));
    }

    // A restarted leader lacks the flushed entries and sends a snapshot. Its successor still has those entries.
    [Fact]
    public void A_follower_drops_a_partial_snapshot_once_the_log_has_overtaken_it()
    {
        ShardId shard = ShardId.First;
        using var cluster = SimCluster.Start(1, new SimOptions { LogRetainBytes = 16 * 1024 * 1024 });
        cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
        SimNode[] followers = [.. cluster.Nodes.Where(node => node != cluster.LeaderOf(shard))];
        (SimNode sender, SimNode behind) = (followers[0], followers[1]);
        behind.Crash(SimCrash.LoseUnsynced);
        cluster.Run(TimeSpan.FromSeconds(3), new RegisterWorkload());
        cluster.RunTo(cluster.Now + 10_000_000);
        sender.Crash(SimCrash.LoseUnsynced);
        sender.Start();
        cluster.RunTo(cluster.Now + 5_000_000);
        ReplicaId target = sender.Core!.Peek(shard)!.Id;
        cluster.LeaderOf(shard)!.Do(core => core.TransferLeadership(shard, target));
        cluster.RunUntil(c => c.LeaderOf(shard) == sender, within: TimeSpan.FromSeconds(5));

        behind.Start();
        cluster.RunUntil(_ => IsReceiving(), within: TimeSpan.FromSeconds(10));
        int generation = behind.Core!.Peek(shard)!.Generation;
        sender.Crash(SimCrash.LoseUnsynced);
        cluster.RunTo(cluster.Now + 30_000_000);
        Assert.Equal(cluster.LeaderOf(shard)!.Core!.Peek(shard)!.Applied, behind.Core.Peek(shard)!.Applied);
        Assert.Equal(generation, behind.Core.Peek(shard)!.Generation);
        Assert.False(IsReceiving());
        cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(10));

        bool IsReceiving() => behind.Core?.Peek(shard) is { } replica && replica.Files.List(replica.Directory)
            .Any(static name => name.StartsWith("incoming-", StringComparison.Ordinal));
    }

    // A replica needs a visit for each heartbeat that it sends or answers, and a few for each write.
    [Theory]
    [InlineData(1, 6)]
    [InlineData(3, 20)]
    [InlineData(5, 20)]
    public void A_lightly_used_shard_is_seldom_visited(int nodes, int maxVisitsPerSecond)
    {
        const int Seconds = 10;
        using var cluster = SimCluster.Start(1, new SimOptions { Nodes = nodes, Shards = Shards });
        cluster.RunUntil(AllSleep, within: TimeSpan.FromSeconds(20));
        long[] before = [.. cluster.Nodes.Select(VisitsOf)];
        var requests = new List<Request>();
        for (int second = 0; second < Seconds; second++)
        {
            foreach (ShardId shard in cluster.Shards)
            {
                var request = new Request { Shard = shard, Command = SimKinds.Of(cluster.MachineOf(shard)).Idle };
                requests.Add(request);
                cluster.LeaderOf(shard)!.Do(core => core.Propose(request));
                cluster.RunTo(cluster.Now + (1_000_000 / Shards));
            }
        }

        Assert.All(requests, static request => Assert.Equal(RequestOutcome.Done, request.Outcome));
        foreach (SimNode node in cluster.Nodes)
        {
            double visits = (double)(VisitsOf(node) - before[node.Index]) / Shards / Seconds;
            Assert.InRange(visits, 1, maxVisitsPerSecond);
        }

        static long VisitsOf(SimNode node) => node.Core!.Loops.Sum(static loop => loop.Visits);
    }

    private sealed class Request : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Outcome = outcome;
    }

    private static bool AllSleep(SimCluster cluster) =>
        cluster.Nodes.All(node => node.Core is null || node.Core.SleepingReplicaCount == node.Core.Shards.Length) && cluster.Shards.All(shard => cluster.LeaderOf(shard) is not null);
}
