using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Members and keyspaces move from the first shard to the cluster's own group, whatever happens meanwhile, and all is there as before.</summary>
public sealed class ClusterMoveTests
{
    private const int Before = FeatureLevel.ClusterGroup - 1;
    private static readonly SimOptions Options = new() { ClusterGroup = true, Level = Before };

    // Goal: a power cut in any change of the disk while a lone node moves leaves a cluster that has moved, with the keyspaces and members of before.
    [Fact]
    public void A_power_cut_anywhere_in_the_move_loses_nothing()
    {
        int cuts = 0;
        bool wasCut = true;
        for (long change = 1; wasCut; change++)
        {
            using var cluster = SimCluster.Start((ulong)change, Options with { Nodes = 1 });
            Fill(cluster);
            SimNode node = cluster.Nodes[0];
            int lives = node.Lives;
            node.CutPowerAtChange(node.Disk.Changes + change, "P3");
            Upgrade(cluster);
            long until = cluster.Now + 3_000_000;
            cluster.RunUntil(c => node.Lives > lives || c.Now >= until, TimeSpan.FromSeconds(4));
            wasCut = node.Lives > lives;
            cuts += wasCut ? 1 : 0;
            node.CutPowerAtChange(0, "P3");
            node.Crash(SimCrash.Mixed);
            node.Start();
            Upgrade(cluster);
            CheckMoved(cluster);
        }

        Assert.True(cuts >= 10, $"only {cuts} changes of the disk were met");
    }

