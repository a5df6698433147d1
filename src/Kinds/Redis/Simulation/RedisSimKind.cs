using Quorate.Core;
using Quorate.Redis.Door;
using Quorate.Redis.Machine;
using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>Describes Redis keyspaces to the simulator.</summary>
internal static class RedisSimKind
{
    public static SimKind Kind { get; } = new(RedisKind.Machine, RedisRegisters.Command("PING"), Workload)
    {
        Shapes = RedisScenario.Shapes,
        Parts = new SimRedisParts(),
        Invariant = static cluster => new SlotInvariant(cluster),
        OnNode = static (cluster, node) => RedisKind.WithListeners(shard =>
        {
            IChangeListener door = node.Shared<ShardListeners>().Of(shard);
            if (node.IsGivenUp) { return door; }
            return cluster.Invariants.OfType<SlotInvariant>().Single().Beside(node.Index, shard, door);
        }, SmallBudgets.Of(cluster)),
        Scenarios =
        [
            new(
                "redis",
                "Redis clients under random faults: queues, transactions, sorted sets, locks, TTLs, pipelines.",
                RedisScenario.Plan),
            new(
                "slots",
                "Redis clients of a sharded keyspace under random faults.",
                RedisScenario.Spread),
            new(
                "splits",
                "Redis clients of a sharded keyspace whose shards are split repeatedly.",
                RedisScenario.SplitsOrConversion) { BasePlan = RedisScenario.Splits },
            new(
                "scale",
                "Shards move and split on 5 to 9 members, which join, leave, crash and are lost for good.",
                ScaleScenario.Plan),
        ],
    };

    /// <summary>The Redis door of a keyspace, on all nodes.</summary>
    public static SimRedisDoor RedisOf(this SimCluster cluster, ShardId shard) =>
        cluster.DoorOf(shard, () => new SimRedisDoor(cluster, shard));

    private static RegisterWorkload Workload(ShardId shard, Prng random) => new()
    {
        Shard = shard,
        Store = new RedisRegisters(),
        Clients = 2 + random.Below(6),
        Keys = 1 + random.Below(4),
        PaddingBytes = random.Below(500),
    };
}
