using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>
/// The voters and learners of a Raft group. While <see cref="Outgoing"/> is not empty, the group is in joint consensus
/// (Raft paper, section 6).
/// </summary>
/// <remarks>
/// Immutable. Each list is sorted and has no duplicates. A replica is never both a voter and a learner.
/// </remarks>
/// <param name="Voters">The voters. In joint consensus, the voters of the incoming configuration.</param>
/// <param name="Outgoing">The voters of the outgoing configuration. Empty outside joint consensus.</param>
/// <param name="Learners">
/// The replicas that receive the log but count toward no quorum (Ongaro's Raft thesis, 4.2.1).
/// </param>
/// <param name="LearnersNext">The outgoing voters that become learners when the group leaves joint consensus.</param>
/// <param name="AutoLeave">
/// True if the leader proposes to leave joint consensus once the leader has applied this membership.
/// </param>
public sealed record Membership(
    ImmutableArray<ReplicaId> Voters,
    ImmutableArray<ReplicaId> Outgoing,
    ImmutableArray<ReplicaId> Learners,
    ImmutableArray<ReplicaId> LearnersNext,
    bool AutoLeave)
{
    /// <summary>The membership without any replica.</summary>
    public static readonly Membership Empty = new([], [], [], [], false);

    /// <summary>Creates a membership of voters only.</summary>
    public static Membership Of(params IEnumerable<ReplicaId> voters) =>
        Empty with { Voters = [.. voters.Distinct().Order()] };

    /// <summary>True in joint consensus.</summary>
    public bool IsJoint => !Outgoing.IsEmpty;

    /// <summary>True if the replica's vote counts, in either configuration.</summary>
    public bool IsVoter(ReplicaId id) => Voters.Contains(id) || Outgoing.Contains(id);

    /// <summary>True if the replica is a learner and votes in neither configuration.</summary>
    public bool IsLearner(ReplicaId id) => Learners.Contains(id) && !IsVoter(id);

    /// <summary>True if the replica belongs to the group in any role.</summary>
    public bool Contains(ReplicaId id) => IsVoter(id) || Learners.Contains(id) || LearnersNext.Contains(id);

    /// <summary>All voters and learners, sorted.</summary>
    public ImmutableArray<ReplicaId> All => Learners.IsEmpty && !IsJoint ? Voters : [.. Voters.Concat(Outgoing).Concat(Learners).Concat(LearnersNext).Distinct().Order()];

    /// <summary>Compares the contents of the lists.</summary>
    public bool Equals(Membership? other) =>
        other is not null && AutoLeave == other.AutoLeave && Voters.SequenceEqual(other.Voters) &&
        Outgoing.SequenceEqual(other.Outgoing) && Learners.SequenceEqual(other.Learners) &&
        LearnersNext.SequenceEqual(other.LearnersNext);

    /// <inheritdoc/>
    public override int GetHashCode() => Voters.Length;
}

/// <summary>One step of a membership change.</summary>
public enum MembershipStep : byte
{
    /// <summary>Adds the replica as a voter, or promotes it if it is a learner.</summary>
    AddVoter = 1,

    /// <summary>Adds the replica as a learner, or demotes it if it is a voter.</summary>
    AddLearner = 2,

    /// <summary>Removes the replica.</summary>
    Remove = 3,
}

/// <summary>
/// Whether a change goes through joint consensus. Adding or removing a single voter does not require joint consensus,
/// because the quorums before and after such a change overlap (thesis, 4.1).
/// </summary>
public enum JointTransition : byte
{
    /// <summary>Uses joint consensus only if several voters change, and leaves it automatically.</summary>
    Auto = 0,

    /// <summary>Always uses joint consensus, and leaves it automatically.</summary>
    Implicit = 1,

    /// <summary>
    /// Always uses joint consensus. The application leaves it by proposing <see cref="MembershipChange.Leave"/>.
    /// </summary>
    Explicit = 2,

    /// <summary>
    /// No joint consensus: the steps name all voters, and every other member becomes a learner. Only
    /// <see cref="RaftCore.ForceMembership"/> appends such a change.
    /// </summary>
    Forced = 3,
}

/// <summary>A membership change, which is the payload of an <see cref="EntryKind.Membership"/> entry.</summary>
/// <param name="Steps">The steps, applied atomically. A change without steps leaves joint consensus.</param>
/// <param name="Transition">Whether the change uses joint consensus.</param>
/// <param name="Context">
/// Data for the application, such as the addresses of new members. Raft does not interpret this data.
/// </param>
public sealed record MembershipChange(
    ImmutableArray<(MembershipStep Step, ReplicaId Replica)> Steps, JointTransition Transition, ReadOnlyMemory<byte> Context)
{
    /// <summary>The change that leaves joint consensus.</summary>
    public static readonly MembershipChange Leave = new([], JointTransition.Auto, default);
}
