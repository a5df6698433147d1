using Quorate.Core;
using Quorate.Kafka.Machine.Transactions;

namespace Quorate.Kafka.Door;

/// <summary>
/// Offsets that a producer has announced with AddOffsetsToTxn. librdkafka never sends them if the group coordinator in
/// its cache has left the metadata, until one of its connections opens or closes (confluentinc/librdkafka#5511).
/// </summary>
internal sealed record AwaitedOffsets(string Group, long Producer)
{
    /// <summary>The version of AddOffsetsToTxn that the affected clients send.</summary>
    public const short AffectedVersion = 0;

    /// <summary>How long the producer's connection may be idle before the offsets are overdue.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(2);

    /// <summary>True if the transaction has them, whichever member received them.</summary>
    public bool HaveArrived(KafkaKeyspace keyspace)
    {
        using IReadView? view = keyspace.ReadNow();
        return view is not null && TransactionQueries.HasOffsets(view, Group, Producer);
    }
}
