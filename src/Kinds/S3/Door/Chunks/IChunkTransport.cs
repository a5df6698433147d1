using Quorate.Core;

namespace Quorate.S3.Door.Chunks;

/// <summary>Connects the chunk services of the members. The simulator replaces it.</summary>
internal interface IChunkTransport
{
    /// <summary>Takes the connections that other members open. While it is null, they are refused.</summary>
    Action<IChunkLink>? Taker { set; }

    /// <summary>Connects to a member. Returns null, within seconds, if the member cannot be reached.</summary>
    ValueTask<IChunkLink?> ConnectAsync(NodeId member);
}

/// <summary>
/// One end of a byte stream, with one operation at a time. A broken stream throws <see cref="IOException"/>. Any thread
/// may dispose of it, more than once, which also ends a pending operation.
/// </summary>
internal interface IChunkLink : IDisposable
{
    /// <summary>True if the link can send the bytes of a file without copying them.</summary>
    bool SendsFiles => false;

    /// <summary>
    /// Sends a frame and then a part of a file, as far as the stream accepts them at once. It may wait for the disk.
    /// It needs <see cref="SendsFiles"/>, and an earlier receive.
    /// </summary>
    /// <returns>The bytes that were sent, including those of the frame.</returns>
    int SendFileNow(ReadOnlySpan<byte> frame, IFile file, long offset, int count) => 0;

    /// <summary>Sends all bytes of the segments. The caller may reuse them when the task completes.</summary>
    ValueTask SendAsync(IList<ArraySegment<byte>> segments);

    /// <summary>Receives at least one byte, or returns 0 at the end of the stream.</summary>
    ValueTask<int> ReceiveAsync(Memory<byte> buffer);
}
