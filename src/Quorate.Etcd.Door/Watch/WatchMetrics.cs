using Quorate.Doors.Metrics;

namespace Quorate.Etcd.Door;

/// <summary>The watchers of all etcd keyspaces on a member.</summary>
internal static class WatchMetrics
{
    private const string All = "quorate_etcd_watchers";
    private const string Slow = "quorate_etcd_slow_watchers";

    /// <summary>Adds them to the member's page.</summary>
    public static void Write(MetricsText page, (string Keyspace, (int All, int Synced) Counts)[] keyspaces)
    {
        page.Begin(All, "gauge", "Active watchers.");
        foreach ((string name, (int all, _)) in keyspaces) { page.Sample(All, all, ("keyspace", name)); }
        page.Begin(Slow, "gauge", "Watchers that are behind the current revision.");
        foreach ((string name, (int all, int synced)) in keyspaces)
        {
            page.Sample(Slow, all - synced, ("keyspace", name));
        }
    }
}
