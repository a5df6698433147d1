using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>What one view of the index says about a chunk.</summary>
public enum ChunkFate : byte
{
    /// <summary>No body lists the chunk, but its upload may still be committed.</summary>
    Undecided = 0,

    /// <summary>A body lists the chunk.</summary>
    Listed = 1,

    /// <summary>No body lists the chunk, and none ever will.</summary>
    Garbage = 2,
}

/// <summary>The fate of a chunk, with its length and checksum if it is listed.</summary>
public readonly record struct IndexVerdict(ChunkFate Fate, int Length = 0, uint Crc = 0);

/// <summary>
/// Decides what may be deleted. Each rule rests on facts that stay true once a committed state has them, so a stale
/// view can delay a deletion but cannot cause a wrong one.
/// </summary>
public static class DeletionRules
{
    /// <summary>True for an epoch before the previous one.</summary>
    public static bool IsTooOld(uint epoch, uint current) => (long)epoch + 1 < current;

    /// <summary>Judges a chunk of a volume. The epoch and the body must come from one view of the index.</summary>
    public static IndexVerdict Judge(ShardId volume, ChunkId id, uint indexEpoch, StoredBody? body)
    {
        foreach (ChunkRef chunk in body?.Chunks ?? [])
        {
            if (chunk.Number == id.Number && chunk.Volume == volume)
            {
                return new(ChunkFate.Listed, chunk.Length, chunk.Crc);
            }
        }

        return new(IsTooOld(id.Body.Epoch, indexEpoch) ? ChunkFate.Garbage : ChunkFate.Undecided);
    }

    /// <summary>True if a replica may unlink a file that was written but never added.</summary>
    /// <param name="ledger">One view of the replica's ledger.</param>
    /// <param name="id">The chunk.</param>
    /// <param name="fileEpoch">The epoch in the file's header; null if the header is damaged.</param>
    /// <param name="fate">The index's verdict. It is needed because a recovery can take rows from a ledger.</param>
    public static bool MayUnlinkStray(IStoreReader ledger, ChunkId id, uint? fileEpoch, ChunkFate fate) =>
        fate == ChunkFate.Garbage
        && LedgerQueries.Find(ledger, id) is null
        && (fileEpoch is not { } epoch || IsTooOld(epoch, LedgerQueries.Head(ledger).Epoch));
}
