using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>An unsharded keyspace is converted, and grows.</summary>
public sealed partial class SplitTests
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(120);

    [Fact]
    public void No_member_receives_all_data_of_a_converted_keyspace()
    {
        using SimCluster cluster = Unsharded(nodes: 5);
        long whole = SizeOfFirst(cluster);
        Grow(cluster, shards: 8);
        cluster.RunUntil(static c => c.Nodes.Count(static node => node.Core!.StatusOf(Parent) is not null) > 3, Within);
        Assert.InRange(SizeOfFirst(cluster), 0, whole / 2);

        AssertGrown(cluster, shards: 8);
        Assert.All(KeyspaceOf(cluster)!.Groups, static one => Assert.Equal(2047, one.Slots.Last - one.Slots.First));
        Assert.Equal(
            [5, 3, 3, 3, 3, 3, 3, 3],
            KeyspaceOf(cluster)!.Shards.Select(shard => cluster.Nodes[0].Core!.NodesHosting(shard).Length));
    }

    [Fact]
    public void A_growth_goes_on_after_a_restart_of_all_members_at_every_step()
    {
        using SimCluster cluster = Unsharded(nodes: 3);
        Grow(cluster, shards: 3);
        var seen = new HashSet<(int, int, SplitStage?)>();
        while (true)
        {
            cluster.RunUntil(c => KeyspaceOf(c) is { } now && !seen.Contains(StepOf(now)), Within);
            seen.Add(StepOf(KeyspaceOf(cluster)!));
            if (KeyspaceOf(cluster) is { TargetShardCount: 0, IsSharded: true }) { break; }
            foreach (SimNode node in cluster.Nodes) { node.Kill(); }
            foreach (SimNode node in cluster.Nodes) { node.Start(); }
        }

        AssertGrown(cluster, shards: 3);

        static (int, int, SplitStage?) StepOf(Keyspace now) =>
            (now.ConvertedPercent, now.Splits.Length, now.ActiveSplit?.Stage);
    }

    [Fact]
    public void A_conversion_waits_below_the_quota_and_can_be_stopped()
    {
        using SimCluster cluster = Unsharded(nodes: 3);
        Change(cluster, new KvCommand.KeyspaceUpdate("served-1", 1000), static now => now.QuotaBytes > 0);
        Grow(cluster, shards: 2);
        long end = cluster.Now + 5_000_000;
        cluster.RunUntil(c => c.Now >= end, Within);
        Assert.Equal((2, 0), (KeyspaceOf(cluster)!.TargetShardCount, KeyspaceOf(cluster)!.ConvertedPercent));

        Change(cluster, new KvCommand.KeyspaceGrow("served-1", 1), static now => now.TargetShardCount == 0);
        Assert.False(KeyspaceOf(cluster)!.AutoSplit.IsEnabled);
        Grow(cluster, shards: 2);
        Change(cluster, new KvCommand.KeyspaceUpdate("served-1", 1 << 30), static now => now.QuotaBytes > 1000);
        AssertGrown(cluster, shards: 2);
    }

    [Fact]
    public void The_growth_of_a_cache_is_abandoned()
    {
        using SimCluster cluster = Unsharded(nodes: 3, keys: 0);
        byte[] limit = RedisKind.Machine.LimitMemory!(1 << 24, "allkeys-lru")!;
        Ask(cluster, static _ => Parent, static _ => Parent, limit, static _ => true);
        Grow(cluster, shards: 2);
        cluster.RunUntil(static c => KeyspaceOf(c) is { TargetShardCount: 0 }, Within);
        Assert.True(KeyspaceOf(cluster) is { IsSharded: false, AutoSplit.IsEnabled: false });
    }

    [Fact]
    public void A_keyspace_can_be_deleted_during_its_first_split()
    {
        using SimCluster cluster = Unsharded(nodes: 3);
        Grow(cluster, shards: 2);
        cluster.RunUntil(static c => c.Nodes[0].Core!.Peek(Parent)!.Splits.RetainsChildRows, Within);
        cluster.Abandon(Parent);
        cluster.AskUntil(
            static map => map.Keyspaces.Count == 0, Within,
            static core => SimCluster.Propose(core, new KvCommand.KeyspaceDelete("served-1"), static _ => { }));
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Disk.List("shards").Count == 2), Within);
    }

    private static SimCluster Unsharded(int nodes, int keys = Keys)
    {
        var cluster = SimCluster.Start(seed: 1, new SimOptions
        {
            Nodes = nodes,
            ClusterGroup = true,
            PlacesCopies = true,
            Layout = [new("served-1", RedisKind.Machine) { Replicas = 3 }],
        });
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), Within);
        cluster.CreateLayout(Within);
        for (int key = 0; key < keys; key++) { Set(cluster, key, NoiseOf(key)); }
        return cluster;
    }

    private static string NoiseOf(int key)
    {
        var random = new Prng((ulong)key);
        return string.Concat(Enumerable.Range(0, 200).Select(_ => $"{random.Next():x}"));
    }

    private static long SizeOfFirst(SimCluster cluster) => cluster.LeaderOf(Parent)!.Core!.StatusOf(Parent)!.DiskBytes;

    private static void Grow(SimCluster cluster, int shards) =>
        Change(cluster, new KvCommand.KeyspaceGrow("served-1", shards), static now => now.TargetShardCount > 0);

    private static void Change(SimCluster cluster, KvCommand command, Func<Keyspace, bool> isDone) => cluster.AskUntil(
        map => isDone(map.Keyspaces.Find(Parent)!), Within,
        core => SimCluster.Propose(core, command, static _ => { }));

    private static void AssertGrown(SimCluster cluster, int shards)
    {
        cluster.RunUntil(static c => KeyspaceOf(c) is { TargetShardCount: 0 } && c.ReplicasAgree(), Within);
        Keyspace keyspace = KeyspaceOf(cluster)!;
        Assert.Equal((shards, SplitPolicy.Standard), (keyspace.Groups.Length, keyspace.AutoSplit));
        Assert.Equal(default, keyspace.InitialSlotsOf(Parent));
        for (int key = 0; key < Keys; key++)
        {
            ShardId shard = keyspace.ShardOf(SlotOf(key));
            Assert.Equal(NoiseOf(key), ValueOf(cluster.LeaderOf(shard)!, shard, key));
        }
    }
}
