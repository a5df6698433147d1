using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Consumers;

/// <summary>Takes the records for one answer out of fetched batches, within the answer's size and its memory.</summary>
/// <param name="call">The request.</param>
internal sealed class RecordPage(MessageCall call)
{
    /// <summary>The size after which an answer takes no further record.</summary>
    public const int MaxBytes = 1024 * 1024;

    private const int MaxUnpackedBytes = 8 * MaxBytes; // After so many, it decompresses no further batch.
    private const int HeaderBytes = 32; // What the objects of a header add to its text.

    private long _bytes;
    private long _unpackedBytes;

    /// <summary>Returns the next records of a partition, and the offset that follows them.</summary>
    /// <remarks>That offset is behind any markers, aborted records and gaps that the fetch has shown.</remarks>
    public async Task<(List<StreamRecord> Records, long Next)> ReadAsync(Fetched fetched, long from, int max)
    {
        var records = new List<StreamRecord>();
        foreach ((BatchHeader header, ReadOnlyMemory<byte> batch) in fetched.Batches)
        {
            if (records.Count == max || _bytes >= MaxBytes || _unpackedBytes >= MaxUnpackedBytes)
            {
                return (records, Math.Max(from, header.FirstOffset));
            }

            ReadOnlyMemory<byte> all = await UnpackAsync(header, batch[BatchHeader.Bytes..]).ConfigureAwait(false);
            long before = _bytes;
            (List<Range> chosen, long? next) = Choose(header, all.Span, from, max - records.Count);
            await call.ReserveAsync(chosen.Count, _bytes - before).ConfigureAwait(false);
            BatchHeader single = header with { Count = 1 };
            records.AddRange(
                chosen.Select(one => RecordBatch.Read(single, all.Span[one])?[0] ?? throw Damaged(header)));
            if (next is not null) { return (records, next.Value); }
        }

        return (records, fetched.Next);
    }

    private static MessageException Damaged(in BatchHeader header) => MessageException.Invalid(
        $"The batch at offset {header.FirstOffset} cannot be read. Move the group past it with 'quorate stream "
        + "reset-offsets'.");

    private static long CountHeaders(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        reader.VarInt(); // The length.
        reader.U8(); // The attributes.
        reader.VarInt(); // The timestamp.
        reader.VarInt(); // The offset.
        reader.Raw((int)Math.Clamp(reader.VarInt(), 0, record.Length)); // The key.
        reader.Raw((int)Math.Clamp(reader.VarInt(), 0, record.Length)); // The value.
        return Math.Clamp(reader.VarInt(), 0, record.Length);
    }

    // Also returns the offset of the first record that it leaves, if there is one.
    private (List<Range> Chosen, long? Next) Choose(BatchHeader header, ReadOnlySpan<byte> all, long from, int max)
    {
        var chosen = new List<Range>();
        var walk = new RecordWalk(header, all);
        for (int start = 0; walk.Next(); start += walk.Record.Length)
        {
            if (walk.Offset < from) { continue; }
            if (chosen.Count == max || _bytes >= MaxBytes) { return (chosen, walk.Offset); }
            chosen.Add(start..(start + walk.Record.Length));
            _bytes += walk.Record.Length + (HeaderBytes * CountHeaders(walk.Record));
        }

        return walk.IsWhole ? (chosen, null) : throw Damaged(header);
    }

    // A batch does not say how large its records are, so each attempt takes more memory.
    private async ValueTask<ReadOnlyMemory<byte>> UnpackAsync(BatchHeader header, ReadOnlyMemory<byte> packed)
    {
        if ((header.Attributes & BatchAttributes.Codec) == 0) { return packed; }
        long held = call.Memory.Bytes;
        for (int limit = MaxBytes; limit <= RecordCodec.MostBytes; limit *= 8)
        {
            await call.Memory.GrowAsync(held + (2L * limit), call.Stop).ConfigureAwait(false);
            var records = new ByteWriter();
            StreamError error = RecordCodec.Unpack(header.Codec, packed, records, limit);
            if (error == StreamError.MessageTooLarge) { continue; }
            if (error != StreamError.None) { break; }
            call.Memory.Shrink(held + records.Length);
            _unpackedBytes += records.Length;
            return records.WrittenMemory;
        }

        throw Damaged(header);
    }
}
