using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The steps that a starting member waits for, in this order. <see cref="Creation"/> repeats for each keyspace, and
/// <see cref="Shard"/> for each shard of each keyspace.
/// </summary>
public enum ReadinessStep
{
    /// <summary>The member catches up and publishes its name and addresses.</summary>
    CatchUp,

    /// <summary>A member that has joined as a learner is promoted to a full member.</summary>
    Promotion,

    /// <summary>The member learns the feature levels of the other members.</summary>
    Levels,

    /// <summary>The cluster creates its placement map.</summary>
    PlacementMap,

    /// <summary>The members create a keyspace that their configuration names.</summary>
    Creation,

    /// <summary>One shard of a keyspace answers a read.</summary>
    Shard,

    /// <summary>All steps are complete, and the member is ready.</summary>
    Ready,
}

/// <summary>A keyspace that has a port on the member.</summary>
/// <param name="Name">The keyspace's name.</param>
/// <param name="CreatedAtLevel">
/// The feature level at which the members create the keyspace automatically; null if an operator creates the keyspace.
/// </param>
public sealed record ConfiguredKeyspace(string Name, int? CreatedAtLevel);

/// <summary>What a starting member knows at one moment.</summary>
public sealed record ReadinessFacts
{
    /// <summary>The time on a monotonic clock with any origin.</summary>
    public TimeSpan Now { get; init; }

    /// <summary>
    /// True if the read that <see cref="Readiness.Step"/> needs has succeeded: the member has caught up and has
    /// published its name and addresses, the placement map exists, the keyspace is no longer missing, or the shard
    /// answers a linearizable read and advertises the member's address.
    /// </summary>
    public bool IsConfirmed { get; init; }

    /// <summary>True if the disk is too full for writes.</summary>
    public bool IsDiskNearlyFull { get; init; }

    /// <summary>True if the member has no vote in the cluster.</summary>
    public bool IsLearner { get; init; }

    /// <summary>True if the member is a standby member, which stays a learner.</summary>
    public bool IsStandby { get; init; }

    /// <summary>The feature level that all members support, according to this member.</summary>
    public int Level { get; init; }

    /// <summary>The level of each other member in the last poll; null for a member that did not answer.</summary>
    public ImmutableArray<int?> MemberLevels { get; init; } = [];

    /// <summary>The number of completed polls of the members' feature levels.</summary>
    public int LevelPolls { get; init; }

    /// <summary>True if the link to any peer is down.</summary>
    public bool IsAnyPeerDown { get; init; }

    /// <summary>The keyspaces that the member has applied.</summary>
    public KeyspaceList Keyspaces { get; init; } = KeyspaceList.Empty;

    /// <summary>
    /// True if other members hold <see cref="Readiness.Shard"/>, and this member is not assigned a replica.
    /// </summary>
    public bool IsShardRemote { get; init; }

    /// <summary>The number of members that host that shard.</summary>
    public int HostingMembers { get; init; }

    /// <summary>The number of hosting members that are reachable, including this member.</summary>
    public int ReachableHostingMembers { get; init; }

    /// <summary>
    /// The number of the shard's voters according to this member's replica; 0 if this member has no replica.
    /// </summary>
    public int Voters { get; init; }

    /// <summary>The number of those voters that are reachable, including this member.</summary>
    public int ReachableVoters { get; init; }
}

/// <summary>Why a member has stopped waiting for something.</summary>
public enum ReadinessCause
{
    /// <summary>A member that the step needs is down.</summary>
    MemberDown,

    /// <summary>The step has not completed within the time limit.</summary>
    TimedOut,

    /// <summary>The keyspace cannot be created until all members support its kind.</summary>
    KindUnsupported,
}

/// <summary>Something that was still missing when the member stopped waiting for it.</summary>
/// <param name="Missing">
/// A description of what is missing; for <see cref="ReadinessCause.KindUnsupported"/>, the keyspace's name.
/// </param>
/// <param name="Cause">Why the member does not wait any longer.</param>
public sealed record ReadinessWarning(string Missing, ReadinessCause Cause);

/// <summary>What a member does next.</summary>
/// <param name="NotReadyReason">The reason that the member's health checks report; null if the member is ready.</param>
/// <param name="Pause">How long the member pauses before it gathers facts again.</param>
/// <param name="Warnings">
/// One warning for each step that this decision has skipped because the step could not complete.
/// </param>
public sealed record ReadinessVerdict(
    string? NotReadyReason, TimeSpan Pause, ImmutableArray<ReadinessWarning> Warnings);
