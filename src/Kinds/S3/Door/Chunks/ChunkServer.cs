using Quorate.Core;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>Answers the requests of other members. A request holds one window at most. Thread-safe.</summary>
internal sealed class ChunkServer(ChunkFiles files, WindowPool windows)
{
    // Writers do not wait for a slow disk, so its backlog needs a limit.
    private const int MaxRequests = 512;

    private int _requests;

    /// <summary>Serves a connection until it ends.</summary>
    public async Task ServeAsync(ChunkConnection connection)
    {
        try
        {
            while (true)
            {
                // The client's deadlines for an idle connection and for the next request pass first.
                connection.CloseAfter(3 * ChunkConnection.RequestTimeout);
                byte[] frame = await connection.ReceiveFrameAsync().ConfigureAwait(false);
                if (ChunkFrames.ReadRequest(frame) is not { } request) { return; }
                try
                {
                    if (Interlocked.Increment(ref _requests) > MaxRequests) { return; }
                    await AnswerAsync(connection, request).ConfigureAwait(false);
                }
                finally
                {
                    Interlocked.Decrement(ref _requests);
                }
            }
        }
        catch (IOException)
        {
            // The client has gone, or will try another replica.
        }
        finally
        {
            connection.Dispose();
        }
    }

    private async ValueTask AnswerAsync(ChunkConnection connection, ChunkRequest request)
    {
        using Window? read = request.Operation == ChunkOperation.Read
            ? await files.ReadAsync(request, windows).ConfigureAwait(false)
            : null;
        ChunkReport report = request.Operation switch
        {
            ChunkOperation.Write => await WriteAsync(connection, request.Volume, request.Header!).ConfigureAwait(false),
            ChunkOperation.Discard => new(await files.UnlinkAsync(request.Volume, request.Id).ConfigureAwait(false)),
            _ => read is null ? default : new(ChunkStatus.Ok, Header: read.Header, Count: read.Bytes.Count),
        };
        byte[] frame = ChunkFrames.Write(report);
        await connection.SendAsync(read is null ? [frame] : [frame, read.Bytes]).ConfigureAwait(false);
    }

    private async ValueTask<ChunkReport> WriteAsync(ChunkConnection connection, ShardId volume, ChunkHeader header)
    {
        using Window window = windows.Rent(header.Length);
        int received = 0;
        ChunkReport report = await files.WriteAsync(volume, header, ReceiveAsync).ConfigureAwait(false);

        // The client reads a refusal only after it has sent everything.
        while (received < header.Length) { await ReceiveAsync().ConfigureAwait(false); }
        return report;

        async ValueTask<List<ArraySegment<byte>>> ReceiveAsync()
        {
            ArraySegment<byte> bytes = window.Bytes[..Math.Min(window.Bytes.Count, header.Length - received)];
            await connection.ReceiveBlocksAsync(header, received, bytes).ConfigureAwait(false);
            received += bytes.Count;
            return [bytes];
        }
    }
}
