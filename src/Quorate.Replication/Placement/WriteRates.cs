using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Measures the write rate of each replica of a node. The rate is smoothed over minutes and rounded to a power of two,
/// so that the planner does not move replicas for every fluctuation of the load.
/// </summary>
internal sealed class WriteRates
{
    /// <summary>The cap on a reported rate, in bytes per second. No disk is faster.</summary>
    public const long MaxRate = 1L << 40;

    private const long MinRate = 4096; // A lower rate is reported as 0.
    private const long SmoothingSeconds = 300;
    private const long RecentMilliseconds = 20_000;

    private readonly Dictionary<ShardId, (long Written, long Milliseconds, long Pace, long Reported)> _samples = [];
    private readonly Dictionary<ShardId, long> _recent = [];

    /// <summary>
    /// Returns a shard's write rate as of the last sample. This rate is not rounded, and follows the load within a
    /// minute.
    /// </summary>
    public long RecentRateOf(ShardId shard) => _recent.GetValueOrDefault(shard);

    /// <summary>Records a sample, and returns the rate to report.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="appliedBytes">Bytes of entries that the shard's replica has applied since it was opened.</param>
    /// <param name="milliseconds">The time on a monotonic clock.</param>
    public long Update(ShardId shard, long appliedBytes, long milliseconds)
    {
        (long before, long since, long rate, long reported) = _samples.GetValueOrDefault(shard, (appliedBytes, milliseconds, 0, 0));
        long elapsed = milliseconds - since;
        if (elapsed > 0)
        {
            // The counter decreases if a new replica has replaced the replica that was sampled before.
            long currentRate = (long)Int128.Min((Int128)Math.Max(0, appliedBytes - before) * 1000 / elapsed, MaxRate);
            rate += (long)((Int128)(currentRate - rate) * elapsed / (elapsed + (SmoothingSeconds * 1000)));
            long recent = RecentRateOf(shard);
            _recent[shard] = recent + (long)((Int128)(currentRate - recent) * elapsed / (elapsed + RecentMilliseconds));
        }

        // Hysteresis keeps a rate near a power of two from flapping.
        if (4 * rate < 3 * reported) { reported = 0; }
        if (rate >= Math.Max(3 * reported, MinRate)) { reported = 1L << BitOperations.Log2((ulong)rate); }
        _samples[shard] = (appliedBytes, milliseconds, rate, reported);
        return reported;
    }

    /// <summary>Drops the samples of all shards except the given shards.</summary>
    public void RetainOnly(IReadOnlySet<ShardId> shards)
    {
        foreach (ShardId removed in _samples.Keys.Where(shard => !shards.Contains(shard)).ToArray())
        {
            _samples.Remove(removed);
            _recent.Remove(removed);
        }
    }
}
