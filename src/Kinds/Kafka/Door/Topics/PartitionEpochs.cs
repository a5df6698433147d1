using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Topics;

/// <summary>Finds the <see cref="LeaderEpoch"/> of any partition without waiting, for one request.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="first">A view of its first shard.</param>
internal sealed class PartitionEpochs(KafkaKeyspace keyspace, IReadView first)
{
    private readonly Dictionary<ShardId, int?> _local = [];
    private readonly int _ofFirst = LeaderEpoch.Of(first);

    /// <summary>
    /// Returns the epoch for metadata. It may be an old one, which costs the client a refresh. Older members report
    /// none, and an epoch must not go back.
    /// </summary>
    /// <param name="name">The topic's name.</param>
    /// <param name="topic">Its definition; null for a change topic.</param>
    /// <param name="partition">The partition's index.</param>
    public int Advertised(string name, Topic? topic, int partition)
    {
        if (keyspace.Node.Level < FeatureLevel.Kafka4) { return LeaderEpoch.Unknown; }
        if (ShardOf(name, topic, partition) is not { } shard) { return _ofFirst; }

        // The shards of a converted keyspace have inherited the epoch that its clients know.
        if (_ofFirst > 0 && topic is not null && keyspace.Sharded is { IsConverted: true } sharded
            && keyspace.Node.LostMembers.Count <= sharded.LostMembersBeforeSharding)
        {
            return _ofFirst;
        }

        // A restore begins an epoch in every shard, but a recovery only in some.
        bool mayHaveEpoch = _ofFirst > 0 || !keyspace.Node.LostMembers.IsEmpty;
        return LocalOf(shard) ?? (mayHaveEpoch && topic is not null ? keyspace.Shards.AwayEpochs.Of(shard) : 0);
    }

    /// <summary>
    /// Returns the epoch for a committed offset. A tool may have copied one from another cluster. A consumer would wait
    /// for the metadata to reach that epoch, or take it for a truncation.
    /// </summary>
    public int OfCommit(string name, int partition, int stored)
    {
        if (stored < HistoryEpoch.MinNumber) { return stored > 0 ? LeaderEpoch.Unknown : stored; }
        int? current = ShardOf(name, StreamQueries.FindTopic(first, name), partition) is { } shard
            ? LocalOf(shard)
            : _ofFirst;
        return stored > current ? LeaderEpoch.Unknown : stored;
    }

    // Null means the first shard.
    private ShardId? ShardOf(string name, Topic? topic, int partition) =>
        topic is null ? keyspace.Changes.Find(name)?.Shard
        : keyspace.Sharded is { } sharded && (uint)partition < topic.Partitions.Length
            ? PartitionSlots.ShardOf(sharded, topic.Partitions[partition])
            : null;

    private int? LocalOf(ShardId shard)
    {
        if (_local.TryGetValue(shard, out int? known)) { return known; }
        using IReadView? view = keyspace.Node.CanServe(shard) ? keyspace.ShardClient.OpenNow(shard) : null;
        return _local[shard] = view is null ? null : LeaderEpoch.Of(view);
    }
}
