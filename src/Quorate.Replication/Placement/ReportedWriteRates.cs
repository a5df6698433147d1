using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The write rate of each shard, as reported by the members that hold the shard's replicas. A restarted member has lost
/// its measurements and would look idle, so a lower rate is ignored for ten minutes.
/// </summary>
internal sealed class ReportedWriteRates
{
    private const long RetentionMilliseconds = 600_000; // Twice the smoothing period of WriteRates.

    private readonly Dictionary<ShardId, (long Pace, long Until)> _reported = [];

    /// <summary>Returns a load report with each write rate raised to the shard's retained rate.</summary>
    /// <param name="load">The load report as it was received.</param>
    /// <param name="milliseconds">The time on a monotonic clock.</param>
    public NodeLoad WithRetainedRate(NodeLoad load, long milliseconds) => load with { Shards = [.. load.Shards.Select(replica => replica with { WriteRate = WithRetainedRate(replica, milliseconds) })] };

    /// <summary>Drops the rates that have expired, because their shards may be gone.</summary>
    public void RemoveExpired(long milliseconds)
    {
        foreach (ShardId old in _reported.Where(reported => reported.Value.Until <= milliseconds).Select(static reported => reported.Key).ToArray()) { _reported.Remove(old); }
    }

    private long WithRetainedRate(ReplicaLoad replica, long milliseconds)
    {
        (long rate, long until) = _reported.GetValueOrDefault(replica.Shard);
        if (replica.WriteRate < rate && milliseconds < until) { return rate; }
        if (replica.WriteRate > 0)
        {
            _reported[replica.Shard] = (replica.WriteRate, milliseconds + RetentionMilliseconds);
        }

        return replica.WriteRate;
    }
}
