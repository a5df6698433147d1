using System.Net.Sockets;
using Quorate.Node.Sockets;

namespace Quorate.Node.Peers;

// One TCP connection after its handshake, or during it. Closed once, by whoever notices first.
internal sealed class PeerConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly Timer _deadline;
    private int _isClosed;
    private long _lastHeard = Environment.TickCount64;

    // The deadline is for connecting and the handshake as a whole: a side that sends a byte a second must not extend it.
    public PeerConnection(Socket socket, TimeSpan deadline)
    {
        _socket = socket;
        Remote = "?";
        _deadline = new Timer(static self => ((PeerConnection)self!).Close(), this, deadline, Timeout.InfiniteTimeSpan);
    }

    public Socket Socket => _socket;

    public string Remote { get; private set; }

    public Stream Stream { get; private set; } = Stream.Null;

    public LinkFrameReader Reader { get; private set; } = new(Stream.Null);

    // The run of the process at the other end.
    public ulong Incarnation { get; set; }

    public bool IsClosed => Volatile.Read(ref _isClosed) != 0;

    public bool CanSendWithoutWaiting => Stream is NetworkStream && Platform.HasEpoll;

    // Set once the loop found a malformed frame: whatever else waits from this connection is not looked at.
    public bool IsPoisoned { get; set; }

    // For NodeCore.LoopsFor, on the thread of the reader.
    public long HeardAt { get; set; } = -1;

    public long MillisecondsSilent => Environment.TickCount64 - Volatile.Read(ref _lastHeard);

    // As the kernel measures it for what it sends; null where it does not tell.
    public TimeSpan? RoundTrip
    {
        get
        {
            const int Tcp = 6; // IPPROTO_TCP.
            const int Information = 11; // TCP_INFO: struct tcp_info, whose tcpi_rtt has microseconds.
            const int RoundTripAt = 68;
            if (!Platform.HasEpoll) { return null; }
            Span<byte> info = stackalloc byte[RoundTripAt + sizeof(uint)];
            try
            {
                return _socket.GetRawSocketOption(Tcp, Information, info) == info.Length
                    ? TimeSpan.FromMicroseconds(BitConverter.ToUInt32(info[RoundTripAt..]))
                    : null;
            }
            catch (Exception e) when (PeerErrors.IsConnectionError(e))
            {
                return null; // It is gone.
            }
        }
    }

    public void Open(Stream stream)
    {
        Stream = stream;
        Reader = new LinkFrameReader(stream);
    }

    // For log lines; once connected.
    public void LearnRemote() => Remote = _socket.RemoteEndPoint?.ToString() ?? "?";

    // The handshake is done: from here on silence, not total time, ends the connection.
    public void Establish(TimeSpan idle)
    {
        _deadline.Dispose();
        _socket.ReceiveTimeout = (int)idle.TotalMilliseconds;
        _socket.SendTimeout = (int)idle.TotalMilliseconds;
        LimitUnsentBytes();
        Heard();
    }

    // The kernel would otherwise queue megabytes of bulk, which no system frame can overtake. Bytes in flight do not
    // count, so a long link keeps its throughput.
    private void LimitUnsentBytes()
    {
        const int Tcp = 6; // IPPROTO_TCP.
        const int Unsent = 25; // TCP_NOTSENT_LOWAT.
        if (!Platform.HasEpoll) { return; }
        try { _socket.SetRawSocketOption(Tcp, Unsent, BitConverter.GetBytes(2 * SendQueue.SliceBytes)); }
        catch (SocketException)
        {
            // Some sandboxes lack the option. The link works without it.
        }
    }

    public void Heard() => Volatile.Write(ref _lastHeard, Environment.TickCount64);

    // How many of these bytes a plain socket takes now. It may be none: it is full, TLS, or broken, which a write will tell.
    public int SendWithoutWaiting(ReadOnlySpan<byte> bytes)
    {
        if (!CanSendWithoutWaiting) { return 0; }
        try { return Math.Max(0, SocketCalls.Send(_socket.SafeHandle, bytes, moreFollows: false)); }
        catch (ObjectDisposedException) { return 0; }
    }

    // The other side reads what was sent and then sees the end; reading goes on here.
    public void EndSending()
    {
        try { _socket.Shutdown(SocketShutdown.Send); }
        catch (Exception e) when (PeerErrors.IsConnectionError(e))
        {
            // It is gone already, which is what was wanted.
        }
    }

    // After a handshake: socket and stream are somebody else's from now on. False: its time was up, and it is closed.
    public bool TryGiveAway()
    {
        _deadline.Dispose();
        return Interlocked.Exchange(ref _isClosed, 1) == 0;
    }

    // Wakes a thread that blocks in a read or write of it.
    public void Close()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) != 0) { return; }
        _deadline.Dispose();
        _socket.Dispose();
    }

    public void Dispose() => Close();
}
