using Quorate.Core;

namespace Quorate.Replication;

/// <summary>Connects the <see cref="AgreedClock"/> to the other members and to the loops.</summary>
public sealed partial class NodeCore : IClockEnvironment
{
    // The newest entry timestamp in the data loops' replicas when the node was opened. The system loop cannot read
    // those replicas once the data loops run.
    private long _lastStampAtOpening;

    /// <summary>The wall-clock time on which the cluster's voters agree.</summary>
    public AgreedClock Clock { get; }

    NodeId IClockEnvironment.Self => Config.Node;

    IEnumerable<NodeId> IClockEnvironment.Voters => Find(Map.MapShard)?.Members.NodesOfVoters ?? [];

    long IClockEnvironment.LastStamp => Math.Max(_lastStampAtOpening, LastStampOf(SystemLoop.Replicas));

    bool IClockEnvironment.IsReachable(NodeId voter) => IsLive(voter);

    void IClockEnvironment.SendPoll(
        NodeId voter, long monotonic) => PeerFrame.AddClockPoll(FrameTo(voter), monotonic);

    internal void PublishClock()
    {
        if (Clock.State is var state && state != View.Clock) { Publish(View with { Clock = state }); }
    }

    // A member that starts without reaching its peers timestamps the entries of its single-voter shards with its own
    // clock, so those shards are ignored.
    private long LastStampOf(IEnumerable<Replica> replicas) => replicas
        .Where(replica => replica.Members.NodesOfVoters.Any(voter => voter != Config.Node))
        .Select(static replica => replica.LastStamp.UnixMilliseconds).DefaultIfEmpty().Max();
}
