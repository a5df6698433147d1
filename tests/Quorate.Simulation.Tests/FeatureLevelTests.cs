using System.Reflection;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Which feature levels exist, and how a member learns the level at which it must write.</summary>
public sealed class FeatureLevelTests
{
    private const int FourthRelease = FeatureLevel.FifthRelease - 1;

    [Fact]
    public void At_most_one_level_is_unreleased()
    {
        int[] levels = [.. typeof(FeatureLevel).GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(static field => (int)field.GetRawConstantValue()!)];
        Assert.Equal(FeatureLevel.Newest, levels.Max());
        Assert.InRange(FeatureLevel.Newest, FeatureLevel.Released[^1], FeatureLevel.Released[^1] + 1);
    }

    [Fact]
    public void Scenarios_start_at_every_released_level_and_at_no_other_old_one()
    {
        int[] seeds = [.. Enumerable.Range(1, 100), .. Enumerable.Range(1_000_000, 100)];
        IEnumerable<int> levels =
            Scenarios.All.SelectMany(scenario => seeds.Select(seed => scenario.Plan((ulong)seed).Options.Level));
        Assert.Equal(FeatureLevel.Released.Union([FeatureLevel.Newest]), levels.Distinct().Order());
    }

    [Theory]
    [InlineData(FourthRelease, FeatureLevel.First)]
    [InlineData(FeatureLevel.FifthRelease, FeatureLevel.FifthRelease)]
    public void A_leader_takes_the_level_of_a_proposer_only_from_the_fifth_release_on(int proposer, int expected)
    {
        using var cluster = SimCluster.Start(1, new SimOptions { Level = FeatureLevel.First });
        (SimNode leader, SimNode follower) = Elect(cluster);
        follower.Do(core => core.Level = proposer);
        cluster.Run(TimeSpan.FromSeconds(1), new RegisterWorkload { Clients = 6 });
        Assert.Equal(expected, leader.Core!.FindAny(ShardId.First)!.AppliedLevel);
    }

    [Fact]
    public void A_restarted_member_takes_the_level_of_an_uncommitted_entry()
    {
        using var cluster = SimCluster.Start(1, new SimOptions { Level = FourthRelease });
        (SimNode leader, _) = Elect(cluster);
        foreach (SimNode other in cluster.Nodes.Remove(leader)) { other.Kill(); }
        leader.Do(static core =>
        {
            core.Level = FeatureLevel.FifthRelease;
            core.FindAny(ShardId.First)!.ProposeLevel();
        });
        long flushed = cluster.Now + 200_000;
        cluster.RunUntil(now => now.Now > flushed, TimeSpan.FromSeconds(1));
        leader.Kill();
        leader.Start();
        Assert.InRange(leader.Core!.FindAny(ShardId.First)!.AppliedLevel, FeatureLevel.First, FourthRelease);
        Assert.Equal(FeatureLevel.FifthRelease, leader.Core.Level);
    }

    // The fourth release must still start on a directory that was restored from its own backup.
    [Theory]
    [InlineData(FourthRelease, FeatureLevel.HistoryEpochs)]
    [InlineData(FeatureLevel.FifthRelease, FeatureLevel.FifthRelease)]
    public void A_restored_shard_starts_at_the_level_that_its_records_impose(int ofRecord, int expected)
    {
        using var cluster = SimCluster.Start(1, new SimOptions { Nodes = 1 });
        NodeConfig config = cluster.ConfigOf(cluster.Nodes[0].Id, new Prng(1));
        var seed = new ShardSeed(config.Bootstrap[0], Clock: 0, static (store, _) => store.Put([0xF0], [1]))
        {
            BeginsEpoch = true,
            LevelOf = (_, _) => ofRecord,
        };
        var disk = new SimDisk();
        DataDirectorySeed.Create(disk, config, [seed], new Prng(2));
        using NodeCore core = NodeCore.Open(disk, config, _ => cluster.Nodes[0].Loops[0], 3, new Prng(4), out var log);
        using (log) { Assert.Equal(expected, core.Level); }
    }

    private static (SimNode Leader, SimNode Follower) Elect(SimCluster cluster)
    {
        cluster.Run(TimeSpan.FromSeconds(3), new RegisterWorkload { Clients = 1 });
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        return (leader, cluster.Nodes.First(node => node != leader));
    }
}
