using Quorate.Core;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Chunks;

/// <summary>What writers need of the ledgers of volumes. Readers need nothing.</summary>
internal interface IChunkLedger
{
    /// <summary>Returns the epoch in this member's replica of a volume, or null if that has no state.</summary>
    ValueTask<uint?> EpochAsync(ShardId volume);

    /// <summary>Adds a chunk. With any outcome but Done and Unknown, it is not added and never will be.</summary>
    ValueTask<RequestOutcome> AddAsync(ShardId volume, ChunkId id, ChunkShape shape, Receipt[] receipts);

    /// <summary>Tries to drop chunks that no index will ever list. The collector finds those that remain.</summary>
    Task DropAsync(ShardId volume, IReadOnlyList<ChunkId> chunks);
}
