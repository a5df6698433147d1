using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Collects the sizes that members report, for each loop's <see cref="QuotaGate"/>. Once a second, this class logs the
/// keyspaces that have newly reached their quota, and reclaims the space of deleted data in keyspaces with a quota. See
/// Keyspaces.md.
/// </summary>
internal sealed class QuotaWatch(NodeCore node)
{
    private const int MeasurementIntervalMilliseconds = 1000;
    private const int MinReclaimPauseMilliseconds = 2000;
    private const int ReclaimBytesPerMillisecond = 8 * 1024; // Bounds the average cost of rewriting a full keyspace.

    // For each shard: the earliest tick of the next space reclamation, and the applied index and change count at the
    // last reclamation.
    private readonly Dictionary<ShardId, (long NextTick, LogIndex Applied, ulong? Changes)> _reclaims = [];
    private readonly ImmutableSortedDictionary<ShardId, long>.Builder _reportedSizes =
        ImmutableSortedDictionary.CreateBuilder<ShardId, long>();

    private KeyspaceList _lastKeyspaces = KeyspaceList.Empty;
    private Keyspace[] _keyspacesWithQuota = [];

    /// <summary>The names of the keyspaces that had reached their quota at the last measurement. Thread-safe.</summary>
    public ImmutableArray<string> OverQuota { get; private set; } = [];

    private QuotaGate Gate => node.SystemLoop.Quota;

    /// <summary>
    /// Records a load report. A follower may lag, so its size counts only if no earlier report exists for the shard.
    /// </summary>
    public void OnLoadReport(NodeLoad load)
    {
        foreach (ReplicaLoad shardLoad in load.Shards)
        {
            if (!shardLoad.IsLeader && _reportedSizes.ContainsKey(shardLoad.Shard)) { continue; }
            _reportedSizes[shardLoad.Shard] = shardLoad.Bytes - shardLoad.DeadBytes;
        }

        Gate.InvalidateTotals();
        node.Publish(node.View with { ReportedSizes = _reportedSizes.ToImmutable() });
    }

    /// <summary>Measures the keyspaces that have a quota, once a second.</summary>
    public void Tick()
    {
        if (node.Now % Math.Max(1, MeasurementIntervalMilliseconds / node.Config.TickMilliseconds) != 0) { return; }
        if (_lastKeyspaces != node.Keyspaces)
        {
            _lastKeyspaces = node.Keyspaces;
            _keyspacesWithQuota = [.. _lastKeyspaces.All.Where(static keyspace => keyspace.QuotaBytes > 0)];
            foreach (ShardId deleted in _reclaims.Keys.Union(_reportedSizes.Keys).Where(_lastKeyspaces.IsDeleted)
                .ToArray())
            {
                _reclaims.Remove(deleted);
                _reportedSizes.Remove(deleted);
            }
        }

        if (_keyspacesWithQuota.Length > 0 || !OverQuota.IsEmpty) { node.RunWithLoopsPaused(MeasureAll); }
    }

    private void MeasureAll()
    {
        Gate.InvalidateTotals();
        ImmutableArray<string> before = OverQuota;
        Keyspace[] reached = [.. _keyspacesWithQuota.Where(Measure)];
        OverQuota = [.. reached.Select(static keyspace => keyspace.Name)];
        foreach (Keyspace keyspace in reached.ExceptBy(before, static keyspace => keyspace.Name))
        {
            node.ReportAlarming(
                keyspace.Shard, "quota-reached",
                $"keyspace={keyspace.Name} quota-bytes={keyspace.QuotaBytes} "
                + "effect=\"writes are refused until data is deleted or --quota-bytes is raised\"");
        }

        foreach (string name in before.Except(OverQuota)) { node.Report(default, "quota-cleared", $"keyspace={name}"); }
    }

    // Returns true if the keyspace has reached its quota.
    private bool Measure(Keyspace keyspace)
    {
        bool isEnforced = node.Find(keyspace.Shard) is { } first ? Gate.IsEnforced(first)
            : keyspace.ShardsWhere(static role => role.StoresFiles).Any();
        if (!isEnforced) { return false; }
        Replica[] replicas =
        [
            .. keyspace.ShardsWhere(static role => !role.StoresFiles && !role.IsPendingSplit)
                .Select(node.Find).OfType<Replica>(),
        ];

        // The files of a sleeping replica can shrink without the event loop processing that replica, so measure each
        // replica again.
        foreach (Replica replica in replicas) { replica.MeasureSize(); }
        bool isReached = Gate.TotalOf(keyspace) >= keyspace.QuotaBytes;
        long share = keyspace.QuotaBytes / keyspace.Shards.Count();
        foreach (Replica replica in replicas) { ReclaimIfDue(replica, isReached, share); }
        return isReached;
    }

    // Overwritten and deleted data counts toward the quota until the files are compacted. A full keyspace accepts no
    // further writes that would trigger a compaction, so the compaction is started here.
    private void ReclaimIfDue(Replica replica, bool isReached, long share)
    {
        (long next, LogIndex applied, ulong? changes) = _reclaims.GetValueOrDefault(replica.Shard);

        // Entries that only advance the clock create no garbage, but their records in the memtable may still fill the
        // quota. Forget the change count, so that the next time the quota is reached triggers a reclamation.
        if (!isReached && changes is not null) { _reclaims[replica.Shard] = (next, applied, null); }

        // A memtable keeps every overwritten value, and may be larger than a small quota.
        bool hasGarbage = isReached ? replica.ChangeCounter != changes : replica.Engine.UnflushedBytes > share / 4;
        if (!hasGarbage || node.Now < next || replica.Applied == applied || node.DiskNearlyFull) { return; }
        long pause = Math.Max(MinReclaimPauseMilliseconds, replica.LastSize / ReclaimBytesPerMillisecond);
        next = node.Now + (pause / node.Config.TickMilliseconds);
        _reclaims[replica.Shard] = (next, replica.Applied, isReached ? replica.ChangeCounter : null);
        replica.Reclaim();
    }
}
