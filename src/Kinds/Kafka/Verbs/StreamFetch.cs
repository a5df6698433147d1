using Quorate.Cli;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary>Reads records on from offsets that it keeps. What belongs to transactions that were aborted, or are yet open, is not given.</summary>
internal sealed class StreamFetch(StreamClient client)
{
    private const short Fetch = 1;
    private const int MostBytes = 16 * 1024 * 1024;
    private const int MostBytesOfPartition = 1024 * 1024;

    /// <summary>Where to go on in each partition.</summary>
    public SortedDictionary<StreamPartition, long> Next { get; } = new(Comparer<StreamPartition>.Create(static (left, right) =>
        string.CompareOrdinal(left.Topic, right.Topic) is not 0 and int order ? order : left.Number.CompareTo(right.Number)));

    /// <summary>Reads what is there; waits a while if it is nothing.</summary>
    public async Task<List<(StreamPartition Partition, StreamRecord Record)>> ReadAsync(TimeSpan wait, CancellationToken stop)
    {
        if (Next.Count == 0)
        {
            await Task.Delay(wait, stop);
            return [];
        }

        Dictionary<StreamPartition, (long Next, List<StreamRecord> Records)> read = await client.AskAsync(
            Fetch, 4,
            to =>
            {
                to.Int32(-1);
                to.Int32((int)wait.TotalMilliseconds);
                to.Int32(1);
                to.Int32(MostBytes);
                to.Int8(1); // Committed only.
                to.ByTopic(Next.Keys, (each, partition) =>
                {
                    each.Int64(Next[partition]);
                    each.Int32(MostBytesOfPartition);
                });
            },
            answer =>
            {
                answer.Int32();
                return answer.ByTopic((from, partition) => Take(from, partition, Next[partition]));
            },
            stop, more: wait);
        foreach ((StreamPartition partition, (long next, _)) in read) { Next[partition] = next; }
        return [.. read.SelectMany(static one => one.Value.Records.Select(record => (one.Key, record)))];
    }

    private static (long Next, List<StreamRecord> Records) Take(WireReader from, StreamPartition partition, long next)
    {
        var error = (StreamError)from.Int16();
        from.Int64();
        from.Int64();
        var aborted = new Queue<(long Producer, long First)>(from.List(static one => (one.Int64(), one.Int64())).OrderBy(static one => one.Item2));
        ReadOnlySpan<byte> batches = (from.Bytes() ?? default).Span;
        StreamClient.Demand(error, partition.ToString());
        var records = new List<StreamRecord>();
        var dropped = new HashSet<long>(); // Producers, from where an aborted transaction begins to its marker.
        while (BatchHeader.TryRead(batches, out BatchHeader header))
        {
            long last = header.FirstOffset + header.LastDelta;
            while (aborted.TryPeek(out (long Producer, long First) one) && one.First <= last) { dropped.Add(aborted.Dequeue().Producer); }
            if ((header.Attributes & BatchAttributes.Control) != 0) { dropped.Remove(header.Producer); }
            else if ((header.Attributes & BatchAttributes.Transactional) == 0 || !dropped.Contains(header.Producer))
            {
                List<StreamRecord> all = (RecordCodec.TryUnpack(header, batches[..header.Length], out ReadOnlySpan<byte> content) ? RecordBatch.Read(header, content) : null)
                    ?? throw new CliException(ExitCode.Integrity, $"{partition}: the batch at {header.FirstOffset} cannot be read.");
                records.AddRange(all.Where(record => record.Offset >= next)); // A batch comes whole.
            }

            next = Math.Max(next, last + 1);
            batches = batches[header.Length..];
        }

        return (next, records);
    }
}
