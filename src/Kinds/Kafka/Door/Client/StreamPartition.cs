using Quorate.Kafka.Door.Changes;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Client;

/// <summary>A partition of a topic.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Number">The partition's number, from 0.</param>
internal readonly record struct StreamPartition(string Topic, int Number)
{
    /// <summary>Orders partitions by topic, then by number.</summary>
    public static Comparer<StreamPartition> Order { get; } = Comparer<StreamPartition>.Create(static (left, right) =>
        string.CompareOrdinal(left.Topic, right.Topic) is not 0 and int order
            ? order
            : left.Number.CompareTo(right.Number));

    /// <summary>True if the topic holds the changes of another keyspace.</summary>
    public bool IsChanges => Topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal);

    /// <summary>The maximum number of records between two offsets; in a change topic, the revisions.</summary>
    public long Between(long from, long to) =>
        IsChanges ? ChangeOffset.RevisionOf(to) - ChangeOffset.RevisionOf(from) : to - from;

    /// <inheritdoc/>
    public override string ToString() => $"partition {Number} of {Topic}";
}

/// <summary>Writes and reads the nested lists of topics and partitions that most requests have.</summary>
internal static class PartitionLists
{
    /// <summary>Writes each partition's number, followed by its fields.</summary>
    public static void ByTopic(
        this WireWriter to, IEnumerable<StreamPartition> partitions, Action<WireWriter, StreamPartition> write) =>
        to.List([.. partitions.GroupBy(static partition => partition.Topic)], (topic, group) =>
        {
            topic.String(group.Key);
            topic.List([.. group], (each, partition) =>
            {
                each.Int32(partition.Number);
                write(each, partition);
            });
        });

    /// <summary>Reads each partition's number, followed by its fields.</summary>
    public static Dictionary<StreamPartition, T> ByTopic<T>(
        this WireReader from, Func<WireReader, StreamPartition, T> read)
    {
        var all = new Dictionary<StreamPartition, T>();
        from.List(topic =>
        {
            string name = topic.String();
            return topic.List(each =>
            {
                var partition = new StreamPartition(name, each.Int32());
                all[partition] = read(each, partition);
                return 0;
            });
        });
        return all;
    }
}
