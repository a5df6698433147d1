using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Changes;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;
using Quorate.StateMachines;

namespace Quorate.Kafka.Door.Figures;

/// <summary>A topic, for metrics.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Partitions">How far each is. Of another keyspace's changes the offsets are no numbers of records.</param>
internal sealed record TopicFigures(string Name, ImmutableArray<PartitionExtent> Partitions)
{
    /// <summary>True for the changes of another keyspace.</summary>
    public bool IsChanges => StreamFigures.IsChanges(Name);

    /// <summary>Bytes that all of it takes, as it is sent.</summary>
    public long Bytes => Partitions.Sum(static partition => partition.Bytes);

    /// <summary>Offsets that it has given since it was made.</summary>
    public long Appended => Partitions.Sum(static partition => partition.Next + partition.Held);
}

/// <summary>How far a group is in a partition.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Lag">What it has not read yet: records, or of a keyspace's changes revisions.</param>
internal sealed record GroupPlace(string Topic, long Lag);

/// <summary>A group of consumers, for metrics.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Places">Where it has said that it is.</param>
internal sealed record GroupFigures(string Name, ImmutableArray<GroupPlace> Places);

/// <summary>What a keyspace of event streams holds, and how far those who read it are, as this node knows it.</summary>
internal sealed record StreamFigures(ImmutableArray<TopicFigures> Topics, ImmutableArray<GroupFigures> Groups)
{
    /// <summary>Reads those of the first or only shard.</summary>
    /// <param name="node">The node.</param>
    /// <param name="catalog">The kinds whose changes can be topics.</param>
    /// <param name="view">The keyspace.</param>
    public static StreamFigures Read(INodeClient node, Catalog catalog, IReadView view)
    {
        using var changes = new ChangesTopics(node, catalog);
        ImmutableArray<TopicFigures> topics =
        [
            .. StreamQueries.AllTopics(view)
                .Where(topic => PartitionSlots.SlotOf(topic.Topic.Partitions[0]) == 0 || ShardSlots.IsConverting(view))
                .Select(topic => new TopicFigures(
                    topic.Name, [.. topic.Topic.Partitions.Select(number => StreamQueries.Extent(view, number))])),
            .. changes.All.Select(name => new TopicFigures(name, [changes.Find(name)?.Look() ?? default])),
        ];
        return WithGroups(topics, view);
    }

    /// <summary>Reads those of one shard among several. The partitions of other shards count as empty.</summary>
    /// <param name="firstShard">The view that has the topics and the committed offsets.</param>
    /// <param name="shard">The view that has the partitions.</param>
    /// <param name="slots">The slots of that shard.</param>
    public static StreamFigures Read(IReadView firstShard, IReadView shard, SlotRange slots)
    {
        bool Holds(uint number) => slots.Contains(PartitionSlots.SlotOf(number));
        PartitionExtent ExtentOf(uint number) => Holds(number) ? StreamQueries.Extent(shard, number) : default;
        IEnumerable<TopicFigures> topics = StreamQueries.AllTopics(firstShard)
            .Where(each => each.Topic.Partitions.Any(Holds))
            .Select(each => new TopicFigures(each.Name, [.. each.Topic.Partitions.Select(ExtentOf)]));
        return WithGroups([.. topics], firstShard);
    }

    private static StreamFigures WithGroups(ImmutableArray<TopicFigures> topics, IReadView view)
    {
        Dictionary<string, TopicFigures> byName = topics.ToDictionary(static topic => topic.Name, StringComparer.Ordinal);
        IEnumerable<GroupFigures> groups = GroupQueries.All(view)
            .Select(group => new GroupFigures(group.Name, PlacesOf(view, group.State.Number, byName)));
        return new(topics, [.. groups]);
    }

    /// <summary>True for the name of a topic that is the changes of another keyspace.</summary>
    public static bool IsChanges(string topic) => topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal);

    private static ImmutableArray<GroupPlace> PlacesOf(IReadView view, uint number, Dictionary<string, TopicFigures> topics) =>
    [
        .. from told in GroupQueries.Offsets(view, number)
           let topic = topics.GetValueOrDefault(told.Topic)
           where topic is not null && told.Partition < topic.Partitions.Length && told.Offset.Offset >= 0
           select new GroupPlace(told.Topic, LagOf(topic, topic.Partitions[told.Partition], told.Offset.Offset)),
    ];

    private static long LagOf(TopicFigures topic, PartitionExtent partition, long offset)
    {
        long read = Math.Max(offset, partition.Start); // What is gone cannot be read any more.
        long end = partition.Next + partition.Held;
        return Math.Max(0, topic.IsChanges ? ChangeOffset.RevisionOf(end) - ChangeOffset.RevisionOf(read) : end - read);
    }
}
