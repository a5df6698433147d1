using Confluent.Kafka;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.Kafka;

/// <summary>Adds the restore barrier to the Kafka consumers that Streamiz creates.</summary>
internal sealed class StreamClients(IStreamConfig settings, KafkaCluster kafka)
    : DefaultKafkaClientSupplier(new KafkaLoggerAdapter(settings), settings), IKafkaSupplier
{
    IConsumer<byte[], byte[]> IKafkaSupplier.GetConsumer(ConsumerConfig config, IConsumerRebalanceListener listener) =>
        GetConsumer(config, new RestoreBarrier(listener, kafka));
}
