using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>Reaches the chunk files of any member, including this one. Failures are results. Thread-safe.</summary>
internal sealed class ChunkClient(
    ChunkServiceOptions options, ChunkFiles files, IChunkTransport transport, CancellationToken stop)
{
    // Reads have connections of their own, so they never queue behind writes.
    private readonly ConcurrentDictionary<(NodeId Member, bool Reads), ConnectionPool> _pools = new();

    /// <summary>Supplies the windows that reads return.</summary>
    public WindowPool Windows { get; } = new(options.Memory, options.Memory.Bytes / 6);

    /// <summary>True once the member stops.</summary>
    public bool IsStopping => stop.IsCancellationRequested;

    /// <summary>Stores a chunk or a fragment. The bytes are in use until the task ends.</summary>
    public Task<ChunkReport> WriteAsync(
        NodeId member, ShardId volume, ChunkHeader header, List<ArraySegment<byte>> bytes, CancellationToken cancel)
    {
        if (member == options.Node.Node) { return files.WriteAsync(volume, header, () => new(bytes)); }
        var request = new ChunkRequest(ChunkOperation.Write, volume, header.Id, Header: header);
        return PoolOf(member, reads: false).CallAsync(connection => AskAsync(connection, request, bytes), cancel);
    }

    /// <summary>Deletes a file whose chunk is not in the ledger and never will be.</summary>
    public Task DiscardAsync(NodeId member, ShardId volume, ChunkId id) => member == options.Node.Node
        ? files.UnlinkAsync(volume, id).AsTask()
        : PoolOf(member, reads: false).CallAsync(
            connection => AskAsync(connection, new(ChunkOperation.Discard, volume, id), []), stop);

    /// <summary>Reads at least one verified block of the fragment that a member has, or returns null.</summary>
    public Task<Window?> ReadAsync(NodeId member, ChunkRequest request, bool isRepair) => member == options.Node.Node
        ? files.ReadAsync(request, Windows, reportsDamage: !isRepair)
        : PoolOf(member, reads: true).CallAsync(connection => ReadAsync(connection, request), stop);

    private static async ValueTask<ChunkReport> AskAsync(
        ChunkConnection connection, ChunkRequest request, List<ArraySegment<byte>> bytes)
    {
        await connection.SendAsync([ChunkFrames.Write(request), .. bytes]).ConfigureAwait(false);
        byte[] frame = await connection.ReceiveFrameAsync().ConfigureAwait(false);
        return ChunkFrames.ReadReport(frame) is { } report && report.Count <= request.Count
            && (report.Header is null || report.Header.Id == request.Id)
            ? report
            : throw new IOException("a member sent a malformed report");
    }

    private async ValueTask<Window?> ReadAsync(ChunkConnection connection, ChunkRequest request)
    {
        Window window = Windows.Rent(request.Count);
        try
        {
            request = request with { Count = window.Bytes.Count };
            ChunkReport report = await AskAsync(connection, request, []).ConfigureAwait(false);
            if (report.Count == 0) { return null; }
            window.Bytes = window.Bytes[..report.Count];
            await connection.ReceiveBlocksAsync(report.Header!, request.Offset, window.Bytes).ConfigureAwait(false);
            window.Header = report.Header;
            return window;
        }
        finally
        {
            if (window.Header is null) { window.Dispose(); }
        }
    }

    private ConnectionPool PoolOf(NodeId member, bool reads) =>
        _pools.GetOrAdd((member, reads), key => new(() => ConnectAsync(key.Member), options.Scheduler));

    private async ValueTask<ChunkConnection?> ConnectAsync(NodeId member) =>
        await transport.ConnectAsync(member).ConfigureAwait(false) is { } link
            ? new(link, options.Scheduler, stop)
            : null;
}
