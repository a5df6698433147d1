using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Machine.Records;

/// <summary>Batches from records and back: https://kafka.apache.org/documentation/#recordbatch. Lengths and counts are zigzag varints, -1 is null.</summary>
public static class RecordBatch
{
    /// <summary>Writes a batch that is not compressed.</summary>
    /// <param name="to">Gets it.</param>
    /// <param name="records">At least one. Their offsets do not matter: the server gives them new ones.</param>
    /// <param name="producer">Whose it is; -1: it is not numbered.</param>
    /// <param name="epoch">The producer's.</param>
    /// <param name="sequence">The producer's number of the first record.</param>
    /// <param name="attributes">What else is to be said of it.</param>
    public static void Write(
        ByteWriter to, IReadOnlyList<StreamRecord> records, long producer = -1, short epoch = -1, int sequence = -1, BatchAttributes attributes = BatchAttributes.None)
    {
        int begin = to.Length;
        long time = records[0].Time;
        to.Reserve(BatchHeader.Bytes);
        for (int i = 0; i < records.Count; i++) { Write(to, records[i], i, time); }
        Span<byte> batch = to.Patch(begin, to.Length - begin);
        BatchHeader.Write(batch, new BatchHeader(
            0, batch.Length, Magic: 2, Checksum: 0, attributes, records.Count - 1, time, records.Max(static record => record.Time), producer, epoch, sequence, records.Count));
    }

    /// <summary>Reads the records of a batch.</summary>
    /// <param name="header">Its header.</param>
    /// <param name="records">What follows the header, no longer compressed.</param>
    /// <returns>Null if they are not as they must be.</returns>
    public static List<StreamRecord>? Read(in BatchHeader header, ReadOnlySpan<byte> records)
    {
        var reader = new ByteReader(records);
        var all = new List<StreamRecord>(Math.Min(header.Count, reader.Remaining));
        while (all.Count < header.Count)
        {
            long length = reader.VarInt();
            if (length < 0 || length > reader.Remaining) { return null; }
            int end = reader.Offset + (int)length;
            reader.U8();
            long time = header.FirstTime + reader.VarInt();
            long offset = header.FirstOffset + reader.VarInt();
            ReadOnlyMemory<byte>? key = Nullable(ref reader);
            ReadOnlyMemory<byte>? value = Nullable(ref reader);
            long count = reader.VarInt();
            if (count < 0 || count > reader.Remaining) { return null; }
            var headers = ImmutableArray.CreateBuilder<(string, ReadOnlyMemory<byte>?)>((int)count);
            for (; count > 0; count--) { headers.Add((System.Text.Encoding.UTF8.GetString((Nullable(ref reader) ?? default).Span), Nullable(ref reader))); }
            if (reader.Failed || reader.Offset != end) { return null; }
            bool isAppendTime = (header.Attributes & BatchAttributes.LogAppendTime) != 0;
            all.Add(new StreamRecord(key, value) { Offset = offset, Time = isAppendTime ? header.GreatestTime : time, Headers = headers.MoveToImmutable() });
        }

        return reader.AtEnd ? all : null;
    }

    private static void Write(ByteWriter to, StreamRecord record, int place, long firstTime)
    {
        var body = new ByteWriter();
        body.U8(0);
        body.VarInt(record.Time - firstTime);
        body.VarInt(place);
        Nullable(body, record.Key);
        Nullable(body, record.Value);
        body.VarInt(record.Headers.Length);
        foreach ((string name, ReadOnlyMemory<byte>? value) in record.Headers)
        {
            Nullable(body, System.Text.Encoding.UTF8.GetBytes(name));
            Nullable(body, value);
        }

        to.VarInt(body.Length);
        to.Raw(body.Written);
    }

    private static void Nullable(ByteWriter to, ReadOnlyMemory<byte>? bytes)
    {
        to.VarInt(bytes?.Length ?? -1);
        if (bytes is { } there) { to.Raw(there.Span); }
    }

    private static ReadOnlyMemory<byte>? Nullable(ref ByteReader reader)
    {
        long length = reader.VarInt();
        return length < 0 ? default(ReadOnlyMemory<byte>?) : reader.Raw((int)Math.Min(int.MaxValue, length)).ToArray(); // A plain null would become an empty array.
    }
}
