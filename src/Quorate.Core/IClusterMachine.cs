using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// A state machine that also stores the cluster's metadata: its members and keyspaces. Every node watches that
/// metadata, and creates or deletes its replicas accordingly.
/// </summary>
public interface IClusterMachine
{
    /// <summary>
    /// True if the command requests a membership change. The leader passes it to <see cref="ValidateMemberChange"/>
    /// before appending it.
    /// </summary>
    bool ChangesMembers(ReadOnlySpan<byte> command);

    /// <summary>
    /// True if the command changes state on which <see cref="ValidateMemberChange"/> depends. The leader then
    /// serializes it with the membership changes.
    /// </summary>
    bool AffectsMemberChanges(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Validates a membership command on the leader. All earlier changes are applied, and no other is in progress. The
    /// returned command and membership steps go into one entry, so the machine's member records cannot diverge from the
    /// Raft membership.
    /// </summary>
    /// <param name="command">The command as it was proposed.</param>
    /// <param name="members">All members, in order of id.</param>
    /// <param name="fresh">An unused id for a new member.</param>
    /// <param name="store">The leader's applied state.</param>
    /// <returns>Null if the machine changes no membership. The command is then applied like any other.</returns>
    MemberVerdict? ValidateMemberChange(ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId fresh, IStoreReader store);

    /// <summary>
    /// Returns the command and membership steps that remove a member which the operator has declared lost. The usual
    /// validation is skipped.
    /// </summary>
    MemberVerdict ForceRemove(NodeId member);

    /// <summary>
    /// The current keyspaces, from which nodes create and delete shards. It is a new object whenever
    /// <see cref="IStateMachine.Open"/> or <see cref="IStateMachine.Apply"/> has changed the list.
    /// </summary>
    KeyspaceList Keyspaces { get; }

    /// <summary>
    /// True if the command concerns members or keyspaces. Only the shard that stores those records accepts it.
    /// </summary>
    bool IsClusterCommand(ReadOnlySpan<byte> command);

    /// <summary>Writes the rejection of such a command on a shard that does not store the records.</summary>
    void RejectClusterCommand(ByteWriter reply);

    /// <summary>
    /// The key range [Lower, Upper) that contains exactly the member and keyspace records. It is the same for every
    /// machine that stores them.
    /// </summary>
    (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) ClusterRecords { get; }

    /// <summary>
    /// The desired placement of all replicas. It is a new object after each change. While it is null, every member has
    /// a replica of every shard, whose id is the member's id.
    /// </summary>
    PlacementTable? Placements => null;

    /// <summary>Applies a change to the placement map. A change that no longer fits the state is ignored.</summary>
    /// <param name="change">The change.</param>
    /// <param name="at">The index of the entry that carries it.</param>
    /// <param name="store">The state.</param>
    void ChangePlacements(PlacementChange change, LogIndex at, IStoreWriter store)
    {
    }
}
