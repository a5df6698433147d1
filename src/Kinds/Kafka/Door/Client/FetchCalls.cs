using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Door.Client;

/// <summary>What one fetch has returned for a partition.</summary>
/// <param name="Next">The offset of the next fetch.</param>
/// <param name="Bytes">The size of all batches, including those that were left out.</param>
/// <param name="Batches">The batches with committed records. The first may begin before the requested offset.</param>
internal sealed record Fetched(long Next, int Bytes, List<(BatchHeader Header, ReadOnlyMemory<byte> Bytes)> Batches)
{
    /// <summary>The last stable offset, if an open transaction keeps it below the end offset.</summary>
    public long? HiddenFrom { get; init; }
}

/// <summary>Fetches with the isolation level read_committed: open and aborted transactions are left out.</summary>
internal static class FetchCalls
{
    private const short Version = 10; // The first that returns batches compressed with zstd.
    private const int MagicAt = 16; // In every format.
    private const byte Magic = 2;
    private const int MaxBytes = 16 * 1024 * 1024;

    private const string LostChanges = "deletions after this offset are no longer available, usually because the "
        + "keyspace's history was compacted. Discard what the consumer has built, and read from the beginning.";

    /// <summary>Fetches from an offset in each partition.</summary>
    /// <param name="client">The client.</param>
    /// <param name="offsets">Where to start.</param>
    /// <param name="maxBytes">The limit for each partition. The first batch of the response may exceed it.</param>
    /// <param name="wait">How long the server waits if there are no records.</param>
    /// <param name="stop">Cancels the request.</param>
    /// <param name="isBrowsing">True if the records are only shown, so that compacted deletions do not matter.</param>
    public static Task<Dictionary<StreamPartition, Fetched>> FetchAsync(
        this KafkaClient client, IReadOnlyDictionary<StreamPartition, long> offsets, int maxBytes, TimeSpan wait,
        CancellationToken stop, bool isBrowsing = false)
    {
        IEnumerable<FetchRequest.Topic> topics = offsets.GroupBy(
            static each => each.Key.Topic,
            each => new FetchRequest.Partition { Index = each.Key.Number, Offset = each.Value, MaxBytes = maxBytes },
            static (name, partitions) => new FetchRequest.Topic { Name = name, Partitions = [.. partitions] });
        var request = new FetchRequest
        {
            ReplicaId = isBrowsing ? FetchRequest.DebuggingConsumer : -1,
            MaxWaitMs = (int)wait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = MaxBytes,
            IsolationLevel = 1,
            Topics = [.. topics],
        };
        return client.AskAsync(request, Version, response => Read(response, offsets), stop, more: wait);
    }

    private static Dictionary<StreamPartition, Fetched> Read(
        FetchResponse response, IReadOnlyDictionary<StreamPartition, long> offsets)
    {
        KafkaClient.Demand(response.Error, "fetch");
        var all = new Dictionary<StreamPartition, Fetched>();
        foreach (FetchResponse.Topic topic in response.Topics)
        {
            foreach (FetchResponse.Partition fetched in topic.Partitions)
            {
                var partition = new StreamPartition(topic.Name, fetched.Index);
                all[partition] = Read(fetched, partition, offsets[partition]);
            }
        }

        return all;
    }

    private static Fetched Read(FetchResponse.Partition from, StreamPartition partition, long next)
    {
        var aborted = new Queue<(long Producer, long First)>((from.Aborted ?? [])
            .Select(static one => (one.ProducerId, one.FirstOffset)).OrderBy(static one => one.FirstOffset));
        ReadOnlyMemory<byte> all = from.Records;
        bool isLost = from.Error == StreamError.CorruptMessage;
        KafkaClient.Demand(from.Error, partition.ToString(), partition.IsChanges && isLost ? LostChanges : null);
        var batches = new List<(BatchHeader, ReadOnlyMemory<byte>)>();
        var dropped = new HashSet<long>(); // Producers, from the start of an aborted transaction to its marker.
        ReadOnlyMemory<byte> rest = all;
        while (BatchHeader.TryRead(rest.Span, out BatchHeader header) && header.Magic == Magic)
        {
            long last = header.FirstOffset + header.LastDelta;
            while (aborted.TryPeek(out (long Producer, long First) one) && one.First <= last)
            {
                dropped.Add(aborted.Dequeue().Producer);
            }

            if ((header.Attributes & BatchAttributes.Control) != 0) { dropped.Remove(header.Producer); }
            else if ((header.Attributes & BatchAttributes.Transactional) == 0 || !dropped.Contains(header.Producer))
            {
                batches.Add((header, rest[..header.Length]));
            }

            next = Math.Max(next, last + 1);
            rest = rest[header.Length..];
        }

        if (rest.Length > MagicAt && rest.Span[MagicAt] != Magic)
        {
            throw new StreamException(
                StreamError.InvalidRecord, $"{partition}: the record at offset {next} has a format before Kafka 0.11");
        }

        long stable = from.LastStableOffset;
        return new(next, all.Length, batches) { HiddenFrom = stable < from.HighWatermark ? stable : null };
    }
}
