using System.Collections.Immutable;

namespace Quorate.Node.Health;

/// <summary>A reason why a running member is not healthy. Health endpoints, the CLI and metrics report these.</summary>
/// <param name="Check">The name of the check that fails.</param>
/// <param name="Reason">What is wrong. Anonymous clients read it, so it has no paths and no data.</param>
/// <param name="Keyspace">The only keyspace that is affected; null if the whole member is.</param>
public sealed record HealthProblem(string Check, string Reason, string? Keyspace = null)
{
    /// <summary>The check that fails while the disk is too full for writes.</summary>
    public const string DiskSpace = "disk_space";

    /// <summary>The check that fails while an fsync of the log does not return.</summary>
    public const string DiskSync = "disk_sync";

    /// <summary>The check that fails while a background task fails or a loop is stalled.</summary>
    public const string BackgroundTasks = "background_tasks";

    /// <summary>The check that fails while the audit log cannot be written.</summary>
    public const string AuditLog = "audit_log";

    /// <summary>The check that fails for a keyspace that has reached its quota.</summary>
    public const string Quota = "quota";

    /// <summary>
    /// True while the problem has not made a request fail yet. The <c>/health</c> endpoint ignores such a problem, just
    /// as etcd reports a full database only once a write has raised the alarm. Scripts wait for that endpoint after
    /// they restart a member whose disk is full.
    /// </summary>
    public bool IsLatent { get; init; }

    /// <summary>The checks that concern the whole member.</summary>
    public static ImmutableArray<string> MemberChecks { get; } = [DiskSpace, DiskSync, BackgroundTasks, AuditLog];
}
