using Quorate.Core;

namespace Quorate.Node.Peers;

// Counts of one link; a copy.
internal readonly record struct PeerLinkCounts(
    bool IsConnected, long QueuedBytes, long SentBytes, long SentFrames, long ReceivedBytes, long ReceivedFrames,
    long DroppedFrames, long Connects);

/*
 * The one link to one peer: at most one connection, the queue of frames for it, and the thread that writes them. Whoever
 * established a connection (the dialer's or the acceptor's thread) attaches it and then reads it.
 *
 * The frames of each lane (SendQueue) go out in order and without gaps while a connection lasts. Without a connection
 * they are dropped: Raft repeats what matters, and a queue of stale frames would only delay it.
 */
internal sealed class PeerLink
{
    // The sender writes a frame up to this size itself, because its checksum and its copy cost less than a wake-up.
    private const int DirectBytes = 32 * 1024;
    private const int LittleBytes = 4096;

    private readonly object _gate = new();
    private readonly object _receiveGate = new();
    private readonly PeerOptions _options;
    private readonly IPeerReceiver _receiver;
    private readonly Action<PeerLink, PeerConnection, string?> _changed;
    private readonly Action<NodeId> _endCalls;
    private readonly Thread _writer;
    private readonly SendQueue _queue;
    private PeerConnection? _connection;
    private bool _writerWaits;
    private bool _toldLoss;
    private bool _isClosing;
    private bool _isAborted;
    private bool _readerWaits;
    private long _waitingReceiveBytes;
    private long _sentBytes;
    private long _sentFrames;
    private long _directFrames;
    private long _receivedBytes;
    private long _receivedFrames;
    private long _droppedFrames;
    private long _connects;

    public PeerLink(
        PeerAddress address, PeerOptions options, IPeerReceiver receiver,
        Action<PeerLink, PeerConnection, string?> changed, Action<NodeId> endCalls)
    {
        Peer = address.Node;
        Address = address;
        _options = options;
        _receiver = receiver;
        _changed = changed;
        _endCalls = endCalls;
        _queue = new(options.SendQueueBytes);
        _writer = new Thread(WriteFrames, maxStackSize: 512 * 1024) { IsBackground = true, Name = $"quorate-send-{Peer.Value:x}" };
        _writer.Start();
    }

    public NodeId Peer { get; }

    // May change while the node runs; the next attempt to connect uses it.
    public PeerAddress Address { get; set; }

    public PeerLinkCounts Counts
    {
        get
        {
            lock (_gate)
            {
                return new PeerLinkCounts(
                    IsConnected: _connection is not null, QueuedBytes: _queue.Bytes,
                    SentBytes: Volatile.Read(ref _sentBytes), SentFrames: _sentFrames,
                    ReceivedBytes: Volatile.Read(ref _receivedBytes), ReceivedFrames: Volatile.Read(ref _receivedFrames),
                    DroppedFrames: _droppedFrames, Connects: _connects);
            }
        }
    }

    // The sent frames that did not wake the send thread.
    public long DirectFrames
    {
        get { lock (_gate) { return _directFrames; } }
    }

    // Of the connection that stands; null without one.
    public TimeSpan? RoundTrip
    {
        get { lock (_gate) { return _connection?.RoundTrip; } }
    }

    // Takes a copy of the frame, or drops it. Never waits for the network. Any thread, several at once.
    public void Send(ReadOnlySpan<byte> frame, bool isSystem)
    {
        Invariant.Holds(frame.Length <= _options.MaxFrameBytes, $"a frame of {frame.Length} bytes for {Peer}");
        lock (_gate)
        {
            bool isNext = _writerWaits && !_queue.HasFrames;
            if (_connection is not null && !_isClosing && _queue.TryAdd(LinkFrameKind.Node, frame, isSystem))
            {
                _sentFrames++;
                if (isNext && frame.Length <= DirectBytes && SendAtOnce(_connection)) { return; }
                if (_writerWaits) { Monitor.PulseAll(_gate); }
                return;
            }

            _droppedFrames++;

            // A full bulk lane is no reason to doubt the peer in every shard. Raft finds the gap, and repeats the rest.
            if (_toldLoss || (_connection is not null && !_isClosing && !isSystem)) { return; }
            _toldLoss = true; // Told once for each run of losses, not for each frame.
        }

        _receiver.Disconnected(Peer);
    }

