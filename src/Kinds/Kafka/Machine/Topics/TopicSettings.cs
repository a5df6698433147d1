using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>What can be set of a topic, with Kafka's names and defaults. What means nothing here is kept and given back: tools ask for all of it.</summary>
public static class TopicSettings
{
    /// <summary>The largest batch that fits into a request, and so into an entry of the log.</summary>
    public const int MaxBatchBytes = (16 * 1024 * 1024) - (128 * 1024);

    /// <summary>The value of <see cref="TopicHash.SettingName"/> with which the server learns the hash.</summary>
    public const string Automatic = "auto";

    private const string Forever = "9223372036854775807";
    private const string Week = "604800000";
    private const string Ignored = "Has no effect. It exists for compatibility with Kafka tools.";
    private const string NoTiers = "Has no effect: there is no tiered storage.";

    /// <summary>All, by name.</summary>
    public static readonly ImmutableSortedDictionary<string, Setting> All = new Setting[]
    {
        new("cleanup.policy", SettingType.List, "delete",
            "delete removes old records. compact keeps the last record of each key. Empty keeps all.")
            { Choices = ["delete", "compact"] },
        NoEffect("compression.type", SettingType.String, "producer",
            "Has no effect: batches keep the compression that their producer chose.")
            with { Choices = ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"] },
        new("delete.retention.ms", SettingType.Long, "86400000",
            "How long a compacted topic keeps a tombstone.") { Least = 0 },
        NoEffect("file.delete.delay.ms", SettingType.Long, "60000", Ignored) with { Least = 0 },
        NoEffect("flush.messages", SettingType.Long, Forever,
            "Has no effect: a quorum flushes every batch before it is acknowledged.") with { Least = 1 },
        NoEffect("flush.ms", SettingType.Long, Forever,
            "Has no effect: a quorum flushes every batch before it is acknowledged.") with { Least = 0 },
        NoEffect("index.interval.bytes", SettingType.Int, "4096", Ignored) with { Least = 0 },
        NoEffect("local.retention.bytes", SettingType.Long, "-2", NoTiers) with { Least = -2 },
        NoEffect("local.retention.ms", SettingType.Long, "-2", NoTiers) with { Least = -2 },
        new("max.compaction.lag.ms", SettingType.Long, Forever,
            "The maximum time before a record is compacted, regardless of the dirty ratio.") { Least = 1 },
        new("max.message.bytes", SettingType.Int, "1048588",
            "The maximum size of a record batch.") { Least = 0, Maximum = MaxBatchBytes },
        NoEffect("message.downconversion.enable", SettingType.Boolean, "true", Ignored),
        NoEffect("message.format.version", SettingType.String, "3.0-IV1", Ignored),
        new("message.timestamp.after.max.ms", SettingType.Long, Forever,
            "How far a timestamp may be ahead of the broker's clock.") { Least = 0 },
        new("message.timestamp.before.max.ms", SettingType.Long, Forever,
            "How far a timestamp may be behind the broker's clock.") { Least = 0 },
        new("message.timestamp.type", SettingType.String, "CreateTime",
            "Whether a record has the producer's timestamp or the time of the append.")
            { Choices = ["CreateTime", "LogAppendTime"] },
        new("min.cleanable.dirty.ratio", SettingType.Double, "0.5",
            "The fraction of a partition that must be new before it is compacted."),
        new("min.compaction.lag.ms", SettingType.Long, "0",
            "The minimum time before a record is compacted.") { Least = 0 },
        NoEffect("min.insync.replicas", SettingType.Int, "1",
            "Has no effect: a quorum always stores every acknowledged record.") with { Least = 1 },
        new(TopicHash.SettingName, SettingType.String, Automatic,
            "The hash by which transactions and Quorate's tools place keys. auto follows the topic's producers.")
            { Choices = [Automatic, "murmur2", "crc32"] },
        NoEffect("preallocate", SettingType.Boolean, "false", Ignored),
        NoEffect("remote.log.copy.disable", SettingType.Boolean, "false", NoTiers),
        NoEffect("remote.log.delete.on.disable", SettingType.Boolean, "false", NoTiers),
        NoEffect("remote.storage.enable", SettingType.Boolean, "false", "There is no tiered storage.")
            with { Choices = ["false"] },
        new("retention.bytes", SettingType.Long, "-1",
            "The maximum size of a partition before old records are deleted, or -1 for no limit."),
        new("retention.ms", SettingType.Long, Week,
            "How long records are kept after they were appended, or -1 for no limit.") { Least = -1 },
        NoEffect("segment.bytes", SettingType.Int, "1073741824", Ignored) with { Least = 14 },
        NoEffect("segment.index.bytes", SettingType.Int, "10485760", Ignored) with { Least = 4 },
        NoEffect("segment.jitter.ms", SettingType.Long, "0", Ignored) with { Least = 0 },
        NoEffect("segment.ms", SettingType.Long, Week, Ignored) with { Least = 1 },
        NoEffect("unclean.leader.election.enable", SettingType.Boolean, "false",
            "Has no effect: only a replica with all acknowledged records can become the leader."),
    }.ToImmutableSortedDictionary(static setting => setting.Name, static setting => setting, StringComparer.Ordinal);

    /// <summary>A setting as it holds for a topic.</summary>
    public static string Of(Topic topic, string name) =>
        topic.Settings.GetValueOrDefault(name) ?? Of(topic.Inherited, name);

    /// <summary>The same, of what was said.</summary>
    public static string Of(ImmutableSortedDictionary<string, string> settings, string name) => settings.GetValueOrDefault(name) ?? All[name].Default;

    private static Setting NoEffect(string name, SettingType type, string value, string meaning) =>
        new(name, type, value, meaning) { HasEffect = false };
}
