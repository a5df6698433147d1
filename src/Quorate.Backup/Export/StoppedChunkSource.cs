using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>Reads chunks from the data directory of a stopped member.</summary>
internal sealed class StoppedChunkSource(IFileSystem files, IChunkLayout layout) : IChunkSource
{
    private readonly byte[] _buffer = new byte[ExternalChunk.MaxLength];

    /// <inheritdoc/>
    public IChunkLayout Layout => layout;

    /// <summary>True if the member has an intact copy of every chunk that the records refer to.</summary>
    public bool HasAll(IDumpRecords records, CancellationToken stop)
    {
        while (records.MoveNext())
        {
            stop.ThrowIfCancellationRequested();
            if (!layout.MayHaveChunks(records.Key)) { continue; }
            if (!layout.ChunksOf(records.Key, records.Value).All(TryRead)) { return false; }
        }

        return true;
    }

    /// <inheritdoc/>
    public Task HoldAsync(CancellationToken stop) => Task.CompletedTask; // A stopped member deletes nothing.

    /// <inheritdoc/>
    public Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop) => TryRead(chunk)
        ? Task.FromResult<ReadOnlyMemory<byte>>(_buffer.AsMemory(0, chunk.Length))
        : throw new CorruptFileException(ChunkDirectory.Of(chunk.Volume), 0, "a chunk is damaged or missing");

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>True if the member has an intact copy of a chunk.</summary>
    public bool TryRead(ExternalChunk chunk) =>
        layout.TryRead(files, ChunkDirectory.Of(chunk.Volume), chunk, _buffer.AsSpan(0, chunk.Length));
}
