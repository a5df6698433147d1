using System.Net.Sockets;
using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Node.Sockets;

/// <summary>Sends parts of files without copying them. It needs <see cref="Platform.HasSendFile"/>.</summary>
internal static class FileSender
{
    /// <summary>
    /// Sends the protocol's header bytes (the frame) and then a part of a file, as far as a non-blocking socket accepts
    /// them. It may wait for the disk. The caller sends the rest as usual, and learns of any error in that way.
    /// </summary>
    /// <returns>The bytes that were sent, including those of the frame. It is 0 if the file is encrypted.</returns>
    public static int SendNow(Socket socket, ReadOnlySpan<byte> frame, IFile file, long offset, int count)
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
