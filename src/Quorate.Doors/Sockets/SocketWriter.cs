using System.IO.Pipelines;
using System.Net.Sockets;
using Quorate.Node.Sockets;

namespace Quorate.Doors.Sockets;

/// <summary>The output of a <see cref="SocketConnection"/>. Its user may bypass the pipe while that is empty.</summary>
internal sealed class SocketWriter(PipeWriter pipe, SafeSocketHandle socket) : PipeWriter
{
    private long _written;
    private long _sent;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => true;

    /// <inheritdoc/>
    public override long UnflushedBytes => pipe.UnflushedBytes;

    /// <summary>True if the socket has not taken all that was written.</summary>
    public bool HasUnsent => Volatile.Read(ref _sent) != Volatile.Read(ref _written);

    /// <summary>The number of bytes that were copied into the pipe.</summary>
    public long CopiedBytes => _written;

    /// <summary>
    /// Sends what the socket accepts at once, unless earlier bytes are waiting, and returns its length. The caller
    /// writes the rest as usual, and learns of any error in that way.
    /// </summary>
    public int SendNow(ReadOnlySpan<byte> bytes)
    {
        if (HasUnsent) { return 0; }
        try { return Math.Max(0, SocketCalls.Send(socket, bytes, moreFollows: false)); }
        catch (ObjectDisposedException) { return 0; }
    }

    /// <summary>Counts bytes that the pipe's reader has passed to the socket.</summary>
    public void NoteSent(long bytes) => Volatile.Write(ref _sent, _sent + bytes);

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        pipe.Advance(bytes);
        _written += bytes;
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => pipe.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => pipe.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        pipe.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        _written += source.Length;
        return pipe.WriteAsync(source, cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush() => pipe.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => pipe.Complete(exception);
}
