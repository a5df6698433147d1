using System.Net.Sockets;

namespace Quorate.Doors.Sockets;

/// <summary>
/// Closes a socket whose client may still be sending. The kernel answers input for a closed socket with a reset, and
/// the client then loses the last reply, which often says why the connection ends (RFC 9112, section 9.6).
/// </summary>
internal static class LingeringClose
{
    private const int MaxSockets = 64; // They are outside the limits on connections.
    private const int MaxBytes = 32 * 1024 * 1024;

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(3);
    private static readonly byte[] Discarded = new byte[64 * 1024]; // It is never read, so all sockets share it.

    private static int _sockets;

    /// <summary>Discards input until the client closes or a limit is reached, and disposes of the socket.</summary>
    /// <param name="socket">A socket that has shut down its output.</param>
    public static async Task RunAsync(Socket socket)
    {
        try
        {
            if (Interlocked.Increment(ref _sockets) > MaxSockets) { return; }
            using var timeout = new CancellationTokenSource(MaxTime);
            for (int left = MaxBytes; left > 0;)
            {
                int received = await socket.ReceiveAsync(Discarded.AsMemory(), timeout.Token).ConfigureAwait(false);
                if (received == 0) { return; }
                left -= received;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The client has had its time, or is gone.
        }
        finally
        {
            Interlocked.Decrement(ref _sockets);
            socket.Dispose();
        }
    }
}
