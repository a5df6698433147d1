using Quorate.Core;
using Quorate.Raft;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Leaderships spread by themselves. The keyspaces have one shard each, which is on all members.</summary>
public sealed class LeaderTests
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);
    private static readonly ShardId Shard = new(2);

    private static readonly SimOptions Options = new()
    {
        Keyspaces = 5,
        Zones = 1,
        AreAlike = true,
        ClusterGroup = true,
        PlacesCopies = true,
        BalancesLeaders = true,
    };

    [Fact]
    public void One_member_grows_to_nine_and_then_leads_only_one_shard()
    {
        using SimCluster cluster = Start(Options with { Nodes = 1, Spares = 8, Joining = 8 });
        cluster.Grow(Within);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        Assert.Equal(6, cluster.Shards.Select(cluster.LeaderOf).Distinct().Count());
        LeaderInvariant.Check(cluster);
    }

    [Fact]
    public void Nothing_moves_at_the_level_of_the_last_release()
    {
        using SimCluster cluster = Start(Options with { Level = FeatureLevel.FifthRelease - 1 });
        SimNode first = cluster.Nodes[0];
        foreach (ShardId shard in cluster.Shards) { LeaderInvariant.Pin(cluster, shard, first.Id); }
        cluster.Run(TimeSpan.FromSeconds(5), []);
        Assert.All(cluster.Shards, shard => Assert.Same(first, cluster.LeaderOf(shard)));
        Assert.All(
            first.Core!.GetPlacementReport()!.Nodes.SelectMany(static member => member.Load!.Shards),
            static held => Assert.InRange(held.PackedState, 0UL, 1UL));
    }

    [Fact]
    public void No_member_reports_a_missing_leader_during_a_transfer()
    {
        using SimCluster cluster = Start(Options);
        int lost = 0;
        cluster.Changed += (node, change) =>
        {
            if (change.Shard != Shard || change.Name is not ("lost-leader" or "campaigns")) { return; }
            lost++;
            Assert.False(cluster.Nodes[node].Core!.StatusOf(Shard)!.Leader.IsNone);
        };
        LeaderInvariant.Pin(cluster, Shard, Follower(cluster).Id);
        Assert.InRange(lost, 2, 3);
    }

    [Fact]
    public void A_leader_refuses_an_outdated_plan()
    {
        using SimCluster cluster = Start(Options);
        (SimNode leader, SimNode target) = (cluster.LeaderOf(Shard)!, Follower(cluster));
        target.Pause();
        cluster.Run(TimeSpan.FromMilliseconds(30), []);
        Assert.False(Moves());
        target.Resume();
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        (leader, target) = (cluster.LeaderOf(Shard)!, Follower(cluster));
        Assert.True(Moves());
        LeaderInvariant.Pin(cluster, Shard, leader.Id);
        Assert.False(Moves());

        bool Moves()
        {
            bool moves = false;
            cluster.Changed += (_, change) => moves |= change.Shard == Shard && change.Name == "leader-moves";
            leader.Do(core => core.Runner!.TransferLeadership(Shard, target.Id));
            cluster.Run(TimeSpan.FromMilliseconds(300), []);
            return moves;
        }
    }

    [Fact]
    public void A_pin_ends_when_another_member_has_led()
    {
        using SimCluster cluster = Start(Options);
        SimNode chosen = Follower(cluster);
        foreach (ShardId shard in cluster.Shards) { LeaderInvariant.Pin(cluster, shard, chosen.Id); }
        chosen.Pause();
        cluster.RunUntil(c => c.Shards.All(shard => c.LeaderOf(shard) != chosen), Within);
        chosen.Resume();
        cluster.RunUntil(c => c.ReplicasAgree() && c.Shards.Count(shard => c.LeaderOf(shard) == chosen) == 2, Within);
        Assert.DoesNotContain(
            chosen.Core!.GetPlacementReport()!.Nodes.SelectMany(static one => one.Load!.Shards),
            static held => held.IsPinned);
    }

    private static SimNode Follower(SimCluster cluster) =>
        cluster.Nodes.First(static node => node.Core!.StatusOf(Shard)!.Role == Role.Follower);

    private static SimCluster Start(SimOptions options)
    {
        var cluster = SimCluster.Start(1, options);
        cluster.CreateKeyspaces(Within);
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        return cluster;
    }
}
