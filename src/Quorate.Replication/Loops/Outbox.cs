using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Batches an event loop's outgoing messages of one priority into one frame per peer. A frame starts with the id of
/// this node's data directory, which is followed by the messages (items).
/// </summary>
internal sealed class Outbox(ShardLoop loop, ulong directoryId, bool isUrgent)
{
    // An urgent frame cannot overtake a frame that is already being sent, so a frame is sent when it reaches this size.
    // The last item may make a frame larger.
    private const int FrameSizeLimit = 256 * 1024;
    private const int MaxRetainedBytes = 8 * 1024 * 1024;

    private readonly SortedList<NodeId, ByteWriter> _frames = [];

    /// <summary>True if a frame may be waiting to be sent.</summary>
    public bool HasWork { get; private set; }

    /// <summary>Returns the frame to which the caller appends the next item for a peer.</summary>
    public ByteWriter FrameTo(NodeId peer)
    {
        if (!_frames.TryGetValue(peer, out ByteWriter? frame)) { _frames.Add(peer, frame = new(1024)); }
        if (frame.Length >= FrameSizeLimit) { Send(peer, frame); }
        if (frame.Length == 0) { frame.U64(directoryId); }
        HasWork = true;
        return frame;
    }

    /// <summary>Sends all frames.</summary>
    public void Send()
    {
        if (!HasWork) { return; }
        HasWork = false;
        for (int i = 0; i < _frames.Count; i++)
        {
            ByteWriter frame = _frames.GetValueAtIndex(i);
            if (frame.Length == 0) { continue; }
            if (loop.Config.Buggify?.Fires("hold-frame") ?? false) { HasWork = true; }
            else { Send(_frames.GetKeyAtIndex(i), frame); }
        }
    }

    private void Send(NodeId peer, ByteWriter frame)
    {
        if (!loop.View.IsFenced(peer)) { loop.Host.Send(peer, frame.WrittenMemory, isUrgent); }
        frame.Clear(MaxRetainedBytes);
    }
}
