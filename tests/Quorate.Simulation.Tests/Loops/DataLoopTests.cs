using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.Redis.Machine;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Simulation.Tests.Loops.LoopCluster;

namespace Quorate.Simulation.Tests.Loops;

/// <summary>A member with data loops isolates its keyspaces, and its control turns are rare and safe.</summary>
public sealed class DataLoopTests
{
    // A write takes up to 15 ms on an idle cluster, and an attempt at a control turn pauses a loop for two ticks.
    private const int MaxLatencyMillis = 50;

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Other_keyspaces_stay_fast_while_one_has_a_backlog(int loops, bool wantsControl)
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops));
        foreach (SimNode node in cluster.Nodes) { node.CommandMicros = 4_000; }
        ImmutableArray<Request> backlog = SendPuts(cluster.LeaderOf(A), A, 600);
        AssertOthersAreFast(cluster, wantsControl ? static () => { } : null);
        Assert.Null(backlog[^1].Outcome);
        cluster.AwaitDone(backlog);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Other_keyspaces_stay_fast_while_a_data_loop_is_stalled(bool wantsControl)
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops: 3));
        foreach (SimNode node in cluster.Nodes) { node.LoopOf(A).Stall(cluster.Sim.Now + 3_000_000); }
        int controlTurns = 0;
        AssertOthersAreFast(cluster, wantsControl ? () => controlTurns++ : null);
        Assert.All(cluster.Nodes, static node => Assert.True(node.LoopOf(A).IsBusy));
        Assert.Equal(0, controlTurns);
        cluster.Until(() => controlTurns == (wantsControl ? cluster.Nodes.Length : 0));
    }

    [Theory]
    [InlineData(70, 110)]
    [InlineData(200, 200)]
    public void A_control_turn_comes_between_long_turns_and_never_within_one(int firstMillis, int secondMillis)
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 3));
        SimNode node = cluster.Nodes[0];
        KeepBusy(node.Loops[1], firstMillis);
        cluster.Pass(milliseconds: 90);
        KeepBusy(node.Loops[2], secondMillis);
        for (int i = 0; i < 10; i++)
        {
            cluster.Pass(milliseconds: 130);
            bool? wasInTurn = null;
            Control(node, () => wasInTurn = node.Loops[1].IsBusy || node.Loops[2].IsBusy);
            cluster.Sim.RunUntil(_ => wasInTurn is not null, TimeSpan.FromSeconds(3));
            Assert.False(wasInTurn);
        }

        static void KeepBusy(SimLoop loop, int millis) => loop.Do(_ => KeepBusy(loop, millis), millis * 1_000_000L);
    }

    [Fact]
    public void A_steady_member_has_at_most_two_control_turns_in_a_second()
    {
        const int Seconds = 10;
        using var cluster = new LoopCluster(With(nodes: 3, loops: 3) with
        {
            PlacesCopies = true,
            LoadTicks = 500, // As in a server.
            Layout = [new("a", Catalog.KeyValue), new("sites", DynamoDbKind.Machine) { Sites = 3 }],
        });
        cluster.Change(new KvCommand.KeyspaceCreate("limited", QuotaBytes: 1_000_000));
        cluster.Pass(milliseconds: 5_000);
        cluster.Until(cluster.Sim.ReplicasAgree);
        ShardId limited = cluster.Nodes[0].Core!.Keyspaces.Find("limited")!.Shard;
        long[] before = [.. cluster.Nodes.Select(static node => node.Core!.ControlCost.Count)];
        for (long end = cluster.Sim.Now + (Seconds * 1_000_000); cluster.Sim.Now < end; cluster.Pass(milliseconds: 200))
        {
            cluster.Write(limited, Put("k"));
        }

        Assert.All(
            cluster.Nodes, (node, i) => Assert.InRange(node.Core!.ControlCost.Count - before[i], 1, 2 * Seconds));
    }

    [Fact]
    public void The_shards_of_each_keyspace_spread_evenly_over_the_data_loops()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 3) with
        {
            Layout =
            [
                new("a", Catalog.KeyValue), new("b", Catalog.KeyValue), new("c", Catalog.KeyValue),
                new("d", Catalog.KeyValue),
            ],
        });
        SimNode node = cluster.Nodes[0];

        // One loop is now empty, so a choice by the total alone would give it most shards of the next keyspace.
        cluster.Change(new KvCommand.KeyspaceDelete("a"));
        cluster.Change(new KvCommand.KeyspaceDelete("c"));
        cluster.Until(() => node.Core!.Loops[1].AssignedShards == 0);
        cluster.Change(new KvCommand.KeyspaceCreate("wide", 0) { Machine = RedisKind.Machine.Id, Groups = 6 });
        ShardId[] shards = [.. node.Core!.Keyspaces.Find("wide")!.Shards];
        AssertEven();
        node.Kill();
        node.Start();
        AssertEven();

        void AssertEven()
        {
            cluster.Until(() => shards.All(shard => node.Core!.StatusOf(shard) is not null));
            Assert.Equal([1, 1, 1, 2, 2, 2], shards.Select(shard => node.Core!.LoopOf(shard)!.Index).Order());
            Assert.True(node.Core!.LoopOf(ShardId.First)!.IsSystem && node.Core.LoopOf(ShardId.Cluster)!.IsSystem);
        }
    }

    [Fact]
    public void Acknowledged_writes_survive_power_failures_that_change_the_number_of_loops()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 1) with { MaxLoops = 4, FlushEntries = 5 });
        SimNode node = cluster.Nodes[0];
        ShardId[] shards = [ShardId.First, A, B];
        var counts = new HashSet<int>();
        for (int life = 1; life <= 8 || counts.Count < 4; life++)
        {
            foreach (ShardId shard in shards) { cluster.Write(shard, Put($"k{life}")); }
            node.Crash(SimCrash.LoseUnsynced);
            node.Start();
            counts.Add(node.Loops.Length);
            cluster.Until(cluster.Sim.ReplicasAgree);
            Assert.All(shards, shard => Assert.Equal(life, ValuesOf(node, shard).Length));
        }
    }

    // The call goes past SimNode.Do, which would count as a control turn itself.
    private static void Control(SimNode node, Action work) =>
        node.Loops[0].Do(_ => node.Core!.RunWithLoopsPaused(work));

    private static void AssertOthersAreFast(LoopCluster cluster, Action? control)
    {
        for (int i = 0; i < 15; i++)
        {
            if (control is not null)
            {
                foreach (SimNode node in cluster.Nodes) { Control(node, control); }
            }

            Assert.InRange(cluster.Write(B, Put("k")), 0, MaxLatencyMillis);
            Assert.InRange(cluster.Write(ShardId.First, Put("k")), 0, MaxLatencyMillis);
        }
    }
}
