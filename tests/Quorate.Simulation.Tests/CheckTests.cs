using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Replicas are compared, whichever way their members know.</summary>
public sealed class CheckTests
{
    private static readonly ShardId Shard = new(1);

    // Goal: two members that differ, and no third that could tell who is wrong, raise the alarm on both; by the host's commands, and by those
    // of the machine as long as a member is older.
    [Theory]
    [InlineData(FeatureLevel.HostChecks)]
    [InlineData(FeatureLevel.ApplyLimits)]
    [InlineData(FeatureLevel.First)]
    public void Two_members_that_differ_raise_the_alarm(int level)
    {
        using var cluster = SimCluster.Start(5, new SimOptions { Nodes = 2, CheckTicks = 100 });
        foreach (SimNode node in cluster.Nodes) { node.Core!.Level = level; }
        cluster.Run(TimeSpan.FromSeconds(3), new RegisterWorkload { Clients = 2 });
        Assert.True(cluster.Reported.GetValueOrDefault("state-agreed") > 1);
        Assert.Equal(level >= FeatureLevel.HostChecks, Has([0, (byte)'C']));
        Assert.Equal(level < FeatureLevel.HostChecks, Has([0x0C]));

        cluster.Changes.Plan(Shard, node: 1, [9, (byte)'~'], [1, 0]);
        cluster.LeaderOf(Shard)!.Do(core => SimCluster.Propose(core, new KvCommand.Txn([], [], []), static _ => { }));
        cluster.RunUntil(c => c.Reported.GetValueOrDefault("state-undecided") == 2, within: TimeSpan.FromSeconds(10));
        foreach (SimNode node in cluster.Nodes)
        {
            using IReadView view = node.Core!.OpenLocalView(Shard)!;
            Assert.Equal([new KvAlarm(0, KvAlarmType.Corrupt)], KvQueries.Alarms(view));
        }

        bool Has(byte[] key)
        {
            using IReadView view = cluster.Nodes[0].Core!.OpenLocalView(Shard)!;
            return view.TryGet(key, out _);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wrong_replica_is_found_although_a_hash_takes_longer_than_the_interval(bool isLeader)
    {
        using var cluster = SimCluster.Start(5, new SimOptions { CheckTicks = 50, CheckSliceBytes = 1 });
        cluster.Run(TimeSpan.FromSeconds(4), new RegisterWorkload { Clients = 2 });
        SimNode wrong = cluster.Nodes.First(node => node.Equals(cluster.LeaderOf(Shard)) == isLeader);
        cluster.Changes.Plan(Shard, wrong.Index, [9, (byte)'~'], [1, 0]);
        cluster.LeaderOf(Shard)!.Do(core => SimCluster.Propose(core, new KvCommand.Txn([], [], []), static _ => { }));
        cluster.RunUntil(static c => c.Reported.ContainsKey("state-differs"), within: TimeSpan.FromSeconds(30));
    }
}
