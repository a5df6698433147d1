using Quorate.Amqp.Door.Server;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Kinds;
using Quorate.Simulation;
using Quorate.StateMachines;

namespace Quorate.Amqp.Simulation;

/// <summary>Consumers acknowledge in transactions across keyspaces, while an operator takes backups.</summary>
internal static class ReceiptScenario
{
    /// <summary>What lets the door of transactions plan queue parts.</summary>
    public static ISimParts Parts { get; } = new QueueParts();

    public static SimPlan Plan(ulong seed)
    {
        SimPlan sweep = SwarmScenario.Registers(seed);
        var random = new Prng(seed ^ 0x0ACE);
        var consumers = new ReceiptWorkload("queues", "effects")
        {
            Clients = 2 + random.Below(2),
            ThinkMillis = 60 + random.Below(100),
        };
        SimFault[] aimed =
        [
            new CrashInTransactions { Interval = Millis(1_500, 4_000), Down = Millis(100, 2_000) },
            new BrokenConnections { RequestPercent = random.Below(2), AnswerPercent = 1 + random.Below(3) },
            new TransactionMessages
            {
                PerMille = 2 + random.Below(30),
                RepeatPerMille = 2 + random.Below(30),
                Longest = TimeSpan.FromSeconds(4),
            },
        ];
        IEnumerable<SimFault> swept = sweep.Faults.Where(one => one is not MembershipChanges && random.Chance(1, 6));
        return sweep with
        {
            Options = TransactionScenario.OptionsOf(sweep.Options, random) with
            {
                Layout =
                [
                    new(consumers.Queues, AmqpKind.Machine) { Replicas = 3 },
                    new(consumers.Effects, Catalog.KeyValue) { Replicas = 1 + random.Below(3) },
                ],
                MaxWaitingBytes = 1_000_000,

                // Slow jobs go on after the faults. With flushes of 8 s, the consumers cannot finish within the limit.
                SlowJobMicros = Math.Min(sweep.Options.SlowJobMicros, 1_000_000),
            },
            Workloads =
                random.Chance(1, 2) ? [consumers, new BackupWorkload { Bank = consumers, Clients = 1 }] : [consumers],
            Faults = [.. aimed.Where(_ => random.Chance(2, 3)).Concat(swept).DistinctBy(static fault => fault.Name)],
            Span = Millis(5_000, 9_000),
        };

        TimeSpan Millis(long low, long high) => TimeSpan.FromMilliseconds(random.Between(low, high));
    }

    private sealed class QueueParts : ISimParts
    {
        public DoorKind Door { get; } = new AmqpDoorKind();
    }
}
