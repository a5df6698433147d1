using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Rpc.Metrics;

/// <summary>
/// The sum of a counter over replicas. It does not fall when a replica leaves or counts from zero again, because
/// Prometheus would take that for a restart and count the whole sum twice. One thread at a time.
/// </summary>
/// <param name="read">Reads the counter of one replica.</param>
internal sealed class ReplicaSum(Func<ShardStatus, long> read)
{
    private readonly Dictionary<ShardId, long> _last = [];
    private long _sum;

    /// <summary>Adds what the replicas have counted since the last call, and returns the sum.</summary>
    /// <param name="replicas">The replicas that the member has now.</param>
    /// <param name="exists">Whether a shard still exists. A rebuilt replica returns with its earlier counts.</param>
    public long Update(ShardStatus[] replicas, Func<ShardId, bool> exists)
    {
        foreach (ShardStatus replica in replicas)
        {
            (long now, long last) = (read(replica), _last.GetValueOrDefault(replica.Shard));
            if (now == last) { continue; }
            _sum += now > last ? now - last : now;
            _last[replica.Shard] = now;
        }

        foreach (ShardId gone in _last.Keys.Where(shard => !exists(shard))) { _last.Remove(gone); }
        return _sum;
    }
}
