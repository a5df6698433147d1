using System.Collections.Immutable;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>What a topic's settings come to where batches are appended, deleted and compacted. A value that cannot be read counts as the default.</summary>
internal sealed class TopicRules
{
    private const long LargestSegment = 1024 * 1024;
    private const long SmallestSegment = 16 * 1024;
    private const long ShortestSegment = 1000; // Milliseconds.
    private const long LongestSegment = 24 * 60 * 60 * 1000; // A topic that keeps all for ever may be told otherwise some day.
    private const int SegmentsAtLeast = 64; // Of what a topic keeps: so much more than it should is kept at most.

    private static readonly TopicRules Defaults = new(ImmutableSortedDictionary<string, string>.Empty);

    private TopicRules(ImmutableSortedDictionary<string, string> settings)
    {
        string[] policy = Setting.ElementsOf(TopicSettings.Of(settings, "cleanup.policy"));
        Deletes = policy.Contains("delete");
        Compacts = policy.Contains("compact");
        UsesAppendTime = TopicSettings.Of(settings, "message.timestamp.type") == "LogAppendTime";
        MostBatchBytes = Number(settings, "max.message.bytes");
        MostAhead = Number(settings, "message.timestamp.after.max.ms");
        MostBehind = Number(settings, "message.timestamp.before.max.ms");
        KeptMilliseconds = Deletes ? OrForever(Number(settings, "retention.ms")) : long.MaxValue;
        KeptBytes = Deletes ? OrForever(Number(settings, "retention.bytes")) : long.MaxValue;
        SegmentMilliseconds = Math.Clamp(KeptMilliseconds / SegmentsAtLeast, ShortestSegment, LongestSegment);
        SegmentBytes = Math.Clamp(KeptBytes / SegmentsAtLeast, SmallestSegment, LargestSegment);
        KeptTombstoneMilliseconds = Number(settings, "delete.retention.ms");
        LeastCompactionLag = Number(settings, "min.compaction.lag.ms");
        MostCompactionLag = Number(settings, "max.compaction.lag.ms");
    }

    /// <summary>Whether records go when they are old or too many.</summary>
    public bool Deletes { get; }

    /// <summary>Whether records go when there is a newer one of their key.</summary>
    public bool Compacts { get; }

    /// <summary>Whether records have the time of their append, not the producer's.</summary>
    public bool UsesAppendTime { get; }

    /// <summary>Largest batch that it takes.</summary>
    public long MostBatchBytes { get; }

    /// <summary>Milliseconds that a producer's time may be ahead of the leader's.</summary>
    public long MostAhead { get; }

    /// <summary>Milliseconds that it may be behind.</summary>
    public long MostBehind { get; }

    /// <summary>How long records are kept; <see cref="long.MaxValue"/>: for ever.</summary>
    public long KeptMilliseconds { get; }

    /// <summary>How much of a partition is kept; <see cref="long.MaxValue"/>: all.</summary>
    public long KeptBytes { get; }

    /// <summary>After this time another segment begins.</summary>
    public long SegmentMilliseconds { get; }

    /// <summary>With so many bytes a segment ends.</summary>
    public long SegmentBytes { get; }

    /// <summary>How long the record that deletes a key stays once the key's other records are gone.</summary>
    public long KeptTombstoneMilliseconds { get; }

    /// <summary>Milliseconds for which a record is not compacted.</summary>
    public long LeastCompactionLag { get; }

    /// <summary>Milliseconds after which it is, however little there is.</summary>
    public long MostCompactionLag { get; }

    /// <summary>Whether a record with this timestamp may be appended at the time <paramref name="now"/>.</summary>
    public bool AllowsTime(long time, long now) =>
        UsesAppendTime || time == BatchSummary.NoTime
        || (time > now ? time - now <= MostAhead : time >= now - MostBehind);

    /// <summary>Those of a topic.</summary>
    public static TopicRules Of(ImmutableSortedDictionary<string, string> settings) => settings.IsEmpty ? Defaults : new(settings);

    private static long Number(ImmutableSortedDictionary<string, string> settings, string name) =>
        Setting.TryNumber(TopicSettings.Of(settings, name), out long number) || Setting.TryNumber(TopicSettings.All[name].Default, out number) ? number : 0;

    // What is never reached counts as for ever, so that sums of it and a time are numbers.
    private static long OrForever(long number) => number is < 0 or > long.MaxValue / 2 ? long.MaxValue : number;
}
