using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>The machine on a checked store, driven by its commands.</summary>
internal sealed class StreamsHarness
{
    private readonly SlotRange _slots;
    private readonly int _rowsPerStep;
    private ulong _index;

    /// <param name="slots">The slots of a shard in a sharded keyspace.</param>
    /// <param name="rowsPerStep">The size of a conversion's steps.</param>
    public StreamsHarness(SlotRange slots = default, int rowsPerStep = KafkaMachine.DefaultRowsPerStep)
    {
        (_slots, _rowsPerStep) = (slots, rowsPerStep);
        Machine = new KafkaMachine();
        Store = new CheckedStore(Machine);
        Restart();
    }

    public KafkaMachine Machine { get; private set; }

    public CheckedStore Store { get; }

    /// <summary>The shard's clock and the wall clock, in milliseconds, as the next command will carry them.</summary>
    public long Clock { get; set; } = 1_000;

    public long Time { get; set; } = 1_700_000_000_000;

    /// <summary>The feature level of the next command's entry.</summary>
    public int Level { get; set; } = FeatureLevel.Newest;

    /// <summary>The feature level that a restore of the present rows needs.</summary>
    public int RestoreLevel => Store.Records.Max(static row => KafkaKind.Machine.Dumps.LevelOf(row.Key, row.Value));

    /// <summary>Applies a command; the machine's reply.</summary>
    public byte[] Do(Action<ByteWriter> write)
    {
        var command = new ByteWriter();
        write(command);
        var reply = new ByteWriter();
        Machine.Apply(NextEntry(command.Written), Store, reply);
        Machine.FlushBufferedWrites(Store);
        return reply.ToArray();
    }

    public CommittedCommand NextEntry(ReadOnlySpan<byte> payload = default) =>
        new(new LogIndex(++_index), HybridTime.FromUnixMilliseconds(Time), payload, Clock) { Level = Level };

    /// <summary>Applies a step of the conversion to a sharded keyspace.</summary>
    public void ConvertRows()
    {
        Machine.ConvertRows(NextEntry(), Store);
        Machine.FlushBufferedWrites(Store);
    }

    /// <summary>Does what is due, as the host does.</summary>
    public void Tick()
    {
        while (Machine.NextDeadline is { } next && next <= Clock) { Step(); }
    }

    /// <summary>Does the first part of what is due.</summary>
    public void Step()
    {
        Machine.ApplyTimer(new LogIndex(++_index), Clock, Level, Store);
        Machine.FlushBufferedWrites(Store);
    }

    /// <summary>What a replica does that starts anew with this store.</summary>
    public void Restart()
    {
        Machine = new KafkaMachine(rowsPerStep: _rowsPerStep);
        Machine.SetInitialSlots(_slots);
        Machine.Open(Store);
    }

    public StreamError Create(string topic, int partitions = 1, params (string Name, string Value)[] settings) => CreateTopic.ReadReply(Do(
        to => CreateTopic.Write(to, topic, partitions, settings.ToImmutableSortedDictionary(static setting => setting.Name, static setting => setting.Value, StringComparer.Ordinal))));

    public uint PartitionOf(string topic, int partition = 0) => StreamQueries.FindTopic(Store, topic)!.Partitions[partition];

    public PartitionExtent ExtentOf(string topic, int partition = 0) => StreamQueries.Extent(Store, PartitionOf(topic, partition));

    public AppendResult Append(string topic, int partition, byte[] batch, bool deletesAtQuota = false)
    {
        var reply = new ByteReader(Do(to =>
        {
            Produce.Begin(to);
            Produce.Add(to, Encoding.ASCII.GetBytes(topic), partition, batch, deletesAtQuota: deletesAtQuota);
        }));
        return Produce.ReadReply(ref reply);
    }

    /// <summary>The records that a consumer gets from an offset on, as it drops those before it.</summary>
    public List<StreamRecord> Read(string topic, int partition = 0, long offset = 0, int mostBytes = int.MaxValue)
    {
        var batches = new ByteWriter();
        StreamQueries.CopyBatches(Store, PartitionOf(topic, partition), offset, ExtentOf(topic, partition).Next, mostBytes, hasOneAtLeast: true, batches);
        var records = new List<StreamRecord>();
        for (ReadOnlySpan<byte> rest = batches.Written; BatchHeader.TryRead(rest, out BatchHeader header); rest = rest[header.Length..])
        {
            Assert.True(RecordCodec.TryUnpack(header, rest, out ReadOnlySpan<byte> unpacked));
            records.AddRange(RecordBatch.Read(header, unpacked)!.Where(record => record.Offset >= offset));
        }

        return records;
    }

    /// <summary>Changes what is set of a topic; all else goes back to its default.</summary>
    public StreamError Set(string topic, params (string Name, string Value)[] settings) => CreateTopic.ReadReply(Do(to => ChangeSettings.Write(
        to, topic, replacesAll: true, [.. settings.Select(static setting => new SettingChange(setting.Name, SettingOperation.Set, setting.Value))])));

    /// <summary>A batch of records, compressed by a codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.</summary>
    public static byte[] Batch(int codec, params StreamRecord[] records)
    {
        var plain = new ByteWriter();
        RecordBatch.Write(plain, records, attributes: (BatchAttributes)codec);
        Assert.True(BatchHeader.TryRead(plain.Written, out BatchHeader header));
        byte[] batch = [.. new byte[BatchHeader.Bytes], .. RecordCodec.Pack(header.Attributes, plain.Written[BatchHeader.Bytes..])];
        BatchHeader.Write(batch, header);
        return batch;
    }

    /// <summary>A batch with a record for each value.</summary>
    public static byte[] Batch(params string[] values) => Batch(-1, -1, -1, values);

    public static byte[] Batch(long producer, short epoch, int sequence, params string[] values)
    {
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [.. values.Select(static value => new StreamRecord(null, Encoding.UTF8.GetBytes(value)) { Time = 1000 })], producer, epoch, sequence);
        return batch.ToArray();
    }
}
