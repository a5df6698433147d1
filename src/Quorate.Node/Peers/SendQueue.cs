using Quorate.Core;

namespace Quorate.Node.Peers;

// A batch of whole frames for one write to a socket. The socket has already accepted the first `Sent` bytes.
internal readonly record struct FrameBatch(ByteWriter Frames, int Start, int End, int Sent = 0)
{
    public int Length => End - Start;

    public ReadOnlySpan<byte> Unsent => Frames.Written[(Start + Sent)..End];

    public void WriteChecksums() => LinkFrame.WriteChecksums(Frames, Start, End);
}

/*
 * The frames that wait for one peer, in two lanes. The system lane has priority, and carries the frames of the system
 * shards (the cluster's metadata and the keyspace `default`), messages about the member itself, and pings. The bulk
 * lane carries the rest. Each lane keeps its order and has its own limit. The writer thread takes frames in batches of
 * limited size, so that a system frame need not wait for all queued bulk data. The link's lock guards every call. Only
 * the writer thread calls Take, and that thread may read the returned batch without the lock.
 */
internal sealed class SendQueue(long maxLaneBytes)
{
    // The target size of one socket write. A batch ends with the first frame that brings the batch to this size.
    public const int BatchBytes = 256 * 1024;

    // After this many consecutive bytes from the system lane, one bulk batch is sent, so that the system lane cannot
    // starve the bulk lane.
    public const int MaxConsecutiveSystemBytes = 4 * BatchBytes;

    private readonly Lane _system = new();
    private readonly Lane _bulk = new();
    // The lane whose first frame the socket has partly accepted (_partlySentBytes). That frame must be sent next.
    private Lane? _partlySentLane;
    private int _partlySentBytes;
    private long _consecutiveSystemBytes;

    // The size of both lanes' buffers, including the batch that is being written.
    public long Bytes => _system.Bytes + _bulk.Bytes;

    public bool HasFrames => _system.HasFrames || _bulk.HasFrames;

    public bool TryAdd(LinkFrameKind kind, ReadOnlySpan<byte> payload, bool isSystem)
    {
        Lane lane = isSystem ? _system : _bulk;
        if (lane.Bytes + payload.Length + LinkFrame.HeaderBytes > maxLaneBytes) { return false; }
        LinkFrame.Append(lane.Incoming, kind, payload);
        return true;
    }

    // Computes the checksums of the only queued frame, and returns the frame. The caller writes the frame to the socket
    // directly, and then calls MarkSent.
    public ReadOnlySpan<byte> PrepareDirectSend()
    {
        _partlySentLane = _system.HasFrames ? _system : _bulk;
        Invariant.Holds(
            Bytes == LinkFrame.BytesOf(_partlySentLane.Incoming.Written), $"{Bytes} bytes wait, not one frame");
        LinkFrame.WriteChecksums(_partlySentLane.Incoming);
        return _partlySentLane.Incoming.Written;
    }

    // Records how many bytes the socket has accepted. Returns true if the socket accepted the whole frame. Otherwise
    // the next batch begins with the rest of the frame.
    public bool MarkSent(int bytes)
    {
        _partlySentBytes = bytes;
        if (bytes < _partlySentLane!.Incoming.Length) { return false; }
        Drop();
        return true;
    }

    // Returns the next frames to write. HasFrames must be true. The batch is valid until EndWrite.
    public FrameBatch Take()
    {
        bool isBulkDue =
            _bulk.HasFrames && (!_system.HasFrames || _consecutiveSystemBytes >= MaxConsecutiveSystemBytes);
        Lane lane = _partlySentLane ?? (isBulkDue ? _bulk : _system);
        FrameBatch slice = lane.Take() with { Sent = _partlySentBytes };
        Invariant.Holds(slice.Sent < slice.Length, $"{slice.Sent} bytes are sent of a slice of {slice.Length}");
        (_partlySentLane, _partlySentBytes) = (null, 0);
        _consecutiveSystemBytes = lane == _system && _bulk.HasFrames ? _consecutiveSystemBytes + slice.Length : 0;
        return slice;
    }

    // Called when the writer thread has finished writing its batch.
    public void EndWrite()
    {
        _system.EndWrite();
        _bulk.EndWrite();
    }

    // Discards all frames that the writer thread has not taken.
    public void Drop()
    {
        _system.Drop();
        _bulk.Drop();
        (_partlySentLane, _partlySentBytes, _consecutiveSystemBytes) = (null, 0, 0);
    }

    // Double buffering: senders append to one buffer while the writer thread sends the contents of the other buffer.
    private sealed class Lane
    {
        private const int InitialBufferBytes = 16 * 1024;
        private const int MaxRetainedBytes = 4 * 1024 * 1024;

        private ByteWriter _writing = new(InitialBufferBytes);
        // The number of bytes in _writing that were taken or dropped. This offset is always a frame boundary.
        private int _taken;

        public ByteWriter Incoming { get; private set; } = new(InitialBufferBytes);

        // The lane's limit bounds memory use, so a whole buffer counts until its last frame has been written.
        public long Bytes => (long)Incoming.Length + _writing.Length;

        public bool HasFrames => Incoming.Length > 0 || _taken < _writing.Length;

        public FrameBatch Take()
        {
            if (_writing.Length == 0) { (Incoming, _writing) = (_writing, Incoming); }
            int start = _taken;
            while (_taken < _writing.Length && _taken - start < BatchBytes)
            {
                _taken += LinkFrame.BytesOf(_writing.Written[_taken..]);
            }

            return new(_writing, start, _taken);
        }

        public void EndWrite()
        {
            if (_taken < _writing.Length) { return; }

            // A buffer that a burst has enlarged is released.
            if (_writing.Length > MaxRetainedBytes) { _writing = new(InitialBufferBytes); }
            _writing.Clear();
            _taken = 0;
        }

        public void Drop()
        {
            Incoming.Clear();
            _taken = _writing.Length;
        }
    }
}
