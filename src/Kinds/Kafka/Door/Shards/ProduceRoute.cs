using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Shards;

/// <summary>
/// Chooses the shards for the batches of one topic, by this member's replica of the first shard. A batch that this
/// state would refuse goes to the first shard, which either returns the error or tells the client to retry.
/// </summary>
internal readonly struct ProduceRoute
{
    private readonly Keyspace? _keyspace;
    private readonly Topic? _topic;

    /// <summary>Looks the topic up, and checks that the client may write to it.</summary>
    public ProduceRoute(KafkaKeyspace keyspace, ReadOnlySpan<byte> name)
    {
        _keyspace = keyspace.Sharded;
        if (_keyspace is null) { return; }
        using IReadView? view = keyspace.ReadNow();
        if (view is not null && keyspace.Shards.FindTopic(_keyspace.Shard, view, name) is { } topic
            && keyspace.Allows(view, AclOperation.Write, AclResource.Topic, topic.Name))
        {
            _topic = topic;
        }
    }

    /// <summary>Returns a partition's shard and its topic's id; null and 0 for the first or only shard.</summary>
    public (ShardId? Shard, uint TopicId) Of(int partition) =>
        _topic is not null && partition < _topic.Partitions.Length
            ? (PartitionSlots.ShardOf(_keyspace!, _topic.Partitions[partition]), _topic.Id)
            : (null, 0);
}
