using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>Bytes that a record refers to, and that are stored in a volume. They never change.</summary>
/// <param name="Owner">Identifies the value that the chunk is a part of. No other value ever has this id.</param>
/// <param name="Volume">The volume.</param>
/// <param name="Number">Distinguishes the chunks of one owner.</param>
/// <param name="Length">The length of the bytes.</param>
/// <param name="Crc">The CRC-32C of the bytes.</param>
public readonly record struct ExternalChunk(
    ReadOnlyMemory<byte> Owner, ShardId Volume, uint Number, int Length, uint Crc)
{
    /// <summary>The largest <see cref="Length"/>.</summary>
    public const int MaxLength = 4 * 1024 * 1024;

    /// <summary>The most bytes of a chunk that one frame of a dump, or one message, carries.</summary>
    public const int PieceBytes = 64 * 1024;

    private const int MaxOwnerBytes = 64;

    /// <summary>Reads what <see cref="Encode"/> wrote. Returns null if it is malformed.</summary>
    public static ExternalChunk? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var chunk = new ExternalChunk(
            reader.Raw(reader.ReadCount(MaxOwnerBytes)).ToArray(), new(reader.VarUInt()), reader.U32(),
            reader.ReadCount(MaxLength), reader.U32());
        return reader.AtEnd && chunk.Length > 0 ? chunk : null;
    }

    /// <summary>Writes the description, in fewer than 256 bytes.</summary>
    public byte[] Encode()
    {
        var writer = new ByteWriter(MaxOwnerBytes);
        writer.Bytes(Owner.Span);
        writer.VarUInt(Volume.Value);
        writer.U32(Number);
        writer.VarUInt((ulong)Length);
        writer.U32(Crc);
        return writer.ToArray();
    }

    /// <summary>True if the bytes have this length and checksum.</summary>
    public bool Matches(ReadOnlySpan<byte> bytes) => bytes.Length == Length && Crc32C.Compute(bytes) == Crc;
}

/// <summary>Describes to backups and restores how the records of a kind refer to chunks in its volumes.</summary>
public interface IChunkLayout
{
    /// <summary>False if a record with this key has no chunks, whatever its value is.</summary>
    bool MayHaveChunks(ReadOnlySpan<byte> key);

    /// <summary>Lists the chunks of a well-formed record. No other record lists the same ones.</summary>
    ImmutableArray<ExternalChunk> ChunksOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Returns the value of such a record with other volumes and numbers for its chunks.</summary>
    byte[] Relocate(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IEnumerable<ExternalChunk> chunks);

    /// <summary>Reads a chunk from a stopped replica. Returns false unless that has an intact, whole copy.</summary>
    /// <param name="files">The data directory.</param>
    /// <param name="directory">The folder of the replica's chunks.</param>
    /// <param name="chunk">The chunk.</param>
    /// <param name="bytes">Has the length of the chunk.</param>
    bool TryRead(IFileSystem files, string directory, ExternalChunk chunk, Span<byte> bytes);

    /// <summary>Reads the files that a stopped replica must have. Yields null or the damage for each.</summary>
    /// <param name="files">The data directory.</param>
    /// <param name="directory">The folder of the replica's chunks.</param>
    /// <param name="volume">The replica's state.</param>
    /// <param name="replica">The replica.</param>
    IEnumerable<string?> Verify(IFileSystem files, string directory, IStoreReader volume, ReplicaId replica);

    /// <summary>Adds a chunk to a replica of a new cluster. The caller syncs the folder.</summary>
    /// <param name="volume">The replica. All its voters get the same chunks.</param>
    /// <param name="chunk">The chunk.</param>
    /// <param name="bytes">Its bytes.</param>
    void Seed(SeededVolume volume, ExternalChunk chunk, ArraySegment<byte> bytes);
}

/// <summary>A replica of a volume that an offline restore fills.</summary>
/// <param name="Files">The data directory.</param>
/// <param name="Directory">The folder of its chunks.</param>
/// <param name="Store">Its state.</param>
/// <param name="Voters">The voters of the volume.</param>
public sealed record SeededVolume(
    IFileSystem Files, string Directory, IStoreWriter Store, ImmutableArray<ReplicaId> Voters);
