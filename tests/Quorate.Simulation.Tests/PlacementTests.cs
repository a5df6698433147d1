using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Replicas leave nodes, which forget them and give back their files; and shards come back as other replicas.</summary>
public sealed class PlacementTests
{
    private static readonly ShardId Shard = new(2);
    private static readonly SimOptions Options = new() { ClusterGroup = true };

    // Goal: a power cut in any change of the disk, while a keyspace leaves a node and comes back, leaves a node with all of it, under one new id. Method: the cut comes at the n-th
    // change, for every n there is; PlacementInvariant and WireInvariant look on.
    [Fact]
    [Trait("Category", "Slow")]
    public void A_power_cut_anywhere_between_leaving_and_coming_back_does_no_harm()
    {
        int cuts = 0;
        bool wasCut = true;
        for (long change = 1; wasCut; change += 2)
        {
            using var cluster = SimCluster.Start((ulong)change, Options);
            SimNode node = Fill(cluster);
            int lives = node.Lives;
            node.CutPowerAtChange(node.Disk.Changes + change, "P3");
            Place(cluster, node, ReplicaRole.None);
            cluster.RunUntil(_ => IsGone(node), TimeSpan.FromSeconds(30));
            Place(cluster, node, ReplicaRole.Voter);
            cluster.RunUntil(_ => ValueOf(node) == "v", TimeSpan.FromSeconds(30));
            wasCut = node.Lives > lives;
            cuts += wasCut ? 1 : 0;
            node.CutPowerAtChange(0, "P3");
            cluster.RunUntil(static c => c.ReplicasAgree(), TimeSpan.FromSeconds(30));
        }

        Assert.True(cuts >= 20, $"only {cuts} changes of the disk were met");
    }

