namespace Quorate.Core;

/// <summary>
/// A log index and the term of the entry at that index. The pair identifies one entry across all replicas (Raft paper,
/// 5.3).
/// </summary>
/// <param name="Index">Position in the log.</param>
/// <param name="Term">Term of the entry at that position.</param>
public readonly record struct LogPosition(LogIndex Index, Term Term)
{
    /// <summary>The position before the first entry.</summary>
    public static readonly LogPosition Zero;

    /// <inheritdoc/>
    public override string ToString() => $"{Index}@{Term}";
}

/// <summary>
/// The type of an entry's payload. The numeric values are stored on disk and sent over the network, so they must never
/// change.
/// </summary>
public enum EntryKind : byte
{
    /// <summary>The no-op entry that a new leader appends (Raft paper, section 8).</summary>
    Empty = 0,

    /// <summary>Commands for the state machine, encoded by Quorate.Replication.</summary>
    Command = 1,

    /// <summary>A membership change, in Quorate.Raft's encoding.</summary>
    Membership = 2,
}

/// <summary>One entry of a shard's log.</summary>
/// <param name="Index">The entry's index in the log.</param>
/// <param name="Term">Term of the leader that created it.</param>
/// <param name="Kind">The type of the payload.</param>
/// <param name="Payload">
/// The payload, which is valid only while a log holds the entry. Copy the payload to keep it longer.
/// </param>
public readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The entry's index and term.</summary>
    public LogPosition Position => new(Index, Term);

    /// <inheritdoc/>
    public override string ToString() => $"{Index}@{Term} {Kind} {Payload.Length} B";
}

/// <summary>
/// The state that a replica must persist before it responds (Raft paper, figure 2, "Persistent state").
/// </summary>
/// <param name="Term">Latest term this replica has seen.</param>
/// <param name="Vote">The candidate that the replica voted for in that term, or <see cref="ReplicaId.None"/>.</param>
/// <param name="Commit">
/// The highest index known to be committed. Unlike in the paper, the commit index is persisted. It is written lazily,
/// so it may be out of date after a restart.
/// </param>
public readonly record struct HardState(Term Term, ReplicaId Vote, LogIndex Commit);
