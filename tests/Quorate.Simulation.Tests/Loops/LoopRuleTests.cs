using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Simulation.Tests.Loops.LoopCluster;

namespace Quorate.Simulation.Tests.Loops;

/// <summary>The races that the rules of Loops.md exclude.</summary>
public sealed class LoopRuleTests
{
    // The other data loop is stalled, because a control turn would give all loops the new view.
    [Fact]
    public void A_request_that_follows_the_lock_of_the_cluster_sees_the_lock()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 3));
        SimNode node = cluster.Nodes[0];
        node.LoopOf(B).Stall(cluster.Sim.Now + 1_000_000);
        Request? request = null;
        cluster.Change(new KvCommand.KeyspacesLock(Expected: 0, LockId: 3), () => request = Send(node, A, Put("k"))[0]);
        Assert.True(node.Core!.Keyspaces.IsLocked);
        cluster.Until(() => request!.Outcome is not null);
        Assert.Equal(RequestOutcome.NoShard, request!.Outcome);
    }

    [Fact]
    public void A_write_of_a_data_loop_is_not_acknowledged_before_a_quorum_has_it_on_disk()
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops: 3));
        SimNode leader = cluster.LeaderOf(A);
        foreach (SimNode node in cluster.Nodes.Except([leader])) { node.StallDisk(cluster.Sim.Now + 500_000); }
        ImmutableArray<Request> requests = Send(leader, A, Put("k"));
        cluster.Pass(milliseconds: 400);
        Assert.Null(requests[0].Outcome);
        cluster.AwaitDone(requests);
    }

    // Each slow fsync takes one batch of the keyspace, so many still wait when the member forgets the replica.
    [Fact]
    public void The_log_forgets_a_deleted_replica_after_all_its_records()
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops: 3) with { SyncBytes = 1 });
        SimNode slow = cluster.FollowerOf(A);
        slow.ExtraSyncMicros = 200_000;
        for (int i = 0; i < 16; i++) { cluster.Write(A, Put("k")); }
        cluster.Sim.Abandon(A);
        cluster.Change(new KvCommand.KeyspaceDelete("a"));
        cluster.Until(() => slow.Core!.StatusOf(A) is null);
        LogLane lane = slow.Core!.LoopOf(A)!.DataLog;
        Assert.InRange(lane.Submitted - lane.Durable, 5, 20);
        cluster.Until(() => lane.IsIdle && !slow.Disk.Exists(ReplicaStore.DirectoryOf(A)));
        slow.ExtraSyncMicros = 0;
        slow.Crash(SimCrash.LoseUnsynced);
        slow.Start();
        cluster.Until(cluster.Sim.ReplicasAgree);
    }

    // The frames go straight to the data loop, as those do that waited in its inbox when the view changed.
    [Fact]
    public void A_data_loop_ignores_frames_of_a_fenced_peer_or_an_unknown_directory()
    {
        using var cluster = new LoopCluster(With(nodes: 3, loops: 3));
        (SimNode leader, SimNode follower) = (cluster.LeaderOf(A), cluster.FollowerOf(A));
        NodeCore core = follower.Core!;
        cluster.Write(A, Put("k"));
        cluster.Until(cluster.Sim.ReplicasAgree);
        var frames = new List<byte[]>();
        leader.OnFrame = (to, frame, _) => frames.AddRange(to == follower.Id ? [frame.ToArray()] : []);
        cluster.Sim.Network.Partition(new HashSet<int> { follower.Index });
        cluster.Write(A, Put("k"));
        leader.OnFrame = null;

        Assert.False(Appends(frames.Select(static frame => (byte[])[(byte)~frame[0], .. frame[1..]])));
        follower.Do(_ => core.Publish(core.View with { LostMembers = new([leader.Id], NodeId.None) }));
        Assert.False(Appends(frames));
        follower.Do(_ => core.Publish(core.View with { LostMembers = new([], NodeId.None) }));
        Assert.True(Appends(frames));

        bool Appends(IEnumerable<byte[]> sent)
        {
            cluster.Pass(milliseconds: 20);
            LogIndex before = core.StatusOf(A)!.LastIndex;
            foreach (byte[] frame in sent) { follower.LoopOf(A).Do(loop => loop.Receive(leader.Id, frame)); }
            cluster.Pass(milliseconds: 20);
            return core.StatusOf(A)!.LastIndex > before;
        }
    }

    // The first command waits in the inbox of the paused loop when the second comes through the system loop.
    [Fact]
    public void Commands_of_a_connection_keep_their_order_across_a_control_turn()
    {
        using var cluster = new LoopCluster(With(nodes: 1, loops: 3));
        SimNode node = cluster.Nodes[0];
        var order = new CommandOrder();
        var first = new Request { Shard = A, Command = Put("k", "first"), Order = order };
        var second = new Request { Shard = A, Command = Put("k", "second"), Order = order };
        node.Loops[0].Do(_ => node.Core!.RunWithLoopsPaused(() =>
        {
            node.LoopOf(A).Do(loop => loop.Propose(first));
            node.Core.Propose(second);
        }));
        cluster.AwaitDone([first, second]);
        Assert.Equal(["second"], ValuesOf(node, A));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold_and_reach_the_rare_paths_of_loops()
    {
        CodeProbe[] probes = [Probes.PausedInEntry, Probes.ControlPostponed];
        long[] before = [.. probes.Select(static probe => probe.Hits)];
        Sweeps.Sweep.First("loops", seeds: 3);
        Assert.All(probes, (probe, i) => Assert.True(probe.Hits > before[i], probe.Name));
    }
}
