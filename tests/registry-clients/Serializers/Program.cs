// Usage: Serializers REGISTRIES BROKERS. Each round uses each format, with new subjects and empty caches.
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Google.Protobuf.Reflection;
using Shop;

using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = args[1] }).Build();
using var consumer =
    new ConsumerBuilder<Ignore, byte[]>(new ConsumerConfig { BootstrapServers = args[1], GroupId = "net" }).Build();
for (int round = 1; round <= 1000; round++)
{
    var config = new SchemaRegistryConfig { Url = args[0] };
    using CachedSchemaRegistryClient writer = new(config), reader = new(config);
    string item = $"book {round}";
    var record = new GenericRecord((Avro.RecordSchema)Avro.Schema.Parse(
        $$"""{"type":"record","name":"Sale{{round}}","fields":[{"name":"item","type":"string"}]}"""));
    record.Add("item", item);
    await SendAsync(
        $"net-avro-{round}", record, new AvroSerializer<GenericRecord>(writer),
        new AvroDeserializer<GenericRecord>(reader));
    await SendAsync(
        $"net-json-{round}", new Sale(item), new JsonSerializer<Sale>(writer), new JsonDeserializer<Sale>(reader));
    await RegisterAsync(writer, reader, $"net-protobuf-{round}-value", Order.Descriptor.File);
    Console.WriteLine(round);
}

async Task SendAsync<T>(string topic, T value, IAsyncSerializer<T> serializer, IAsyncDeserializer<T> deserializer)
{
    var context = new SerializationContext(MessageComponentType.Value, topic, []);
    byte[] bytes = await serializer.SerializeAsync(value, context);
    consumer.Assign((await producer.ProduceAsync(topic, new() { Value = bytes })).TopicPartitionOffset);
    T read = await deserializer.DeserializeAsync(consumer.Consume().Message.Value, isNull: false, context);
    if (!Equals(value, read)) { throw new InvalidDataException($"{topic} has {read} instead of {value}."); }
}

// Makes the calls of ProtobufSerializer, whose package is not in every registry, and returns the version.
static async Task<int> RegisterAsync(
    CachedSchemaRegistryClient writer, CachedSchemaRegistryClient reader, string subject, FileDescriptor file)
{
    List<SchemaReference> references = [];
    foreach (FileDescriptor import in file.Dependencies)
    {
        references.Add(new(import.Name, import.Name, await RegisterAsync(writer, reader, import.Name, import)));
    }

    var schema = new Schema(file.SerializedData.ToBase64(), references, SchemaType.Protobuf);
    Schema read = await reader.GetSchemaAsync(await writer.RegisterSchemaAsync(subject, schema), "serialized");
    var stored = FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(read.SchemaString));
    return stored.MessageType.Equals(file.ToProto().MessageType)
        ? (await writer.LookupSchemaAsync(subject, schema, ignoreDeletedSchemas: true)).Version
        : throw new InvalidDataException($"{subject} has {stored} instead of {file.ToProto()}.");
}

internal sealed record Sale(string Item);
