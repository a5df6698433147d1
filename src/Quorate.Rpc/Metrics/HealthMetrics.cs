using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Health;

namespace Quorate.Rpc.Metrics;

/// <summary>The series from which alert rules learn what the health pages report.</summary>
internal static class HealthMetrics
{
    private const string Failing = "quorate_health_check_failing";
    private const string Failures = "quorate_background_task_failures_total";

    /// <summary>Adds them to the metrics page of a keyspace.</summary>
    public static void Write(MetricsText page, INodeClient node, string keyspace, ShardId shard)
    {
        HealthProblem[] problems = node.WithAlarms(keyspace, shard);
        page.Begin(Failing, "gauge", "1 while a health check fails for this member, or for the named keyspace.");
        foreach (string check in HealthProblem.MemberChecks)
        {
            page.Sample(Failing, problems.Any(one => one.Check == check) ? 1 : 0, ("check", check), ("keyspace", ""));
        }

        foreach ((string check, string? name) in problems.Select(static one => (one.Check, one.Keyspace)).Distinct())
        {
            if (name is not null) { page.Sample(Failing, 1, ("check", check), ("keyspace", name)); }
        }

        page.One(
            "quorate_clock_offset_seconds", "gauge",
            "How far this member's wall clock is ahead of the time on which the voting members agree.",
            node.ClockOffset.TotalSeconds);
        page.Begin(Failures, "counter", "Failures of a background task, which was restarted after each.");
        foreach (TaskFailures task in node.Supervisor.Failures)
        {
            page.Sample(Failures, task.Count, ("task", task.Name));
        }
    }
}
