using System.Collections.Immutable;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Client;

/// <summary>A topic as clients see it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Leaders">The id of the broker that leads each partition.</param>
internal sealed record StreamTopic(string Name, ImmutableArray<int> Leaders)
{
    /// <summary>Returns the partition with this number, or all partitions if the number is null.</summary>
    /// <exception cref="StreamException">There is no such partition.</exception>
    public StreamPartition[] Partitions(int? number = null) => number switch
    {
        null => [.. Leaders.Select((_, each) => new StreamPartition(Name, each))],
        >= 0 when number < Leaders.Length => [new(Name, number.Value)],
        _ => throw new StreamException(
            StreamError.UnknownTopicOrPartition,
            $"topic {Name}: there is no partition {number}; the partitions are 0 to {Leaders.Length - 1}"),
    };
}

/// <summary>A setting of a topic.</summary>
/// <param name="Name">Kafka's name for it.</param>
/// <param name="Value">The value in force.</param>
/// <param name="IsDefault">True if the topic does not override the default.</param>
internal sealed record StreamSetting(string Name, string Value, bool IsDefault);

/// <summary>Requests about topics, in the formats of https://kafka.apache.org/protocol.</summary>
internal static class TopicCalls
{
    /// <summary>The time by which <see cref="OffsetsAsync"/> asks for the end offset.</summary>
    public const long End = -1;

    /// <summary>The time by which <see cref="OffsetsAsync"/> asks for the start offset.</summary>
    public const long Beginning = -2;

    /// <summary>The API key of CreateTopics.</summary>
    public const short CreateTopics = 19;

    /// <summary>The API key of DeleteTopics.</summary>
    public const short DeleteTopics = 20;

    private const int TimeoutMilliseconds = 30_000;

    /// <summary>Returns the topics that the user may describe, ordered by name.</summary>
    public static async Task<List<StreamTopic>> TopicsAsync(this KafkaClient client, CancellationToken stop) =>
    [
        .. (await client.MetadataAsync(null, makes: false, stop).ConfigureAwait(false))
            .OrderBy(static topic => topic.Name, StringComparer.Ordinal),
    ];

    /// <summary>Returns one topic. With <paramref name="makes"/> the server creates it if it is missing.</summary>
    public static async Task<StreamTopic> TopicAsync(
        this KafkaClient client, string name, bool makes, CancellationToken stop) =>
        (await client.MetadataAsync([name], makes, stop).ConfigureAwait(false))[0];

    /// <summary>Returns the named topics, or all topics if the list is null.</summary>
    public static Task<List<StreamTopic>> MetadataAsync(
        this KafkaClient client, string[]? names, bool makes, CancellationToken stop) => client.AskAsync(
        new MetadataRequest
        {
            Topics = names?.Select(static name => new MetadataRequest.Topic { Name = name }).ToArray(),
            AllowsTopicCreation = makes,
        },
        4,
        static response => response.Topics.Select(static topic =>
        {
            KafkaClient.Demand(topic.Error, $"topic {topic.Name}");
            IEnumerable<int> leaders = from each in topic.Partitions orderby each.Index select each.Leader;
            return new StreamTopic(topic.Name ?? "", [.. leaders]);
        }).ToList(),
        stop);

    /// <summary>Returns the first offset at or after a time in each partition, or -1 if there is none.</summary>
    /// <param name="client">The client.</param>
    /// <param name="partitions">The partitions.</param>
    /// <param name="time">Milliseconds since 1970, <see cref="Beginning"/> or <see cref="End"/>.</param>
    /// <param name="stop">Cancels the request.</param>
    /// <param name="allowsRefusals">Whether a partition that is missing or forbidden gets -1 too.</param>
    public static Task<Dictionary<StreamPartition, long>> OffsetsAsync(
        this KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, long time, CancellationToken stop,
        bool allowsRefusals = false) =>
        client.ListOffsetsAsync(partitions, time, version: 1, allowsRefusals, static found => found.Offset, stop);

