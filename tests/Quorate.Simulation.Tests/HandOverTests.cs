using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Leaders that hand leadership on: before they stop, are removed, or have no room.</summary>
public sealed class HandOverTests
{
    // Goal: leadership goes to a member that answers, not to a dead one that held as much of the log when it died.
    [Fact]
    public void Leadership_is_not_handed_to_the_dead()
    {
        ShardId shard = new(1);
        using var cluster = SimCluster.Start(3, new SimOptions());
        cluster.RunUntil(c => c.LeaderOf(shard) is not null && c.ReplicasAgree(), TimeSpan.FromSeconds(10));
        SimNode leader = cluster.LeaderOf(shard)!;
        SimNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        others[0].Crash(SimCrash.Mixed);
        long until = cluster.Now + 3_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(4));
        Assert.Same(leader, cluster.LeaderOf(shard));
        leader.Do(core => core.BeginStop());
        cluster.RunUntil(_ => others[1].Core!.StatusOf(shard) is { Role: Role.Leader }, TimeSpan.FromSeconds(10));
    }

    // Goal: if who was asked to take over dies, the other one is asked. One of the two is asked first.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Leadership_is_offered_until_somebody_takes_it(int dying)
    {
        ShardId shard = new(1);
        using var cluster = SimCluster.Start(3, new SimOptions());
        cluster.RunUntil(c => c.LeaderOf(shard) is not null && c.ReplicasAgree(), TimeSpan.FromSeconds(10));
        SimNode leader = cluster.LeaderOf(shard)!;
        SimNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        others[dying].Crash(SimCrash.Mixed);
        leader.Do(core => core.BeginStop());
        cluster.RunUntil(_ => others[1 - dying].Core!.StatusOf(shard) is { Role: Role.Leader }, TimeSpan.FromSeconds(10));
    }

    // Goal: a leader whose fsync does not return reports it and hands over, and reports when the disk has recovered.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_leader_whose_disk_stalls_hands_over(ulong seed)
    {
        using var cluster = SimCluster.Start(seed, new SimOptions());
        SimNode leader = StallLeader(cluster);
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) is { } now && now != leader, TimeSpan.FromSeconds(15));
        Assert.True(leader.Core!.DiskStalled);
        Assert.Equal(1, cluster.Reported["disk-stalled"]);
        cluster.RunUntil(c => !leader.Core.DiskStalled && c.ReplicasAgree(), TimeSpan.FromSeconds(40));
        Assert.Equal(1, cluster.Reported["disk-recovered"]);
    }

    [Fact]
    public void A_leader_whose_background_job_hangs_hands_over()
    {
        using var cluster = SimCluster.Start(1, new SimOptions { ClusterGroup = true, PlacesCopies = true });
        cluster.RunUntil(c => c.Now >= 20_000_000 && c.LeaderOf(ShardId.First) is not null, TimeSpan.FromSeconds(30));
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        leader.Do(static core => core.HasStalledJob = true);
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) is { } now && now != leader, TimeSpan.FromSeconds(15));
    }

    // Goal: the stalled member cannot vote, so without a quorum of others it stays the leader and serves reads.
    [Fact]
    public void A_leader_whose_disk_stalls_stays_if_no_other_could_be_elected()
    {
        using var cluster = SimCluster.Start(3, new SimOptions());
        SimNode leader = StallLeader(cluster);
        cluster.Nodes.First(node => node != leader).Crash(SimCrash.Mixed);
        Term term = leader.Core!.StatusOf(ShardId.First)!.Term;
        long until = cluster.Now + 20_000_000;
        cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(21));
        Assert.True(leader.Core.DiskStalled);
        ShardStatus status = leader.Core.StatusOf(ShardId.First)!;
        Assert.Equal((Role.Leader, term), (status.Role, status.Term));
    }

    // Goal: a member that becomes the leader after its disk has filled hands over too, unless all disks are full.
    [Fact]
    public void A_leader_whose_disk_is_nearly_full_hands_over_to_a_member_with_room()
    {
        using var cluster = SimCluster.Start(1_530_000_000, new() { ClusterGroup = true, PlacesCopies = true });
        RunFor(5);
        SimNode first = cluster.LeaderOf(ShardId.First)!;
        SimNode full = cluster.Nodes.First(node => node != first);
        Fill(full);
        RunFor(3);
        ReplicaId replica = full.Core!.StatusOf(ShardId.First)!.Replica;
        first.Do(core => core.TransferLeadership(ShardId.First, replica));
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) == full, TimeSpan.FromSeconds(5));
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) is { } now && now != full, TimeSpan.FromSeconds(10));

        foreach (SimNode node in cluster.Nodes) { Fill(node); }
        RunFor(5);
        Term term = full.Core.StatusOf(ShardId.First)!.Term;
        RunFor(10);
        Assert.Equal(term, full.Core.StatusOf(ShardId.First)!.Term);

        static void Fill(SimNode node) => node.Disk.QuotaBytes = node.Disk.UsedBytes() / 20 * 21;

        void RunFor(int seconds)
        {
            long until = cluster.Now + (seconds * 1_000_000);
            cluster.RunUntil(c => c.Now >= until, TimeSpan.FromSeconds(seconds + 1));
        }
    }

    private static SimNode StallLeader(SimCluster cluster)
    {
        cluster.RunUntil(
            c => c.Now > 5_000_000 && c.LeaderOf(ShardId.First) is not null && c.ReplicasAgree(),
            TimeSpan.FromSeconds(20));
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        leader.StallDisk(cluster.Now + 30_000_000);
        var put = new ByteWriter();
        new KvCommand.Put("k"u8.ToArray(), "v"u8.ToArray()).Encode(put);
        leader.Do(core => core.Propose(new Write { Shard = ShardId.First, Command = put.WrittenMemory }));
        return leader;
    }

    private sealed class Write : ProposeRequest
    {
        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
        }
    }
}
