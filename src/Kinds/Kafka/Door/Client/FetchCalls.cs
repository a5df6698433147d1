using Quorate.Kafka.Door.Wire;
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
    private const short Fetch = 1;
    private const int MaxBytes = 16 * 1024 * 1024;

    /// <summary>Fetches from an offset in each partition.</summary>
    /// <param name="client">The client.</param>
    /// <param name="offsets">Where to start.</param>
    /// <param name="maxBytes">The limit for each partition. The first batch of the response may exceed it.</param>
    /// <param name="wait">How long the server waits if there are no records.</param>
    /// <param name="stop">Cancels the request.</param>
    public static Task<Dictionary<StreamPartition, Fetched>> FetchAsync(
        this KafkaClient client, IReadOnlyDictionary<StreamPartition, long> offsets, int maxBytes, TimeSpan wait,
        CancellationToken stop) => client.AskAsync(
        Fetch, 4,
        to =>
        {
            to.Int32(-1);
            to.Int32((int)wait.TotalMilliseconds);
            to.Int32(1);
            to.Int32(MaxBytes);
            to.Int8(1); // read_committed
            to.ByTopic(offsets.Keys, (each, partition) =>
            {
                each.Int64(offsets[partition]);
                each.Int32(maxBytes);
            });
        },
        answer =>
        {
            answer.Int32();
            return answer.ByTopic((from, partition) => Read(from, partition, offsets[partition]));
        },
        stop, more: wait);

    private static Fetched Read(WireReader from, StreamPartition partition, long next)
    {
        var error = (StreamError)from.Int16();
        long end = from.Int64();
        long stable = from.Int64();
        var aborted = new Queue<(long Producer, long First)>(
            from.List(static one => (one.Int64(), one.Int64())).OrderBy(static one => one.Item2));
        ReadOnlyMemory<byte> all = from.Bytes() ?? default;
        KafkaClient.Demand(error, partition.ToString());
        var batches = new List<(BatchHeader, ReadOnlyMemory<byte>)>();
        var dropped = new HashSet<long>(); // Producers, from the start of an aborted transaction to its marker.
        ReadOnlyMemory<byte> rest = all;
        while (BatchHeader.TryRead(rest.Span, out BatchHeader header))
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

        return new(next, all.Length, batches) { HiddenFrom = stable < end ? stable : null };
    }
}
