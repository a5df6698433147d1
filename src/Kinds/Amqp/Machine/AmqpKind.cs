using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Amqp.Machine;

/// <summary>Describes queue keyspaces to shared code.</summary>
public static class AmqpKind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } =
        new(8, "amqp", FeatureLevel.QueueKeyspaces, static (_, _) => new QueueMachine())
        {
            AccessRows = new AccessKeyRows(QueueQueries.AccessKeys),
            Dumps = new RecordDumpContent(
                slots: null, DumpedRows.IsWellFormed, levelOf: DumpedRows.LevelOf,
                describeLoss: static (_, row) => DumpedRows.DescribeLoss(row)),
            Contents = "queues",
            WhyOneGroup = "a message reaches all of its queues in one log entry",
            RestoreWarning = "Messages keep their expiry times. Those whose TTL or SQS retention period (4 days by "
                + "default) has ended since the backup expire at once, so queues may be empty.",
        };
}
