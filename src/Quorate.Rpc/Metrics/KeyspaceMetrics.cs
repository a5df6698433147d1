using Quorate.Core;
using Quorate.Doors.Limits;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Metrics;

/// <summary>What the clients of each keyspace use on this member, its limits, and how much they throttled.</summary>
internal static class KeyspaceMetrics
{
    private static readonly KeyspaceUsage Unused = new();

    /// <summary>The name of a limited resource in metrics and in the console.</summary>
    public static string NameOf(ThrottleReason reason) => reason switch
    {
        ThrottleReason.Connections => "connections",
        ThrottleReason.Requests => "requests",
        _ => "bytes",
    };

    /// <summary>Adds them to a page. There can be thousands of keyspaces, so unused ones are omitted.</summary>
    /// <param name="page">The page.</param>
    /// <param name="node">The member.</param>
    /// <param name="keyspace">The keyspace whose page it is. That of the default keyspace covers all.</param>
    public static void Write(MetricsText page, INodeClient node, string keyspace)
    {
        KeyspaceList list = node.Keyspaces;
        Dictionary<string, KeyspaceUsage> used =
            KeyspaceThrottles.Of(node).All.ToDictionary(static one => one.Name, static one => one.Usage);
        string[] names = keyspace == KeyspaceRules.DefaultName
            ? [.. used.Keys.Union(list.Limits.Keys).Union([keyspace]).Order(StringComparer.Ordinal)]
            : [keyspace];
        string[] limited = [.. names.Where(name => name == keyspace || list.Limits.ContainsKey(name))];

        WriteUsage("connections", "gauge", "Open client connections.", static usage => usage.Connections);
        WriteUsage("requests_total", "counter", "Requests that count for the limit.", static usage => usage.Requests);
        WriteUsage("received_bytes_total", "counter", "Bytes from clients.", static usage => usage.ReceivedBytes);
        WriteUsage("sent_bytes_total", "counter", "Bytes to clients.", static usage => usage.SentBytes);
        WriteByResource(
            "limit", "gauge", "The limit on each member: connections, or requests or bytes per second. 0 means none.",
            (name, reason) => reason switch
            {
                ThrottleReason.Connections => list.LimitsOf(name).Connections,
                ThrottleReason.Requests => list.LimitsOf(name).RequestsPerSecond,
                _ => list.LimitsOf(name).BytesPerSecond,
            });
        WriteByResource(
            "throttled_total", "counter", "Connections that a limit refused, and requests that it delayed or refused.",
            (name, reason) => UsageOf(name).Throttled(reason));
        WriteByResource(
            "throttled_seconds_total", "counter", "The time that requests have waited for a limit.",
            (name, reason) => UsageOf(name).ThrottledTime(reason).TotalSeconds);
        page.Begin("quorate_keyspace_weight", "gauge", "The keyspace's share of a busy member, relative to others.");
        foreach (string name in limited)
        {
            page.Sample("quorate_keyspace_weight", list.LimitsOf(name).Weight, ("keyspace", name));
        }

        KeyspaceUsage UsageOf(string name) => used.GetValueOrDefault(name, Unused);

        void WriteUsage(string suffix, string type, string help, Func<KeyspaceUsage, long> read)
        {
            string metric = $"quorate_keyspace_{suffix}";
            page.Begin(metric, type, help);
            foreach (string name in names) { page.Sample(metric, read(UsageOf(name)), ("keyspace", name)); }
        }

        void WriteByResource(string suffix, string type, string help, Func<string, ThrottleReason, double> read)
        {
            string metric = $"quorate_keyspace_{suffix}";
            page.Begin(metric, type, help);
            foreach (string name in limited)
            {
                foreach (ThrottleReason reason in Enum.GetValues<ThrottleReason>())
                {
                    page.Sample(metric, read(name, reason), ("keyspace", name), ("resource", NameOf(reason)));
                }
            }
        }
    }
}
