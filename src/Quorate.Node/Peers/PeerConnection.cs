using System.Net.Sockets;
using Quorate.Node.Sockets;

namespace Quorate.Node.Peers;

// One TCP connection to a peer, during or after its handshake. Close is thread-safe and idempotent.
internal sealed class PeerConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly ITimer _deadline;
    private int _isClosed;
    private long _lastReceivedAt = Environment.TickCount64;

    // The deadline covers connecting and the whole handshake, so a peer that sends one byte a second cannot prolong the
    // handshake.
    public PeerConnection(Socket socket, TimeSpan deadline, TimeProvider? time = null)
    {
        _socket = socket;
        Remote = "?";

        // The timer starts only once the field has it, because this thread may stall for longer than the deadline.
        _deadline = (time ?? TimeProvider.System).CreateTimer(
            static self => ((PeerConnection)self!).Close(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _deadline.Change(deadline, Timeout.InfiniteTimeSpan);
    }

    public Socket Socket => _socket;

    public string Remote { get; private set; }

    public Stream Stream { get; private set; } = Stream.Null;

    public LinkFrameReader Reader { get; private set; } = new(Stream.Null);

    // A random ID that the peer's process chooses at each start.
    public ulong Incarnation { get; set; }

    public bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    public bool CanSendWithoutWaiting => Stream is NetworkStream && Platform.HasEpoll;

    // Set once an event loop has found a malformed frame. The connection's remaining frames are then discarded.
    public bool HasMalformedFrame { get; set; }

    // Event loop 0 tracks which peers are alive. Time is divided into liveness periods of half a heartbeat interval,
    // and NodeCore.LoopsFor routes the first received frame of each period to loop 0. This is the number of the last
    // period in which a frame was routed there. Only the connection's reader thread uses this property.
    public long LastLivenessPeriod { get; set; } = -1;

    public long MillisecondsSinceLastReceive => Environment.TickCount64 - Volatile.Read(ref _lastReceivedAt);

    // The kernel's estimate of the round-trip time; null if it is not available.
    public TimeSpan? RoundTrip
    {
        get
        {
            const int Tcp = 6; // IPPROTO_TCP.
            const int TcpInfo = 11; // TCP_INFO: struct tcp_info, whose tcpi_rtt is in microseconds.
            const int RoundTripOffset = 68;
            if (!Platform.HasEpoll) { return null; }
            Span<byte> info = stackalloc byte[RoundTripOffset + sizeof(uint)];
            try
            {
                return _socket.GetRawSocketOption(Tcp, TcpInfo, info) == info.Length
                    ? TimeSpan.FromMicroseconds(BitConverter.ToUInt32(info[RoundTripOffset..]))
                    : null;
            }
            catch (Exception e) when (PeerErrors.IsConnectionError(e))
            {
                return null; // The connection is closed.
            }
        }
    }

    public void Open(Stream stream)
    {
        Stream = stream;
        Reader = new LinkFrameReader(stream);
    }

    // Records the remote address for log messages. The socket must be connected.
    public void RecordRemoteAddress() => Remote = _socket.RemoteEndPoint?.ToString() ?? "?";

    // Ends the handshake, and replaces its deadline with an idle timeout.
    public void CompleteHandshake(TimeSpan idleTimeout)
    {
        _deadline.Dispose();
        _socket.ReceiveTimeout = (int)idleTimeout.TotalMilliseconds;
        _socket.SendTimeout = (int)idleTimeout.TotalMilliseconds;
        LimitUnsentBytes();
        MarkReceived();
    }

    // Limits the unsent bytes in the kernel's socket buffer. The kernel would otherwise queue megabytes of bulk data
    // ahead of high-priority frames. Bytes in flight do not count toward the limit, so a high-latency link keeps its
    // throughput.
    private void LimitUnsentBytes()
    {
        const int Tcp = 6; // IPPROTO_TCP.
        const int NotSentLowWater = 25; // TCP_NOTSENT_LOWAT.
        if (!Platform.HasEpoll) { return; }
        try { _socket.SetRawSocketOption(Tcp, NotSentLowWater, BitConverter.GetBytes(2 * SendQueue.BatchBytes)); }
        catch (SocketException)
        {
            // Some sandboxes do not support this socket option. The link works without the option.
        }
    }

    public void MarkReceived() => Volatile.Write(ref _lastReceivedAt, Environment.TickCount64);

    // Sends as many bytes as the socket accepts without blocking, and returns their number. Returns 0 if the socket's
    // buffer is full, the connection is broken, or CanSendWithoutWaiting is false. A later blocking write reports any
    // error.
    public int SendWithoutWaiting(ReadOnlySpan<byte> bytes)
    {
        if (!CanSendWithoutWaiting) { return 0; }
        try { return Math.Max(0, SocketCalls.Send(_socket.SafeHandle, bytes, moreFollows: false)); }
        catch (ObjectDisposedException) { return 0; }
    }

    // Half-closes the connection. The peer reads what was sent and then the end of the stream, and this side can still
    // read.
    public void ShutdownSend()
    {
        try { _socket.Shutdown(SocketShutdown.Send); }
        catch (Exception e) when (PeerErrors.IsConnectionError(e))
        {
            // The connection has already ended.
        }
    }

    // Passes ownership of the socket and the stream to the caller, after the handshake. Returns false if the connection
    // is already closed, for example because its deadline has passed.
    public bool TryReleaseOwnership()
    {
        _deadline.Dispose();
        return Interlocked.Exchange(ref _isClosed, 1) == 0;
    }

    // Closes the socket, which also wakes any thread that is blocked in a read or write.
    public void Close()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) != 0) { return; }
        _deadline.Dispose();
        _socket.Dispose();
    }

    public void Dispose() => Close();
}
