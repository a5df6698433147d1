using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Raft;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Cases of a standby region that the scenario standby does not meet, or does not judge.</summary>
public sealed class StandbyTests
{
    private const long WaitTicks = 500;

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);

    [Fact]
    public void A_switch_that_is_called_off_demotes_no_full_member_without_a_vote()
    {
        using SimCluster cluster = Start(fullMembers: 7);
        cluster.RunUntil(
            static c => c.LeaderOf(ShardId.Cluster)?.Core?.StatusOf(ShardId.Cluster)?.Standbys.Length == 2, Within);
        SimNode standby = cluster.Nodes[^1];
        standby.Crash(SimCrash.LoseUnsynced);
        Pass(cluster, seconds: 3);
        cluster.AskUntil(
            map => map.Placements!.TraitsOf(standby.Id).Standby == StandbyRole.Promoting, Within,
            core => core.BeginSwitchover(standby.Id, static _ => { }));

        var id = new ReplicaId(standby.Id.Value);
        var removal = new MembershipChange([(MembershipStep.Remove, id)], JointTransition.Auto, default);
        cluster.AskUntil(
            static map => map.Members.Length == 7, Within, core => core.ChangeMembership(ShardId.Cluster, removal, []));
        Assert.All(
            cluster.LeaderOf(ShardId.Cluster)!.Core!.Map.Members,
            static member => Assert.Equal(ReplicaRole.Voter, member.Role));
    }

    [Fact]
    public void The_lag_counts_from_the_last_contact_and_is_unknown_after_a_restart()
    {
        using SimCluster cluster = Start(fullMembers: 3);
        SimNode standby = cluster.Nodes[^1];
        cluster.RunUntil(c => c.AllRest() && standby.Core!.StandbyLag < TimeSpan.FromSeconds(1), Within);
        cluster.Network.Partition(new HashSet<int> { standby.Index });
        Pass(cluster, seconds: 3);
        Assert.InRange(standby.Core!.StandbyLag.GetValueOrDefault().TotalSeconds, 2.9, 10);

        standby.Crash(SimCrash.LoseUnsynced);
        standby.Start();
        Pass(cluster, seconds: 3);
        Assert.Equal(TimeSpan.MaxValue, standby.Core!.StandbyLag);
        cluster.Network.MendCuts();
        cluster.RunUntil(_ => standby.Core!.StandbyLag < TimeSpan.FromSeconds(10), Within);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_restarted_region_waits_for_its_last_standby_member_or_the_operator(int fullMembers, bool isConfirmed)
    {
        using SimCluster cluster = Start(fullMembers, standbys: 3, WaitTicks);
        Pass(cluster, seconds: 1);
        SimNode[] full = [.. cluster.Nodes[..fullMembers]];
        cluster.Nodes[^1].Kill();
        foreach (SimNode node in full) { node.Crash(SimCrash.LoseUnsynced); }
        foreach (SimNode node in full) { node.Start(); }
        Pass(cluster, seconds: 20);
        Assert.All(full, static node => Assert.True(node.Core!.AwaitsTakeoverCheck));
        Assert.Null(cluster.LeaderOf(ShardId.Cluster));
        Assert.Null(cluster.LeaderOf(ShardId.First));

        if (isConfirmed) { full[0].Do(static core => core.RuleOutTakeover()); }
        else { cluster.Nodes[^1].Start(); }
        cluster.RunUntil(
            c => c.LeaderOf(ShardId.First) is not null && full.All(static node => !node.Core!.IsCampaignBlocked),
            Within);
    }

    // Goal: the running member clears the restarted one, although these two of five can elect no leader.
    [Fact]
    public void A_full_member_that_has_not_restarted_ends_the_wait_of_another()
    {
        using SimCluster cluster = Start(fullMembers: 5, standbys: 1, WaitTicks);
        Pass(cluster, seconds: 1);
        foreach (SimNode node in cluster.Nodes[1..]) { node.Kill(); }
        Pass(cluster, seconds: 5);
        cluster.Nodes[1].Start();
        Assert.True(cluster.Nodes[1].Core!.TakeoverWait.IsPending);
        cluster.RunUntil(static c => !c.Nodes[1].Core!.IsCampaignBlocked, Within);
        Assert.Null(cluster.LeaderOf(ShardId.Cluster));
    }

    [Fact]
    public void A_standby_member_stops_at_the_reserve_of_its_disk_and_continues_when_there_is_space()
    {
        using SimCluster cluster = Start(fullMembers: 1);
        SimNode standby = cluster.Nodes[^1];
        cluster.RunUntil(_ => standby.Core!.StandbyLag < Within, Within);
        using (IFile file = standby.Disk.Open("filler", OpenMode.Create)) { file.SetLength(20_000_000); }
        standby.Disk.QuotaBytes = standby.Disk.UsedBytes() * 11 / 10;
        cluster.RunUntil(_ => standby.Core!.DiskNearlyFull, Within);
        LogIndex last = standby.Core!.StatusOf(ShardId.First)!.LastIndex;

        cluster.ProposeAtLeader(ShardId.First, cluster.IdleCommandOf(ShardId.First));
        Pass(cluster, seconds: 5);
        Assert.True(cluster.Nodes[0].Core!.StatusOf(ShardId.First)!.Applied > last);
        Assert.Equal(last, standby.Core!.StatusOf(ShardId.First)!.LastIndex);

        standby.Disk.QuotaBytes = long.MaxValue;
        cluster.RunUntil(_ => standby.Core!.StatusOf(ShardId.First)!.Applied > last, Within);
    }

    [Theory]
    [InlineData(0, 128)]
    [InlineData(48, 48)]
    [InlineData(1024, 128)]
    public void The_log_that_a_shard_keeps_after_a_snapshot_shrinks_with_the_memory(long budgetMiB, long keptMiB)
    {
        using SimCluster cluster = SimCluster.Start(
            1, new SimOptions { Nodes = 1, LogRetainBytes = 16 << 20, CatchUpLogBytes = budgetMiB << 20 });
        Assert.Equal(keptMiB << 20, cluster.Nodes[0].Core!.Config.ShardCatchUpLogBytes);
    }

    // The last nodes are the standby members.
    private static SimCluster Start(int fullMembers, int standbys = 1, long waitTicks = 0)
    {
        var options = new SimOptions { HasStandby = true, ClusterGroup = true, PlacesCopies = true };
        var cluster =
            SimCluster.Start(1, options with { Nodes = fullMembers, Spares = standbys, StartWaitTicks = waitTicks });
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        cluster.AddStandby(Within);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        return cluster;
    }

    private static void Pass(SimCluster cluster, int seconds)
    {
        long until = cluster.Now + (seconds * 1_000_000L);
        cluster.RunUntil(c => c.Now >= until, Within);
    }
}
