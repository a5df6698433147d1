using Quorate.Doors.Metrics;
using Quorate.Doors.Safety;
using Quorate.Node;

namespace Quorate.Rpc.Metrics;

/// <summary>The series of the safety verdict. Every member reports on the whole cluster.</summary>
internal static class SafetyMetrics
{
    private const string Level = "quorate_safety_level";

    /// <summary>How long a page waits for the verdict. After that, it reports that the safety is unknown.</summary>
    public static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);

    public static void Write(MetricsText page, INodeClient node, SafetyVerdict verdict)
    {
        page.One(
            "quorate_cluster_has_leader", "gauge", "1 if this member knows a leader of the cluster's metadata.",
            node.StatusOf(node.ClusterShard) is { Leader.IsNone: false } ? 1 : 0);
        page.One(
            "quorate_safe", "gauge", "1 if all data is known to have its full redundancy.", verdict.IsSafe ? 1 : 0);
        page.One(
            "quorate_fault_tolerance", "gauge", "Members that can fail while all data stays available.",
            verdict.Tolerance);
        page.Begin(Level, "gauge", "The worst finding of a check: 0 none, 1 warning, 2 degraded, 3 critical.");
        foreach (SafetyCheck check in Enum.GetValues<SafetyCheck>())
        {
            page.Sample(Level, (int)verdict.LevelOf(check), ("check", SafetyVerdict.WordOf(check)));
        }
    }
}
