using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>The DynamoDB door of a keyspace, on every node of a cluster.</summary>
internal sealed class SimTableDoor
{
    private static readonly TimeSpan SettleWithin = TimeSpan.FromSeconds(90);

    public SimTableDoor(SimCluster cluster, ShardId shard)
    {
        (Cluster, Shard) = (cluster, shard);
        Prng random = cluster.StreamFor($"tables {shard}");
        cluster.ClientLinks.LongestHeldMicros = 4_000_000;
        Servers = [.. cluster.Nodes.Select(node => new SimTableServer(this, node, random.Split((ulong)node.Index)))];
        LongestDeliveryMicros = random.Chance(1, 3) ? 200_000 : 8_000_000;
    }

    public SimCluster Cluster { get; }

    /// <summary>The keyspace's first shard.</summary>
    public ShardId Shard { get; }

    /// <summary>The servers, by the position of their node.</summary>
    public ImmutableArray<SimTableServer> Servers { get; }

    /// <summary>How long the delivery of an outbox may stall. In most runs that outlasts a split.</summary>
    public long LongestDeliveryMicros { get; }

    /// <summary>True once all clients have closed their connections, and no late request can take effect.</summary>
    public bool IsIdle => Cluster.Now > Cluster.ClientLinks.LastArrival && !Servers.Any(static one => one.IsServing);

    /// <summary>Waits until the healed cluster has finished its background work.</summary>
    public void Settle()
    {
        Cluster.RunUntil(_ => IsIdle, SettleWithin);
        Cluster.Transactions?.Drain(SettleWithin);
        long end = Cluster.Now + (long)SettleWithin.TotalMicroseconds;
        while (true)
        {
            Cluster.RunUntil(static cluster => cluster.ReplicasAgree(), SettleWithin);
            if (FindWork() is not { } work) { return; }
            Cluster.Demand(Cluster.Now < end, SimCheck.Liveness, work);
            Cluster.RunTo(Cluster.Now + 200_000);
        }
    }

    private static IEnumerable<long> VersionsIn(IReadView view) => TableQueries.All(view)
        .Where(static table => table.Id != TableDefinition.BuiltInId).Select(static table => table.Version);

    private IReadView ViewOf(ShardId shard) => Cluster.LeaderOf(shard)!.Core!.OpenLocalView(shard)!;

    private string? FindWork()
    {
        using IReadView catalogue = ViewOf(Shard);
        foreach (TableDefinition table in TableQueries.All(catalogue))
        {
            if (table.Status != TableStatus.Active) { return $"{table.Name} is still {table.Status}"; }
            if (table.Indexes.Any(static index => index.IsBackfilling)) { return $"{table.Name} still backfills"; }
        }

        foreach (ShardId shard in Cluster.LeaderOf(Cluster.Keeper)!.Core!.Keyspaces.Find(Shard)!.Shards)
        {
            using IReadView view = ViewOf(shard);
            if (OutboxHead.Read(view) is { IsIdle: false } outbox) { return $"{shard} still has {outbox}"; }
            if (TableHead.Read(view).Revision < TableHead.Read(catalogue).Revision
                || !VersionsIn(view).SequenceEqual(VersionsIn(catalogue)))
            {
                return $"{shard} still has an old copy of the catalogue";
            }
        }

        return null;
    }
}
