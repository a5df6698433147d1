using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs;

/// <summary>Reads committed records, and keeps the position in each partition.</summary>
internal sealed class StreamFetch(StreamClient client)
{
    private const int MaxPartitionBytes = 1024 * 1024;

    /// <summary>The next offset to read in each partition.</summary>
    public SortedDictionary<StreamPartition, long> Next { get; } = new(StreamPartition.Order);

    /// <summary>Returns the next records, and waits for some if there are none.</summary>
    public async Task<List<(StreamPartition Partition, StreamRecord Record)>> ReadAsync(
        TimeSpan wait, CancellationToken stop)
    {
        var records = new List<(StreamPartition, StreamRecord)>();
        if (Next.Count == 0)
        {
            await Task.Delay(wait, stop);
            return records;
        }

        Dictionary<StreamPartition, Fetched> all = await client.FetchAsync(Next, MaxPartitionBytes, wait, stop);
        foreach ((StreamPartition partition, Fetched fetched) in all)
        {
            long next = Next[partition];
            records.AddRange(
                from batch in fetched.Batches
                from record in Decode(partition, batch.Header, batch.Bytes.Span)
                where record.Offset >= next
                select (partition, record));
            Next[partition] = fetched.Next;
        }

        return records;
    }

    /// <summary>Returns the records of a batch.</summary>
    public static List<StreamRecord> Decode(StreamPartition partition, BatchHeader header, ReadOnlySpan<byte> batch) =>
        (RecordCodec.TryUnpack(header, batch, out ReadOnlySpan<byte> body) ? RecordBatch.Read(header, body) : null)
        ?? throw new CliException(
            ExitCode.Integrity, $"{partition}: the batch at offset {header.FirstOffset} cannot be decoded.");
}