    // Makes a connection the current one, or says why not.
    public PeerRefusal? Attach(PeerConnection connection)
    {
        PeerConnection? replaced;
        lock (_gate)
        {
            if (_isClosing) { return PeerRefusal.UnknownNode; }

            // Two processes with one id would take the link from each other for ever. A connection that was heard of lately
            // belongs to a living process, so another process that claims the id is the impostor, or comes too early: a
            // restarted node is let in by its next attempt, since its predecessor's connection stays silent.
            replaced = _connection;
            if (replaced is not null && replaced.Incarnation != connection.Incarnation &&
                replaced.MillisecondsSilent < 2 * _options.PingInterval.TotalMilliseconds)
            {
                return PeerRefusal.DuplicateNode;
            }

            _connection = connection;
            _queue.Drop();
            _toldLoss = false;
            _connects++;
            Monitor.PulseAll(_gate);
        }

        if (replaced is not null)
        {
            replaced.Close();
            _receiver.Disconnected(Peer);
        }

        _changed(this, connection, null);
        return null;
    }

    // Ends a connection; does nothing if another one has taken its place.
    public void Detach(PeerConnection connection, string reason)
    {
        bool isCurrent;
        lock (_gate)
        {
            isCurrent = _connection == connection;
            if (isCurrent)
            {
                _connection = null;
                _queue.Drop();
                _toldLoss = false;
                Monitor.PulseAll(_gate);
            }
        }

        // Closed only now: it wakes the reader, whose reason must not come before this one.
        connection.Close();
        if (!isCurrent) { return; }
        _receiver.Disconnected(Peer);
        _changed(this, connection, reason);
    }

    // Reads an attached connection until it ends. Returns why it ended.
    public string ReadFrames(PeerConnection connection)
    {
        string reason = "closed by the peer";
        try
        {
            LinkFrameReader reader = connection.Reader;
            while (reader.TryRead(_options.MaxFrameBytes, out LinkFrameKind kind, out ReadOnlyMemory<byte> payload))
            {
                connection.Heard();
                Interlocked.Add(ref _receivedBytes, payload.Length + LinkFrame.HeaderBytes);
                switch (kind)
                {
                    case LinkFrameKind.Node:
                        Interlocked.Increment(ref _receivedFrames);
                        Admit(payload.Length);
                        _receiver.Received(this, connection, payload);
                        break;
                    case LinkFrameKind.Ping: break;
                    case LinkFrameKind.Refusal: throw PeerHandshake.ReadRefusal(payload.Span);
                    default: throw new PeerProtocolException($"received a {kind} frame after the handshake");
                }
            }
        }
        catch (Exception e) when (PeerErrors.IsConnectionError(e))
        {
            reason = connection.IsClosed ? "closed here" : PeerErrors.Describe(e);
        }

        Detach(connection, reason);
        return reason;
    }

    // The loop has dealt with a frame: the reader may go on.
    public void Release(int bytes)
    {
        lock (_receiveGate)
        {
            _waitingReceiveBytes -= bytes;
            if (_readerWaits) { Monitor.PulseAll(_receiveGate); }
        }
    }

    // First step of a stop: what is queued is still written, then the other side sees the end of the stream.
    public void BeginClose()
    {
        lock (_gate)
        {
            _isClosing = true;
            Monitor.PulseAll(_gate);
        }
    }

    // Ends the connection now.
    public void Abort()
    {
        BeginClose();
        PeerConnection? connection;
        lock (_gate) { connection = _connection; }
        lock (_receiveGate)
        {
            _isAborted = true;
            Monitor.PulseAll(_receiveGate);
        }

        if (connection is not null) { Detach(connection, "closed here"); }
    }

