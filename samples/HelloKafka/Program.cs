using Confluent.Kafka;

var producerConfig = new ProducerConfig { BootstrapServers = args[0], EnableIdempotence = true };
using IProducer<string, string> producer = new ProducerBuilder<string, string>(producerConfig).Build();
DeliveryResult<string, string> sent = await producer.ProduceAsync("payments", new() { Key = "17", Value = "paid" });
Console.WriteLine($"produced at offset {sent.Offset}");

var consumerConfig = new ConsumerConfig
{
    BootstrapServers = args[0],
    GroupId = "shipping",
    AutoOffsetReset = AutoOffsetReset.Earliest,
};
using IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(consumerConfig).Build();
consumer.Subscribe("payments");
ConsumeResult<string, string> record = consumer.Consume();
Console.WriteLine($"consumed order {record.Message.Key}: {record.Message.Value}");
consumer.Close(); // Commits the offset and leaves the consumer group.
