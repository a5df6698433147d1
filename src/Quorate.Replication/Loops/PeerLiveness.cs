using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// An event loop's failure detector. The system loop (loop 0) tracks the liveness of peers from their frames. The other
/// loops (data loops) copy the result from the <see cref="MemberView"/>. Times are in the loop's own ticks.
/// </summary>
internal sealed class PeerLiveness(ShardLoop loop)
{
    // For each peer: the tick since which it has been continuously live, and the tick of its last frame.
    private readonly SortedDictionary<NodeId, (long Since, long Last)> _peers = [];
    private long _lastLivenessEpoch;

    /// <summary>
    /// The live peers, each with an epoch number. A peer gets a new epoch number whenever it becomes live again after a
    /// disconnect or a timeout.
    /// </summary>
    public ImmutableSortedDictionary<NodeId, long> LivePeers { get; private set; } =
        ImmutableSortedDictionary<NodeId, long>.Empty;

    /// <summary>The peers that have sent a frame since their connection last broke.</summary>
    public IEnumerable<NodeId> ConnectedPeers => _peers.Keys;

    /// <summary>True if the member has sent a frame within an election timeout, and is still connected.</summary>
    public bool IsLive(NodeId member) => member == loop.Config.Node || LivePeers.ContainsKey(member);

    /// <summary>True if a peer is live, and last became live at or after this tick.</summary>
    public bool HasBecomeLiveSince(NodeId peer, long tick) =>
        _peers.TryGetValue(peer, out (long Since, long Last) ticks) && ticks.Since >= tick && IsLive(peer);

    /// <summary>
    /// The milliseconds since the peer's last frame; null if the peer is not in <see cref="ConnectedPeers"/>.
    /// </summary>
    public long? MillisecondsSinceLastFrame(NodeId peer) => _peers.TryGetValue(peer, out (long Since, long Last) ticks)
        ? (loop.Now - ticks.Last) * loop.Config.TickMilliseconds
        : null;

    /// <summary>Records that a peer has sent a frame. Called on the system loop.</summary>
    public void RecordFrame(NodeId peer)
    {
        bool isNew = !LivePeers.ContainsKey(peer);
        _peers[peer] = (isNew ? loop.Now : _peers[peer].Since, loop.Now);
        if (isNew) { LivePeers = LivePeers.Add(peer, ++_lastLivenessEpoch); }
    }

    /// <summary>Records that the connection to a peer broke. Called on the system loop.</summary>
    public void Remove(NodeId peer)
    {
        _peers.Remove(peer);
        LivePeers = LivePeers.Remove(peer);
    }

    /// <summary>Expires the peers that have sent no frame for an election timeout. Called on the system loop.</summary>
    public void Expire()
    {
        foreach ((NodeId peer, (_, long last)) in _peers)
        {
            if (loop.Now - last > loop.Config.Raft.ElectionTicks) { LivePeers = LivePeers.Remove(peer); }
        }
    }

    /// <summary>Copies the system loop's set of live peers. Called on a data loop.</summary>
    public void CopyFrom(ImmutableSortedDictionary<NodeId, long> livePeers)
    {
        if (livePeers == LivePeers) { return; }
        foreach (NodeId gone in LivePeers.Keys.Except(livePeers.Keys)) { _peers.Remove(gone); }
        foreach ((NodeId peer, long epoch) in livePeers)
        {
            if (LivePeers.GetValueOrDefault(peer) != epoch) { _peers[peer] = (loop.Now, loop.Now); }
        }

        LivePeers = livePeers;
    }
}
