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
        Invariant = static cluster => new SlotInvariant(cluster),
        OnNode = static (cluster, node) => RedisKind.WithListeners(shard =>
            cluster.Invariants.OfType<SlotInvariant>().Single().Beside(shard, node.Shared<ShardListeners>().Of(shard))),
        Scenarios =
        [
            new(
                "redis",
                "Clients of the Redis door under the sweep's faults: registers, queues, transactions, sorted "
                + "sets, locks, keys that end, pipelines.",
                RedisScenario.Plan),
            new(
                "slots",
                "Clients of the Redis door under the sweep's faults, in a keyspace whose keys are spread over "
                + "several groups.",
                RedisScenario.Spread),
            new(
                "splits",
                "The same clients while groups of their keyspace are split, again and again.",
                RedisScenario.Splits),
            new(
                "scale",
                "All of scale-out at once: groups on 5 to 9 nodes move and are split, members join, leave and are"
                + " lost for good, nodes die between any two steps.",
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
