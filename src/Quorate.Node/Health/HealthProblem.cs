using System.Collections.Immutable;

namespace Quorate.Node.Health;

/// <summary>
/// A reason why a running member is not healthy. Health endpoints, the CLI and metrics report these problems.
/// </summary>
/// <param name="Check">The name of the check that fails.</param>
/// <param name="Reason">
/// A description of the problem. Anonymous clients can read it, so it contains no paths and no user data.
/// </param>
/// <param name="Keyspace">The only keyspace that is affected, or null if the whole member is affected.</param>
public sealed record HealthProblem(string Check, string Reason, string? Keyspace = null)
{
    /// <summary>The check that fails while the disk is too full for writes.</summary>
    public const string DiskSpace = "disk_space";

    /// <summary>The check that fails while an fsync of the log is stalled.</summary>
    public const string DiskSync = "disk_sync";

    /// <summary>The check that fails while a background task is failing or an event loop is stalled.</summary>
    public const string BackgroundTasks = "background_tasks";

    /// <summary>The check that fails while the audit log cannot be written.</summary>
    public const string AuditLog = "audit_log";

    /// <summary>The check that fails for a keyspace that has reached its quota.</summary>
    public const string Quota = "quota";

    /// <summary>
    /// True while the problem has not yet caused any request to fail. The <c>/health</c> endpoint ignores such a
    /// problem, just as etcd reports a full database only once a write has raised the alarm. The reason is that scripts
    /// wait for that endpoint to succeed after they restart a member whose disk is full.
    /// </summary>
    public bool IsLatent { get; init; }

    /// <summary>The checks that concern the whole member.</summary>
    public static ImmutableArray<string> MemberChecks { get; } = [DiskSpace, DiskSync, BackgroundTasks, AuditLog];
}
