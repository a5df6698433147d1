using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// A state machine that also stores the cluster's metadata: its members and keyspaces. Every node watches that
/// metadata, and creates or deletes its replicas accordingly.
/// </summary>
public interface IClusterMachine
{
    /// <summary>
    /// True if the command requests a membership change. The leader passes such a command to
    /// <see cref="ValidateMemberChange"/> before appending the command to the log.
    /// </summary>
    bool ChangesMembers(ReadOnlySpan<byte> command);

    /// <summary>
    /// True if the command changes state on which <see cref="ValidateMemberChange"/> depends. The leader never
    /// processes such a command concurrently with a membership change.
    /// </summary>
    bool AffectsMemberChanges(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Validates a membership command on the leader. When this method is called, all earlier membership changes are
    /// applied, and no other change is in progress. The returned command and membership steps go into one log entry, so
    /// the machine's member records cannot diverge from the Raft membership.
    /// </summary>
    /// <param name="command">The command as it was proposed.</param>
    /// <param name="members">All members, in order of id.</param>
    /// <param name="newMemberId">An unused id for a new member.</param>
    /// <param name="store">The leader's applied state.</param>
    /// <returns>
    /// Null if the command does not change the membership. The command is then applied like any other command.
    /// </returns>
    MemberVerdict? ValidateMemberChange(ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId newMemberId, IStoreReader store);

    /// <summary>
    /// Returns the command and membership steps that remove a member which the operator has declared lost. The usual
    /// validation is skipped.
    /// </summary>
    MemberVerdict ForceRemove(NodeId member);

    /// <summary>
    /// The current keyspaces, according to which nodes create and delete shards. The property returns a new object
    /// whenever <see cref="IStateMachine.Open"/> or <see cref="IStateMachine.Apply"/> has changed the list.
    /// </summary>
    KeyspaceList Keyspaces { get; }

    /// <summary>
    /// True if the command concerns members or keyspaces. Only the shard that stores the member and keyspace records
    /// accepts such a command.
    /// </summary>
    bool IsClusterCommand(ReadOnlySpan<byte> command);

    /// <summary>
    /// Writes the reply that rejects a cluster command (<see cref="IsClusterCommand"/>) on a shard that does not store
    /// the member and keyspace records.
    /// </summary>
    void RejectClusterCommand(ByteWriter reply);

    /// <summary>
    /// The key range [Lower, Upper) that contains exactly the member and keyspace records. The range is the same for
    /// every machine that stores these records.
    /// </summary>
    (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) ClusterRecords { get; }

    /// <summary>
    /// The desired placement of all replicas. The property returns a new object after each change. While it is null,
    /// every member has a replica of every shard, and each replica's id is the id of its member.
    /// </summary>
    PlacementTable? Placements => null;

    /// <summary>
    /// Applies a change to the placement map. A change that is no longer valid in the current state is ignored.
    /// </summary>
    /// <param name="change">The change.</param>
    /// <param name="at">The index of the log entry that carries the change.</param>
    /// <param name="store">The state.</param>
    void ChangePlacements(PlacementChange change, LogIndex at, IStoreWriter store)
    {
    }
}
