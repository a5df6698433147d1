using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The write rate of each shard, as the members with its replicas have reported it. A restarted member has lost its
/// measurements and would look idle, so a lower rate is ignored for ten minutes.
/// </summary>
internal sealed class ReportedWriteRates
{
    private const long KeptFor = 600_000; // Milliseconds: twice the smoothing period of WriteRates.

    private readonly Dictionary<ShardId, (long Pace, long Until)> _reported = [];

    /// <summary>Returns a load report with each write rate raised to the remembered one.</summary>
    /// <param name="load">The report as it was received.</param>
    /// <param name="milliseconds">The time on a monotonic clock.</param>
    public NodeLoad Kept(NodeLoad load, long milliseconds) => load with { Shards = [.. load.Shards.Select(held => held with { WriteRate = Kept(held, milliseconds) })] };

    /// <summary>Drops the rates that have expired, because their shards may be gone.</summary>
    public void Forget(long milliseconds)
    {
        foreach (ShardId old in _reported.Where(reported => reported.Value.Until <= milliseconds).Select(static reported => reported.Key).ToArray()) { _reported.Remove(old); }
    }

    private long Kept(HeldShard held, long milliseconds)
    {
        (long pace, long until) = _reported.GetValueOrDefault(held.Shard);
        if (held.WriteRate < pace && milliseconds < until) { return pace; }
        if (held.WriteRate > 0) { _reported[held.Shard] = (held.WriteRate, milliseconds + KeptFor); }
        return held.WriteRate;
    }
}
