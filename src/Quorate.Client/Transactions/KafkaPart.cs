using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;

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
    private readonly Dictionary<(string Group, string Topic, int Partition), long> _commits = [];
    private readonly HashSet<(string Group, string Topic, int Partition)> _guarded = [];
    private KafkaPartitioner? _partitioner;
    private int _commitCount;

    internal KafkaPart(QuorateTransaction transaction, string keyspace)
        : base(transaction, keyspace)
    {
    }

    /// <summary>
    /// The hash for the later calls of <c>Produce</c>. Until it is set, the server uses the topic's own hash,
    /// although this property returns <see cref="KafkaPartitioner.Murmur2"/>.
    /// </summary>
    public KafkaPartitioner Partitioner
    {
        get => _partitioner ?? KafkaPartitioner.Murmur2;
        set => _partitioner = Enum.IsDefined(value) ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    /// <summary>Appends a record without a key at the commit.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="value">The record's value.</param>
    public PendingResult<RecordPosition> Produce(string topic, Blob value) => Produce(topic, key: null, value);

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
        else if (_partitioner is { } hash)
        {
            options["partitioner"] = hash == KafkaPartitioner.Crc32 ? "crc32" : "murmur2";
        }

        if (headers is not null) { options["headers"] = ToJson(headers, static header => ToJson(header)); }
        return AddOperation(
            new("produce", topic, key is { } k ? ToJson(k) : null, value is { } v ? ToJson(v) : null, options),
            static result => new RecordPosition(
                result.GetProperty("topic").GetString()!, result.GetProperty("partition").GetInt32(),
                result.GetProperty("offset").GetInt64()));
    }

    /// <summary>Sets a consumer group's committed offset at the commit.</summary>
    /// <remarks>
    /// If the transaction has other effects, and has neither read nor required this offset, the client reads it before
    /// the commit. It throws <see cref="InvalidOperationException"/> unless the offset moves forward, because the
    /// effects would be applied twice.
    /// </remarks>
    /// <param name="group">The consumer group.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="offset">The offset of the next record to consume, which is that of the last one plus 1.</param>
    public void CommitOffset(string group, string topic, int partition, long offset)
    {
        lock (Gate)
        {
            AddOperation(new("commit", group, topic, partition, offset));
            _commits[(group, topic, partition)] = offset;
            _commitCount++;
            Note(AccessKind.Overwrite, new Place((group, topic, partition)));
        }
    }

    /// <summary>
    /// Reads a consumer group's committed offset now. The transaction commits only if it has not changed by then.
    /// </summary>
    /// <returns>Null if the group has not committed an offset for the partition.</returns>
    public Task<long?> GetOffsetAsync(string group, string topic, int partition) =>
        GuardRead([new((group, topic, partition))], async () =>
        {
            lock (Gate)
            {
                ThrowIfClosed();
                if (_commits.TryGetValue((group, topic, partition), out long offset)) { return offset; }
            }

            long? stored = await ReadOffsetAsync(group, topic, partition).ConfigureAwait(false);
            lock (Gate) { _guarded.Add((group, topic, partition)); }
            return stored;
        });

    /// <summary>Requires that a consumer group has this offset before the transaction, or none if it is null.</summary>
    public void RequireOffset(string group, string topic, int partition, long? offset)
    {
        lock (Gate)
        {
            AddCondition(ConditionOf(group, topic, partition, offset));
            _guarded.Add((group, topic, partition));
        }
    }

    internal override async Task PrepareAsync(int operations)
    {
        if (operations == _commitCount) { return; }
        foreach (((string group, string topic, int partition), long offset) in _commits)
        {
            if (!_guarded.Contains((group, topic, partition))
                && await ReadOffsetAsync(group, topic, partition).ConfigureAwait(false) is { } stored
                && stored >= offset)
            {
                throw new InvalidOperationException(
                    $"The group '{group}' has already committed the offset {stored} of '{topic}', partition "
                    + $"{partition}, so a commit of {offset} would apply a record twice. Use ConsumeAsync, or check "
                    + "the offset with GetOffsetAsync before CommitOffset.");
            }
        }
    }

    private static long? OffsetOf(JsonElement result) =>
        result.ValueKind == JsonValueKind.Null ? null : result.GetInt64();

    private static JsonObject ConditionOf(string group, string topic, int partition, long? offset) =>
        new() { ["group"] = group, ["topic"] = topic, ["partition"] = partition, ["offset"] = offset };

    private async Task<long?> ReadOffsetAsync(string group, string topic, int partition) => OffsetOf(await FetchAsync(
        new("offset", group, topic, partition), result => ConditionOf(group, topic, partition, OffsetOf(result)))
        .ConfigureAwait(false));
}
