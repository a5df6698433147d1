using Confluent.Kafka;
using Streamiz.Kafka.Net.Kafka;

/// <summary>Delays new tasks until the open transactions in their changelogs have ended.</summary>
/// <remarks>
/// Streamiz restores a store only up to the first open transaction. A killed instance leaves one behind, which hides
/// all later commits until it times out. A task that moved again in that time would lose those counts.
/// </remarks>
internal sealed class RestoreBarrier(IConsumerRebalanceListener tasks, KafkaCluster kafka) : IConsumerRebalanceListener
{
    public void PartitionsAssigned(IConsumer<byte[], byte[]> consumer, List<TopicPartition> partitions)
    {
        TopicPartition[] changelogs =
        [
            .. partitions.SelectMany(static input => PostTopology.StoresByTopic[input.Topic]
                .Select(store => new TopicPartition($"{Contract.Group}-{store}-changelog", input.Partition))),
        ];
        if (changelogs.Length > 0) { kafka.WaitForTransactionsAsync(changelogs).GetAwaiter().GetResult(); }
        tasks.PartitionsAssigned(consumer, partitions);
    }

    public void PartitionsRevoked(IConsumer<byte[], byte[]> consumer, List<TopicPartitionOffset> partitions) =>
        tasks.PartitionsRevoked(consumer, partitions);

    public void PartitionsLost(IConsumer<byte[], byte[]> consumer, List<TopicPartitionOffset> partitions) =>
        tasks.PartitionsLost(consumer, partitions);
}
