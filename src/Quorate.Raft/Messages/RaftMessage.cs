using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>The fields that all Raft messages share.</summary>
/// <param name="Shard">The Raft group.</param>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Term">
/// The sender's term. A pre-vote request, and a reply that grants it, carry the term of the planned election.
/// </param>
public readonly record struct MessageHeader(ShardId Shard, ReplicaId From, ReplicaId To, Term Term);

/// <summary>A message between replicas of one shard. The network may lose, duplicate, delay or reorder it.</summary>
/// <param name="Header">The shard, sender, receiver and term.</param>
public abstract record RaftMessage(MessageHeader Header)
{
    /// <summary>True if only the leader of <see cref="MessageHeader.Term"/> sends this type of message.</summary>
    public virtual bool IsFromLeader => false;

    /// <summary>The Raft group.</summary>
    public ShardId Shard => Header.Shard;

    /// <summary>The sender.</summary>
    public ReplicaId From => Header.From;

    /// <summary>The receiver.</summary>
    public ReplicaId To => Header.To;

    /// <summary>See <see cref="MessageHeader.Term"/>.</summary>
    public Term Term => Header.Term;
}

/// <summary>The leader's request that a follower append entries after <paramref name="Previous"/>.</summary>
/// <remarks>Raft paper, figure 2, "AppendEntries RPC".</remarks>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Previous">
/// The entry that precedes the new ones (prevLogIndex and prevLogTerm). The follower rejects the request unless its log
/// contains that entry.
/// </param>
/// <param name="Entries">
/// Consecutive entries in log order. Empty if the leader only probes or sends a new commit index.
/// </param>
/// <param name="Commit">The leader's commit index, which may be beyond the last entry in this message.</param>
public sealed record AppendEntries(
    MessageHeader Header, LogPosition Previous, ImmutableArray<LogEntry> Entries, LogIndex Commit) : RaftMessage(Header)
{
    /// <inheritdoc/>
    public override bool IsFromLeader => true;

    /// <summary>The index up to which the follower's log matches the leader's once it accepts this message.</summary>
    public LogIndex LastIndex => Previous.Index + Entries.Length;
}

/// <summary>
/// A follower's response to <see cref="AppendEntries"/> or <see cref="InstallSnapshot"/>. The response is sent after
/// the follower's pending writes are durable.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Accepted">
/// True if the follower's durable log matches the leader's up to <paramref name="Index"/>.
/// </param>
/// <param name="Index">If accepted, the last matching index. Otherwise the rejected <c>Previous.Index</c>.</param>
/// <param name="Hint">
/// If rejected, the last position at which the logs may match. The hint lets the leader skip whole terms.
/// </param>
public sealed record AppendEntriesReply(MessageHeader Header, bool Accepted, LogIndex Index, LogPosition Hint)
    : RaftMessage(Header);

/// <summary>
/// The leader's periodic message to each follower. The message also confirms leadership for pending reads (Ongaro's
/// Raft thesis, 6.4).
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Commit">The minimum of the leader's commit index and the follower's match index.</param>
/// <param name="ReadRound">
/// The number of the newest batch of reads that awaits confirmation, 0 if there is none, or <see cref="SleepRound"/>.
/// </param>
public sealed record Heartbeat(MessageHeader Header, LogIndex Commit, ulong ReadRound) : RaftMessage(Header)
{
    /// <summary>
    /// A reserved round number that tells the follower of an idle group to sleep, which means to stop its election
    /// timer (see Sleep.md). A follower that cannot sleep, or whose release does not know this number, responds as
    /// usual, which wakes the leader.
    /// </summary>
    public const ulong SleepRound = (1UL << 62) - 1;

    /// <inheritdoc/>
    public override bool IsFromLeader => true;
}

/// <summary>
/// A follower's response to a <see cref="Heartbeat"/>. A follower also sends this message to wake a sleeping leader.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="ReadRound">The <see cref="Heartbeat.ReadRound"/> that the follower confirms, or 0.</param>
public sealed record HeartbeatReply(MessageHeader Header, ulong ReadRound) : RaftMessage(Header);

/// <summary>A candidate's request for a vote (Raft paper, figure 2) or a pre-vote (thesis, 9.6).</summary>
/// <param name="Header">The header, with the term of the election.</param>
/// <param name="Last">The last entry of the candidate's log.</param>
/// <param name="IsPreVote">True for a pre-vote, which changes neither the term nor the vote of the receiver.</param>
/// <param name="IsTransfer">
/// True for a leadership transfer or a forced election. The voter then considers the request even if it has recently
/// heard from a leader.
/// </param>
public sealed record RequestVote(MessageHeader Header, LogPosition Last, bool IsPreVote, bool IsTransfer)
    : RaftMessage(Header);

