using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Metrics;

/// <summary>The series about the backup schedule. Every member reports them from its own replica.</summary>
internal static class BackupMetrics
{
    /// <summary>Adds them to the page. All are 0 while the cluster has no schedule.</summary>
    public static void Write(MetricsText page, INodeClient node)
    {
        // A local read completes at once.
        using IReadView? view = node.ClusterShard == ShardId.Cluster
            ? node.ReadAsync(ShardId.Cluster, ReadLevel.Local).AsTask().GetAwaiter().GetResult().View
            : null;
        ScheduleState state = view is null ? ScheduleState.None : ScheduleBook.Read(view);
        Write(page, state, node.AgreedTime.ToUnixTimeMilliseconds());
    }

    /// <summary>Adds them for a state and a Unix time in milliseconds.</summary>
    public static void Write(MetricsText page, ScheduleState state, long now)
    {
        if (!state.IsSet) { state = ScheduleState.None with { SetAt = now }; }
        page.One(
            "quorate_backup_interval_seconds", "gauge", "The interval of the backup schedule; 0 if there is none.",
            state.Interval / 1e3);

        // A date in the future comes from a wrong clock. Such a backup must not look fresh.
        page.One(
            "quorate_backup_age_seconds", "gauge",
            "Time since the last good scheduled backup began, or since the schedule was set if there is none.",
            Math.Abs(now - (state.LastSuccess?.Time ?? state.SetAt)) / 1e3);
        page.One(
            "quorate_backup_last_success_timestamp_seconds", "gauge",
            "Unix time at which the last good scheduled backup began; 0 if there is none.",
            (state.LastSuccess?.Time ?? 0) / 1e3);
        page.One(
            "quorate_backup_last_success_bytes", "gauge", "The size of the last good scheduled backup.",
            state.LastSuccess?.Bytes ?? 0);
        page.One(
            "quorate_backup_last_failure_timestamp_seconds", "gauge",
            "Unix time at which a scheduled backup last failed; 0 if none has.", (state.LastFailure?.Time ?? 0) / 1e3);
        page.One(
            "quorate_backup_consecutive_failures", "gauge", "Failed attempts since the last good scheduled backup.",
            state.Failures);
        page.One(
            "quorate_backup_last_success_inconsistent", "gauge",
            "1 if the last good scheduled backup is not as of one moment.", state.Inconsistency.Length > 0 ? 1 : 0);
    }
}
