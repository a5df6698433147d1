using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>Sends one range of a body. It reads a window while the one before it is being sent.</summary>
internal sealed class BodyDownload(ChunkServiceOptions options, ChunkClient client, ShardId index, StoredBody body)
{
    // A client that needs longer for a block gets one block at a time, and so holds nothing of the budget.
    private static readonly TimeSpan SlowBlockTime = TimeSpan.FromMilliseconds(50);

    private readonly HashSet<NodeId> _silent = [];
    private ChunkReader? _reader;
    private int _chunk;
    private long _chunkStart;

    /// <inheritdoc cref="IBodyStore.ReadAsync"/>
    public async ValueTask RunAsync(long offset, long length, BodySink sink, CancellationToken stop)
    {
        long end = offset + length;
        int size = client.Windows.MaxBytes;
        Task<Window?>? ahead = null;
        try
        {
            while (offset < end)
            {
                stop.ThrowIfCancellationRequested();
                Task<Window?> read = ahead ?? ReadAsync(offset, end, size);
                ahead = null;
                using Window window = await read.ConfigureAwait(false) ?? throw new BodyStoreException(
                    RequestOutcome.NoLeader, "No available member can supply a part of the object. Try again later.");
                offset += window.Bytes.Count;
                int blocks = ChunkHeader.BlocksOf(window.Bytes.Count);
                if (offset < end && blocks > 1) { ahead = ReadAsync(offset, end, size); }

                long start = options.Scheduler.GetTimestamp();
                await sink(window.Bytes).ConfigureAwait(false);
                size = options.Scheduler.GetElapsedTime(start) > blocks * SlowBlockTime
                    ? ChunkHeader.BlockBytes
                    : Math.Min(client.Windows.MaxBytes, size + (ChunkHeader.BlockBytes / 4));
            }
        }
        finally
        {
            if (ahead is not null) { options.Detach(Window.DiscardAsync(ahead)); }
        }
    }

    // Returns at least one byte of the body, from an offset on.
    private async Task<Window?> ReadAsync(long offset, long end, int size)
    {
        while (offset >= _chunkStart + body.Chunks[_chunk].Length)
        {
            _chunkStart += body.Chunks[_chunk++].Length;
            _reader = null;
        }

        ChunkRef chunk = body.Chunks[_chunk];
        if (_reader is null)
        {
            if (await FindVolumeAsync(chunk.Volume).ConfigureAwait(false) is not { } volume) { return null; }
            _reader = new(options, client, volume, body.Id, chunk) { Silent = _silent };
        }

        (int fragment, int position) = Math.DivRem((int)(offset - _chunkStart), _reader.FragmentLength);
        int skipped = position % ChunkHeader.BlockBytes;
        int left = (int)(Math.Min(end, _chunkStart + chunk.Length) - offset);
        int useful = skipped + Math.Min(left, _reader.FragmentLength - position);
        int count = Math.Min(useful, size - (size % ChunkHeader.BlockBytes));
        Window? window = await _reader.ReadAsync(fragment, position - skipped, count).ConfigureAwait(false);
        window?.Bytes = window.Bytes[skipped..Math.Min(useful, window.Bytes.Count)];
        return window;
    }

    // The index can name a volume before this member has applied its creation.
    private async ValueTask<KeyspaceVolume?> FindVolumeAsync(ShardId shard)
    {
        if (Known() is null || options.Volumes.PlacementsOf(shard) is null)
        {
            (await options.Node.ReadClusterAsync().ConfigureAwait(false)).View?.Dispose();
        }

        return Known();

        KeyspaceVolume? Known() => options.Node.Keyspaces.Find(index)?.VolumeOf(shard);
    }
}
