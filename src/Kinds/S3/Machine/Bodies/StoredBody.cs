using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.S3.Machine.Bodies;

/// <summary>Where one chunk of a body is stored.</summary>
/// <param name="Volume">The volume.</param>
/// <param name="Number">The number in its <see cref="ChunkId"/>.</param>
/// <param name="Length">The length of its bytes.</param>
/// <param name="Crc">The checksum of its bytes, which the volume's ledger has too.</param>
public readonly record struct ChunkRef(ShardId Volume, uint Number, int Length, uint Crc);

/// <summary>A body whose bytes are in volumes.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Chunks">Its chunks, in the order of their bytes.</param>
public sealed record StoredBody(BodyId Id, ImmutableArray<ChunkRef> Chunks)
{
    /// <summary>The length of its bytes.</summary>
    public long Length => Chunks.Sum(static chunk => (long)chunk.Length);
}
