using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Simulation.Tests.Loops.LoopCluster;

namespace Quorate.Simulation.Tests.Loops;

/// <summary>Keyspaces share a member's only loop fairly.</summary>
public sealed class SharedLoopTests
{
    private const int Commands = 400;

    public static TheoryData<string> Kinds => [.. SimKinds.All.Select(static known => known.Kind.Name)];

    [Fact]
    public void A_half_applied_entry_is_invisible_and_delays_no_other_keyspace()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 1));
        SimNode node = cluster.Nodes[0];
        node.CommandMicros = 1_000;
        int applied = 0;
        var shown = new SortedSet<int>();
        node.OnCommand = shard => applied += shard == A ? 1 : 0;
        node.OnPublished(_ => shown.Add(ValuesOf(node, A).Length));
        ImmutableArray<Request> entry = SendPuts(node, A, Commands);
        cluster.Until(() => applied > 0);
        for (int i = 0; i < 5; i++) { cluster.Write(B, Put("k")); }
        Assert.InRange(applied, 1, Commands - 1);
        Assert.All(entry, static request => Assert.Null(request.Outcome));

        cluster.AwaitDone(entry);
        Assert.Single(entry.DistinctBy(static request => request.Entry));
        Assert.Equal(Commands, applied);
        Assert.Equal([0, Commands], shown);
    }

    // The leader stalls, so the writes of the kind's clients begin the long entry. Idle commands fill the rest.
    [Theory]
    [MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public void A_snapshot_replaces_a_half_applied_entry(string name)
    {
        SimKind kind = SimKinds.All.Single(known => known.Kind.Name == name);
        using var cluster = new LoopCluster(With(nodes: 3, loops: 1) with
        {
            Layout = [new("a", kind.Kind)],
            FlushEntries = 10,
            LogRetainBytes = 200,
            Raft = new SimOptions().Raft with { MaxInflightMessages = 2 }, // A cut link delivers these later.
        });
        (SimNode leader, SimNode slow) = (cluster.LeaderOf(A), cluster.FollowerOf(A));
        SimWorkload workload = kind.Workload(A, new Prng(1));
        workload.Start(cluster.Sim, cluster.Sim.Now + 2_000_000);
        cluster.Pass(milliseconds: 1_000);
        leader.Loops[0].Stall(cluster.Sim.Now + 300_000);
        cluster.Pass(milliseconds: 250);
        int applied = 0;
        slow.CommandMicros = 20_000;
        slow.OnCommand = shard => applied += shard == A ? 1 : 0;
        ImmutableArray<Request> entry = Send(leader, A, Enumerable.Repeat(kind.Idle, Commands));
        cluster.AwaitDone(entry);
        cluster.Until(() => slow.Core!.StatusOf(A)!.Commit >= entry[^1].Entry);

        int? appliedAtSnapshot = null;
        cluster.Sim.Changed += (node, change) =>
        {
            if (node != slow.Index || change.Shard != A || change.Name != "snapshot-installed") { return; }
            appliedAtSnapshot ??= applied;
            slow.CommandMicros = 0;
        };
        cluster.Sim.Network.Partition(new HashSet<int> { slow.Index });
        for (int i = 0; i < 50; i++) { cluster.Write(A, kind.Idle); }
        cluster.Sim.Network.Heal();
        Assert.True(slow.Core!.HasPartialEntry(A));
        cluster.Until(() => appliedAtSnapshot is not null);
        Assert.InRange(appliedAtSnapshot!.Value, 1, Commands - 1);

        cluster.AwaitDone(Send(slow, A, kind.Idle));
        cluster.Until(() => workload.IsIdle);
        workload.Settle(cluster.Sim);
        cluster.Until(cluster.Sim.ReplicasAgree);
        workload.Finish(cluster.Sim);
        workload.Check();
        Assert.True(workload.Acknowledged > 0);
    }

    [Theory]
    [InlineData(10, 10)]
    [InlineData(30, 10)]
    [InlineData(10, 30)]
    public void Keyspaces_get_time_by_their_weights_and_not_by_their_shards(int narrowWeight, int wideWeight)
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 1) with
        {
            Layout = [new("narrow", RedisKind.Machine), new("wide", RedisKind.Machine) { Shards = 4 }],
        });
        SimNode node = cluster.Nodes[0];
        cluster.Change(new KvCommand.KeyspaceSetLimits("narrow") { Weight = narrowWeight });
        cluster.Change(new KvCommand.KeyspaceSetLimits("wide") { Weight = wideWeight });
        node.CommandMicros = 1_000;
        foreach (ShardId shard in node.Core!.Keyspaces.Shards)
        {
            Send(node, shard, Enumerable.Repeat(cluster.Sim.IdleCommandOf(shard), Commands));
        }

        cluster.Pass(milliseconds: 40);
        var applied = new List<ShardId>();
        node.OnCommand = applied.Add;
        cluster.Until(() => applied.Count >= 300);
        int expected = applied.Count * narrowWeight / (narrowWeight + wideWeight);
        Assert.InRange(applied.Count(static shard => shard == A), expected - 5, expected + 5);
        Assert.Equal(5, applied.Distinct().Count());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void A_keyspace_has_one_window_in_the_log_however_many_shards_it_has(int shards)
    {
        const int Window = 128 * 1024;
        using var cluster = new LoopCluster(With(nodes: 1, loops: 1) with
        {
            Layout = [new("a", Catalog.KeyValue), new("wide", RedisKind.Machine) { Shards = shards }],
            KeyspaceWindowBytes = Window,
            SyncBytes = Window,
        });
        SimNode node = cluster.Nodes[0];
        node.ExtraSyncMicros = 5_000;
        ReadOnlyMemory<byte> command = RedisCommand("PING", new('x', 8 * 1024));
        ImmutableArray<Request> bulk =
        [
            .. node.Core!.Keyspaces.Find("wide")!.AllShards.SelectMany(
                shard => Send(node, shard, Enumerable.Repeat(command, 1024 / shards))),
        ];

        // The log serves the batches in order, so the put follows all that the busy leaders have appended.
        int passed = 0;
        var put = new Request
        {
            Shard = A,
            Command = Put("k"),
            Ended = () => passed = bulk.Count(static request => request.Outcome is not null),
        };
        cluster.Sim.After(2_000, () => node.LoopOf(A).Do(loop => loop.Propose(put)));
        cluster.AwaitDone([put, .. bulk]);
        Assert.InRange(passed * command.Length, 1, 8 * Window);
    }

    [Fact]
    public void A_full_window_holds_back_no_timer()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 1) with
        {
            Layout = [new("a", RedisKind.Machine)],
            KeyspaceWindowBytes = 1024,
        });
        SimNode node = cluster.Nodes[0];
        node.ExtraSyncMicros = 20_000;
        cluster.Write(A, RedisCommand("SET", "k", "v", "PX", "200"));
        ImmutableArray<Request> bulk = Send(node, A, Enumerable.Repeat(RedisCommand("PING", new('x', 1024)), 200));
        cluster.Pass(milliseconds: 600);
        using IReadView view = node.Core!.OpenLocalView(A)!;
        Assert.Equal(0, new StructureReader(view, clock: 0, unixTime: 0, seed: 0).CountOf(0).Expiring);
        cluster.AwaitDone(bulk);
    }

    [Fact]
    public void A_turn_sends_its_frames_before_it_applies_entries()
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops: 1));
        SimNode leader = cluster.LeaderOf(A);
        leader.CommandMicros = 1_000;
        SendPuts(leader, A, Commands);
        cluster.Until(() => leader.Core!.HasPartialEntry(A));

        var steps = new List<(long At, bool IsFrame)>();
        leader.Loops[0].Do(loop =>
        {
            leader.OnCommand = _ => steps.Add((cluster.Sim.Now, false));
            leader.OnFrame = (_, frame, _) =>
                steps.AddRange(Has(frame, A, "AppendEntries") ? [(cluster.Sim.Now, true)] : []);
            loop.Propose(new Request { Shard = A, Command = Put("next") });
        });
        cluster.Until(() => steps.Count >= 3);
        long turn = steps[0].At;
        Assert.Equal([(turn, true), (turn, true), (turn, false)], steps.Take(3));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Heartbeats_and_system_shards_use_urgent_frames_and_other_entries_do_not(int loops)
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops));
        var frames = new List<(byte[] Bytes, bool IsUrgent)>();
        foreach (SimNode node in cluster.Nodes)
        {
            node.OnFrame = (_, frame, isUrgent) => frames.Add((frame.ToArray(), isUrgent));
        }

        for (int i = 0; i < 10; i++)
        {
            cluster.Write(A, Put("k"));
            cluster.Write(ShardId.First, Put("k"));
        }

        Assert.Equal([true], UrgencyOf(A, "Heartbeat"));
        Assert.Equal([true], UrgencyOf(A, "HeartbeatReply"));
        Assert.Equal([false], UrgencyOf(A, "AppendEntries"));
        Assert.Equal([true], UrgencyOf(ShardId.First, "AppendEntries"));

        IEnumerable<bool> UrgencyOf(ShardId shard, string message) =>
            frames.Where(frame => Has(frame.Bytes, shard, message)).Select(static frame => frame.IsUrgent).Distinct();
    }

    private static bool Has(ReadOnlyMemory<byte> frame, ShardId shard, string message) =>
        FrameText.Format(frame).Contains($"{shard} {message} ", StringComparison.Ordinal);

    private static ReadOnlyMemory<byte> RedisCommand(params string[] texts)
    {
        (var words, var batch, var command) = (new Arguments(), new CommandBatch(), new ByteWriter());
        words.Set([.. texts.Select(Encoding.ASCII.GetBytes)]);
        batch.Add(words);
        batch.Write(command, database: 0, protocol: 2, isTransaction: false);
        return command.WrittenMemory;
    }
}
