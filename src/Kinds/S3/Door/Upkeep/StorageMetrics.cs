using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Raft;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Writes the metrics of volumes. Only its leader reports a volume, so sums over members are right.</summary>
internal static class StorageMetrics
{
    private static readonly (string Name, string Help, Func<VolumeStatus, long> Read)[] Gauges =
    [
        ("quorate_s3_volumes", "Volumes that this member leads.", static _ => 1),
        ("quorate_s3_chunks", "Chunks in the volumes that this member leads.", static one => one.Head.Chunks),
        ("quorate_s3_chunk_bytes", "Size of the chunks without redundancy.", static one => one.Head.ContentBytes),
        ("quorate_s3_chunks_degraded", "Readable chunks with less than their full redundancy.",
            static one => one.Count(ChunkHealth.Degraded)),
        ("quorate_s3_chunks_unavailable", "Chunks that cannot be read until an unreachable member returns.",
            static one => one.Count(ChunkHealth.Unavailable)),
        ("quorate_s3_chunks_lost", "Chunks that the members can no longer restore.",
            static one => one.Count(ChunkHealth.Lost)),
    ];

    private static readonly (string Name, string Help, UpkeepCount Count)[] Counters =
    [
        ("quorate_s3_damaged_files_total", "Chunk files found missing or corrupt.", UpkeepCount.DamagedFiles),
        ("quorate_s3_repaired_files_total", "Chunk files written by repairs and moves.", UpkeepCount.RepairedFiles),
        ("quorate_s3_repaired_bytes_total", "Bytes written by repairs and moves.", UpkeepCount.RepairedBytes),
        ("quorate_s3_scrubbed_bytes_total", "Bytes of chunks verified by the scrub.", UpkeepCount.ScrubbedBytes),
        ("quorate_s3_deleted_files_total", "Chunk files deleted as garbage.", UpkeepCount.DeletedFiles),
    ];

    public static void Write(MetricsText page, UpkeepContext context, KeeperSet keepers, Keyspace[] keyspaces)
    {
        if (keyspaces.Length == 0) { return; }
        ILookup<ShardId, VolumeStatus?> led = keepers.All
            .Where(keeper => context.Node.StatusOf(keeper.Volume.Shard)?.Role == Role.Leader)
            .ToLookup(static keeper => keeper.Volume.Index, static keeper => keeper.Status);
        foreach ((string name, string help, Func<VolumeStatus, long> read) in Gauges)
        {
            page.Begin(name, "gauge", help);
            foreach (Keyspace keyspace in keyspaces)
            {
                page.Sample(name, led[keyspace.Shard].OfType<VolumeStatus>().Sum(read), ("keyspace", keyspace.Name));
            }
        }

        if (context.Node.IsStandby())
        {
            page.One(
                "quorate_s3_standby_lag_seconds", "gauge",
                "How long the oldest chunk that this standby member lacks has waited.",
                keyspaces.SelectMany(static keyspace => keyspace.Volumes)
                    .Where(volume => context.Node.StandbyRegion().HasStableAssignment(context.Node.Node, volume.Shard))
                    .Select(volume => keepers.Find(volume.Shard)?.Standby.LagSeconds ?? double.PositiveInfinity)
                    .Append(IndexLagOf(context.Node, keyspaces)).Max());
        }

        foreach ((string name, string help, UpkeepCount count) in Counters)
        {
            page.One(name, "counter", help, context.Counters[count]);
        }
    }

    // An object is safe only once the index has applied it, so the lag is not zero while an index waits.
    private static double IndexLagOf(INodeClient node, Keyspace[] keyspaces) =>
        !keyspaces.Any(one => node.Volumes.ChunkGateOf(one.Shard) is { IsWaiting: true }) ? 0
        : node.StandbyLag is { } lag && lag != TimeSpan.MaxValue ? lag.TotalSeconds
        : double.PositiveInfinity;
}