    // Sleeps between two attempts to connect; false if the link is closing.
    public bool PauseBeforeDial(TimeSpan pause)
    {
        long until = Environment.TickCount64 + (long)pause.TotalMilliseconds;
        lock (_gate)
        {
            while (!_isClosing && until - Environment.TickCount64 is > 0 and long left) { Monitor.Wait(_gate, (int)left); }
            return !_isClosing;
        }
    }

    public bool IsClosing
    {
        get { lock (_gate) { return _isClosing; } }
    }

    public bool Join(TimeSpan timeout) => _writer.Join(timeout);

    // A peer that sends faster than the loop works is slowed down by TCP, at its own end.
    private void Admit(int bytes)
    {
        // Little frames, such as heartbeats, votes and acknowledgements, have a reserve that bulk cannot fill.
        long limit = _options.ReceiveQueueBytes + (bytes <= LittleBytes ? _options.ReceiveQueueBytes / 16L : 0);
        lock (_receiveGate)
        {
            // One frame is always let in, however large.
            while (!_isAborted && _waitingReceiveBytes > 0 && _waitingReceiveBytes + bytes > limit)
            {
                _readerWaits = true;
                Monitor.Wait(_receiveGate);
                _readerWaits = false;
            }

            _waitingReceiveBytes += bytes;
        }
    }

    // Under the lock: nothing is before this frame, and the writer sleeps. False: the writer must send the rest of it, and will meet
    // the error if there was one.
    private bool SendAtOnce(PeerConnection connection)
    {
        if (!connection.CanSendWithoutWaiting) { return false; }
        ReadOnlySpan<byte> frame = _queue.SealOnlyFrame();
        if (!_queue.NoteSent(connection.SendWithoutWaiting(frame))) { return false; }
        Interlocked.Add(ref _sentBytes, frame.Length);
        _directFrames++;
        return true;
    }

    private void WriteFrames()
    {
        try
        {
            while (NextBatch(out PeerConnection? connection, out FrameSlice slice))
            {
                if (_receiver.IsStalled) { HangUp(connection); }
                else if (connection is not null) { WriteBatch(connection, slice); }
            }
        }
        catch (Exception e) { _receiver.Failed(e); }
    }

    // Pings do not pass through the loop, so the peer would otherwise wait for a stalled node without limit. This
    // thread does it, because a disk that holds up the loop may hold up the whole thread pool too.
    private void HangUp(PeerConnection? connection)
    {
        if (connection is not null) { Detach(connection, "a loop of this member is stalled"); }
        _endCalls(Peer);
    }

    private void WriteBatch(PeerConnection connection, FrameSlice slice)
    {
        try
        {
            slice.Seal();
            connection.Stream.Write(slice.Unsent);
            Interlocked.Add(ref _sentBytes, slice.Length);
        }
        catch (Exception e) when (PeerErrors.IsConnectionError(e))
        {
            Detach(connection, connection.IsClosed
                ? "closed by this member"
                : $"cannot send: {PeerErrors.Describe(e)}");
        }
    }

    // Waits for frames, or for the time of a ping, and takes the next slice. False: the link is closed.
    private bool NextBatch(out PeerConnection? connection, out FrameSlice slice)
    {
        (connection, slice) = (null, default);
        lock (_gate)
        {
            _queue.EndWrite();
            while (!_queue.HasFrames)
            {
                if (_isClosing)
                {
                    _connection?.EndSending();
                    return false;
                }

                _writerWaits = true;
                bool wasWoken = Monitor.Wait(_gate, _options.PingInterval);
                _writerWaits = false;
                if (wasWoken || _queue.HasFrames) { continue; }
                if (_connection is null) { return true; } // Calls may be open without a link.
                _queue.TryAdd(LinkFrameKind.Ping, default, isSystem: true);
            }

            slice = _queue.Take();
            connection = _connection;
            return true;
        }
    }
}
