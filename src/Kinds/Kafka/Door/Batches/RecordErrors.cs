using System.Text;
using Quorate.Core;
using Quorate.FrontDoors.Metrics;
using Quorate.FrontDoors.Sockets;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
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
    private const int FieldsAt = 26; // Behind the error code, the offset, the append time and the start offset.
    private const int EmptyFieldsBytes = 6; // An empty list and a null message.

    private readonly List<(int Place, List<(int Index, string Reason)> Records, string Reason)> _refused = [];
    private readonly ByteWriter _decompressed = new();
    private int _named;

    /// <summary>Whether a batch of the request was refused, and the answer has fields for the reasons.</summary>
    public static bool AreWanted(KafkaCall call) => call.Version >= 8 && call.Outcome != CallOutcome.Ok;

    /// <summary>Finds the offending records in the batches of a command that was applied.</summary>
    /// <param name="buffers">The command and its reply.</param>
    /// <param name="places">Where the answer has the error code of each batch.</param>
    public async ValueTask FindAsync(ProposalBuffers buffers, List<int> places)
    {
        // The reply may have come on a thread of the node, which must not decompress.
        if (call.Session.Keyspace.Scheduler.HasThreads) { await default(PoolThread); }
        var command = new ByteReader(buffers.Command.Written[1..]);
        var reply = new ByteReader(buffers.Reply.Written);
        foreach (int place in places)
        {
            ProducedBatch batch = Produce.ReadBatch(ref command);
            StreamError error = Produce.ReadReply(ref reply).Error;
            if (error is StreamError.InvalidRecord or StreamError.InvalidTimestamp && _refused.Count < MaxBatches)
            {
                _refused.Add((place, OffendersIn(batch), error == StreamError.InvalidRecord ? NoKey : OutOfRange));
            }
        }
    }

    /// <summary>Names the limit for the batches of a command that was refused for lack of space.</summary>
    /// <param name="places">Where the answer has the error code of each batch.</param>
    public void NoteNoSpace(List<int> places)
    {
        foreach (int place in places.Take(MaxBatches - _refused.Count))
        {
            _refused.Add((place, [], Objection.NoSpace));
        }
    }

    /// <summary>Inserts what was found into the answer, which is otherwise complete.</summary>
    public void Write()
    {
        WireWriter answer = call.Answer;
        byte[] plain = answer.Bytes.ToArray();
        answer.Bytes.Clear();
        int copied = 0;
        _refused.Sort(static (one, other) => one.Place.CompareTo(other.Place)); // Commands are grouped by shard.
        foreach ((int place, List<(int Index, string Reason)> records, string reason) in _refused)
        {
            answer.Bytes.Raw(plain.AsSpan(copied..(place + FieldsAt)));
            answer.List(records, static (to, record) =>
            {
                to.Int32(record.Index);
                to.String(record.Reason);
            });
            answer.String(reason);
            copied = place + FieldsAt + EmptyFieldsBytes;
        }

        answer.Bytes.Raw(plain.AsSpan(copied));
    }

    private List<(int Index, string Reason)> OffendersIn(ProducedBatch batch)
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
        var offenders = new List<(int, string)>();
        var scanner = new RecordScanner(records, header.FirstTime);
        for (int i = 0; _named < MaxRecords && scanner.Next(); i++)
        {
            StreamError error = topic.CheckRecord(scanner.HasKey, scanner.Time, now);
            if (error == StreamError.None) { continue; }
            offenders.Add((i, error == StreamError.InvalidRecord ? NoKey : OutOfRange));
            _named++;
        }

        return offenders;
    }
}
