using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Raft;

/// <summary>A replica's role in its group.</summary>
public enum Role
{
    /// <summary>Follows a leader or waits for a leader to be elected. Learners have this role too.</summary>
    Follower,

    /// <summary>Runs a pre-vote, to learn whether it could win an election (Ongaro's Raft thesis, 9.6).</summary>
    PreCandidate,

    /// <summary>Requests votes.</summary>
    Candidate,

    /// <summary>Has won the election of the current term.</summary>
    Leader,
}

/// <summary>A read that may be served once <paramref name="Index"/> is applied.</summary>
/// <param name="Context">The id passed to <see cref="RaftCore.ReadIndex"/>.</param>
/// <param name="Index">An upper bound on the index of every write acknowledged before the read began.</param>
public readonly record struct ReadState(ulong Context, LogIndex Index);

/// <summary>
/// A batch of work that a replica hands to its host, which is the code that drives <see cref="RaftCore"/> and does its
/// I/O. The spans are valid until the next Ready is taken or this Ready is released.
/// </summary>
/// <remarks>
/// The host may process several Readys concurrently, under these rules. The host may send <see cref="Messages"/>
/// immediately. The host writes <see cref="Snapshot"/>, <see cref="HardState"/> and <see cref="Entries"/> in the order
/// of the Readys. Once this Ready and all earlier Readys are durable, the host sends <see cref="MessagesAfterPersist"/>
/// and calls <see cref="RaftCore.Persisted"/> with <see cref="PersistToken"/>. The host applies <see cref="Committed"/>
/// in order, and then calls <see cref="RaftCore.Applied"/>. Those entries need not be durable locally, because a quorum
/// stores them.
///
/// Within one Ready, the write order is <see cref="Snapshot"/>, <see cref="HardState"/>, <see cref="Entries"/>,
/// <see cref="Committed"/>. A crash may lose a suffix of that order, but the disk must never hold a later part without
/// all earlier parts. The commit index protects against outdated memberships only if the commit index is durable
/// whenever the entries are durable.
/// </remarks>
public readonly ref struct Ready
{
    /// <summary>
    /// The hard state to persist, or null if no write is due. A change of only the commit index is usually persisted
    /// later, together with the next entries.
    /// </summary>
    public HardState? HardState { get; init; }

    /// <summary>
    /// The entries to persist. If the log on disk already has an entry at the first index, these entries replace the
    /// log's suffix from that index on.
    /// </summary>
    public ReadOnlySpan<LogEntry> Entries { get; init; }

    /// <summary>
    /// A received snapshot that replaces the log and the state machine's state, or null. The snapshot's files are
    /// already on disk.
    /// </summary>
    public SnapshotMeta? Snapshot { get; init; }

    /// <summary>
    /// The token to pass to <see cref="RaftCore.Persisted"/>. Tokens increase. The token is 0 if this Ready has nothing
    /// to persist and no messages that wait for a write.
    /// </summary>
    public ulong PersistToken { get; init; }

    /// <summary>The messages to send immediately.</summary>
    public ReadOnlySpan<RaftMessage> Messages { get; init; }

    /// <summary>The messages to send once this Ready and all earlier Readys are durable.</summary>
    public ImmutableArray<RaftMessage> MessagesAfterPersist { get; init; }

    /// <summary>The next entries to apply, without gaps.</summary>
    public ReadOnlySpan<LogEntry> Committed { get; init; }

    /// <summary>The reads whose read index is now known.</summary>
    public ReadOnlySpan<ReadState> Reads { get; init; }

    /// <summary>
    /// The contexts of reads that were dropped because the leader changed or is unknown. The host retries them.
    /// </summary>
    public ReadOnlySpan<ulong> DroppedReads { get; init; }
}

/// <summary>
/// The immediate result of a proposal. Every value but <see cref="Appended"/> is a rejection without any effect.
/// </summary>
public enum ProposeOutcome
{
    /// <summary>
    /// The entry is in the leader's log. The entry may still be lost if the leader changes before the entry is
    /// committed.
    /// </summary>
    Appended,

    /// <summary>This replica is not the leader.</summary>
    NotLeader,

    /// <summary>A leadership transfer or a forced membership change is in progress.</summary>
    Transferring,

    /// <summary>The entry would exceed <see cref="RaftOptions.MaxUncommittedBytes"/>.</summary>
    TooMuchUncommitted,

    /// <summary>
    /// The change is invalid, another change is pending, or the leader has not yet committed an entry in its term.
    /// </summary>
    MembershipRefused,
}
