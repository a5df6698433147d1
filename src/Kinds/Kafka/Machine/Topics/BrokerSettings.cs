using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>What can be set of the brokers, with Kafka's names and defaults. They share their settings, as they share all else: one row.</summary>
public static class BrokerSettings
{
    /// <summary>Whether a topic is made when somebody asks for one that is not there.</summary>
    public const string MakesTopics = "auto.create.topics.enable";

    /// <summary>Whether topics can be deleted.</summary>
    public const string DeletesTopics = "delete.topic.enable";

    /// <summary>How many copies there are of a topic: the members of the group.</summary>
    public const string Copies = "default.replication.factor";

    /// <summary>Partitions of a topic whose maker did not say how many.</summary>
    public const string Partitions = "num.partitions";

    /// <summary>The session timeout of members of the consumer group protocol.</summary>
    public const string ConsumerSession = "group.consumer.session.timeout.ms";

    /// <summary>The time between the heartbeats of such members.</summary>
    public const string ConsumerInterval = "group.consumer.heartbeat.interval.ms";

    /// <summary>All, by name.</summary>
    public static readonly ImmutableSortedDictionary<string, Setting> All = new Setting[]
    {
        new(MakesTopics, SettingType.Boolean, "true", "Creates a topic automatically when a client first requests it."),
        new(ConsumerSession, SettingType.Int, "45000", "The session timeout with group.protocol=consumer.")
            { Least = 6_000, Maximum = 1_800_000 },
        new(ConsumerInterval, SettingType.Int, "5000", "The time between heartbeats with group.protocol=consumer.")
            { Least = 100, Maximum = 60_000 },
        new(DeletesTopics, SettingType.Boolean, "true", "Topics can be deleted."),
        new(Partitions, SettingType.Int, "1", "The default number of partitions of a new topic.")
            { Least = 1, Maximum = CreateTopic.MostPartitions },
        new(Copies, SettingType.Int, "1", "Every member has a replica of every topic.") { IsFixed = true },
        new("log.retention.hours", SettingType.Int, "168", "Set log.retention.ms instead.") { IsFixed = true },
        new("offsets.retention.minutes", SettingType.Int, "10080",
            "How long the committed offsets of an empty consumer group are kept.") { IsFixed = true },
    }
    .Concat(TopicDefaults.BrokerNames.Select(static names => TopicSettings.All[names.Key] with { Name = names.Value }))
    .ToImmutableSortedDictionary(static setting => setting.Name, static setting => setting, StringComparer.Ordinal);

    /// <summary>What was set of them.</summary>
    public static ImmutableSortedDictionary<string, string> Read(IStoreReader store)
    {
        if (!store.TryGet(StreamRows.BrokerSettings, out ReadOnlySpan<byte> value)) { return ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal); }
        var reader = new ByteReader(value);
        return Topic.ReadSettings(ref reader);
    }

    /// <summary>A setting as it holds.</summary>
    public static string Of(IStoreReader store, string name) => Read(store).GetValueOrDefault(name) ?? All[name].Default;

    /// <summary>The same, of one that is true or false.</summary>
    public static bool IsTrue(IStoreReader store, string name) => bool.TryParse(Of(store, name), out bool value) && value;

    /// <summary>Keeps what was set.</summary>
    internal static void Write(IStoreWriter store, ImmutableSortedDictionary<string, string> settings)
    {
        var value = new ByteWriter();
        Topic.WriteSettings(value, settings);
        store.Put(StreamRows.BrokerSettings, value.Written);
    }
}
