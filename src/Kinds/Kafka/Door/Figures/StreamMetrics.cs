using System.Globalization;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Consumers;
using Quorate.Raft;

namespace Quorate.Kafka.Door.Figures;

/// <summary>Topics and groups on <c>/metrics</c>, reported only by each shard's leader, so sums are right.</summary>
internal static class StreamMetrics
{
    private const string Lag = "quorate_stream_group_lag";
    private const int MostTopics = 1000; // Whoever has more asks a consumer or the dashboard for the others.

    /// <summary>Adds them to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="keyspaces">Those that this node serves.</param>
    public static void Write(MetricsText page, IEnumerable<KafkaKeyspace> keyspaces)
    {
        ShardFigures[] all = [.. keyspaces.SelectMany(Read)];
        if (all.Length == 0) { return; }
        WriteTopics(
            "quorate_stream_records_total", "counter", "Records appended to a topic since its creation.",
            static topic => topic.Appended);
        WriteTopics(
            "quorate_stream_size_bytes", "gauge", "Size of a topic's records in wire format.",
            static topic => topic.Bytes);
        WriteTopics(
            "quorate_stream_dead_letters", "gauge", "Records in a topic whose name ends with .dead-letters.",
            RecordsOf, suffix: DeadLetterRecords.Suffix);
        page.Begin(
            Lag, "gauge", "Consumer group lag on a topic, in records. For a change topic, it counts revisions.");
        foreach ((string keyspace, StreamFigures figures, (string, string)[] labels) in all)
        {
            (string Group, string Topic, long Lag)[] lags =
            [
                .. from consumers in figures.Groups
                   from topic in consumers.Places.GroupBy(static place => place.Topic)
                   select (consumers.Name, topic.Key, topic.Sum(static place => place.Lag)),
            ];
            if (!page.MayNameDataOf(keyspace) && lags.Length > 0) { lags = [("", "", lags.Max(static l => l.Lag))]; }
            foreach ((string group, string topic, long lag) in lags)
            {
                page.Sample(Lag, lag, [.. labels, ("group", group), ("topic", topic)]);
            }
        }

        // A reader that may not see names gets the sum of all topics.
        void WriteTopics(string name, string type, string help, Func<TopicFigures, long> value, string suffix = "")
        {
            page.Begin(name, type, help);
            foreach ((string keyspace, StreamFigures figures, (string, string)[] labels) in all)
            {
                IEnumerable<TopicFigures> topics = figures.Topics
                    .Where(topic => !topic.IsChanges && topic.Name.EndsWith(suffix, StringComparison.Ordinal));
                IEnumerable<(string, long)> samples = page.MayNameDataOf(keyspace)
                    ? topics.Take(MostTopics).Select(topic => (topic.Name, value(topic)))
                    : [("", topics.Sum(value))];
                foreach ((string topic, long number) in samples)
                {
                    page.Sample(name, number, [.. labels, ("topic", topic)]);
                }
            }
        }
    }

    /// <summary>Counts the dead letters in those shards of a keyspace that this member leads.</summary>
    public static IEnumerable<DeadLetterCount> CountDeadLetters(KafkaKeyspace keyspace) =>
        from led in Read(keyspace)
        let count = led.Figures.Topics
            .Where(topic => !topic.IsChanges && topic.Name.EndsWith(DeadLetterRecords.Suffix, StringComparison.Ordinal))
            .Sum(RecordsOf)
        select new DeadLetterCount(
            led.Keyspace, led.Shard, count, $"streams/{led.Keyspace}?find={DeadLetterRecords.Suffix}");

    private static long RecordsOf(TopicFigures topic) =>
        topic.Partitions.Sum(static partition => partition.Next - partition.Start);

    private static IEnumerable<ShardFigures> Read(KafkaKeyspace keyspace)
    {
        if (!keyspace.Exists || keyspace.Find() is not { } first) { yield break; }
        Keyspace? sharded = keyspace.Sharded;
        foreach (ShardId shard in sharded?.Shards ?? [first])
        {
            if (keyspace.Node.StatusOf(shard)?.Role != Role.Leader) { continue; }
            using IReadView? topics = keyspace.ShardClient.OpenNow(first);
            using IReadView? partitions = keyspace.ShardClient.OpenNow(shard);
            if (topics is null || partitions is null) { continue; }
            StreamFigures figures = shard == first
                ? StreamFigures.Read(keyspace.Node, keyspace.Catalog, topics)
                : StreamFigures.Read(topics, partitions, sharded!.SlotsOf(shard));
            (string, string)[] label =
                sharded is null ? [] : [("shard", shard.Value.ToString(CultureInfo.InvariantCulture))];
            yield return new(keyspace.Name, figures, [("keyspace", keyspace.Name), .. label]) { Shard = shard };
        }
    }

    private sealed record ShardFigures(string Keyspace, StreamFigures Figures, (string, string)[] Labels)
    {
        public ShardId Shard { get; init; }
    }
}
