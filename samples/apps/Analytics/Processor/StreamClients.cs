using Confluent.Kafka;
using Streamiz.Kafka.Net;
using Streamiz.Kafka.Net.Kafka;

/// <summary>Adds the restore barrier and the commit watchdog to the Kafka clients that Streamiz creates.</summary>
internal sealed class StreamClients(IStreamConfig settings, KafkaCluster kafka)
    : DefaultKafkaClientSupplier(new KafkaLoggerAdapter(settings), settings), IKafkaSupplier
{
    IConsumer<byte[], byte[]> IKafkaSupplier.GetConsumer(ConsumerConfig config, IConsumerRebalanceListener listener) =>
        GetConsumer(config, new RestoreBarrier(listener, kafka));

    IProducer<byte[], byte[]> IKafkaSupplier.GetProducer(ProducerConfig config) =>
        CommitWatchdog.Wrap(GetProducer(config));
}
