using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>Cuts one body into chunks. It receives a chunk while the one before it is being stored.</summary>
internal sealed class BodyUpload(
    ChunkServiceOptions options, UploadMemory memory, ChunkWriter writer, BodyId body, CancellationToken stop)
    : IDisposable
{
    // A fast client takes memory in steps of 1 MiB, so its chunks are never shorter than that.
    private const int StepBlocks = 16;

    // One index command lists all chunks of a body, so a slow client gets only this many short ones.
    private const int MaxShortChunks = 8192;

    private static readonly TimeSpan SlowBlockTime = TimeSpan.FromMilliseconds(100);

    private readonly List<ChunkRef> _stored = [];
    private ChunkBuffer _chunk = new(memory);
    private Task<ChunkRef>? _storing;
    private bool _isSlow;

    /// <summary>Stores the body, or drops what it has stored and throws.</summary>
    /// <param name="source">Supplies the bytes.</param>
    /// <param name="length">Their number, or null if the source ends by itself.</param>
    public async ValueTask<StoredBody> RunAsync(BodySource source, long? length)
    {
        try
        {
            for (long left = length ?? long.MaxValue; left > 0;)
            {
                int room = (int)Math.Min(left, options.Limits.ChunkBytes - _chunk.Length);
                int count = await ReceiveBlockAsync(source, room).ConfigureAwait(false);
                left -= count;
                if (_chunk.Length == options.Limits.ChunkBytes) { await CutAsync().ConfigureAwait(false); }
                if (count < Math.Min(room, ChunkHeader.BlockBytes))
                {
                    left = length is null ? 0 : throw new EndOfStreamException("the body is shorter than announced");
                }
            }

            await CutAsync().ConfigureAwait(false);
            await CollectAsync().ConfigureAwait(false);
            return new(body, [.. _stored]);
        }
        catch
        {
            options.Detach(DropAsync());
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _chunk.Dispose();

    private static async Task<int> FillAsync(BodySource source, Memory<byte> block)
    {
        int filled = 0;
        while (filled < block.Length && await source(block[filled..]).ConfigureAwait(false) is > 0 and int count)
        {
            filled += count;
        }

        return filled;
    }

    // The block is outside the budget until the client has filled it.
    private async ValueTask<int> ReceiveBlockAsync(BodySource source, int room)
    {
        stop.ThrowIfCancellationRequested();
        byte[]? block = memory.Pool.Rent(ChunkHeader.BlockBytes);
        Task<int> fill = FillAsync(source, block.AsMemory(0, Math.Min(room, ChunkHeader.BlockBytes)));
        try
        {
            await WatchAsync(fill).ConfigureAwait(false);
            int count = await fill.ConfigureAwait(false);
            if (count == 0) { return 0; }
            if (_chunk.Spare == 0 && count < room) { await ReserveAsync(room).ConfigureAwait(false); }
            _chunk.Append(block, count);
            block = null;
            return count;
        }
        finally
        {
            if (block is not null)
            {
                // The source must have finished with the block, and with its connection.
                await ((Task)fill).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                memory.Pool.Return(block);
            }
        }
    }

    // While a slow client fills a block, the upload gives back the memory that others need.
    private async ValueTask WatchAsync(Task fill)
    {
        _isSlow = false;
        while (!await fill.EndsWithinAsync(SlowBlockTime, options.Scheduler).ConfigureAwait(false))
        {
            _isSlow = _stored.Count < MaxShortChunks;
            if (_isSlow) { _chunk.Trim(); }
            if (memory.IsContended && (_isSlow || _chunk.Segments.Count >= StepBlocks))
            {
                await CutAsync().ConfigureAwait(false);
            }

            if (_chunk.Length == 0) { return; }
        }
    }

    // An upload stores what it holds before it waits, so uploads cannot deadlock.
    private async ValueTask ReserveAsync(int room)
    {
        if (_isSlow) { return; }
        int blocks = Math.Min(StepBlocks, ChunkHeader.BlocksOf(room));
        if (!memory.TryTake(blocks))
        {
            await CutAsync().ConfigureAwait(false);
            await memory.TakeAsync(blocks, writer.Index).ConfigureAwait(false);
        }

        _chunk.Spare = blocks;
    }

    private async ValueTask CutAsync()
    {
        if (_chunk.Length == 0) { return; }
        _chunk.Trim();
        await CollectAsync().ConfigureAwait(false);
        var id = new ChunkId(body, _stored is [.., var last] ? last.Number + 1 : 0);
        (_storing, _chunk) = (writer.StoreAsync(id, _chunk, stop), new(memory));
    }

    private async ValueTask CollectAsync()
    {
        if (_storing is not { } storing) { return; }
        _storing = null;
        _stored.Add(await storing.ConfigureAwait(false));
    }

    private async Task DropAsync()
    {
        try { await CollectAsync().ConfigureAwait(false); }
        catch (Exception e) when (e is BodyStoreException or OperationCanceledException)
        {
            // The writer cleans up after a chunk that it could not store.
        }

        writer.Drop(body, _stored);
    }
}
