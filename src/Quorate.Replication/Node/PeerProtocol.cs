using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The member-level part of the peer protocol. This class decides which peers' frames (batches of messages) are
/// accepted, sends keepalives, and handles the messages (items) that belong to no replica. The class runs on event loop
/// 0.
/// </summary>
internal sealed class PeerProtocol(NodeCore node, PeerDirectories directories)
{
    private long _lastMismatchReportTick;
    private bool _mayHaveUnknownVoters;

    private PeerLiveness Liveness => node.SystemLoop.Liveness;

    /// <summary>Decides whether a peer's frame is accepted, and records that the peer is alive.</summary>
    /// <exception cref="DiskException">The peer is new, and writing its directory ID to disk failed.</exception>
    public bool Admit(NodeId from, ulong directory)
    {
        if (node.View.IsFenced(from))
        {
            node.Recovery.NotifyIfLost(from);
            return false;
        }

        try
        {
            if (!directories.VerifyOrRecord(from, directory))
            {
                RejectChangedDirectory(from, directory);
                return false;
            }
        }
        catch (DiskException e) when (e.Fault is DiskFault.Full or DiskFault.TooManyFiles)
        {
            return false; // The peer is ignored until its directory ID can be written to disk.
        }

        Liveness.RecordFrame(from);
        PublishPeers();
        node.StartWait.RecordContact(from);
        return true;
    }

    /// <summary>Records that the connection to a peer broke.</summary>
    public void Disconnected(NodeId peer)
    {
        Liveness.Remove(peer);
        PublishPeers();
    }

    /// <summary>Records that a replica's group may now have voters that have never connected to this node.</summary>
    public void MembersChanged() => _mayHaveUnknownVoters = true;

    /// <summary>Expires the peers that have sent no frame for an election timeout.</summary>
    public void Expire()
    {
        Liveness.Expire();
        PublishPeers();
    }

    /// <summary>Sends a keepalive, which is a frame with only a header, to each peer that needs a keepalive.</summary>
    public void SendKeepalives()
    {
        foreach (ShardLoop loop in node.Loops)
        {
            foreach (NodeId peer in loop.Sleep.KeepalivePeers) { node.FrameTo(peer); }
        }

        // A node without replicas is joining. The leaders that must contact this node may be asleep until they receive
        // a frame from it.
        if (node.Replicas.Any()) { return; }
        foreach (NodeId peer in Liveness.ConnectedPeers) { node.FrameTo(peer); }
    }

    /// <summary>
    /// Exchanges greetings with the voters that have never connected, so that each side records the other side's data
    /// directory ID. Followers would otherwise first contact each other in an election, and could then not detect that
    /// one of them has lost its disk.
    /// </summary>
    public void GreetUnknownVoters()
    {
        if (_mayHaveUnknownVoters) { node.RunWithLoopsPaused(SendGreetings); }
    }

    /// <summary>
    /// Notifies a member that a forced recovery declared it lost. No other frame is ever sent to such a member.
    /// </summary>
    public void SendDeclaredLost(NodeId to, ImmutableArray<NodeId> members)
    {
        var frame = new ByteWriter();
        frame.U64(node.DirectoryId);
        PeerFrame.AddLostMembers(frame, members);
        node.SystemLoop.Host.Send(to, frame.WrittenMemory, isUrgent: true);
    }

