using Quorate.Core;

namespace Quorate.Node.Loop;

// The round-trip times to each peer. The kernel measures them anyway, so they cost nothing until they are sampled.
internal sealed class RoundTrips
{
    private readonly Dictionary<NodeId, LatencyCounter> _peers = []; // Also serves as the lock.

    // Adds a sample, which is null without a connection, and returns the summary of all samples.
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
