using Quorate.Core;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests.Starts;

/// <summary>New groups elect their first leader long before an election timeout, which is 10 s here.</summary>
public sealed class FirstElectionTests
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);
    private static readonly SimOptions Options = new()
    {
        ClusterGroup = true,
        ElectsAtOnce = true,
        Raft = new SimOptions().Raft with { ElectionTicks = 1000 },
    };

    public static TheoryData<ulong> Seeds => [1, 2, 3, 4, 5];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_new_cluster_and_a_new_keyspace_have_leaders_at_once(ulong seed)
    {
        // Slow jobs make the members create their replicas at different times.
        using var cluster = SimCluster.Start(seed, Options with { MaxJobMicros = 300_000 });
        cluster.RunUntil(static c => c.LeaderOf(ShardId.First) is not null, Soon);
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core!.Map.MapShard == ShardId.Cluster), 2 * Soon);
        SimNode keeper = cluster.LeaderOf(ShardId.Cluster)!;
        for (int i = 0; i < 6; i++)
        {
            var create = new KvCommand.KeyspaceCreate($"k{i}", 0);
            keeper.Do(core => SimCluster.Propose(core, create, static _ => { }));
        }

        cluster.RunUntil(_ => keeper.Core!.Keyspaces.All.Count() == 6, Soon);
        ShardId[] shards = [.. keeper.Core!.Keyspaces.Shards];
        cluster.RunUntil(c => shards.All(shard => c.LeaderOf(shard) is not null), Soon);
        Assert.All(cluster.Nodes, node => Assert.Equal(2, shards.Count(shard => cluster.LeaderOf(shard) == node)));
        Assert.All(shards, shard => Assert.Equal(new Term(1), cluster.LeaderOf(shard)!.Core!.StatusOf(shard)!.Term));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Founders_that_meet_late_elect_as_soon_as_a_quorum_is_connected(ulong seed)
    {
        using var cluster = SimCluster.Start(seed, Options);
        SimNode chosen = Chosen(cluster);
        SimNode[] others = [.. cluster.Nodes.Remove(chosen)];
        others[0].Kill();
        cluster.Network.Partition(new SortedSet<int> { chosen.Index });
        cluster.RunTo(3_000_000);
        Assert.Null(cluster.LeaderOf(ShardId.First));
        cluster.Network.MendCuts();
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) == chosen, Soon);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Without_the_chosen_founder_the_others_elect_after_a_timeout(ulong seed)
    {
        using var cluster = SimCluster.Start(seed, Options);
        Chosen(cluster).Kill();
        cluster.RunUntil(static c => c.LeaderOf(ShardId.First) is not null, TimeSpan.FromMinutes(1));
        Assert.True(cluster.Now > 9_000_000, $"a leader was elected after {cluster.Now} microseconds");
    }

    private static SimNode Chosen(SimCluster cluster) => cluster.Nodes[(int)ShardId.First.Value % cluster.Nodes.Length];
}
