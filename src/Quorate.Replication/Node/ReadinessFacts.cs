using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What a starting member waits for, in this order. The last two repeat for each keyspace.</summary>
public enum ReadinessStep
{
    /// <summary>The member catches up and publishes its name and addresses.</summary>
    CatchUp,

    /// <summary>A member that has joined gets its vote.</summary>
    Promotion,

    /// <summary>The member learns the feature levels of the others.</summary>
    Levels,

    /// <summary>The cluster begins its placement map.</summary>
    PlacementMap,

    /// <summary>The members create a keyspace that their configuration names.</summary>
    Creation,

    /// <summary>One shard of a keyspace answers.</summary>
    Shard,

    /// <summary>The member waits for nothing more.</summary>
    Ready,
}

/// <summary>A keyspace that has a port on the member.</summary>
/// <param name="Name">Its name.</param>
/// <param name="CreatedAtLevel">The feature level at which members create it; null if an operator does.</param>
public sealed record ConfiguredKeyspace(string Name, int? CreatedAtLevel);

/// <summary>What a starting member knows at one moment.</summary>
public sealed record ReadinessFacts
{
    /// <summary>The time on a monotonic clock with any origin.</summary>
    public TimeSpan Now { get; init; }

    /// <summary>
    /// True if the read that <see cref="Readiness.Step"/> needs has succeeded: the member has caught up and is
    /// published, the placement map exists, the keyspace is no longer missing, or the shard answers a linearizable read
    /// and advertises the member's address.
    /// </summary>
    public bool IsConfirmed { get; init; }

    /// <summary>True if the disk is too full for writes.</summary>
    public bool IsDiskNearlyFull { get; init; }

    /// <summary>True if the member has no vote in the cluster.</summary>
    public bool IsLearner { get; init; }

    /// <summary>True if it is a standby member, which stays a learner.</summary>
    public bool IsStandby { get; init; }

    /// <summary>The feature level that all members have, as far as this one knows.</summary>
    public int Level { get; init; }

    /// <summary>The level of each other member in the last poll; null for one that did not answer.</summary>
    public ImmutableArray<int?> MemberLevels { get; init; } = [];

    /// <summary>How many polls of the levels have ended.</summary>
    public int LevelPolls { get; init; }

    /// <summary>True if the link to any peer is down.</summary>
    public bool IsAnyPeerDown { get; init; }

    /// <summary>The keyspaces that the member has applied.</summary>
    public KeyspaceList Keyspaces { get; init; } = KeyspaceList.Empty;

    /// <summary>
    /// True if other members hold <see cref="Readiness.Shard"/>, and this one is not assigned a replica.
    /// </summary>
    public bool IsShardRemote { get; init; }

    /// <summary>How many members hold that shard.</summary>
    public int HostingMembers { get; init; }

    /// <summary>How many of them are this member or connected to it.</summary>
    public int ReachableHostingMembers { get; init; }

    /// <summary>The number of the shard's voters according to this member's replica; 0 if it has none.</summary>
    public int Voters { get; init; }

    /// <summary>How many of them are the member itself or connected to it.</summary>
    public int ReachableVoters { get; init; }
}

/// <summary>Why a member has stopped waiting for something.</summary>
public enum ReadinessCause
{
    /// <summary>A member that is needed for it is down.</summary>
    MemberDown,

    /// <summary>It has not happened within the limit.</summary>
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
/// <param name="NotReadyReason">What its health checks report; null if it is ready.</param>
/// <param name="Pause">How long it pauses before it gathers facts again.</param>
/// <param name="Warnings">The waits that this decision has abandoned.</param>
public sealed record ReadinessVerdict(
    string? NotReadyReason, TimeSpan Pause, ImmutableArray<ReadinessWarning> Warnings);
