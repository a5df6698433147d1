using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Dispatches incoming frames to this loop's replicas, and builds outgoing frames. A frame is a batch of messages
/// (items) between two nodes. The system loop (loop 0) also handles the items that belong to no replica.
/// </summary>
public sealed partial class ShardLoop
{
    private readonly Outbox _urgentOutbox;
    private readonly Outbox _bulkOutbox;
    private readonly List<QueuedCommand> _receivedCommands = [];
    private readonly List<ulong> _receivedSequences = [];

    /// <summary>
    /// Handles a frame from a peer whose identity the host has verified. Several loops may receive the same frame
    /// (<see cref="NodeCore.LoopsFor"/>), and each loop handles only the items for its own replicas.
    /// </summary>
    /// <returns>False if the frame is malformed. The host must then close the connection.</returns>
    /// <exception cref="DiskException">
    /// The peer is new, and writing its directory ID to disk failed. This error is fatal.
    /// </exception>
    public bool Receive(NodeId from, ReadOnlyMemory<byte> frame)
    {
        if (frame.Length < PeerFrame.HeaderBytes) { return false; }
        ulong directory = PeerFrame.ReadDirectoryId(frame.Span);
        if (!(IsSystem ? _member.Peers.Admit(from, directory) : View.Admits(from, directory))) { return true; }
        frame = frame[PeerFrame.HeaderBytes..];
        while (!frame.IsEmpty)
        {
            if (!PeerFrame.TryNext(ref frame, out PeerItem item, out ReadOnlyMemory<byte> body)) { return false; }
            bool isWellFormed = PeerFrame.ShardOf(item, body.Span) is { } shard
                ? ReceiveForShard(from, shard, item, body)
                : !IsSystem || _member.Peers.Receive(from, item, body.Span);
            if (!isWellFormed) { return false; }
        }

        return true;
    }

    /// <summary>
    /// Reports that the connection to a peer broke. Only awake replicas are notified. Sleeping replicas detect the
    /// disconnect at their next periodic check.
    /// </summary>
    public void Disconnected(NodeId peer)
    {
        if (IsSystem) { _member.Peers.Disconnected(peer); }
        foreach (Replica replica in Sleep.Awake) { replica.OnDisconnected(peer); }
    }

    /// <summary>Returns the frame to which the caller appends the next item for a peer.</summary>
    internal ByteWriter FrameTo(NodeId peer, bool isUrgent)
    {
        CheckOwner();
        return (isUrgent ? _urgentOutbox : _bulkOutbox).FrameTo(peer);
    }

    private void SendFrames()
    {
        _urgentOutbox.Send();
        _bulkOutbox.Send();
    }

    private bool ReceiveForShard(NodeId from, ShardId shard, PeerItem item, ReadOnlyMemory<byte> body)
    {
        // Skip the items of other loops' replicas. The system loop also handles the items for shards that have no
        // replica on this node.
        if (!_replicas.TryGetValue(shard, out Replica? existing) && (!IsSystem || _member.HasReplica(shard)))
        {
            return true;
        }

        Replica? replica = existing is { IsTombstoned: false } ? existing : null;
        switch (item)
        {
            case PeerItem.Raft:
                var reader = new ByteReader(body.Span);
                if (!RaftMessageCodec.TryDecode(ref reader, out RaftMessage? message)) { return false; }
                if (!reader.AtEnd) { return false; }
                (existing ?? _member.CreateReplicaFor(message))?.Step(message, from);
                return true;

            case PeerItem.Forward:
                _receivedCommands.Clear();
                if (!PeerFrame.TryReadForward(body, out _, _receivedCommands, out int level)) { return false; }
                RaiseLevel(level);
                replica?.OnForwarded(from, _receivedCommands);
                _receivedCommands.Clear(); // The commands would otherwise keep the frame in memory.
                return true;

            case PeerItem.OrderedForward:
                _receivedCommands.Clear();
                if (!PeerFrame.TryReadOrderedForward(body, out ForwardHeader header, _receivedCommands, out level))
                {
                    return false;
                }

                RaiseLevel(level);
                replica?.OnForwarded(from, header, _receivedCommands);
                _receivedCommands.Clear();
                return true;

            case PeerItem.ForwardRefused:
                _receivedSequences.Clear();
                if (!PeerFrame.TryReadForwardRefused(body.Span, out _, _receivedSequences)) { return false; }
                replica?.OnForwardRefused(_receivedSequences);
                return true;

            case PeerItem.SnapshotOffer:
                if (!PeerFrame.TryReadOffer(body.Span, out SnapshotOffer? offer) || offer is null) { return false; }
                if (IsSystem) { replica ??= _member.CreateJoiningReplica(shard, offer.To, offer.Machine); }
                replica?.OnSnapshotOffer(from, offer);
                return true;

            case PeerItem.SnapshotChunk:
                if (!PeerFrame.TryReadChunk(body, out SnapshotChunk chunk)) { return false; }
                replica?.OnSnapshotChunk(chunk);
                return true;

            case PeerItem.SnapshotProgress:
                if (!PeerFrame.TryReadProgress(body.Span, out SnapshotProgress progress)) { return false; }
                replica?.OnSnapshotProgress(progress);
                return true;

            default:
                throw Invariant.Unreachable(item);
        }
    }
}
