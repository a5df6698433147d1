using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Rpc.Metrics;

/// <summary>The series that add up replicas of a member, whatever their kind. Thread-safe.</summary>
internal sealed class ReplicaMetrics
{
    private static readonly (string Name, string Help, Func<ShardStatus, long> Read)[] Counters =
    [
        ("quorate_applied_entries_total", "Log entries that the replicas have applied or received in snapshots.",
            static one => (long)one.Applied.Value),
        ("quorate_flushed_bytes_total", "Bytes written by memtable flushes.", static one => one.FlushedBytes),
        ("quorate_merged_bytes_total", "Bytes written by LSM compactions.", static one => one.CompactedBytes),
        ("quorate_scrub_bytes_total", "Bytes of table files that the background scrub has verified.",
            static one => one.ScrubbedBytes),
        ("quorate_scrub_damage_total", "Table files that the background scrub found damaged.",
            static one => one.ScrubDamage),
        ("quorate_replica_checks_total", "Replica consistency checks started since startup.",
            static one => one.Checks.Rounds),
        ("quorate_replica_check_mismatches_total",
            "Replicas whose state differed from the state that a quorum agreed on.",
            static one => one.Checks.Mismatches),
        ("quorate_replica_check_undecided_total", "Consistency checks in which no quorum of replicas agreed.",
            static one => one.Checks.Undecided),
        ("quorate_replica_repairs_total", "Replicas of this member that were discarded and rebuilt.",
            static one => one.Checks.Repairs),
    ];

    private readonly Lock _gate = new();
    private readonly Dictionary<string, ReplicaSum> _sums = [];

    /// <summary>Adds them to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="node">The member.</param>
    /// <param name="only">The first shard of the only keyspace that the reader may know of; null for all.</param>
    public void Write(MetricsText page, INodeClient node, ShardId? only)
    {
        // The statuses are read under the lock, so that a sum never sees an older one after a newer one.
        lock (_gate)
        {
            HashSet<ShardId> shards =
                [.. only is { } first ? node.Keyspaces.Find(first)?.AllShards ?? [] : node.AllShards()];
            ShardStatus[] replicas = [.. shards.Select(node.StatusOf).OfType<ShardStatus>()];
            foreach ((string name, string help, Func<ShardStatus, long> read) in Counters) { Count(name, help, read); }
            double pressure = replicas.Select(static one => one.WritePressure).DefaultIfEmpty().Max() / 1000.0;
            page.One(
                "quorate_write_pressure", "gauge",
                "The largest backlog of flushes and LSM compactions. Writes are throttled from 0.5 and refused from 1.",
                pressure);
            page.One(
                "quorate_merge_debt_bytes", "gauge", "Bytes that are pending LSM compaction.",
                replicas.Sum(static one => one.CompactionDebtBytes));
            if (only is not null) { return; }
            page.One(
                "quorate_member_write_pressure", "gauge",
                "The highest write pressure among all replicas of this member.", pressure);
            Count(
                "quorate_member_replica_faults_total",
                "Rebuilds, undecided consistency checks and damaged tables of all replicas of this member.",
                static one => one.Checks.Repairs + one.Checks.Undecided + one.ScrubDamage);

            void Count(string name, string help, Func<ShardStatus, long> read)
            {
                if (!_sums.TryGetValue(name, out ReplicaSum? sum)) { _sums[name] = sum = new(read); }
                page.One(name, "counter", help, sum.Update(replicas, shards.Contains));
            }
        }
    }
}
