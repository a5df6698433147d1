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
    private long _lastLivenessPeriod;

    /// <summary>The live peers. Each has a number that changes when the peer returns after a silence.</summary>
    public ImmutableSortedDictionary<NodeId, long> LivePeers { get; private set; } =
        ImmutableSortedDictionary<NodeId, long>.Empty;

    /// <summary>The peers that have sent a frame since their connection last broke.</summary>
    public IEnumerable<NodeId> ConnectedPeers => _peers.Keys;

    /// <summary>True if the member has sent a frame within an election timeout, and is still connected.</summary>
    public bool IsLive(NodeId member) => member == loop.Config.Node || LivePeers.ContainsKey(member);

    /// <summary>True if a peer is live, and has returned from a silence at or after this tick.</summary>
    public bool HasReturnedSince(NodeId peer, long tick) =>
        _peers.TryGetValue(peer, out (long Since, long Last) ticks) && ticks.Since >= tick && IsLive(peer);

    /// <summary>The milliseconds since the peer's last frame; null unless it is <see cref="ConnectedPeers"/>.</summary>
    public long? SilenceOf(NodeId peer) => _peers.TryGetValue(peer, out (long Since, long Last) ticks)
        ? (loop.Now - ticks.Last) * loop.Config.TickMilliseconds
        : null;

    /// <summary>On the system loop: a peer has sent a frame.</summary>
    public void RecordFrame(NodeId peer)
    {
        bool isNew = !LivePeers.ContainsKey(peer);
        _peers[peer] = (isNew ? loop.Now : _peers[peer].Since, loop.Now);
        if (isNew) { LivePeers = LivePeers.Add(peer, ++_lastLivenessPeriod); }
    }

    /// <summary>On the system loop: the connection to a peer broke.</summary>
    public void Remove(NodeId peer)
    {
        _peers.Remove(peer);
        LivePeers = LivePeers.Remove(peer);
    }

    /// <summary>On the system loop: expires the peers that have been silent for an election timeout.</summary>
    public void Expire()
    {
        foreach ((NodeId peer, (_, long last)) in _peers)
        {
            if (loop.Now - last > loop.Config.Raft.ElectionTicks) { LivePeers = LivePeers.Remove(peer); }
        }
    }

    /// <summary>On a data loop: copies the system loop's set of live peers.</summary>
    public void CopyFrom(ImmutableSortedDictionary<NodeId, long> livePeers)
    {
        if (livePeers == LivePeers) { return; }
        foreach (NodeId gone in LivePeers.Keys.Except(livePeers.Keys)) { _peers.Remove(gone); }
        foreach ((NodeId peer, long period) in livePeers)
        {
            if (LivePeers.GetValueOrDefault(peer) != period) { _peers[peer] = (loop.Now, loop.Now); }
        }

        LivePeers = livePeers;
    }
}
