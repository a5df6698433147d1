using System.Collections.Immutable;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Verbs;

/// <summary>A topic as clients see it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Leaders">The number of the node that leads each of its partitions.</param>
internal sealed record StreamTopic(string Name, ImmutableArray<int> Leaders);

/// <summary>A partition of a topic.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Number">From 0.</param>
internal readonly record struct StreamPartition(string Topic, int Number)
{
    private const int RevisionShift = 24; // Offsets of a keyspace's changes: revision and number of the change in it.

    /// <summary>How many records may lie between two offsets; of a keyspace's changes, how many revisions.</summary>
    public long Between(long from, long to) => Topic.StartsWith(TopicNames.Changes, StringComparison.Ordinal) ? (to >> RevisionShift) - (from >> RevisionShift) : to - from;

    /// <inheritdoc/>
    public override string ToString() => $"partition {Number} of {Topic}";
}

/// <summary>Questions about topics, in the layouts of section "Messages" of https://kafka.apache.org/protocol.</summary>
internal static class TopicCalls
{
    /// <summary>For <see cref="OffsetsAsync"/>: where the next record will be.</summary>
    public const long End = -1;

    /// <summary>For <see cref="OffsetsAsync"/>: the first record that is there.</summary>
    public const long Beginning = -2;

    private const short ListOffsets = 2;
    private const short Metadata = 3;
    private const short DescribeConfigs = 32;
    private const sbyte TopicResource = 2;
    private const sbyte DefaultSource = 5;

    /// <summary>All topics, by name.</summary>
    public static async Task<List<StreamTopic>> TopicsAsync(this StreamClient client, CancellationToken stop) =>
        [.. (await client.MetadataAsync(null, makes: false, stop)).OrderBy(static topic => topic.Name, StringComparer.Ordinal)];

    /// <summary>One topic.</summary>
    /// <param name="client">Whom to ask.</param>
    /// <param name="name">Its name.</param>
    /// <param name="makes">Whether it is made if it is not there, as producers do.</param>
    /// <param name="stop">Ends it.</param>
    public static async Task<StreamTopic> TopicAsync(this StreamClient client, string name, bool makes, CancellationToken stop) =>
        (await client.MetadataAsync(name, makes, stop))[0];

    /// <summary>Where partitions begin or end, or what is first at a time.</summary>
    /// <param name="client">Whom to ask.</param>
    /// <param name="partitions">Which.</param>
    /// <param name="time">Milliseconds since 1970, <see cref="Beginning"/> or <see cref="End"/>.</param>
    /// <param name="stop">Ends it.</param>
    public static Task<Dictionary<StreamPartition, long>> OffsetsAsync(this StreamClient client, IReadOnlyCollection<StreamPartition> partitions, long time, CancellationToken stop) => client.AskAsync(
        ListOffsets, 1,
        to =>
        {
            to.Int32(-1);
            to.ByTopic(partitions, (each, _) => each.Int64(time));
        },
        static answer => answer.ByTopic(static (from, partition) =>
        {
            StreamClient.Demand((StreamError)from.Int16(), partition.ToString());
            from.Int64();
            return from.Int64();
        }),
        stop);

    /// <summary>What was set of a topic, in order; empty if the server tells none.</summary>
    public static async Task<List<(string Name, string Value)>> SettingsAsync(this StreamClient client, string topic, CancellationToken stop) => !client.Serves(DescribeConfigs, 1) ? [] : await client.AskAsync(
        DescribeConfigs, 1,
        to =>
        {
            to.Count(1);
            to.Int8(TopicResource);
            to.String(topic);
            to.Count(-1);
            to.Bool(false);
        },
        answer =>
        {
            var all = new List<(string, string)>();
            answer.Int32();
            answer.List(resource =>
            {
                StreamClient.Demand((StreamError)resource.Int16(), topic);
                resource.NullableString();
                resource.Int8();
                resource.String();
                return resource.List(setting =>
                {
                    (string name, string? value) = (setting.String(), setting.NullableString());
                    setting.Bool();
                    sbyte source = setting.Int8();
                    setting.Bool();
                    setting.List(static synonym => (synonym.String(), synonym.NullableString(), synonym.Int8()));
                    if (source != DefaultSource) { all.Add((name, value ?? "")); }
                    return name;
                });
            });
            return all;
        },
        stop);

    /// <summary>Writes partitions as most requests have them: by topic, each with its number and what belongs to it.</summary>
    public static void ByTopic(this WireWriter to, IReadOnlyCollection<StreamPartition> partitions, Action<WireWriter, StreamPartition> write) =>
        to.List([.. partitions.GroupBy(static partition => partition.Topic)], (topic, group) =>
        {
            topic.String(group.Key);
            topic.List([.. group], (each, partition) =>
            {
                each.Int32(partition.Number);
                write(each, partition);
            });
        });

    /// <summary>Reads the same.</summary>
    public static Dictionary<StreamPartition, T> ByTopic<T>(this WireReader from, Func<WireReader, StreamPartition, T> read)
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

    // Null: of all topics.
    private static Task<List<StreamTopic>> MetadataAsync(this StreamClient client, string? name, bool makes, CancellationToken stop) => client.AskAsync(
        Metadata, 4,
        to =>
        {
            to.Count(name is null ? -1 : 1);
            if (name is not null) { to.String(name); }
            to.Bool(makes);
        },
        static answer =>
        {
            answer.Int32();
            answer.List(static broker => (broker.Int32(), broker.String(), broker.Int32(), broker.NullableString()));
            answer.NullableString();
            answer.Int32();
            return answer.List(static topic =>
            {
                var error = (StreamError)topic.Int16();
                string name = topic.String();
                StreamClient.Demand(error, $"topic {name}");
                topic.Bool();
                List<(int Number, int Leader)> partitions = topic.List(static partition =>
                {
                    partition.Int16();
                    (int number, int leader) = (partition.Int32(), partition.Int32());
                    partition.List(static replica => replica.Int32());
                    partition.List(static replica => replica.Int32());
                    return (number, leader);
                });
                return new StreamTopic(name, [.. partitions.OrderBy(static partition => partition.Number).Select(static partition => partition.Leader)]);
            });
        },
        stop);
}
