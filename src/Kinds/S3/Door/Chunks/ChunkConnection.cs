using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>A link with a deadline. It carries one request at a time.</summary>
internal sealed class ChunkConnection : IDisposable
{
    /// <summary>How long a request may take, and how long a client keeps an idle connection.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(20);

    private readonly IChunkLink _link;
    private readonly ITimer _deadline;
    private readonly CancellationTokenRegistration _stop;
    private readonly byte[] _frame = new byte[ChunkFrames.Bytes];
    private volatile bool _isClosed;

    /// <summary>Takes over a link, and closes it when the member stops.</summary>
    public ChunkConnection(IChunkLink link, DoorScheduler scheduler, CancellationToken stop)
    {
        _link = link;
        _deadline = scheduler.CreateTimer(_ => Dispose(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _stop = stop.Register(Dispose);
    }

    /// <summary>True if this end has closed the connection.</summary>
    public bool IsClosed => _isClosed;

    /// <inheritdoc cref="IChunkLink.SendsFiles"/>
    public bool SendsFiles => _link.SendsFiles;

    /// <summary>Replaces the deadline.</summary>
    public void CloseAfter(TimeSpan time) => _deadline.Change(time, Timeout.InfiniteTimeSpan);

    /// <inheritdoc cref="IChunkLink.SendAsync"/>
    public ValueTask SendAsync(List<ArraySegment<byte>> segments) => _link.SendAsync(segments);

    /// <inheritdoc cref="IChunkLink.SendFileNow"/>
    public int SendFileNow(ReadOnlySpan<byte> frame, IFile file, long offset, int count) =>
        _link.SendFileNow(frame, file, offset, count);

    /// <summary>Receives a frame, which is valid until the next one.</summary>
    public async ValueTask<byte[]> ReceiveFrameAsync()
    {
        await ReceiveAsync(_frame).ConfigureAwait(false);
        return _frame;
    }

    /// <summary>Receives and verifies blocks of a file.</summary>
    public async ValueTask ReceiveBlocksAsync(ChunkHeader header, int offset, Memory<byte> buffer)
    {
        await ReceiveAsync(buffer).ConfigureAwait(false);
        if (header.CountIntact(offset, buffer.Span) < buffer.Length)
        {
            throw new IOException("a block was damaged in transit");
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isClosed = true;
        _stop.Unregister();
        _deadline.Dispose();
        _link.Dispose();
    }

    private async ValueTask ReceiveAsync(Memory<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int count = await _link.ReceiveAsync(buffer).ConfigureAwait(false);
            buffer = count > 0 ? buffer[count..] : throw new EndOfStreamException();
        }
    }
}
