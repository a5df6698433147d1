using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Node.Sockets;

/// <summary>
/// Sends ranges of files without copying them through user space. Requires <see cref="Platform.HasSendFile"/>.
/// </summary>
internal static class FileSender
{
    /// <summary>
    /// Sends a protocol header (<paramref name="frame"/>) and then a range of a file, as far as the non-blocking socket
    /// accepts the bytes. The call may block on the disk. The caller sends the remaining bytes with an ordinary write,
    /// which also reports any error.
    /// </summary>
    /// <returns>The number of bytes sent, including the header; 0 if the file is encrypted.</returns>
    public static int SendWithoutWaiting(Socket socket, ReadOnlySpan<byte> frame, IFile file, long offset, int count)
    {
        if (file is not RealFile plain) { return 0; }
        try
        {
            int sent = Math.Max(0, SocketCalls.Send(socket.SafeHandle, frame, moreFollows: true));
            return sent < frame.Length ? sent : sent + plain.SendTo(socket.SafeHandle, offset, count);
        }
        catch (ObjectDisposedException)
        {
            return 0; // The socket is closed, so nothing can follow.
        }
    }
}
