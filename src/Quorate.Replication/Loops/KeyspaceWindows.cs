using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Flow control: limits the uncommitted bytes of each keyspace to one window. The keyspace's busy leaders on this event
/// loop share that window equally. The WAL and the peer connections serve entries in order, so a keyspace with many
/// shards or clients would otherwise delay all other keyspaces.
/// </summary>
internal sealed class KeyspaceWindows(ShardLoop loop)
{
    private const int BusyThresholdDivisor = 256; // A leader is busy if its commands exceed 1/256 of the window.

    // The busy leaders of each keyspace, in the current and in the previous heartbeat interval.
    private Dictionary<ShardId, HashSet<ShardId>> _busyLeaders = [];
    private Dictionary<ShardId, HashSet<ShardId>> _previousBusyLeaders = [];

    /// <summary>
    /// Returns the limit on a leader's uncommitted bytes. At this limit, the leader must wait for a commit.
    /// </summary>
    /// <param name="leader">The leader.</param>
    /// <param name="bytes">The size of the leader's uncommitted and waiting commands.</param>
    public long ShareOf(Replica leader, long bytes)
    {
        long window = loop.Config.KeyspaceWindowBytes;
        if (bytes <= window / BusyThresholdDivisor || leader.IsSystem) { return long.MaxValue; }
        ShardId keyspace = loop.Keyspaces.Find(leader.Shard)?.Shard ?? leader.Shard;
        if (!_busyLeaders.TryGetValue(keyspace, out HashSet<ShardId>? leaders))
        {
            _busyLeaders.Add(keyspace, leaders = []);
        }

        leaders.Add(leader.Shard);
        int count = Math.Max(leaders.Count, _previousBusyLeaders.GetValueOrDefault(keyspace)?.Count ?? 0);
        return Math.Max(1, window * loop.Keyspaces.LimitsOf(keyspace).Weight / KeyspaceLimits.DefaultWeight / count);
    }

    /// <summary>
    /// Restarts the count of busy leaders once per heartbeat interval. The previous interval's count remains a lower
    /// bound during the new interval.
    /// </summary>
    public void Tick()
    {
        if (loop.Now % loop.Config.Raft.HeartbeatTicks != 0) { return; }
        (_busyLeaders, _previousBusyLeaders) = (_previousBusyLeaders, _busyLeaders);
        _busyLeaders.Clear();
    }
}
