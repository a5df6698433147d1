using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Raft;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Members start on disks without a free byte, elect leaders and take deletions.</summary>
public sealed class FullDiskStartTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    // Segments of several lengths, as a real member has them.
    private static readonly WalOptions Growing = new() { SegmentBytes = 4 * 1024 * 1024 };

    public static TheoryData<int, string> Cases => new MatrixTheoryData<int, string>([1, 3], ["kill", "stop", "power"]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void Members_serve_after_every_restart_on_full_disks(int nodes, string end)
    {
        using var cluster = SimCluster.Start(1, new SimOptions { Nodes = nodes, Wal = Growing });
        Do(cluster, new KvCommand.KeyspaceCreate("redis", 0) { Machine = RedisKind.Machine.Id });
        Do(cluster, new KvCommand.KeyspaceCreate("kafka", 0) { Machine = KafkaKind.Machine.Id });
        for (byte key = 0; key < 100; key++) { Do(cluster, new KvCommand.Put(new[] { key }, new byte[2000])); }
        cluster.RunUntil(AllShardsHaveLeaders, Limit);
        for (byte round = 0; round < 4; round++)
        {
            foreach (SimNode node in cluster.Nodes) { End(cluster, node, end); }
            foreach (SimNode node in cluster.Nodes)
            {
                node.Disk.QuotaBytes = node.Disk.UsedBytes();
                node.Start();
                Assert.NotNull(node.Core);
            }

            cluster.RunUntil(AllShardsHaveLeaders, Limit);
            Do(cluster, new KvCommand.DeleteRange(new[] { round }, default));
        }

        foreach (SimNode node in cluster.Nodes) { node.Disk.QuotaBytes = long.MaxValue; }
        Do(cluster, new KvCommand.Put("again"u8.ToArray(), "v"u8.ToArray()));
        using IReadView view = cluster.LeaderOf(ShardId.First)!.Core!.OpenLocalView(ShardId.First)!;
        var all = new RangeQuery { Key = new byte[] { 0 }, RangeEnd = new byte[] { 0 } };
        Assert.Equal(100 - 4 + 1, KvQueries.Range(view, all).Records.Length);
    }

    // The disk fills at each byte count that a new replica's descriptor and manifest can meet.
    [Fact]
    public void A_member_starts_although_its_disk_filled_while_a_keyspace_was_created()
    {
        for (int room = 0; room < 200; room += 10)
        {
            using var cluster = SimCluster.Start(1, new SimOptions { Nodes = 1, Wal = Growing });
            SimNode node = cluster.Nodes[0];
            Do(cluster, new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()));
            node.Disk.QuotaBytes = node.Disk.UsedBytes() + room;
            Do(cluster, new KvCommand.KeyspaceCreate("a", 0));
            long until = cluster.Now + 200_000;
            cluster.RunUntil(c => c.Now > until, Limit);
            node.Kill();
            node.Start();
            Assert.True(node.Core is not null, $"no start with {room} bytes of room");
            node.Disk.QuotaBytes = long.MaxValue;
            cluster.RunUntil(c => c.LeaderOf(new(2)) is not null, Limit);
        }
    }

    private static bool AllShardsHaveLeaders(SimCluster cluster) =>
        Enumerable.Range(1, 3).All(shard => cluster.LeaderOf(new((ulong)shard)) is not null);

    private static void End(SimCluster cluster, SimNode node, string how)
    {
        if (how == "kill") { node.Kill(); }
        else if (how == "power") { node.Crash(SimCrash.Mixed); }
        else { node.Stop(static () => { }); }
        cluster.RunUntil(_ => node.Core is null, Limit);
    }

    // Each command here may be repeated.
    private static void Do(SimCluster cluster, KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        Proposal? last = null;
        cluster.RunUntil(
            c =>
            {
                if (last is { Outcome: null or RequestOutcome.Done }) { return last.Outcome is not null; }
                SimNode? leader = c.Nodes.FirstOrDefault(n => n.Core?.StatusOf(ShardId.First) is { Role: Role.Leader });
                Proposal next = new() { Shard = ShardId.First, Command = bytes.ToArray() };
                leader?.Do(core => core.Propose(next));
                last = leader is null ? null : next;
                return false;
            },
            Limit);
    }

    private sealed class Proposal : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Outcome = outcome;
    }
}
