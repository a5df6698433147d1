using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The operator's confirmation of a recovery plan.</summary>
/// <param name="DeclaredLost">
/// The members that the operator declares permanently lost; see <see cref="RecoveryPlan.DeclaredLost"/>.
/// </param>
public sealed record RecoveryRequest(ImmutableArray<NodeId> DeclaredLost)
{
    /// <summary>
    /// Whether a shard without a surviving replica starts empty. Default: false, so the shard stays lost.
    /// </summary>
    public bool StartsEmpty { get; init; }

    /// <summary>
    /// Whether a takeover by the standby region may proceed despite <see cref="RecoveryPlan.TakeoverRisk"/>. Default:
    /// false.
    /// </summary>
    public bool AllowsPartial { get; init; }

    /// <summary>The feature level of the member that plans. The plan uses no step that needs a higher level.</summary>
    public int Level { get; init; } = FeatureLevel.First;
}

/// <summary>What recovery does with a shard that has lost its quorum.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Keyspace">The name of its keyspace; empty for the cluster group.</param>
public sealed record ShardRecovery(ShardId Shard, string Keyspace)
{
    /// <summary>The member with the most up-to-date replica; none if no replica survives.</summary>
    public NodeId Source { get; init; }

    /// <summary>True if no replica survives. The keyspace can be deleted, or the shard can start empty.</summary>
    public bool IsLost => Source == NodeId.None;

    /// <summary>
    /// The number of the shard's voters. In a takeover by the standby region, non-voting replicas count too.
    /// </summary>
    public int Voters { get; init; }

    /// <summary>The number of the shard's voters that survive with their data.</summary>
    public int SurvivingVoters { get; init; }

    /// <summary>The last index of the most up-to-date replica. Its whole log is kept, except in a takeover.</summary>
    public LogIndex LastIndex { get; init; }

    /// <summary>The commit index of the most up-to-date replica.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>
    /// The timestamp of the most up-to-date replica's newest write; 0 if it has no writes. Later writes may be lost.
    /// </summary>
    public long LastWriteUnixMilliseconds { get; init; }

    /// <summary>
    /// The revision that the most up-to-date replica has applied; 0 if the keyspace has no revisions.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>True if the lost voters were a quorum, and so may have acknowledged writes by themselves.</summary>
    public bool MayLoseWrites { get; init; }
}

/// <summary>
/// The state of a recovery from quorum loss, and its next steps. It is a pure function of the surviving members'
/// recovery reports. The caller collects the reports, makes a plan, sends its orders, and repeats that until the plan
/// is done. The cluster group is the Raft group that stores the cluster's metadata. See Recovery.md.
/// </summary>
public sealed record RecoveryPlan
{
    /// <summary>The members that take part.</summary>
    public ImmutableArray<NodeId> Survivors { get; init; } = [];

    /// <summary>The members that the recovery declares permanently lost.</summary>
    public ImmutableArray<NodeId> DeclaredLost { get; init; } = [];

    /// <summary>The shards without a quorum. The cluster group comes first.</summary>
    public ImmutableArray<ShardRecovery> Shards { get; init; } = [];

    /// <summary>
    /// The sites (full copies of a keyspace's data) that have no surviving replica, but can be rebuilt from other
    /// sites.
    /// </summary>
    public ImmutableArray<ShardRecovery> LostSites { get; init; } = [];

    /// <summary>
    /// True if all survivors are standby members (the non-voting region for disaster recovery). They then become the
    /// full members.
    /// </summary>
    public bool IsTakeover { get; init; }

    /// <summary>True if the takeover leaves no transaction half applied.</summary>
    public bool KeepsTransactions { get; init; }

    /// <summary>
    /// Why a takeover could lose a shard or break transaction atomicity; null if there is no such risk. This property
    /// is set only if the standby members hold different shards.
    /// </summary>
    public string? TakeoverRisk { get; init; }

    /// <summary>The number of shards that need no recovery.</summary>
    public int HealthyShards { get; init; }

    /// <summary>The reason why the recovery must not proceed; null if there is none.</summary>
    public string? RefusalReason { get; init; }

    /// <summary>
    /// The members that would be declared lost, although they are reachable. They block the recovery.
    /// </summary>
    public ImmutableArray<NodeId> StillReachable { get; init; } = [];

    /// <summary>What the recovery waits for; null if the recovery is done or has not been confirmed.</summary>
    public string? WaitingFor { get; init; }

    /// <summary>
    /// The next steps, at most one order for each survivor. A plan that was made without a
    /// <see cref="RecoveryRequest"/> has no orders.
    /// </summary>
    public ImmutableArray<RecoveryOrder> Orders { get; init; } = [];

    /// <summary>True if nothing is left to do.</summary>
    public bool IsDone { get; init; }

    /// <summary>Makes a plan.</summary>
    /// <param name="reports">One recovery report from each member that responds.</param>
    /// <param name="request">
    /// What the operator has confirmed; null for the preview that is shown before the confirmation.
    /// </param>
    public static RecoveryPlan Make(IReadOnlyCollection<RecoveryReport> reports, RecoveryRequest? request = null)
    {
        ArgumentNullException.ThrowIfNull(reports);
        RecoveryReport[] all =
            [.. reports.DistinctBy(static report => report.Member).OrderBy(static report => report.Member)];
        RecoveryReport[] survivors =
            [.. all.Where(report => !all.Any(other => other.DeclaredLost.Contains(report.Member)))];
        if (all.Length == 0) { return new() { RefusalReason = "no member answers" }; }
        if (all.Any(first =>
            all.Any(other => first.DeclaredLost.Contains(other.Member) && other.DeclaredLost.Contains(first.Member)))
            || survivors.Length == 0)
        {
            return new()
            {
                RefusalReason = "these members have given each other up in separate recoveries; stop those of one side",
            };
        }

        return new RecoveryPlanner(survivors, request).Plan();
    }
}
