using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// An event loop's failure detector. The system loop (loop 0) tracks the liveness of peers from their frames. The other
/// loops (data loops) copy the result from the <see cref="MemberView"/>. Times are in the loop's own ticks.
/// </summary>
internal sealed class PeerHearing(ShardLoop loop)
{
    // For each peer: the tick since which it has been continuously live, and the tick of its last frame.
    private readonly SortedDictionary<NodeId, (long Since, long Last)> _peers = [];
    private long _periods;

    /// <summary>The live peers. Each has a number that changes when the peer returns after a silence.</summary>
    public ImmutableSortedDictionary<NodeId, long> Heard { get; private set; } =
        ImmutableSortedDictionary<NodeId, long>.Empty;

    /// <summary>The peers that have sent a frame since their connection last broke.</summary>
    public IEnumerable<NodeId> Known => _peers.Keys;

    /// <summary>True if the member has sent a frame within an election timeout, and is still connected.</summary>
    public bool Hears(NodeId member) => member == loop.Config.Node || Heard.ContainsKey(member);

    /// <summary>True if a peer is live, and has returned from a silence at or after this tick.</summary>
    public bool IsBackSince(NodeId peer, long tick) =>
        _peers.TryGetValue(peer, out (long Since, long Last) known) && known.Since >= tick && Hears(peer);

    /// <summary>The milliseconds since the peer's last frame; null unless it is <see cref="Known"/>.</summary>
    public long? SilenceOf(NodeId peer) => _peers.TryGetValue(peer, out (long Since, long Last) known)
        ? (loop.Now - known.Last) * loop.Config.TickMilliseconds
        : null;

    /// <summary>On the system loop: a peer has sent a frame.</summary>
    public void Note(NodeId peer)
    {
        bool isNew = !Heard.ContainsKey(peer);
        _peers[peer] = (isNew ? loop.Now : _peers[peer].Since, loop.Now);
        if (isNew) { Heard = Heard.Add(peer, ++_periods); }
    }

    /// <summary>On the system loop: the connection to a peer broke.</summary>
    public void Forget(NodeId peer)
    {
        _peers.Remove(peer);
        Heard = Heard.Remove(peer);
    }

    /// <summary>On the system loop: expires the peers that have been silent for an election timeout.</summary>
    public void Expire()
    {
        foreach ((NodeId peer, (_, long last)) in _peers)
        {
            if (loop.Now - last > loop.Config.Raft.ElectionTicks) { Heard = Heard.Remove(peer); }
        }
    }

    /// <summary>On a data loop: copies the system loop's set of live peers.</summary>
    public void Follow(ImmutableSortedDictionary<NodeId, long> heard)
    {
        if (heard == Heard) { return; }
        foreach (NodeId gone in Heard.Keys.Except(heard.Keys)) { _peers.Remove(gone); }
        foreach ((NodeId peer, long period) in heard)
        {
            if (Heard.GetValueOrDefault(peer) != period) { _peers[peer] = (loop.Now, loop.Now); }
        }

        Heard = heard;
    }
}
