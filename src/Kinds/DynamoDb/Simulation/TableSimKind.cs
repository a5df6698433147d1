using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>Describes DynamoDB keyspaces to the simulator.</summary>
internal static class TableSimKind
{
    public static SimKind Kind { get; } = new(DynamoDbKind.Machine, new WriteBatch([]).ToBytes(), Workload)
    {
        Shapes = TableScenario.Shapes,
        HasOwnQuorumLoss = true,
        Faults = [nameof(LostSites)],
        Scenarios =
        [
            new(
                "tables",
                "DynamoDB clients use items, transactions, indexes, streams and TTL under faults, while shards split.",
                static seed => ConversionPlans.Vary(TableScenario.Plan(seed))),
            new(
                "sites",
                "An available keyspace must converge after partitions, wrong clocks, lost sites and old disks.",
                SiteScenario.Plan),
        ],
    };

    /// <summary>The DynamoDB door of a keyspace, on all nodes.</summary>
    public static SimTableDoor TablesOf(this SimCluster cluster, ShardId shard) =>
        cluster.DoorOf(shard, () => new SimTableDoor(cluster, shard));

    private static TableRegisterWorkload Workload(ShardId shard, Prng random) =>
        new() { Shard = shard, Clients = 2 + random.Below(3), Keys = 1 + random.Below(6) };
}
