using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>The leader's view of one follower's replication progress.</summary>
/// <param name="Node">The member.</param>
/// <param name="Match">The highest index that is known to be replicated on the follower.</param>
/// <param name="Next">The index of the next entry to send.</param>
/// <param name="State">The state of the replication.</param>
/// <param name="InFlightBytes">The bytes that were sent and are not acknowledged yet.</param>
/// <param name="SilenceMilliseconds">
/// The milliseconds since the member's last frame; null if none has arrived since this node started or the connection
/// broke.
/// </param>
public sealed record FollowerDetail(NodeId Node, LogIndex Match, LogIndex Next, ProgressState State, long InFlightBytes, long? SilenceMilliseconds);

/// <summary>An entry without its content.</summary>
/// <param name="Index">The entry's index.</param>
/// <param name="Term">The term in which the entry was proposed.</param>
/// <param name="Bytes">The size of the entry's payload.</param>
public readonly record struct EntryDetail(LogIndex Index, Term Term, int Bytes);

/// <summary>The details of a shard beyond its <see cref="ShardStatus"/>. They are built on demand.</summary>
/// <param name="Followers">On the leader, the progress of the other members; otherwise empty.</param>
/// <param name="Tail">The last entries of the replica's log, oldest first.</param>
public sealed record ShardDetail(ImmutableArray<FollowerDetail> Followers, ImmutableArray<EntryDetail> Tail);