/// <summary>
/// The response to a <see cref="RequestVote"/>. A vote, unlike a pre-vote, is sent only after the vote is durable.
/// </summary>
/// <param name="Header">
/// The header, with the term of the election if granted, and otherwise the voter's term.
/// <see cref="RaftCore.RejectVoteAfterRemoval"/> uses the candidate's term if the candidate's term is higher.
/// </param>
/// <param name="IsPreVote">True if this responds to a pre-vote.</param>
/// <param name="Granted">True if the vote is granted.</param>
/// <param name="Committed">
/// The last entry that the voter knows to be committed. A candidate that has this entry commits it too. The candidate
/// thus learns of a membership change that its quorum depends on, even if no leader is left to announce the change.
/// </param>
public sealed record RequestVoteReply(MessageHeader Header, bool IsPreVote, bool Granted, LogPosition Committed = default)
    : RaftMessage(Header);

/// <summary>
/// A snapshot from the leader, for a follower that cannot catch up from the log. The host (the code that drives
/// <see cref="RaftCore"/>) transfers the data, and passes this message to <see cref="RaftCore.Step"/> once all of the
/// data is verified and on disk.
/// </summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Snapshot">The position and membership of the snapshot.</param>
public sealed record InstallSnapshot(MessageHeader Header, SnapshotMeta Snapshot) : RaftMessage(Header)
{
    /// <inheritdoc/>
    public override bool IsFromLeader => true;
}

/// <summary>Tells the target of a leadership transfer to start an election immediately (thesis, 3.10).</summary>
/// <param name="Header">The header, with the leader's term.</param>
public sealed record TimeoutNow(MessageHeader Header) : RaftMessage(Header)
{
    /// <summary>True if an operator has chosen the new leader. See <see cref="RaftCore.IsPinned"/>.</summary>
    public bool PinsLeader { get; init; }

    /// <inheritdoc/>
    public override bool IsFromLeader => true;
}

/// <summary>A follower's request that the leader transfer leadership.</summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Transferee">The replica that should become leader.</param>
public sealed record TransferRequest(MessageHeader Header, ReplicaId Transferee) : RaftMessage(Header);

/// <summary>A follower's request for the index at which it may serve a linearizable read (thesis, 6.4).</summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Context">An ID that the follower's host chooses. The reply echoes this ID.</param>
public sealed record ReadIndexRequest(MessageHeader Header, ulong Context) : RaftMessage(Header);

/// <summary>The response to a <see cref="ReadIndexRequest"/>, sent after a quorum has confirmed the leader.</summary>
/// <param name="Header">The header, with the leader's term.</param>
/// <param name="Context">The ID from the request.</param>
/// <param name="Index">The index that the follower must apply before it serves the read.</param>
public sealed record ReadIndexReply(MessageHeader Header, ulong Context, LogIndex Index) : RaftMessage(Header);

/// <summary>
/// Asks a voter for its term and last entry. A restarted replica sends this message to learn which votes and
/// acknowledgements its disk may have lost. This startup check is called the recall (see Recall.md). A replica with
/// corrupt files also sends this message before the replica is rebuilt (see Sparing.md).
/// </summary>
/// <param name="Header">The header, with the sender's term. The receiver does not adopt that term.</param>
/// <param name="RequestId">
/// An ID that is unique to this incarnation of the sender, or to the sender's request to be rebuilt. The reply echoes
/// this ID.
/// </param>
public sealed record Recall(MessageHeader Header, ulong RequestId) : RaftMessage(Header);

/// <summary>
/// The response to a <see cref="Recall"/>. The response is sent after the sender's pending writes are durable, so its
/// contents remain valid even if the sender crashes.
/// </summary>
/// <param name="Header">The header, with the sender's term.</param>
/// <param name="RequestId">The ID from the request.</param>
/// <param name="Last">
/// The sender's last entry, or its vote floor if the floor is more up to date. The vote floor is the log position that
/// the sender requires of candidates because the sender may have acknowledged entries up to that position and then lost
/// them.
/// </param>
/// <param name="Applied">The sender's applied index.</param>
/// <param name="Membership">The membership as of that index.</param>
public sealed record RecallReply(MessageHeader Header, ulong RequestId, LogPosition Last, LogIndex Applied, Membership Membership)
    : RaftMessage(Header);

/// <summary>
/// Replaces an accepting <see cref="AppendEntriesReply"/> while a restarted follower is still checking for lost votes
/// and entries (see <see cref="Recall"/>). The leader continues to replicate, but does not count the follower's entries
/// toward a quorum.
/// </summary>
/// <param name="Header">The header, with the follower's term.</param>
/// <param name="Index">The index up to which the follower's durable log matches the leader's.</param>
public sealed record NonQuorumAck(MessageHeader Header, LogIndex Index) : RaftMessage(Header);

/// <summary>The Raft metadata of a snapshot.</summary>
/// <param name="Position">The last entry that the snapshot includes.</param>
/// <param name="Membership">The membership as of that entry.</param>
public sealed record SnapshotMeta(LogPosition Position, Membership Membership);
