using Quorate.Doors.Host;
using Quorate.Doors.Metrics;

namespace Quorate.Rpc.Metrics;

/// <summary>What all doors tell alike, and then what each tells alone.</summary>
internal static class DoorMetrics
{
    /// <summary>Adds it to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="doors">All doors of the node.</param>
    /// <param name="keyspace">The only keyspace that the reader may know of; null: all.</param>
    public static void Write(MetricsText page, IReadOnlyList<IFrontDoor> doors, string? keyspace)
    {
        WritePorts(
            "quorate_connections", "gauge",
            "Open client connections, by the keyspace of their port. The label is empty if clients select the "
            + "keyspace.",
            static port => port.Connections);
        WritePorts(
            "quorate_connections_refused_total", "counter",
            "Client connections that were refused because of a limit, by the keyspace of their port.",
            static port => port.Refusals);

        void WritePorts(string name, string type, string help, Func<DoorPort, long> count)
        {
            page.Begin(name, type, help);
            foreach (IFrontDoor door in doors)
            {
                foreach (IGrouping<string?, DoorPort> ports in door.Ports
                    .Where(port => keyspace is null || port.Keyspace == keyspace).GroupBy(static port => port.Keyspace))
                {
                    page.Sample(name, ports.Sum(count), ("door", door.Name), ("keyspace", ports.Key ?? ""));
                }
            }
        }

        (string Door, string Keyspace, CallMeter Meter)[] calls =
        [
            .. from door in doors
               from served in door.Calls
               where keyspace is null || served.Keyspace == keyspace
               from meter in served.Calls
               select (door.Name, served.Keyspace, meter),
        ];
        page.Begin(
            "quorate_requests_total", "counter",
            "Completed requests, by outcome. Combinations that never occurred are omitted.");
        foreach ((string door, string name, CallMeter meter) in calls)
        {
            foreach (CallOutcome outcome in CallMeter.Outcomes)
            {
                if (meter.Count(outcome) is not (> 0 and var count)) { continue; }
                page.Sample("quorate_requests_total", count, ("door", door), ("keyspace", name), ("call", meter.Call), ("outcome", WordOf(outcome)));
            }
        }

        WriteTimes(page, calls);
        foreach (IFrontDoor door in doors) { door.WriteMetrics(page, keyspace); }
    }

    private static void WriteTimes(MetricsText page, (string Door, string Keyspace, CallMeter Meter)[] calls)
    {
        page.Begin("quorate_request_duration_seconds", "histogram", "Request latency.");
        foreach ((string door, string name, CallMeter meter) in calls)
        {
            if (meter.Total == 0) { continue; }
            (long[] counts, double sum) = meter.Times;
            page.Histogram("quorate_request_duration_seconds", CallMeter.Bounds, counts, sum, ("door", door), ("keyspace", name), ("call", meter.Call));
        }
    }

    private static string WordOf(CallOutcome outcome) => outcome switch
    {
        CallOutcome.Ok => "ok",
        CallOutcome.Refused => "refused",
        CallOutcome.Unavailable => "unavailable",
        CallOutcome.Canceled => "canceled",
        _ => "failed",
    };
}
