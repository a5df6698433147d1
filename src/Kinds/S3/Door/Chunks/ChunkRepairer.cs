using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Chunks;

/// <summary>Restores this member's file of a chunk from the other replicas. Thread-safe.</summary>
internal sealed class ChunkRepairer(
    ChunkServiceOptions options, ChunkClient client, ChunkFiles files, UploadMemory memory)
{
    /// <summary>Fetches or rebuilds a fragment, verifies it, and renames it over this member's file.</summary>
    /// <param name="volume">The volume.</param>
    /// <param name="id">The chunk.</param>
    /// <param name="shape">What the ledger says about the chunk.</param>
    /// <param name="fragment">The fragment; 0 in a replicated volume.</param>
    /// <param name="stop">Ends the repair with a failure.</param>
    public async ValueTask<ChunkReport> RepairAsync(
        ShardId volume, ChunkId id, ChunkShape shape, int fragment, CancellationToken stop)
    {
        KeyspaceVolume? known = options.Node.Keyspaces.Find(volume)?.VolumeOf(volume);
        if (known is null) { return new(ChunkStatus.NoReplica); }
        if (options.Volumes.IsDiskFull) { return new(ChunkStatus.Full); }
        if (shape.Length is <= 0 or > ChunkHeader.MaxLength) { return new(ChunkStatus.Failed); }
        var chunk = new ChunkRef(volume, id.Number, shape.Length, shape.Crc);
        var reader = new ChunkReader(options, client, known, id.Body, chunk) { IsRepair = true };

        // A row that was adopted after a recovery has no checksums of fragments. Only the whole chunk can be verified.
        bool isWhole = shape.FragmentCrcs.IsEmpty;
        int length = isWhole ? shape.Length : reader.FragmentLength;
        await memory.TakeAsync(ChunkHeader.BlocksOf(length)).ConfigureAwait(false);
        using var copy = new ChunkBuffer(memory) { Spare = ChunkHeader.BlocksOf(length) };
        while (copy.Length < length)
        {
            (int data, int offset) = Math.DivRem(copy.Length, reader.FragmentLength);
            int left = Math.Min(length - copy.Length, reader.FragmentLength - offset);
            using Window? read = await reader.ReadAsync(isWhole ? data : fragment, offset, left).ConfigureAwait(false);
            if (read is null || stop.IsCancellationRequested) { return new(ChunkStatus.Failed); }
            copy.AppendCopy(read.Bytes[..Math.Min(left, read.Bytes.Count)]);
        }

        List<ArraySegment<byte>> bytes = copy.Segments;
        var header = ChunkHeader.For(id, fragment, bytes);
        if (header.Crc != (isWhole ? shape.Crc : shape.FragmentCrcs[fragment])) { return new(ChunkStatus.Damaged); }
        if (isWhole && !known.Erasure.IsNone)
        {
            bytes = ReedSolomon.Encode(known.Erasure, bytes, copy.NewBlock)[fragment];
            header = ChunkHeader.For(id, fragment, bytes);
        }

        return await files.WriteAsync(volume, header, () => new(bytes), replaces: true).ConfigureAwait(false);
    }
}
