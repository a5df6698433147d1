using Quorate.Core;
using Quorate.FrontDoors.Metrics;
using Quorate.Raft;

namespace Quorate.Kafka.Door.Figures;

/// <summary>Topics and groups on <c>/metrics</c>, told by the member that leads the keyspace alone: so sums over all members are right.</summary>
internal static class StreamMetrics
{
    private const int MostTopics = 1000; // Whoever has more asks a consumer or the dashboard for the others.

    /// <summary>Adds them to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="keyspaces">Those that this node serves.</param>
    public static void Write(MetricsText page, IEnumerable<KafkaKeyspace> keyspaces)
    {
        (string Name, StreamFigures Figures)[] all = [.. keyspaces.Select(static keyspace => (keyspace.Name, Read(keyspace))).Where(static one => one.Item2 is not null).Select(static one => (one.Name, one.Item2!))];
        if (all.Length == 0) { return; }
        TopicFigures[] Shown(StreamFigures figures) => [.. figures.Topics.Where(static topic => !topic.IsChanges).Take(MostTopics)];
        page.Begin("quorate_stream_records_total", "counter", "Records appended to a topic since its creation.");
        foreach ((string keyspace, StreamFigures figures) in all)
        {
            foreach (TopicFigures topic in Shown(figures)) { page.Sample("quorate_stream_records_total", topic.Appended, ("keyspace", keyspace), ("topic", topic.Name)); }
        }

        page.Begin("quorate_stream_size_bytes", "gauge", "Size of a topic's records in wire format.");
        foreach ((string keyspace, StreamFigures figures) in all)
        {
            foreach (TopicFigures topic in Shown(figures)) { page.Sample("quorate_stream_size_bytes", topic.Bytes, ("keyspace", keyspace), ("topic", topic.Name)); }
        }

        page.Begin(
            "quorate_stream_group_lag", "gauge",
            "Consumer group lag on a topic, in records. For a change topic, it counts revisions.");
        foreach ((string keyspace, StreamFigures figures) in all)
        {
            foreach (GroupFigures group in figures.Groups)
            {
                foreach (IGrouping<string, GroupPlace> topic in group.Places.GroupBy(static place => place.Topic))
                {
                    page.Sample("quorate_stream_group_lag", topic.Sum(static place => place.Lag), ("keyspace", keyspace), ("group", group.Name), ("topic", topic.Key));
                }
            }
        }
    }

    private static StreamFigures? Read(KafkaKeyspace keyspace)
    {
        if (!keyspace.Exists || keyspace.Find() is not { } shard) { return null; }
        using IReadView? view = keyspace.Node.StatusOf(shard)?.Role == Role.Leader ? keyspace.ReadNow() : null;
        return view is null ? null : StreamFigures.Read(keyspace.Node, keyspace.Catalog, view);
    }
}
