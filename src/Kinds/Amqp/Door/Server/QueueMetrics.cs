using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Raft;

namespace Quorate.Amqp.Door.Server;

/// <summary>The queues on <c>/metrics</c>. Only a keyspace's leader reports them, so sums are right.</summary>
internal static class QueueMetrics
{
    private const string Connections = "quorate_queue_connections";
    private const int MaxNamedQueues = 1000;

    private static readonly (string Name, string Help, Func<QueueCounts, long> Value)[] Gauges =
    [
        ("quorate_queue_messages_ready", "Messages that wait for a consumer.", static one => one.Ready),
        ("quorate_queue_messages_unacknowledged", "Delivered messages without an ack.", static one => one.Taken),
        ("quorate_queue_messages_delayed", "Messages that wait for the end of a delay.", static one => one.Delayed),
        ("quorate_queue_consumers", "AMQP consumers of a queue.", static one => one.Consumers),
    ];

    /// <summary>Adds the metrics of those keyspaces that this member leads to a page.</summary>
    public static void Write(MetricsText page, IEnumerable<QueueKeyspace> keyspaces)
    {
        Figures[] all = [.. keyspaces.Select(one => Read(one, page.MayNameDataOf(one.Name))).OfType<Figures>()];
        if (all.Length == 0) { return; }
        page.Begin(Connections, "gauge", "AMQP connections to a keyspace, on all members.");
        foreach (Figures one in all) { page.Sample(Connections, one.Connections, ("keyspace", one.Keyspace)); }
        foreach ((string name, string help, Func<QueueCounts, long> value) in Gauges)
        {
            page.Begin(name, "gauge", help);
            foreach ((string keyspace, _, (QueueDefinition, QueueCounts)[] named, QueueCounts[] others) in all)
            {
                foreach ((QueueDefinition queue, QueueCounts counts) in named)
                {
                    page.Sample(
                        name, value(counts), ("keyspace", keyspace), ("vhost", queue.VirtualHost),
                        ("queue", queue.Name));
                }

                page.Sample(name, others.Sum(value), ("keyspace", keyspace), ("vhost", ""), ("queue", ""));
            }
        }
    }

    private static Figures? Read(QueueKeyspace keyspace, bool showsNames)
    {
        if (keyspace.Find() is not { } shard || keyspace.Node.StatusOf(shard)?.Role != Role.Leader) { return null; }
        using IReadView? view = keyspace.ReadNow();
        if (view is null) { return null; }
        Dictionary<long, QueueCounts> counts = QueueQueries.AllCounts(view).ToDictionary(static one => one.Id);
        (QueueDefinition Queue, QueueCounts Counts)[] named = !showsNames ? [] :
        [
            .. QueueQueries.VirtualHosts(view).SelectMany(host => QueueQueries.Queues(view, host))
                .OrderByDescending(queue => counts[queue.Id].Ready + counts[queue.Id].Taken).Take(MaxNamedQueues)
                .Select(queue => (queue, counts[queue.Id])),
        ];
        foreach ((QueueDefinition queue, _) in named) { counts.Remove(queue.Id); }
        return new(keyspace.Name, QueueQueries.Connections(view).Count(), named, [.. counts.Values]);
    }

    private sealed record Figures(
        string Keyspace, int Connections, (QueueDefinition, QueueCounts)[] Named, QueueCounts[] Others);
}
