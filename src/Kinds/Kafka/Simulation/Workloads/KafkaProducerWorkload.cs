using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Kafka.Simulation;

/// <summary>Half of the clients send, as idempotent producers with several batches on their way; the others read, each a partition from its beginning on.</summary>
public sealed record KafkaProducerWorkload : KafkaWorkload
{
    /// <inheritdoc/>
    public override string Name => "kafka-producers";

    private protected override void StartClient(SimCluster cluster, int number, Prng random, long end)
    {
        if (number % 2 == 1) { Consume(cluster, random, end, isCommitted: random.Chance(1, 2)); }
        else { Produce(cluster, random, end); }
    }
}
