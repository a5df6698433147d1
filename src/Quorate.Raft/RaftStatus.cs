using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>The durable state from which a replica starts.</summary>
/// <remarks>
/// No log entry contains the initial membership. The founding replicas of a group receive the membership through
/// <see cref="Founding"/>. A replica that joins later must start from <see cref="Joining"/>, and receives the
/// membership in a snapshot.
/// </remarks>
/// <param name="HardState">The last durable hard state, or the default for a new replica.</param>
/// <param name="Snapshot">
/// The position and membership of the state machine's durable state. The position is zero if the state machine has no
/// durable state.
/// </param>
/// <param name="Entries">
/// The durable entries that directly follow the snapshot, without gaps. The entries must continue the snapshot's log:
/// if the disk still has an entry at the snapshot's index, that entry must have the snapshot's term.
/// </param>
/// <param name="Applied">
/// The last index that is already applied. Entries up to this index are not returned in <see cref="Ready.Committed"/>
/// again. The index is at least the snapshot's index.
/// </param>
public sealed record RaftState(HardState HardState, SnapshotMeta Snapshot, ImmutableArray<LogEntry> Entries, LogIndex Applied)
{
    /// <summary>
    /// An ID that changes at each restart of the replica. With a nonzero ID, the replica first asks the other voters,
    /// if there are any, whether its disk has lost votes or entries (see Recall.md). The ID is 0 for a new replica,
    /// which cannot have voted or acknowledged entries.
    /// </summary>
    public ulong Incarnation { get; init; }

    /// <summary>
    /// The last position of a log that this replica discarded because its files were corrupt, or zero. The replica
    /// votes for no candidate whose log ends before this position (Sparing.md), unless a recovery calls
    /// <see cref="RaftCore.WaiveVoteFloor"/>.
    /// </summary>
    public LogPosition PermanentVoteFloor { get; init; }

    /// <summary>The state of a replica that joins an existing group and waits for a snapshot.</summary>
    public static readonly RaftState Joining = new(default, new SnapshotMeta(LogPosition.Zero, Membership.Empty), [], default);

    /// <summary>Returns the state of a founding replica of a new group.</summary>
    /// <param name="membership">The initial membership, which must be the same on all founding replicas.</param>
    public static RaftState Founding(Membership membership) => new(default, new SnapshotMeta(LogPosition.Zero, membership), [], default);
}

/// <summary>A copy of a replica's Raft state.</summary>
/// <param name="Id">The replica's id.</param>
/// <param name="Role">The current role.</param>
/// <param name="Term">The current term.</param>
/// <param name="Vote">The candidate that the replica voted for in this term, or none.</param>
/// <param name="Leader">The known leader, or none.</param>
/// <param name="Commit">The highest index known to be committed.</param>
/// <param name="Applied">The highest applied index.</param>
/// <param name="FirstIndex">The first index in the log, or the last index plus one if the log is empty.</param>
/// <param name="LastIndex">The last index in the log.</param>
/// <param name="Membership">The membership as of the applied index.</param>
/// <param name="Transferee">On the leader, the target of the leadership transfer in progress, or none.</param>
/// <param name="Followers">On the leader, all other members, sorted by id. Empty on other replicas.</param>
public sealed record RaftStatus(
    ReplicaId Id, Role Role, Term Term, ReplicaId Vote, ReplicaId Leader, LogIndex Commit, LogIndex Applied,
    LogIndex FirstIndex, LogIndex LastIndex, Membership Membership, ReplicaId Transferee, ImmutableArray<FollowerProgress> Followers);

/// <summary>How a leader sends its log to one follower.</summary>
public enum ProgressState
{
    /// <summary>The leader searches for the last matching entry, one message at a time.</summary>
    Probe,

    /// <summary>The leader streams entries, up to the in-flight limits.</summary>
    Replicate,

    /// <summary>A snapshot transfer is in progress, and the leader sends no entries.</summary>
    Snapshot,
}

/// <summary>The leader's replication state for one follower or learner.</summary>
/// <param name="Id">The follower's id.</param>
/// <param name="Match">The last index that the follower is known to store durably.</param>
/// <param name="Next">The index of the next entry to send.</param>
/// <param name="State">The flow control state.</param>
/// <param name="InflightMessages">The number of unacknowledged AppendEntries that carry entries.</param>
/// <param name="Paused">True if a full window, an unanswered probe or a snapshot blocks further entries.</param>
/// <param name="InflightBytes">The total payload size of the unacknowledged messages.</param>
public readonly record struct FollowerProgress(
    ReplicaId Id, LogIndex Match, LogIndex Next, ProgressState State, int InflightMessages, bool Paused, long InflightBytes);
