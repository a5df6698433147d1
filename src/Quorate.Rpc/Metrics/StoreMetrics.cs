using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Metrics;

/// <summary>The size and the replicas of each keyspace, whatever its kind. Thread-safe.</summary>
/// <param name="options">Those of the keyspace whose page it is. The default keyspace's page covers all.</param>
internal sealed class StoreMetrics(RpcServerOptions options)
{
    private static readonly Keyspace Default =
        new(KeyspaceRules.DefaultName, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0);

    private readonly Lock _gate = new();
    private Dictionary<ShardId, ReplicaSum>? _leaderChanges; // By the first shard of the keyspace.

    /// <summary>Adds them to a page.</summary>
    /// <param name="page">The page.</param>
    /// <param name="report">Has the sizes of the shards on other members; null if they are unknown.</param>
    public void Write(MetricsText page, PlacementReport? report)
    {
        Row[] rows = Read();
        Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report?.LeadersAndSizes() ?? [];
        Each(
            "size_bytes", "gauge", "Size of one replica of all the keyspace's data, which its quota limits.",
            row => SizeOf(row.Keyspace, held));
        Each("quota_bytes", "gauge", "The keyspace's quota. 0 means none.", row => QuotaOf(row.Keyspace));
        Each(
            "stored_bytes", "gauge", "Disk space of the keyspace's replicas and chunks on this member.",
            static row => row.Replicas.Sum(static one => one.DiskBytes + one.PinnedObsoleteBytes));
        Each(
            "merge_debt_bytes", "gauge", "Bytes of the keyspace that are pending LSM compaction on this member.",
            static row => row.Replicas.Sum(static one => one.CompactionDebtBytes));
        Each("replicas", "gauge", "The keyspace's replicas on this member.", static row => row.Replicas.Length);
        Each(
            "replicas_without_leader", "gauge", "Those of the replicas that know no leader.",
            static row => row.Replicas.Count(static one => one.Leader.IsNone));
        Each(
            "leader_changes_total", "counter", "Leader changes that the replicas have seen since startup.",
            static row => row.LeaderChanges);

        // There can be thousands of keyspaces, so only the page's own has samples of 0.
        void Each(string suffix, string type, string help, Func<Row, long?> read)
        {
            string metric = $"quorate_keyspace_{suffix}";
            page.Begin(metric, type, help);
            foreach (Row row in rows)
            {
                if (read(row) is not { } value || (value == 0 && row.Keyspace.Name != options.Keyspace)) { continue; }
                string kind = options.Kinds.Catalog.NameOf(row.Keyspace.Machine);
                page.Sample(metric, value, ("keyspace", row.Keyspace.Name), ("kind", kind));
            }
        }
    }

    private Row[] Read()
    {
        lock (_gate)
        {
            KeyspaceList list = options.Node.Keyspaces;
            Dictionary<ShardId, ReplicaSum> sums = [];
            List<Row> rows = [];
            foreach (Keyspace keyspace in list.All.Concat(list.Restoring).Prepend(Default))
            {
                if (options.Keyspace != Default.Name && options.Keyspace != keyspace.Name) { continue; }
                HashSet<ShardId> shards = [.. keyspace.AllShards];
                ShardStatus[] replicas = [.. shards.Select(options.Node.StatusOf).OfType<ShardStatus>()];
                ReplicaSum sum = sums[keyspace.Shard] =
                    _leaderChanges?.GetValueOrDefault(keyspace.Shard) ?? new(static one => one.LeaderChanges);
                rows.Add(new(keyspace, replicas, sum.Update(replicas, shards.Contains)));
            }

            _leaderChanges = sums;
            return [.. rows];
        }
    }

    private long QuotaOf(Keyspace keyspace) =>
        keyspace.QuotaBytes == 0 && keyspace.Machine == Default.Machine ? options.QuotaBytes : keyspace.QuotaBytes;

    // Null if the size of a shard is unknown, because a part of the sum would look like a loss of data.
    private long? SizeOf(Keyspace keyspace, Dictionary<ShardId, (NodeId Leader, long Bytes)> held)
    {
        INodeClient node = options.Node;
        long? size = keyspace.DataRole.IsRedundant ? keyspace.RedundantShards.Max(BytesOf) : 0;
        foreach (ShardId shard in keyspace.Shards) { size += BytesOf(shard); }
        return size + keyspace.ShardsWhere(static role => role.StoresFiles)
            .Sum(shard => node.Volumes.SizeOf(shard).ContentBytes);

        long? BytesOf(ShardId shard) => node.StatusOf(shard) is { } local ? local.DiskBytes - local.DeadBytes
            : held.TryGetValue(shard, out (NodeId Leader, long Bytes) elsewhere) ? elsewhere.Bytes : null;
    }

    private sealed record Row(Keyspace Keyspace, ShardStatus[] Replicas, long LeaderChanges);
}
