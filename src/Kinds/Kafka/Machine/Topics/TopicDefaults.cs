using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;

namespace Quorate.Kafka.Machine.Topics;

/// <summary>
/// The broker settings that are defaults of topic settings. Each topic's row has a copy of them, so they reach other
/// shards with the topic.
/// </summary>
public static class TopicDefaults
{
    /// <summary>On the agenda: the name of the first topic that may lack the current defaults.</summary>
    internal const byte AgendaKind = 4;

    private const int MaxTopicsAtOnce = 100;

    /// <summary>The name of the broker setting for each topic setting that has one.</summary>
    public static readonly ImmutableSortedDictionary<string, string> BrokerNames = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "log.cleanup.policy",
        ["delete.retention.ms"] = "log.cleaner.delete.retention.ms",
        ["max.compaction.lag.ms"] = "log.cleaner.max.compaction.lag.ms",
        ["max.message.bytes"] = "message.max.bytes",
        ["message.timestamp.after.max.ms"] = "log.message.timestamp.after.max.ms",
        ["message.timestamp.before.max.ms"] = "log.message.timestamp.before.max.ms",
        ["message.timestamp.type"] = "log.message.timestamp.type",
        ["min.cleanable.dirty.ratio"] = "log.cleaner.min.cleanable.ratio",
        ["min.compaction.lag.ms"] = "log.cleaner.min.compaction.lag.ms",
        ["retention.bytes"] = "log.retention.bytes",
        ["retention.ms"] = "log.retention.ms",
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>Returns the defaults that an operator has set, by the names of topic settings.</summary>
    public static ImmutableSortedDictionary<string, string> Read(IStoreReader store)
    {
        ImmutableSortedDictionary<string, string> set = BrokerSettings.Read(store);
        return BrokerNames.Where(names => set.ContainsKey(names.Value))
            .ToImmutableSortedDictionary(static names => names.Key, names => set[names.Value], StringComparer.Ordinal);
    }

    /// <summary>Copies the defaults into the topics from a name on, and leaves the rest to the next entry.</summary>
    internal static void Spread(ReadOnlySpan<byte> from, StreamState state)
    {
        if (state.IsPartitionShard) { return; } // A split copies the agenda, but not the broker settings.
        var topics = new List<Topic>();
        using (ICursor rows = state.Store.OpenCursor([.. StreamRows.Topics, .. from], StreamRows.TopicsEnd))
        {
            for (bool isValid = rows.SeekFirst(); isValid && topics.Count <= MaxTopicsAtOnce; isValid = rows.Next())
            {
                topics.Add(Topic.Read(StreamRows.TopicIn(rows.Key), rows.Value));
            }
        }

        ImmutableSortedDictionary<string, string> defaults = Read(state.Store);
        foreach (Topic old in topics.Take(MaxTopicsAtOnce).Where(topic => !topic.Inherited.SequenceEqual(defaults)))
        {
            Topic topic = old with { Inherited = defaults };
            state.Topics.Put(state.Store, topic);
            TopicLog.NoteTopic(state, topic.Name, topic);
            Trimmer.LookAtTopic(state, topic);
        }

        if (topics.Count > MaxTopicsAtOnce) { state.Later(0, AgendaKind, Encoding.ASCII.GetBytes(topics[^1].Name)); }
    }
}
