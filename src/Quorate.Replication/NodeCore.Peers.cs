using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>Frames from and to other nodes: whose they are, and which replica each item is for.</summary>
public sealed partial class NodeCore
{
    private const int FullFrameBytes = 4 * 1024 * 1024;

    private readonly SortedList<NodeId, ByteWriter> _frames = [];
    private readonly Dictionary<ShardId, Replica> _receivers = []; // A faster index of _replicas, for the loop only.
    private readonly List<QueuedCommand> _received = [];
    private readonly List<ulong> _receivedSequences = [];
    private long _toldTick;
    private bool _mayHaveStrangers;

    // Followers do not talk to each other until there is an election, and then it would be too late to tell who has lost its disk.
    private void GreetStrangers()
    {
        if (!_mayHaveStrangers) { return; } // Nearly always, and there may be thousands of replicas.
        var strangers = new SortedSet<NodeId>();
        foreach (Replica replica in _replicas.Values)
        {
            if (replica.IsVoter) { strangers.UnionWith(replica.NodesOfVoters.Where(node => !_peers.Knows(node))); } // Who has no vote is not asked for one.
        }

        strangers.Remove(Config.Node);
        _mayHaveStrangers = strangers.Count > 0;
        foreach (NodeId stranger in strangers) { PeerFrame.AddGreeting(FrameTo(stranger), wantsAnswer: true); }
    }

