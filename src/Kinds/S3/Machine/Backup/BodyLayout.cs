using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Quorate.StateMachines;

namespace Quorate.S3.Machine.Backup;

/// <summary>Describes the chunks of bodies to backups and restores. The owner of a chunk is its body's id.</summary>
public sealed class BodyLayout : IChunkLayout
{
    /// <summary>Returns the id of a chunk. A malformed owner yields an id that no body has.</summary>
    public static ChunkId IdOf(ExternalChunk chunk)
    {
        var owner = new ByteReader(chunk.Owner.Span);
        return new(BodyId.Read(ref owner), chunk.Number);
    }

    /// <summary>Returns the entry of a chunk in its body's row.</summary>
    public static ChunkRef RefOf(ExternalChunk chunk) => new(chunk.Volume, chunk.Number, chunk.Length, chunk.Crc);

    /// <inheritdoc/>
    public bool MayHaveChunks(ReadOnlySpan<byte> key) => IndexRows.KindOf(key) == RowKind.Body;

    /// <inheritdoc/>
    public ImmutableArray<ExternalChunk> ChunksOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (IndexDump.BodyOf(key, value) is not { } body) { return []; }
        var owner = new ByteWriter(BodyId.Bytes);
        body.Id.Write(owner);
        return ImmutableArray.CreateRange(
            body.Chunks, one => new ExternalChunk(owner.WrittenMemory, one.Volume, one.Number, one.Length, one.Crc));
    }

    /// <inheritdoc/>
    public byte[] Relocate(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, IEnumerable<ExternalChunk> chunks) =>
        IndexDump.ValueOf(IndexDump.BodyOf(key, value)! with { Chunks = [.. chunks.Select(RefOf)] });

    /// <inheritdoc/>
    public bool TryRead(IFileSystem files, string directory, ExternalChunk chunk, Span<byte> bytes)
    {
        string path = ChunkFile.PathOf(directory, IdOf(chunk));
        if (!files.Exists(path)) { return false; }
        using IFile file = files.Open(path, OpenMode.Read);
        return ChunkFile.ReadHeader(file, IdOf(chunk)) is { } header
            && chunk.Matches(bytes[..ChunkFile.ReadBlocks(file, header, offset: 0, bytes)]);
    }

    /// <inheritdoc/>
    /// <remarks>A file that the ledger does not list may be torn, because its upload was never acknowledged.</remarks>
    public IEnumerable<string?> Verify(IFileSystem files, string directory, IStoreReader volume, ReplicaId replica)
    {
        byte[] buffer = new byte[16 * ChunkHeader.BlockBytes];
        foreach (LedgerRow row in LedgerQueries.Rows(volume))
        {
            if (row.Set.FragmentOf(replica) is not { } fragment) { continue; }
            string path = ChunkFile.PathOf(directory, row.Id);
            yield return !files.Exists(path) ? $"{path} is missing"
                : IsIntact(path, row, fragment) ? null
                : $"{path} is damaged";
        }

        bool IsIntact(string path, LedgerRow row, int fragment)
        {
            using IFile file = files.Open(path, OpenMode.Read);
            return ChunkFile.ReadHeader(file, row.Id) is { } header && header.Fragment == fragment
                && row.Shape.Accepts(header) && ChunkFile.IsIntact(file, header, buffer);
        }
    }

    /// <inheritdoc/>
    public void Seed(SeededVolume volume, ExternalChunk chunk, ArraySegment<byte> bytes)
    {
        var header = ChunkHeader.For(IdOf(chunk), fragment: 0, [bytes]);
        using IFile file = volume.Files.Open(ChunkFile.PathOf(volume.Directory, header.Id), OpenMode.Create);
        ChunkFile.WriteHeader(file, header);
        file.Write(header.Bytes, bytes);
        file.Sync();

        ImmutableArray<Holder> holders = [.. volume.Voters.Order().Select(static voter => new Holder(voter, 0))];
        var ledger = new LedgerBook();
        ledger.Open(volume.Store);
        ledger.Put(volume.Store, old: null, new(header.Id, new(chunk.Length, chunk.Crc), holders));
        ledger.Finish(volume.Store);
    }
}