    // Goal: the same with several nodes that die at random moments of the move, one after the other, and a learner. Of two none can do without the other: who began the new group
    // without knowing with whom would never be told.
    [Theory]
    [InlineData(3)]
    [InlineData(2)]
    [Trait("Category", "Long")]
    public void Whoever_dies_in_the_move_the_cluster_has_moved_in_the_end(int nodes)
    {
        for (ulong seed = 1; seed <= 40; seed++)
        {
            using var cluster = SimCluster.Start(seed, Options with { Nodes = nodes, Spares = 1, MaxSyncMicros = 20_000, MaxJobMicros = 100_000 });
            Fill(cluster);
            SimNode spare = cluster.Nodes[nodes];
            bool isAdded = false;
            cluster.RunUntil(
                c =>
                {
                    if (!isAdded)
                    {
                        c.LeaderOf(ShardId.First)?.Do(core => isAdded = core.ChangeMembership(
                            ShardId.First, new([(MembershipStep.AddLearner, new(spare.Id.Value))], JointTransition.Auto, default), [new(new(spare.Id.Value), spare.Id)]) == ProposeOutcome.Appended);
                    }

                    return spare.Core!.StatusOf(ShardId.First) is { IsLearner: true };
                },
                TimeSpan.FromSeconds(20));
            var random = new Prng(seed);
            for (int i = 0; i < 6; i++)
            {
                cluster.After(random.Between(0, 1_500_000), () =>
                {
                    SimNode victim = random.Chance(1, 2) ? cluster.LeaderOf(random.Chance(1, 2) ? ShardId.First : ShardId.Cluster) ?? cluster.Nodes[0] : cluster.Nodes[random.Below(nodes + 1)];
                    victim.Crash(SimCrash.Mixed);
                    cluster.After(random.Between(10_000, 1_000_000), () =>
                    {
                        victim.Start();
                        Upgrade(cluster);
                    });
                });
            }

            Upgrade(cluster);
            long until = cluster.Now + 4_000_000;
            cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(5));
            CheckMoved(cluster);
            Assert.Contains(cluster.LeaderOf(ShardId.Cluster)!.Core!.StatusOf(ShardId.Cluster)!.Learners, learner => learner == spare.Id);
        }
    }

    // Goal: whoever hears in one breath of the new group, and from it, begins it with the others and not with nobody: of two none can do without the other. Method: the line
    // stands still from another moment on each time, and all that was sent meanwhile arrives at once.
    [Fact]
    [Trait("Category", "Slow")]
    public void Who_hears_of_all_of_it_at_once_begins_with_the_others()
    {
        for (ulong seed = 1; seed <= 120; seed++)
        {
            using var cluster = SimCluster.Start(seed, Options with { Nodes = 2 });
            Fill(cluster);
            int leader = cluster.LeaderOf(ShardId.First)!.Index;
            cluster.After((long)seed * 500, () => cluster.Network.Cut(leader, 1 - leader, isCut: true));
            cluster.After(((long)seed * 500) + 600_000, () => cluster.Network.Cut(leader, 1 - leader, isCut: false));
            Upgrade(cluster);
            CheckMoved(cluster);
        }
    }

    // Goal: a node that was down through all of it finds the new group, by the log or by a snapshot.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_was_away_follows(bool getsSnapshot)
    {
        using var cluster = SimCluster.Start(3, Options);
        Fill(cluster);
        SimNode away = cluster.Nodes.First(node => node != cluster.LeaderOf(ShardId.First));
        away.Crash(SimCrash.Mixed);
        Upgrade(cluster);
        cluster.RunUntil(c => c.Nodes.Count(node => node.Core?.Map.MapShard == ShardId.Cluster) == 2, TimeSpan.FromSeconds(20));
        for (int i = 0; getsSnapshot && i < 300; i++) { Do(cluster, ShardId.First, new KvCommand.Put("filler"u8.ToArray(), new byte[1000])); }
        away.Start();
        CheckMoved(cluster);
    }

    // Goal: nothing moves as long as one member cannot.
    [Fact]
    public void Nothing_moves_before_all_members_know_how()
    {
        using var cluster = SimCluster.Start(5, Options);
        Fill(cluster);
        long until = cluster.Now + 10_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(11));
        Assert.All(cluster.Nodes, static node => Assert.Equal((ShardId.First, false), (node.Core!.Map.MapShard, node.Disk.Exists($"shards/{ShardId.Cluster.Value}"))));
    }

    private static void Fill(SimCluster cluster)
    {
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) is not null, TimeSpan.FromSeconds(10));
        Do(cluster, null, new KvCommand.MemberSeed([new MemberRecord(1, "n1", ["http://one:1"], [])]));
        foreach (string name in new[] { "a", "b", "gone" }) { Do(cluster, null, new KvCommand.KeyspaceCreate(name, 0)); }
        Do(cluster, null, new KvCommand.KeyspaceDelete("gone"));
        Do(cluster, new(2), new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()));
    }

    private static void Upgrade(SimCluster cluster)
    {
        foreach (SimNode node in cluster.Nodes) { node.Do(static core => core.Level = FeatureLevel.ClusterGroup); }
    }

    private static bool HasMoved(SimCluster cluster) => cluster.Nodes.All(static node => node.Core?.Map.MapShard == ShardId.Cluster);

    private static void CheckMoved(SimCluster cluster)
    {
        cluster.RunUntil(HasMoved, TimeSpan.FromSeconds(60));
        cluster.RunUntil(static c => c.ReplicasAgree(), TimeSpan.FromSeconds(60));
        Do(cluster, null, new KvCommand.KeyspaceCreate("new", 0));
        Do(cluster, new(5), new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()));
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core is { } core && core.Keyspaces.Find("new") is not null), TimeSpan.FromSeconds(10));
        foreach (SimNode node in cluster.Nodes)
        {
            Assert.Equal(["a", "b", "new"], node.Core!.Keyspaces.All.Select(static keyspace => keyspace.Name));
            Assert.Equal([2UL, 3, 5], node.Core.Keyspaces.All.Select(static keyspace => keyspace.Shard.Value));
            using IReadView view = node.Core.OpenLocalView(ShardId.Cluster)!;
            Assert.Equal("n1", MemberQueries.Find(view, new(1))?.Name);
        }
    }

    // Until it is answered, and not for want of the right group.
    private static void Do(SimCluster cluster, ShardId? shard, KvCommand command)
    {
        KvReply? answer = null;
        long askAt = 0;
        var bytes = new ByteWriter();
        command.Encode(bytes);
        ReadOnlyMemory<byte> payload = bytes.ToArray();
        cluster.RunUntil(
            c =>
            {
                if (answer is not (null or KvReply.Refused { Refusal: KvRefusal.KeptElsewhere })) { return true; }
                if (c.Now < askAt || c.LeaderOf(shard ?? c.Nodes.Max(static node => node.Core?.Map.MapShard ?? ShardId.First)) is not { } leader) { return false; }
                askAt = c.Now + 8_000_000;
                leader.Do(core => core.Propose(new Command { Shard = shard ?? core.Map.MapShard, Command = payload, Done = reply => (answer, askAt) = (reply, 0) }));
                return false;
            },
            TimeSpan.FromSeconds(60));
        Assert.IsNotType<KvReply.Refused>(answer);
    }

    private sealed class Command : ProposeRequest
    {
        public required Action<KvReply?> Done { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) =>
            Done(outcome == RequestOutcome.Done && KvReply.TryDecode(reply.ToArray(), out KvReply? read) ? read : null);
    }
}
