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
            for (bool isReused = false; ; isReused = true)
            {
                // The client's deadlines for an idle connection and for the next request pass first.
                connection.CloseAfter(3 * ChunkConnection.RequestTimeout);
                byte[] frame = await connection.ReceiveFrameAsync().ConfigureAwait(false);
                if (ChunkFrames.ReadRequest(frame) is not { } request) { return; }
                try
                {
                    if (Interlocked.Increment(ref _requests) > MaxRequests) { return; }
                    if (isReused && await TrySendFileAsync(connection, request).ConfigureAwait(false)) { continue; }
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

    // Answers a read with unverified blocks, without copying them. Returns false if it has sent nothing.
    // The client verifies each block. If a request fails on a reused connection, the client repeats it on a new one.
    // AnswerAsync serves the first request of each connection, and so finds and reports the damage.
    private async ValueTask<bool> TrySendFileAsync(ChunkConnection connection, ChunkRequest request)
    {
        if (request.Operation != ChunkOperation.Read || !connection.SendsFiles || files.AreEncrypted) { return false; }
        Window? window = null;
        bool hasBegun = false;
        List<ArraySegment<byte>>? rest = null;
        try
        {
            await files.UseAsync(request.Volume, request.Id, Send).ConfigureAwait(false);
            if (!hasBegun) { return false; }
            if (rest is null) { throw new IOException("a chunk file is truncated or unreadable"); }
            if (rest.Count > 0) { await connection.SendAsync(rest).ConfigureAwait(false); }
            return true;
        }
        finally
        {
            window?.Dispose();
        }

        // The window receives only the bytes that the connection does not accept at once.
        void Send(IFile file, ChunkHeader header)
        {
            window = windows.Rent(request.Count);
            int count = Math.Min(window.Bytes.Count, header.Length - request.Offset);
            if (count <= 0) { return; }
            byte[] frame = ChunkFrames.Write(new ChunkReport(ChunkStatus.Ok, Header: header, Count: count));
            long start = header.Bytes + request.Offset;
            hasBegun = true; // A disk error may interrupt the next call after the frame.
            int sent = connection.SendFileNow(frame, file, start, count);
            if (sent == 0)
            {
                hasBegun = false;
                return;
            }

            int done = Math.Max(0, sent - frame.Length);
            ArraySegment<byte> unsent = window.Bytes[done..count];
            if (done == count) { rest = []; }
            else if (file.Read(start + done, unsent) == unsent.Count)
            {
                rest = sent < frame.Length ? [frame[sent..], unsent] : [unsent];
            }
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