    // Goal: a member that is removed gives back the files of all keyspaces, the default one too, and makes none anew when it is started again: it would vote under an old id.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_removed_member_gives_back_its_files(bool isLeader)
    {
        using var cluster = SimCluster.Start(5, Options);
        Fill(cluster);
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        SimNode removed = isLeader ? leader : cluster.Nodes.First(node => node != leader);
        Do(cluster, ShardId.Cluster, new KvCommand.MemberSeed([.. cluster.Nodes.Select(static node => new MemberRecord(node.Id.Value, $"n{node.Id.Value}", [$"http://n{node.Id.Value}:1"], []))]));
        Do(cluster, ShardId.Cluster, new KvCommand.MemberRemove(removed.Id.Value));
        string[] left = [$"{ShardId.Cluster.Value}"];
        cluster.RunUntil(_ => removed.Disk.List("shards").SequenceEqual(left), TimeSpan.FromSeconds(30));
        removed.Crash(SimCrash.LoseUnsynced);
        removed.Start();
        long until = cluster.Now + 5_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(6));
        Assert.Equal(left, removed.Disk.List("shards"));
        Assert.True(removed.Core!.IsRemovedFrom(ShardId.Cluster));
        Do(cluster, Shard, new KvCommand.Put("k"u8.ToArray(), "w"u8.ToArray()));
    }

    // Goal: who comes back in the same run of the node is not taken for who was there before: neither its commands nor its files.
    [Fact]
    public void A_shard_comes_back_again_and_again()
    {
        using var cluster = SimCluster.Start(9, Options with { FlushEntries = 5 });
        SimNode node = Fill(cluster);
        var ids = new HashSet<ReplicaId> { node.Core!.StatusOf(Shard)!.Replica };
        for (int i = 0; i < 8; i++)
        {
            Place(cluster, node, ReplicaRole.None);
            cluster.RunUntil(_ => IsGone(node), TimeSpan.FromSeconds(30));
            Place(cluster, node, ReplicaRole.Voter);
            cluster.RunUntil(_ => ValueOf(node) is not null, TimeSpan.FromSeconds(30));
            for (int n = 0; n < 10; n++) { Do(cluster, Shard, new KvCommand.Put("k"u8.ToArray(), System.Text.Encoding.UTF8.GetBytes($"{i} {n}")), node); }
            cluster.RunUntil(_ => ValueOf(node) == $"{i} 9", TimeSpan.FromSeconds(10));
            Assert.True(ids.Add(node.Core!.StatusOf(Shard)!.Replica));
        }

        cluster.RunUntil(static c => c.ReplicasAgree(), TimeSpan.FromSeconds(30));
    }

    // Goal: a group keeps a voter that is to go as long as the others would be no majority without it.
    [Fact]
    public void A_group_does_not_shrink_to_voters_that_are_no_majority()
    {
        using var cluster = SimCluster.Start(13, Options);
        SimNode dead = Fill(cluster);
        dead.Crash(SimCrash.LoseUnsynced);
        long until = cluster.Now + 3_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(4));
        SimNode going = cluster.Nodes.First(node => node != dead && node != cluster.LeaderOf(Shard));
        Place(cluster, going, ReplicaRole.None);
        until = cluster.Now + 3_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(4));
        Do(cluster, Shard, new KvCommand.Put("k"u8.ToArray(), "w"u8.ToArray()));
        dead.Start();
        cluster.RunUntil(_ => IsGone(going), TimeSpan.FromSeconds(30));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10_000)]
    public void A_dead_member_is_replaced_after_its_silence_and_maintenance(long maintenance)
    {
        using var cluster = SimCluster.Start(7, Options with { Nodes = 4, PlacesCopies = true });
        Fill(cluster);
        Do(cluster, ShardId.Cluster, new KvCommand.KeyspaceCopies("a", 3));
        cluster.RunUntil(c => c.Nodes.Count(IsGone) == 1 && c.ReplicasAgree(), TimeSpan.FromSeconds(30));
        SimNode spare = cluster.Nodes.Single(IsGone);
        SimNode dead = cluster.Nodes.First(node => node != spare && node != cluster.LeaderOf(ShardId.Cluster));
        long period = Math.Max(maintenance, dead.Core!.Config.Placement!.ReplaceAfterMilliseconds);
        if (maintenance > 0)
        {
            var mode = new KvCommand.MemberSetMode(dead.Id.Value, MemberMode.Maintenance, maintenance);
            Do(cluster, ShardId.Cluster, mode);
        }

        dead.Crash(SimCrash.LoseUnsynced);
        long crashed = cluster.Now;
        cluster.RunUntil(_ => ValueOf(spare) == "v", TimeSpan.FromSeconds(30));
        Assert.InRange((cluster.Now - crashed) / 1000, period - 500, period + 2000);
    }

    // Goal: a cluster that shrinks to one member keeps every shard, though that one was just giving it up: the other is not removed before it has come back.
    [Fact]
    public void The_last_member_keeps_what_it_was_about_to_give_up()
    {
        using var cluster = SimCluster.Start(11, Options with { Nodes = 2 });
        Fill(cluster);
        (SimNode leaves, SimNode stays) = (cluster.Nodes[0], cluster.Nodes[1]);
        foreach (SimNode node in cluster.Nodes) { Do(cluster, ShardId.Cluster, new KvCommand.MemberSeed([new MemberRecord(node.Id.Value, $"n{node.Id.Value}", [$"http://n{node.Id.Value}:1"], [])])); }
        foreach (SimNode node in cluster.Nodes) { Do(cluster, ShardId.Cluster, new KvCommand.MemberPublish(node.Id.Value, $"n{node.Id.Value}", [])); }
        Place(cluster, stays, ReplicaRole.None);
        long next = 0;
        cluster.RunUntil(
            c =>
            {
                if (stays.Core!.Map.Members.Length == 1 && stays.Core.StatusOf(Shard) is { Members.Length: 1 } && ValueOf(stays) == "v") { return true; }
                if (c.Now < next || c.LeaderOf(ShardId.Cluster) is not { } leader) { return false; }
                next = c.Now + 300_000;
                leader.Do(core => SimCluster.Propose(core, new KvCommand.MemberRemove(leaves.Id.Value), static _ => { }));
                leader.Do(core => core.Place(new(Shard, stays.Id, ReplicaRole.Voter)));
                return false;
            },
            TimeSpan.FromSeconds(60));
        Do(cluster, Shard, new KvCommand.Put("k"u8.ToArray(), "w"u8.ToArray()), stays);
    }

    // Goal: a node sends no more of copies than it may in a second, and a copy waits for that. Method: who takes all that is allowed gets the limit; then every node is made to have sent
    // three seconds' worth too much, and a copy is moved.
    [Fact]
    public void Copies_are_sent_no_faster_than_allowed()
    {
        const int Piece = 64 * 1024;
        long limit = new PlacementConfig().MoveBytesPerSecond;
        using var cluster = SimCluster.Start(7, Options with { Nodes = 4, PlacesCopies = true, LogRetainBytes = 1_000, FlushEntries = 20 });
        Fill(cluster);
        Do(cluster, ShardId.Cluster, new KvCommand.KeyspaceCopies("a", 3));
        for (byte key = 0; key < 100; key++) { Do(cluster, Shard, new KvCommand.Put(new byte[] { key }, new byte[100])); } // The log is too short for a new member.
        cluster.RunUntil(c => Placed() is { Members.Length: 3 } placed && placed.Desired.SequenceEqual(placed.Members) && c.ReplicasAgree(), TimeSpan.FromSeconds(30));

        NodeCore leader = cluster.LeaderOf(Shard)!.Core!;
        TakeAll(leader); // What it has saved up.
        long taken = 0;
        long until = cluster.Now + 2_000_000;
        cluster.RunUntil(c => (taken += TakeAll(leader)) >= 0 && c.Now >= until, TimeSpan.FromSeconds(3));
        Assert.InRange(taken, 1.9 * limit, 2.1 * limit);
        Assert.True(leader.SystemLoop.MaySendSnapshotChunk(ShardId.First, Piece), "what all members hold is held up");

        SimNode receiver = cluster.Nodes.Single(node => Placed().DesiredOn(node.Id) is null);
        NodeId giver = Placed().Desired.First(placement => placement.Node != leader.Config.Node).Node;
        until = cluster.Now + 1_500_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(2));
        foreach (SimNode node in cluster.Nodes)
        {
            Assert.True(node.Core!.SystemLoop.MaySendSnapshotChunk(Shard, (int)(4 * limit)));
        }

        long asked = cluster.Now;
        receiver.Do(core => core.Move(new(Shard, Placed().DesiredAt, receiver.Id, giver), static outcome => Assert.Equal(RequestOutcome.Done, outcome)));
        cluster.RunUntil(_ => ValueOf(receiver) == "v", TimeSpan.FromSeconds(30));
        Assert.InRange(cluster.Now - asked, 2_900_000, 4_000_000);

        ShardPlacements Placed() => cluster.LeaderOf(ShardId.Cluster)!.Core!.Map.Placements!.Find(Shard)!;

        long TakeAll(NodeCore core)
        {
            long bytes = 0;
            while (bytes < 2 * limit && core.SystemLoop.MaySendSnapshotChunk(Shard, Piece)) { bytes += Piece; }
            return bytes;
        }
    }

    // A keyspace with a value, on all nodes. Gives one that leads neither it nor the cluster, if there is any.
    private static SimNode Fill(SimCluster cluster)
    {
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), TimeSpan.FromSeconds(30));
        Do(cluster, ShardId.Cluster, new KvCommand.KeyspaceCreate("a", 0));
        Do(cluster, Shard, new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()));
        cluster.RunUntil(static c => c.Nodes.All(static node => ValueOf(node) == "v") && c.ReplicasAgree(), TimeSpan.FromSeconds(30));
        return cluster.Nodes.FirstOrDefault(node => node != cluster.LeaderOf(Shard) && node != cluster.LeaderOf(ShardId.Cluster)) ?? cluster.Nodes[^1];
    }

    // Until the map says so: who leads the cluster's group may die with it.
    private static void Place(SimCluster cluster, SimNode node, ReplicaRole part) => cluster.RunUntil(
        c =>
        {
            if (c.LeaderOf(ShardId.Cluster) is not { Core.Map.Placements: { } table } leader) { return false; }
            if ((table.Find(Shard)!.DesiredOn(node.Id) is null) == (part == ReplicaRole.None)) { return true; }
            leader.Do(core => core.Place(new(Shard, node.Id, part)));
            return false;
        },
        TimeSpan.FromSeconds(30));

    private static bool IsGone(SimNode node) => node.Core is { } core && core.StatusOf(Shard) is null && node.Disk.List("shards").All(static name => name is "1" or "1099511627776");

    private static string? ValueOf(SimNode node)
    {
        using IReadView? view = node.Core?.OpenLocalView(Shard);
        if (view is null) { return null; }
        RangeResult result = KvQueries.Range(view, new RangeQuery { Key = "k"u8.ToArray() });
        return result.Records.IsEmpty ? null : System.Text.Encoding.UTF8.GetString(result.Records[0].Value.Span);
    }

    // Until it is done, by the leader or by a node of choice.
    private static void Do(SimCluster cluster, ShardId shard, KvCommand command, SimNode? by = null)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        ReadOnlyMemory<byte> payload = bytes.ToArray();
        bool isDone = false;
        long askAt = 0;
        cluster.RunUntil(
            c =>
            {
                if (isDone || c.Now < askAt || (by ?? c.LeaderOf(shard)) is not { } node) { return isDone; }
                askAt = c.Now + 8_000_000;
                node.Do(core => core.Propose(new Command { Shard = shard, Command = payload, Done = done => (isDone, askAt) = (done, done ? askAt : 0) }));
                return isDone;
            },
            TimeSpan.FromSeconds(60));
    }

    private sealed class Command : ProposeRequest
    {
        public required Action<bool> Done { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) =>
            Done(outcome == RequestOutcome.Done && KvReply.TryDecode(reply.ToArray(), out KvReply? read) && read is not KvReply.Refused { Refusal: not KvRefusal.KeyspaceExists });
    }
}
