using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>Describes queue keyspaces to the simulator.</summary>
internal static class AmqpSimKind
{
    public static SimKind Kind { get; } = new(AmqpKind.Machine, Idle(), Workload)
    {
        Shapes = QueueScenario.Shapes,
        Parts = ReceiptScenario.Parts,
        HasOwnQuorumLoss = true,
        OnNode = static (cluster, _) =>
            AmqpKind.Machine with { Factory = (_, _) => new QueueMachine { Budgets = BudgetsOf(cluster.Seed) } },
        Faults = [nameof(MemberOutages)],
        Scenarios =
        [
            new(
                "queues",
                "AMQP and SQS clients use queues with dead letters, TTLs, delays and transactions under faults.",
                QueueScenario.Plan),
        ],
    };

    /// <summary>The door of a queue keyspace, on all nodes.</summary>
    public static SimAmqpDoor AmqpOf(this SimCluster cluster, ShardId shard) =>
        cluster.DoorOf(shard, () => new SimAmqpDoor(cluster, shard));

    // In six of seven runs, a few messages exceed every budget.
    private static StepBudgets BudgetsOf(ulong seed) => seed % 7 == 3
        ? StepBudgets.Default
        : StepBudgets.Of(rows: 1 + (int)(seed / 8 % 3), messages: 1 << (int)(seed % 3));

    private static QueueWorkload Workload(ShardId shard, Prng random) =>
        QueueScenario.WorkQueue() with { Shard = shard, Clients = 2 + random.Below(3) };

    private static byte[] Idle()
    {
        var batch = new BatchWriter(QueueQueries.DefaultHost, default);
        batch.CheckExchange("amq.direct");
        return batch.Finish().ToArray();
    }
}
