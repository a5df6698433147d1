using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Raft;

namespace Quorate.Amqp.Door.Server;

/// <summary>The queues on <c>/metrics</c>. Only a keyspace's leader reports them, so sums are right.</summary>
internal static class QueueMetrics
{
    private const string Connections = "quorate_queue_connections";
    private const string Delayed = "quorate_queue_messages_delayed";
    private const string Paused = "quorate_queue_routes_paused";
    private const int MaxNames = 1000;

    private static readonly Gauge[] Gauges =
    [
        new("quorate_queue_messages_ready", "Messages that wait for a consumer.", static one => one.Counts.Ready),
        new("quorate_queue_messages_unacknowledged", "Delivered messages without an ack.",
            static one => one.Counts.Taken),
        new(Delayed, "Messages that wait for the end of a delay.", static one => one.Counts.Delayed),
        new("quorate_queue_consumers", "AMQP consumers of a queue.", static one => one.Counts.Consumers),
        new("quorate_queue_dead_letters", "Ready messages that came as dead letters.",
            static one => one.Counts.ReadyDeadLetters),
        new("quorate_queue_dead_letters_pending", "Dead letters that no target has accepted yet.",
            static one => one.Counts.Dying),
        new("quorate_queue_messages_dropped_total", "Rejected, expired or excess messages that reached no other queue.",
            static one => one.Counts.Dropped, Type: "counter"),
        new("quorate_queue_ready_age_seconds", "How long the oldest ready message has waited.",
            static one => one.SecondsSince(one.ReadySince), IsMaximum: true),
        new("quorate_queue_unacknowledged_age_seconds", "How long the oldest delivery has lacked its ack.",
            static one => one.SecondsSince(one.HeldSince), IsMaximum: true),
        new("quorate_queue_publish_rate", "Messages per second that enter a queue.",
            static one => one.Rate(Flow.Published)),
        new("quorate_queue_acknowledge_rate", "Messages per second that are acknowledged.",
            static one => one.Rate(Flow.Acknowledged)),
    ];

    /// <summary>Adds the metrics of those keyspaces that this member leads to a page.</summary>
    public static void Write(MetricsText page, IEnumerable<QueueKeyspace> keyspaces)
    {
        Figures[] all = [.. keyspaces.Select(one => Read(one, page.MayNameDataOf(one.Name))).OfType<Figures>()];
        if (all.Length == 0) { return; }
        page.Begin(Connections, "gauge", "AMQP connections to a keyspace, on all members.");
        foreach (Figures one in all) { page.Sample(Connections, one.Connections, ("keyspace", one.Keyspace)); }
        page.Begin(Paused, "gauge", "Bindings and other routes that carry nothing, because their author lost a right.");
        foreach (Figures one in all) { page.Sample(Paused, one.PausedRoutes, ("keyspace", one.Keyspace)); }
        foreach (Gauge gauge in Gauges)
        {
            page.Begin(gauge.Name, gauge.Type, gauge.Help);
            foreach (Figures one in all) { Write(page, gauge, one); }
        }
    }

    /// <summary>Counts the ready dead letters in all queues of a keyspace.</summary>
    public static long CountDeadLetters(QueueKeyspace keyspace)
    {
        using IReadView? view = keyspace.ReadNow();
        return view is null ? 0 : QueueQueries.AllCounts(view).Sum(static counts => counts.ReadyDeadLetters);
    }

    private static void Write(MetricsText page, Gauge gauge, Figures of)
    {
        (string, string) keyspace = ("keyspace", of.Keyspace);
        foreach ((QueueDefinition queue, Reading reading) in of.Named)
        {
            page.Sample(
                gauge.Name, gauge.Value(reading), keyspace, ("vhost", queue.VirtualHost), ("queue", queue.Name));
        }

        IEnumerable<double> others = of.Others.Select(gauge.Value).DefaultIfEmpty();
        double rest = gauge.IsMaximum ? others.Max() : others.Sum();
        foreach ((ExchangeDefinition? exchange, long count) in gauge.Name == Delayed ? of.Exchanges : [])
        {
            if (exchange is null) { rest += count; }
            else
            {
                page.Sample(
                    Delayed, count, keyspace, ("vhost", exchange.VirtualHost), ("queue", ""),
                    ("exchange", exchange.Name));
            }
        }

        page.Sample(gauge.Name, rest, keyspace, ("vhost", ""), ("queue", ""));
    }

    private static Figures? Read(QueueKeyspace keyspace, bool showsNames)
    {
        if (keyspace.Find() is not { } shard || keyspace.Node.StatusOf(shard)?.Role != Role.Leader) { return null; }
        using IReadView? view = keyspace.ReadNow();
        if (view is null) { return null; }
        (var held, long now) = (new HeldMessages(view), keyspace.Node.AgreedTime.ToUnixTimeMilliseconds());
        Dictionary<long, Reading> readings = QueueQueries.AllCounts(view).ToDictionary(
            static one => one.Id, one => new Reading(one, QueueQueries.ReadySince(view, one), held.Since(one.Id), now));
        (QueueDefinition Queue, Reading Reading)[] named = !showsNames ? [] :
        [
            .. QueueQueries.VirtualHosts(view).SelectMany(host => QueueQueries.Queues(view, host))
                .OrderByDescending(queue => readings[queue.Id].Counts.Total)
                .Take(MaxNames).Select(queue => (queue, readings[queue.Id])),
        ];
        foreach ((QueueDefinition queue, _) in named) { readings.Remove(queue.Id); }
        List<(ExchangeDefinition?, long)> exchanges = [];
        foreach (ExchangeDefinition one in
            QueueQueries.VirtualHosts(view).SelectMany(host => QueueQueries.Exchanges(view, host)))
        {
            if (QueueQueries.Delayed(view, one) is not { } count) { continue; }
            exchanges.Add((showsNames && exchanges.Count < MaxNames ? one : null, count));
        }

        return new(
            keyspace.Name, QueueQueries.Connections(view).Count(), named, [.. readings.Values], exchanges,
            RouteRights.CountPaused(view));
    }

    private sealed record Gauge(
        string Name, string Help, Func<Reading, double> Value, bool IsMaximum = false, string Type = "gauge");

    private sealed record Reading(QueueCounts Counts, long? ReadySince, long? HeldSince, long Now)
    {
        public double SecondsSince(long? time) => Math.Max(0, Now - (time ?? Now)) / 1000.0;

        public double Rate(Flow flow) => Counts.Traffic?.Rate(flow, Now) ?? 0;
    }

    // An exchange is null if the page must not name it.
    private sealed record Figures(
        string Keyspace, int Connections, (QueueDefinition, Reading)[] Named, Reading[] Others,
        List<(ExchangeDefinition?, long)> Exchanges, int PausedRoutes);
}
