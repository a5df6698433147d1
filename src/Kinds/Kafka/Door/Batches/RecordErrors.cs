using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Names the records for which a topic refused a batch, in the answer to one Produce request (KIP-467). The batch is
/// read again for this, so accepted batches pay nothing.
/// </summary>
internal sealed class RecordErrors(KafkaCall call)
{
    /// <summary>The message for a record without a key.</summary>
    public const string NoKey = "A compacted topic cannot accept a record without a key.";

    private const string OutOfRange =
        "The timestamp is outside message.timestamp.before.max.ms and message.timestamp.after.max.ms of the topic.";

    private const int MaxRecords = 1000; // Of a request. Clients fail the other records of a refused batch too.
    private const int MaxBatches = 100;

    private readonly ByteWriter _decompressed = new();
    private int _explained;
    private int _named;

    /// <summary>Whether a batch of the request was refused, and the answer has fields for the reasons.</summary>
    public static bool AreWanted(KafkaCall call) => call.Version >= 8 && call.Outcome != CallOutcome.Ok;

    /// <summary>Finds the offending records in the batches of a command that was applied.</summary>
    /// <param name="buffers">The command and its reply.</param>
    /// <param name="results">The part of the response for each batch.</param>
    public async ValueTask FindAsync(ProposalBuffers buffers, List<ProduceResponse.Partition> results)
    {
        // The reply may have come on a thread of the node, which must not decompress.
        if (call.Session.Keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        var command = new ByteReader(buffers.Command.Written[1..]);
        foreach (ProduceResponse.Partition result in results)
        {
            ProducedBatch batch = Produce.ReadBatch(ref command);
            StreamError error = result.Error;
            if (error is StreamError.InvalidRecord or StreamError.InvalidTimestamp && _explained++ < MaxBatches)
            {
                result.RecordErrors = OffendersIn(batch);
                result.ErrorMessage = error == StreamError.InvalidRecord ? NoKey : OutOfRange;
            }
            else if (error == StreamError.StorageError && _explained++ < MaxBatches)
            {
                result.ErrorMessage = Objection.NoSpace;
            }
        }
    }

    /// <summary>Explains the batches of a command that was refused for lack of space or of an audit log.</summary>
    /// <param name="results">The part of the response for each batch.</param>
    public void NoteNoSpace(List<ProduceResponse.Partition> results)
    {
        string? reason = call.IsRefused ? Objection.NoAudit.Reason : Objection.NoSpace;
        foreach (ProduceResponse.Partition result in results)
        {
            if (_explained++ < MaxBatches) { result.ErrorMessage = reason; }
        }
    }

    private List<ProduceResponse.RecordError> OffendersIn(ProducedBatch batch)
    {
        KafkaKeyspace keyspace = call.Session.Keyspace;
        using IReadView? view = keyspace.ReadNow();
        Topic? topic = view is null ? null : StreamQueries.FindTopic(view, Encoding.UTF8.GetString(batch.Topic));
        if (topic is null || !BatchHeader.TryRead(batch.Bytes, out BatchHeader header)) { return []; }
        ReadOnlySpan<byte> records = batch.Bytes[BatchHeader.Bytes..];
        if (header.Codec != CompressionCodec.None)
        {
            // Of a larger batch, the records in its first part are named.
            _decompressed.Clear();
            RecordCodec.Unpack(header.Codec, records.ToArray(), _decompressed, BatchValidator.OrdinaryBytes);
            records = _decompressed.Written;
        }

        long now = keyspace.Scheduler.GetUtcNow().ToUnixTimeMilliseconds();
        var offenders = new List<ProduceResponse.RecordError>();
        var scanner = new RecordScanner(records, header.FirstTime);
        for (int i = 0; _named < MaxRecords && scanner.Next(); i++)
        {
            StreamError error = topic.CheckRecord(scanner.HasKey, scanner.Time, now);
            if (error == StreamError.None) { continue; }
            offenders.Add(new() { Index = i, Message = error == StreamError.InvalidRecord ? NoKey : OutOfRange });
            _named++;
        }

        return offenders;
    }
}
