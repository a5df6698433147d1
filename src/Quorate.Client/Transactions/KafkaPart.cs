using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Client;

/// <summary>Where a record was appended.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The record's offset.</param>
public sealed record RecordPosition(string Topic, int Partition, long Offset);

/// <summary>The hash by which a record's key chooses its partition. All producers of a topic must agree.</summary>
public enum KafkaPartitioner
{
    /// <summary>MurmurHash2, the default of the Java client, kafka-python and KafkaJS.</summary>
    Murmur2,

    /// <summary>CRC32, the default of librdkafka and so of Confluent.Kafka. An empty key counts as none.</summary>
    Crc32,
}

/// <summary>
/// The part of a Kafka keyspace in a <see cref="QuorateTransaction"/>. It can produce to any topics and partitions.
/// </summary>
public sealed class KafkaPart : TransactionPart
{
    internal KafkaPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>The hash for the later calls of <see cref="Produce"/>. Default: murmur2.</summary>
    public KafkaPartitioner Partitioner { get; set; }

    /// <summary>Appends a record at the commit.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="key">The record's key, or null for none.</param>
    /// <param name="value">The record's value, or null for a tombstone.</param>
    /// <param name="partition">The partition. Default: by the key and <see cref="Partitioner"/>.</param>
    /// <param name="headers">The record's headers.</param>
    public PendingResult<RecordPosition> Produce(
        string topic, Blob? key, Blob? value, int? partition = null, IReadOnlyDictionary<string, Blob>? headers = null)
    {
        var options = new JsonObject();
        if (partition is { } number) { options["partition"] = number; }
        else if (Partitioner == KafkaPartitioner.Crc32) { options["partitioner"] = "crc32"; }
        if (headers is not null) { options["headers"] = ToJson(headers, static header => ToJson(header)); }
        return AddOperation(
            new("produce", topic, key is { } k ? ToJson(k) : null, value is { } v ? ToJson(v) : null, options),
            static result => new RecordPosition(
                result.GetProperty("topic").GetString()!, result.GetProperty("partition").GetInt32(),
                result.GetProperty("offset").GetInt64()));
    }

    /// <summary>Sets a consumer group's committed offset at the commit.</summary>
    /// <param name="group">The consumer group.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="offset">The offset of the next record to consume, which is that of the last one plus 1.</param>
    public void CommitOffset(string group, string topic, int partition, long offset) =>
        AddOperation(new("commit", group, topic, partition, offset), static _ => true);

    /// <summary>
    /// Reads a consumer group's committed offset now. The transaction commits only if it has not changed by then.
    /// </summary>
    /// <returns>Null if the group has not committed an offset for the partition.</returns>
    public async Task<long?> GetOffsetAsync(string group, string topic, int partition) => OffsetOf(await ReadAsync(
        new("offset", group, topic, partition), result => ConditionOf(group, topic, partition, OffsetOf(result)))
        .ConfigureAwait(false));

    /// <summary>Requires that a consumer group has this committed offset, or none if it is null.</summary>
    public void RequireOffset(string group, string topic, int partition, long? offset) =>
        AddCondition(ConditionOf(group, topic, partition, offset));

    private static long? OffsetOf(JsonElement result) =>
        result.ValueKind == JsonValueKind.Null ? null : result.GetInt64();

    private static JsonObject ConditionOf(string group, string topic, int partition, long? offset) =>
        new() { ["group"] = group, ["topic"] = topic, ["partition"] = partition, ["offset"] = offset };
}
