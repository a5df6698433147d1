using Quorate.Kafka.Door.Changes;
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
