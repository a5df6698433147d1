using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>The recovered state of one shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="HardState">
/// The last durable hard state, or the default if none was written since the shard was created or removed.
/// </param>
/// <param name="Released">The position up to which the log was compacted.</param>
/// <param name="Entries">All entries after <paramref name="Released"/>, without gaps.</param>
/// <param name="Tombstones">Replicas of this shard that were removed from this node, ordered by id.</param>
public sealed record RecoveredShard(
    ShardId Shard, HardState HardState, LogPosition Released, ImmutableArray<LogEntry> Entries,
    ImmutableArray<ReplicaId> Tombstones);

/// <summary>The state that recovery read from the write-ahead log.</summary>
/// <param name="Shards">The state of each shard, ordered by id.</param>
/// <param name="TornBytes">The known size of the torn writes that recovery dropped; 0 after a clean stop.</param>
public sealed record WalRecovery(ImmutableArray<RecoveredShard> Shards, long TornBytes);
