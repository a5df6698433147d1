using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Finds the topics that one admin request names, and reads each of them once.</summary>
/// <param name="view">The state of the first or only shard.</param>
/// <param name="keyspace">The keyspace.</param>
internal sealed class NamedTopics(IReadView view, KafkaKeyspace keyspace)
{
    private readonly Dictionary<string, Topic?> _found = [];

    /// <summary>Lists all stored partitions, for a request that names none.</summary>
    public List<TopicPartitions> All() => StreamQueries.AllTopics(view).ConvertAll(static each => new TopicPartitions
    {
        Name = each.Name,
        Partitions = LazyList.Of(each.Topic.Partitions.Length, static index => index),
    });

    /// <summary>Returns a stored topic, or null.</summary>
    public Topic? Find(string name) =>
        _found.TryGetValue(name, out Topic? topic) ? topic : _found[name] = StreamQueries.FindTopic(view, name);

    /// <summary>True if a stored topic or a change topic has this partition.</summary>
    public bool Has(string name, int index) =>
        index >= 0 && index < (Find(name)?.Partitions.Length ?? (keyspace.Changes.Find(name) is null ? 0 : 1));
}
