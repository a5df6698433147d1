using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Names the leader and the replicas of each partition, for one Metadata request.</summary>
/// <param name="all">The brokers of the first shard, which is on all members.</param>
internal sealed class PartitionBrokers(BrokerList all)
{
    private readonly Dictionary<ShardId, BrokerList> _byShard = [];
    private Keyspace? _sharded;

    /// <summary>The brokers of the first shard.</summary>
    public BrokerList All => all;

    /// <summary>Finds the brokers of all shards.</summary>
    public static async ValueTask<PartitionBrokers> ReadAsync(IReadView? view, KafkaSession session)
    {
        KafkaKeyspace keyspace = session.Keyspace;
        var brokers = new PartitionBrokers(BrokerList.Of(view, keyspace, session.Listener));
        if (view is null || keyspace.Sharded is not { } sharded) { return brokers; }
        brokers._sharded = sharded;
        Dictionary<NodeId, int> numbers = StreamQueries.Brokers(view)
            .Where(broker => brokers.All.Replicas.Contains(broker.Number))
            .ToDictionary(static broker => broker.Node, static broker => broker.Number);
        int[] standbys = [.. numbers.Keys.Where(keyspace.IsStandby).Select(member => numbers[member])];
        IReadOnlyDictionary<ShardId, (NodeId Leader, long Bytes)> reported =
            await keyspace.Shards.ReportedLeadersAsync().ConfigureAwait(false);
        foreach (ShardId shard in sharded.Shards.Skip(1))
        {
            NodeId leader = keyspace.Node.CanServe(shard)
                ? keyspace.Node.StatusOf(shard)?.LeaderNode ?? NodeId.None
                : reported.GetValueOrDefault(shard).Leader;
            BrokerList own = brokers.Among(
                [.. keyspace.Node.NodesHosting(shard).Where(numbers.ContainsKey).Select(holder => numbers[holder])],
                numbers.GetValueOrDefault(leader, -1), standbys);
            brokers._byShard[shard] =
                session.IsStranded && BrokerList.IsCutOff(keyspace, shard) ? own with { Leader = -1 } : own;
        }

        return brokers;
    }

    /// <summary>Returns the brokers of a partition. A change topic has no definition; all members serve it.</summary>
    public BrokerList Of(Topic? topic, int partition) => _sharded is null || topic is null
        ? all
        : _byShard.GetValueOrDefault(PartitionSlots.ShardOf(_sharded, topic.Partitions[partition]), all);

    // Every replica serves its partitions, so any live one can stand in for a leader that is unknown or unreachable.
    private BrokerList Among(int[] holders, int leader, int[] standbys)
    {
        int[] live = [.. holders.Except(all.Offline)];
        return all with
        {
            Leader = live.Contains(leader) ? leader : live.FirstOrDefault(-1),
            Replicas = [.. holders.Order()],
            InSync = [.. live.Except(standbys).Order()],
            Offline = [.. holders.Except(live).Order()],
        };
    }
}