    /// <summary>
    /// Returns the end offsets from which lag is measured. They include the records that a transaction across keyspaces
    /// holds back, and come with its attempt.
    /// </summary>
    public static async Task<Dictionary<StreamPartition, (long Offset, string? Holder)>> EndsAsync(
        this KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, CancellationToken stop,
        bool allowsRefusals = false)
    {
        // Early releases lack the first version with tagged fields.
        const short Tagged = 6;
        short key = new ListOffsetsRequest().ApiKey;
        bool hasTags = await client.AskAsync(
            new ApiVersionsRequest(), 0, all => all.Apis.Any(api => api.Key == key && api.MaxVersion >= Tagged), stop)
            .ConfigureAwait(false);
        return await client.ListOffsetsAsync(
            partitions, End, hasTags ? Tagged : (short)1, allowsRefusals,
            static found => (found.Offset + found.Held, found.Held > 0 ? found.Holder : null), stop)
            .ConfigureAwait(false);
    }

    private static sbyte OwnerOf(string? name, SettingOwner owner) =>
        (sbyte)(name is null ? SettingOwner.Broker : owner);

    private static string SubjectOf(string? name, SettingOwner owner) =>
        name is null ? "the broker" : owner == SettingOwner.Group ? $"group {name}" : $"topic {name}";

    private static Task<Dictionary<StreamPartition, T>> ListOffsetsAsync<T>(
        this KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, long time, short version,
        bool allowsRefusals, Func<ListOffsetsResponse.Partition, T> convert, CancellationToken stop)
    {
        IEnumerable<ListOffsetsRequest.Topic> topics = partitions.GroupBy(
            static each => each.Topic,
            each => new ListOffsetsRequest.Partition { Index = each.Number, Timestamp = time },
            static (name, asked) => new ListOffsetsRequest.Topic { Name = name, Partitions = [.. asked] });
        return client.AskAsync(new ListOffsetsRequest { Topics = [.. topics] }, version, Read, stop);

        Dictionary<StreamPartition, T> Read(ListOffsetsResponse response)
        {
            var offsets = new Dictionary<StreamPartition, T>();
            foreach (ListOffsetsResponse.Topic topic in response.Topics)
            {
                foreach (ListOffsetsResponse.Partition found in topic.Partitions)
                {
                    var partition = new StreamPartition(topic.Name, found.Index);
                    offsets[partition] = convert(found);
                    if (allowsRefusals && !KafkaClient.IsRetriable(found.Error)) { continue; }
                    KafkaClient.Demand(found.Error, partition.ToString());
                }
            }

            return offsets;
        }
    }

    /// <summary>Returns the size of each partition in bytes; none if the user may not describe the cluster.</summary>
    public static Task<Dictionary<StreamPartition, long>> SizesAsync(
        this KafkaClient client, IReadOnlyCollection<StreamPartition> partitions, CancellationToken stop) =>
        client.AskAsync(
            new DescribeLogDirsRequest
            {
                Topics =
                [
                    .. partitions.GroupBy(static one => one.Topic, static one => one.Number)
                        .Select(static topic => new TopicPartitions { Name = topic.Key, Partitions = [.. topic] }),
                ],
            },
            version: 1,
            static response => (
                from topic in response.Directories.Take(1).SelectMany(static directory => directory.Topics)
                from partition in topic.Partitions
                select (new StreamPartition(topic.Name, partition.Index), partition.Bytes)).ToDictionary(),
            stop);

    /// <summary>Returns all settings of a topic or a group, ordered by name. Null means the broker.</summary>
    public static Task<List<StreamSetting>> SettingsAsync(
        this KafkaClient client, string? name, CancellationToken stop,
        SettingOwner owner = SettingOwner.Topic) => client.AskAsync(
        new DescribeConfigsRequest { Resources = [new() { Type = OwnerOf(name, owner), Name = name ?? "" }] },
        version: 1,
        response =>
        {
            DescribeConfigsResponse.Result result = Only(response.Results);
            KafkaClient.Demand(result.Error, SubjectOf(name, owner), result.ErrorMessage);
            return result.Configs.Select(static config => new StreamSetting(
                config.Name, config.Value ?? "", config.Source != (sbyte)SettingSource.Topic)).ToList();
        },
        stop);

