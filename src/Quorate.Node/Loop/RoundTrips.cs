using Quorate.Core;

namespace Quorate.Node.Loop;

// The round-trip times to each peer. The kernel already measures these times for each connection, so there is no cost
// until they are sampled.
internal sealed class RoundTrips
{
    private readonly Dictionary<NodeId, LatencyCounter> _peers = []; // Also serves as the lock.

    // Adds a sample, and returns the summary of all samples for the peer. `roundTrip` is null if there is no
    // connection, and no sample is added then.
    public LatencySummary Sample(NodeId peer, TimeSpan? roundTrip)
    {
        lock (_peers)
        {
            if (!_peers.TryGetValue(peer, out LatencyCounter? counter)) { _peers[peer] = counter = new LatencyCounter(); }
            if (roundTrip is { } elapsed) { counter.Add(elapsed, bytes: 0); }
            return counter.Read();
        }
    }
}