    /// <summary>Takes a frame from a peer whose identity the host has checked. The buffer may be reused when this returns.</summary>
    /// <returns>False if the frame is malformed: the host closes the connection. Nothing was done with the malformed part.</returns>
    /// <exception cref="DiskException">The peer is new, and the disk failed to note it. Final.</exception>
    public bool Receive(NodeId from, ReadOnlyMemory<byte> frame)
    {
        if (frame.Length < PeerFrame.HeaderBytes) { return false; }
        if (_recovery.Fences(from))
        {
            _recovery.Notify(from);
            return true;
        }

        ulong directory = PeerFrame.DirectoryOf(frame.Span);
        frame = frame[PeerFrame.HeaderBytes..];
        try
        {
            if (!_peers.IsSame(from, directory))
            {
                Disown(from, directory);
                return true;
            }
        }
        catch (DiskException e) when (e.Fault is DiskFault.Full or DiskFault.TooManyFiles)
        {
            return true; // Who cannot be noted is not heard until there is room again.
        }

        NoteHeard(from);
        _startWait.Heard(from);
        while (!frame.IsEmpty)
        {
            if (!PeerFrame.TryNext(ref frame, out PeerItem item, out ReadOnlyMemory<byte> body) || !ReceiveItem(from, item, body))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The connection to a peer broke: what was sent last may be lost.</summary>
    public void Disconnected(NodeId peer)
    {
        _heard.Remove(peer);
        foreach (Replica replica in _awake) { replica.Disconnected(peer); } // The others are looked at in turn.
    }

    internal ByteWriter FrameTo(NodeId node)
    {
        if (!_frames.TryGetValue(node, out ByteWriter? frame))
        {
            frame = new(1024);
            _frames.Add(node, frame);
        }

        if (frame.Length == 0) { frame.U64(_directory); }

        // A frame must fit the peer's limit: this much, and the largest item on top of it, is far below that.
        if (frame.Length >= FullFrameBytes)
        {
            Send(node, frame);
            frame.Clear(mostKept: 2 * FullFrameBytes);
            frame.U64(_directory);
        }

        return frame;
    }

    // A leader speaks to a replica that does not exist here yet: it was added to the group. It starts empty and learns. Or a
    // candidate asks for its vote: the leader that added it may never have reached us, and without our vote there is no other.
    private Replica? Join(ShardId shard, ReplicaId self, int machine)
    {
        if (shard != ShardId.First && Config.Bootstrap.All(known => known.Shard != shard))
        {
            _keeper.Asked(shard, self);
            return null;
        }

        // A map that is filled anew does not say yet what has left.
        if (Map.Places(shard) || _replicas.GetValueOrDefault(ShardId.Cluster) is { IsMended: false }) { return null; }
        if (_replicas.ContainsKey(shard) || _isStopping || Config.Machines(shard, machine) is null) { return null; }
        var descriptor = new ShardDescriptor(shard, machine, []);
        ReplicaStore.Create(Files, descriptor, self);
        var replica = new Replica(this, descriptor, self, null, life: 0, _random.Split(shard.Value));
        AddReplica(replica);
        Report(shard, "replica-created", $"replica={self}");
        return replica;
    }

    private Replica? JoinFor(RaftMessage message)
    {
        if (message is RequestVote) { Probes.JoinedByVote.Hit(); }
        int machine = Config.Bootstrap.FirstOrDefault(known => known.Shard == message.Shard)?.Machine ?? 0;
        return message.IsFromLeader || message is RequestVote ? Join(message.Shard, message.To, machine) : null;
    }

    private bool ReceiveItem(NodeId from, PeerItem item, ReadOnlyMemory<byte> body)
    {
        switch (item)
        {
            case PeerItem.Raft:
                var reader = new ByteReader(body.Span);
                if (!RaftMessageCodec.TryDecode(ref reader, out RaftMessage? message) || !reader.AtEnd) { return false; }
                (_receivers.TryGetValue(message.Shard, out Replica? to) ? to : JoinFor(message))?.Step(message, from);
                return true;

            case PeerItem.Forward:
                _received.Clear();
                if (!PeerFrame.TryReadForward(body, out ShardId shard, _received)) { return false; }
                FindReplica(shard)?.Forwarded(from, _received);
                return true;

            case PeerItem.OrderedForward:
                _received.Clear();
                if (!PeerFrame.TryReadOrderedForward(body, out ForwardHeader header, _received)) { return false; }
                FindReplica(header.Shard)?.Forwarded(from, header, _received);
                return true;

            case PeerItem.ForwardRefused:
                _receivedSequences.Clear();
                if (!PeerFrame.TryReadForwardRefused(body.Span, out ShardId refusing, _receivedSequences)) { return false; }
                FindReplica(refusing)?.ForwardRefused(_receivedSequences);
                return true;

            case PeerItem.SnapshotOffer:
                if (!PeerFrame.TryReadOffer(body.Span, out SnapshotOffer? offer) || offer is null) { return false; }
                (FindReplica(offer.Shard) ?? Join(offer.Shard, offer.To, offer.Machine))?.SnapshotOffered(from, offer);
                return true;

            case PeerItem.SnapshotChunk:
                if (!PeerFrame.TryReadChunk(body, out SnapshotChunk chunk)) { return false; }
                FindReplica(chunk.Shard)?.SnapshotChunkReceived(chunk);
                return true;

            case PeerItem.SnapshotProgress:
                if (!PeerFrame.TryReadProgress(body.Span, out SnapshotProgress progress)) { return false; }
                FindReplica(progress.Shard)?.SnapshotProgressed(progress);
                return true;

            case PeerItem.Greeting:
                if (body.Length != 1 || body.Span[0] > 1) { return false; }
                if (body.Span[0] == 1) { PeerFrame.AddGreeting(FrameTo(from), wantsAnswer: false); }
                return true;

            case PeerItem.Load:
                if (NodeLoad.Read(body.Span) is not { } load) { return false; }
                _runner?.Heard(from, load);
                return true;

            case PeerItem.LeadElsewhere:
                if (!PeerFrame.TryReadLeadElsewhere(body.Span, out ShardId led, out NodeId leader)) { return false; }
                _runner?.LeadElsewhere(led, leader);
                return true;

            case PeerItem.Disowned:
                if (!PeerFrame.TryReadDisowned(body.Span, out ulong disowned)) { return false; }
                if (disowned == _directory && IsTimeToTell())
                {
                    Report(default, NodeEvent.Disowned, $"by={from} directory={_directory:x16} reason=\"the peer knows "
                        + "this member by a different data directory, so its votes and log are lost\"");
                }

                return true;

            case PeerItem.GivenUp:
                if (!PeerFrame.TryReadGivenUp(body.Span, out ImmutableArray<NodeId> givenUp)) { return false; }
                _recovery.LearnGivenUp(from, givenUp);
                return true;

            case PeerItem.ClockQuestion:
                return ReceiveClockQuestion(from, body.Span);

            case PeerItem.ClockAnswer:
                if (!PeerFrame.TryReadClockAnswer(body.Span, out ClockAnswer answer)) { return false; }
                Clock.Heard(from, answer);
                return true;

            default:
                return false;
        }
    }

    // It may not vote or acknowledge anything: it no longer knows what it had promised. It is told, so that its operator learns of it.
    private void Disown(NodeId from, ulong directory)
    {
        Probes.Disowned.Hit();
        if (!IsTimeToTell()) { return; }
        PeerFrame.AddDisowned(FrameTo(from), directory);
        Report(
            default, "peer-disowned",
            $"node={from} directory={directory:x16} reason=\"the peer restarted without its data directory\"");
    }

    private bool IsTimeToTell()
    {
        if (_toldTick != 0 && Now - _toldTick < 10L * Config.Raft.ElectionTicks) { return false; }
        _toldTick = Now;
        return true;
    }

    /// <summary>Sends the only frame that passes the fence.</summary>
    internal void SendGivenUp(NodeId to, ImmutableArray<NodeId> members)
    {
        var frame = new ByteWriter();
        frame.U64(_directory);
        PeerFrame.AddGivenUp(frame, members);
        _host.Send(to, frame.WrittenMemory);
    }

    private void Send(NodeId to, ByteWriter frame)
    {
        if (!_recovery.Fences(to)) { _host.Send(to, frame.WrittenMemory); }
    }

    private void SendFrames()
    {
        for (int i = 0; i < _frames.Count; i++)
        {
            ByteWriter frame = _frames.GetValueAtIndex(i);
            if (frame.Length == 0 || (Config.Buggify?.Fires("hold-frame") ?? false)) { continue; }
            Send(_frames.GetKeyAtIndex(i), frame);
            frame.Clear(mostKept: 2 * FullFrameBytes);
        }
    }
}
