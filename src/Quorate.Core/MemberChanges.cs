using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>The status of one member as the leader sees it when it validates a membership change.</summary>
/// <param name="Node">The member.</param>
/// <param name="IsLearner">True if the member receives the log but does not vote.</param>
/// <param name="IsReachable">True if the member is the leader, or has responded within an election timeout.</param>
/// <param name="IsInSync">
/// True if the member is reachable and has at least 90 % of the leader's log, as in etcd. If the member is assigned a
/// replica of <see cref="ShardId.First"/>, that replica must be caught up too.
/// </param>
/// <param name="IsLeader">True if the member is the leader that validates the change.</param>
public readonly record struct MemberHealth(NodeId Node, bool IsLearner, bool IsReachable, bool IsInSync, bool IsLeader);

/// <summary>The type of a membership step.</summary>
public enum MemberStepKind
{
    /// <summary>Adds a voter, or promotes a learner.</summary>
    AddVoter,

    /// <summary>Adds a learner.</summary>
    AddLearner,

    /// <summary>Removes the member.</summary>
    Remove,
}

/// <summary>One step of a membership change.</summary>
public readonly record struct MemberStep(MemberStepKind Kind, NodeId Node);

/// <summary>A state machine's decision on a command that requests a membership change.</summary>
/// <param name="Command">
/// The command to replicate, with the decision added. A rejected command is replicated too, so that every replica
/// applies the rejection.
/// </param>
/// <param name="Steps">The Raft membership change for the same entry. Empty if the command was rejected.</param>
public sealed record MemberVerdict(ReadOnlyMemory<byte> Command, ImmutableArray<MemberStep> Steps);