    /// <summary>Returns a topic's hash. It is murmur2 if the server knows none, or the user may not ask.</summary>
    public static async Task<Partitioner> PartitionerAsync(
        this KafkaClient client, string topic, CancellationToken stop)
    {
        try
        {
            List<StreamSetting> settings = await client.SettingsAsync(topic, stop).ConfigureAwait(false);
            return KeyPartitions.Named(settings.Find(static one => one.Name == TopicHash.SettingName)?.Value)
                ?? Partitioner.Murmur2;
        }
        catch (StreamException refusal) when (refusal.Error == StreamError.TopicAuthorizationFailed)
        {
            return Partitioner.Murmur2;
        }
    }

    /// <summary>Changes some settings of a topic or a group, and leaves the others. Null means the broker.</summary>
    public static Task ChangeSettingsAsync(
        this KafkaClient client, string? name, IEnumerable<StreamSetting> settings, CancellationToken stop,
        SettingOwner owner = SettingOwner.Topic)
    {
        var configs = new List<IncrementalAlterConfigsRequest.Config>();
        foreach ((string key, string value, _) in settings) { configs.Add(new() { Name = key, Value = value }); }
        return client.AskAsync(
            new IncrementalAlterConfigsRequest
            {
                Resources = [new() { Type = OwnerOf(name, owner), Name = name ?? "", Configs = configs }],
            },
            version: 0,
            response =>
            {
                KafkaClient.Demand(
                    Only(response.Results).Error, SubjectOf(name, owner), response.Results[0].ErrorMessage);
                return true;
            },
            stop);
    }

    /// <summary>Raises the number of a topic's partitions, unless it has that many already.</summary>
    public static Task GrowTopicAsync(this KafkaClient client, string name, int partitions, CancellationToken stop) =>
        client.AskAsync(
            new CreatePartitionsRequest { Topics = [new() { Name = name, Count = partitions }] },
            version: 1,
            response =>
            {
                CreatePartitionsResponse.Topic topic = Only(response.Topics);
                if (topic.Error == StreamError.InvalidPartitions) { return false; }
                KafkaClient.Demand(topic.Error, $"topic {name}", topic.ErrorMessage);
                return true;
            },
            stop);

    /// <summary>Creates a topic. If <paramref name="partitions"/> is null, the server chooses the number.</summary>
    public static Task CreateTopicAsync(
        this KafkaClient client, string name, int? partitions,
        IReadOnlyCollection<(string Name, string Value)> settings, CancellationToken stop)
    {
        ConfigValue[] configs = [.. settings.Select(one => new ConfigValue { Name = one.Name, Value = one.Value })];
        return client.AskAsync(
            new CreateTopicsRequest
            {
                Topics = [new() { Name = name, Partitions = partitions ?? -1, Configs = configs }],
                TimeoutMs = TimeoutMilliseconds,
            },
            version: 4,
            response => Confirm(Only(response.Topics).Error, name, response.Topics[0].ErrorMessage),
            stop);
    }

    /// <summary>Deletes a topic with all its records.</summary>
    public static Task DeleteTopicAsync(this KafkaClient client, string name, CancellationToken stop) =>
        client.AskAsync(
            new DeleteTopicsRequest { Names = [name], TimeoutMs = TimeoutMilliseconds },
            version: 3,
            response => Confirm(Only(response.Topics).Error, name, reason: null),
            stop);

    private static T Only<T>(IReadOnlyList<T> results) =>
        results is [var only] ? only : throw new MalformedRequestException("the response does not have one result");

    // A timeout is not retried: the retry of a change that did succeed would report that the topic exists, or is gone.
    private static bool Confirm(StreamError error, string topic, string? reason)
    {
        if (error == StreamError.RequestTimedOut)
        {
            throw new StreamException(error, $"topic {topic}: the request timed out, and may still take effect");
        }

        KafkaClient.Demand(error, $"topic {topic}", reason);
        return true;
    }
}
