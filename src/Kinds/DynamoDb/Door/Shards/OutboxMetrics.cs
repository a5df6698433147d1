using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.DynamoDb.Machine.Shards;

namespace Quorate.DynamoDb.Door.Shards;

/// <summary>Reports how far the global indexes of sharded keyspaces are behind.</summary>
internal static class OutboxMetrics
{
    private const string Name = "quorate_dynamodb_outbox_bytes";

    /// <summary>Writes one sample for each shard that this member leads.</summary>
    public static void Write(MetricsText page, TableKeyspace[] keyspaces)
    {
        if (keyspaces.Length == 0) { return; }
        page.Begin(Name, "gauge", "Changes of global secondary indexes that a shard has yet to deliver to others.");
        foreach (TableKeyspace keyspace in keyspaces)
        {
            foreach ((ShardId shard, _) in keyspace.Current?.Groups ?? [])
            {
                if (keyspace.Node.StatusOf(shard)?.LeaderNode != keyspace.Node.Node) { continue; }
                if (BytesOf(keyspace, shard) is not { } bytes) { continue; }
                page.Sample(Name, bytes, ("keyspace", keyspace.Name), ("shard", $"{shard.Value}"));
            }
        }
    }

    private static long? BytesOf(TableKeyspace keyspace, ShardId shard)
    {
        try
        {
            using IReadView? view = keyspace.ShardClient.OpenNow(shard);
            return view is null ? null : OutboxHead.Read(view).Bytes;
        }
        catch (CorruptFileException damage)
        {
            keyspace.ReportDamage(damage, shard);
            return null;
        }
    }
}
