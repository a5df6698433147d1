using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>What can be set of a topic, with Kafka's names and defaults. What means nothing here is kept and given back: tools ask for all of it.</summary>
public static class TopicSettings
{
    /// <summary>The largest batch that fits into a request, and so into an entry of the log.</summary>
    public const int MaxBatchBytes = (16 * 1024 * 1024) - (128 * 1024);

    private const string Forever = "9223372036854775807";
    private const string Week = "604800000";
    private const string Ignored = "Kept for tools; it changes nothing here.";

    /// <summary>All, by name.</summary>
    public static readonly ImmutableSortedDictionary<string, Setting> All = new Setting[]
    {
        new("cleanup.policy", SettingType.List, "delete", "delete: old records go. compact: the last record of each key stays.") { Choices = ["delete", "compact"] },
        NoEffect("compression.type", SettingType.String, "producer",
            "Kept for tools: batches stay as their producers compressed them.")
            with { Choices = ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"] },
        new("delete.retention.ms", SettingType.Long, "86400000", "How long a compacted topic keeps the record that deletes a key.") { Least = 0 },
        NoEffect("file.delete.delay.ms", SettingType.Long, "60000", Ignored) with { Least = 0 },
        NoEffect("flush.messages", SettingType.Long, Forever,
            "Kept for tools: every batch is on the disks of a majority before it is acknowledged.") with { Least = 1 },
        NoEffect("flush.ms", SettingType.Long, Forever,
            "Kept for tools: every batch is on the disks of a majority before it is acknowledged.") with { Least = 0 },
        NoEffect("index.interval.bytes", SettingType.Int, "4096", Ignored) with { Least = 0 },
        new("max.compaction.lag.ms", SettingType.Long, Forever, "After this time a record is compacted, however little there is.") { Least = 1 },
        new("max.message.bytes", SettingType.Int, "1048588", "Largest batch.") { Least = 0, Maximum = MaxBatchBytes },
        NoEffect("message.downconversion.enable", SettingType.Boolean, "true", Ignored),
        NoEffect("message.format.version", SettingType.String, "3.0-IV1", Ignored),
        new("message.timestamp.after.max.ms", SettingType.Long, Forever, "Batches with times that are further ahead are refused.") { Least = 0 },
        new("message.timestamp.before.max.ms", SettingType.Long, Forever, "Batches with times that are further back are refused.") { Least = 0 },
        new("message.timestamp.type", SettingType.String, "CreateTime", "Whose time a record has: the producer's, or that of the append.") { Choices = ["CreateTime", "LogAppendTime"] },
        new("min.cleanable.dirty.ratio", SettingType.Double, "0.5", "The part of a partition that is new when it is compacted."),
        new("min.compaction.lag.ms", SettingType.Long, "0", "Before this time a record is not compacted.") { Least = 0 },
        NoEffect("min.insync.replicas", SettingType.Int, "1",
            "Kept for tools: a majority always has what was acknowledged.") with { Least = 1 },
        NoEffect("preallocate", SettingType.Boolean, "false", Ignored),
        NoEffect("remote.storage.enable", SettingType.Boolean, "false", "There is no tiered storage.")
            with { Choices = ["false"] },
        new("retention.bytes", SettingType.Long, "-1", "A partition keeps its newest records of so many bytes; -1: all."),
        new("retention.ms", SettingType.Long, Week, "How long records are kept after they were appended; -1: for ever.") { Least = -1 },
        NoEffect("segment.bytes", SettingType.Int, "1073741824", Ignored) with { Least = 14 },
        NoEffect("segment.index.bytes", SettingType.Int, "10485760", Ignored) with { Least = 4 },
        NoEffect("segment.jitter.ms", SettingType.Long, "0", Ignored) with { Least = 0 },
        NoEffect("segment.ms", SettingType.Long, Week, Ignored) with { Least = 1 },
        NoEffect("unclean.leader.election.enable", SettingType.Boolean, "false",
            "Kept for tools: nobody leads who lacks what was acknowledged."),
    }.ToImmutableSortedDictionary(static setting => setting.Name, static setting => setting, StringComparer.Ordinal);

    /// <summary>A setting as it holds for a topic.</summary>
    public static string Of(Topic topic, string name) => Of(topic.Settings, name);

    /// <summary>The same, of what was said.</summary>
    public static string Of(ImmutableSortedDictionary<string, string> settings, string name) => settings.GetValueOrDefault(name) ?? All[name].Default;

    private static Setting NoEffect(string name, SettingType type, string value, string meaning) =>
        new(name, type, value, meaning) { HasEffect = false };
}