    /// <summary>
    /// Handles an item that is addressed to the member instead of a replica. Returns false if the item is malformed.
    /// </summary>
    public bool Receive(NodeId from, PeerItem item, ReadOnlySpan<byte> body)
    {
        switch (item)
        {
            case PeerItem.Greeting:
                if (body is not [0 or 1]) { return false; }
                if (body[0] == 1) { PeerFrame.AddGreeting(node.FrameTo(from), wantsAnswer: false); }
                return true;

            case PeerItem.Clearance:
                if (body is not [0 or 1]) { return false; }
                if (body[0] == 1) { node.TakeoverWait.ReplyTo(from); }
                else { node.TakeoverWait.RuleOutTakeover(); }
                return true;

            case PeerItem.Question:
                if (PeerFrame.ReadDependencyQuery(body) is not { } query) { return false; }
                node.Standby.Queries.Receive(from, query.Step, query.Question, query.Applied);
                return true;

            case PeerItem.StandbyCopies:
                if (PeerFrame.ReadStandbyReplicas(body) is not { } replicas) { return false; }
                node.Runner?.RecordReport(from, replicas);
                return true;

            case PeerItem.Load:
                if (NodeLoad.Read(body) is not { } load) { return false; }
                node.Runner?.RecordReport(from, load);
                return true;

            case PeerItem.LeadElsewhere:
                if (!PeerFrame.TryReadTransferRequest(body, out ShardId shard, out NodeId leader)) { return false; }
                node.Runner?.TransferLeadership(shard, leader);
                return true;

            case PeerItem.Disowned:
                if (!PeerFrame.TryReadDirectoryMismatch(body, out ulong rejectedDirectory)) { return false; }
                if (rejectedDirectory != node.DirectoryId || !TryBeginMismatchReport()) { return true; }
                node.Report(default, NodeEvent.DirectoryMismatch,
                    $"by={from} directory={rejectedDirectory:x16} reason=\"the peer knows "
                    + "this member by a different data directory, so its votes and log are lost\"");
                return true;

            case PeerItem.GivenUp:
                if (!PeerFrame.TryReadLostMembers(body, out ImmutableArray<NodeId> lostMembers)) { return false; }
                node.LearnDeclaredLost(from, lostMembers);
                return true;

            case PeerItem.ClockQuestion:
                if (!PeerFrame.TryReadClockPoll(body, out long askedAt)) { return false; }
                if (node.Clock.AnswerTo(askedAt) is { } reply) { PeerFrame.AddClockAnswer(node.FrameTo(from), reply); }
                return true;

            case PeerItem.ClockAnswer:
                if (!PeerFrame.TryReadClockAnswer(body, out ClockAnswer answer)) { return false; }
                node.Clock.OnAnswer(from, answer);
                node.PublishClock();
                return true;

            default:
                return false;
        }
    }

    private void PublishPeers()
    {
        if (node.View.LivePeers == Liveness.LivePeers && node.View.Directories == directories.DirectoryIds) { return; }
        node.Publish(node.View with { LivePeers = Liveness.LivePeers, Directories = directories.DirectoryIds });
        node.PublishClock(); // The clock waits for the answers of the live voters.
    }

    private void SendGreetings()
    {
        var unknownVoters = new SortedSet<NodeId>();
        foreach (Replica replica in node.Replicas.Where(static replica => replica.IsVoter))
        {
            unknownVoters.UnionWith(
                replica.Members.NodesOfVoters.Where(voter => !directories.DirectoryIds.ContainsKey(voter)));
        }

        unknownVoters.Remove(node.Config.Node);
        _mayHaveUnknownVoters = unknownVoters.Count > 0;
        foreach (NodeId voter in unknownVoters) { PeerFrame.AddGreeting(node.FrameTo(voter), wantsAnswer: true); }
    }

    // The peer has lost its votes and its log with its data directory, so its frames are ignored. The peer is notified,
    // so that its operator learns of the problem.
    private void RejectChangedDirectory(NodeId from, ulong directory)
    {
        Probes.DirectoryMismatch.Hit();
        if (!TryBeginMismatchReport()) { return; }
        PeerFrame.AddDirectoryMismatch(node.FrameTo(from), directory);
        node.Report(
            default, "peer-disowned",
            $"node={from} directory={directory:x16} reason=\"the peer restarted without its data directory\"");
    }

    private bool TryBeginMismatchReport()
    {
        if (_lastMismatchReportTick != 0 && node.Now - _lastMismatchReportTick < 10L * node.Config.Raft.ElectionTicks)
        {
            return false;
        }

        _lastMismatchReportTick = node.Now;
        return true;
    }
}
