using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Validates batches that another cluster has stored. Unlike produced batches, they may have gaps between their
/// records, and the time of their append.
/// </summary>
internal static class ImportValidator
{
    /// <summary>No further batch is added to a command that has this size.</summary>
    public const int CommandBytes = 1024 * 1024;

    /// <summary>Validates the first batches, and removes their producer ids and leader epochs in place.</summary>
    /// <returns>The size of those batches, and the offset that follows them; or why one of them is refused.</returns>
    public static (int Bytes, long End, string? Problem) Prepare(Memory<byte> batches)
    {
        var records = new ByteWriter();
        (int at, long end, long unpacked) = (0, 0, 0);
        while (at < batches.Length && at < CommandBytes && unpacked < RecordCodec.MostBytes)
        {
            if (!BatchHeader.TryRead(batches.Span[at..], out BatchHeader header)) { return (0, 0, "is incomplete"); }
            Memory<byte> batch = batches.Slice(at, header.Length);
            records.Clear();
            if (Check(header, batch, records) is { } problem)
            {
                return (0, 0, $"at offset {header.FirstOffset} {problem}");
            }

            BatchHeader.Write(batch.Span, header with
            {
                Attributes = header.Attributes & ImportBatches.Attributes,
                Producer = -1,
                Epoch = -1,
                FirstSequence = -1,
            });
            end = unchecked(header.FirstOffset + header.LastDelta + 1);
            (at, unpacked) = (at + header.Length, unpacked + records.Length);
        }

        return (at, end, null);
    }

    private static string? Check(in BatchHeader header, ReadOnlyMemory<byte> batch, ByteWriter records)
    {
        if (header.Magic != 2 || Crc32C.Compute(batch.Span[BatchHeader.CheckedFrom..]) != header.Checksum)
        {
            return "has a wrong magic or checksum";
        }

        if (header.Count <= 0 || (header.Attributes & BatchAttributes.Control) != 0) { return "has no data records"; }
        ReadOnlyMemory<byte> body = batch[BatchHeader.Bytes..];
        bool isPlain = header.Codec == CompressionCodec.None;
        bool isReadable = isPlain || (header.Codec <= CompressionCodec.Zstd
            && RecordCodec.Unpack(header.Codec, body, records, RecordCodec.MostBytes) == StreamError.None
            && CompressionFraming.IsPortable(header.Codec, body.Span, records.Length));
        if (!isReadable) { return "cannot be decompressed within 64 MiB"; }
        var scanner = new RecordScanner(isPlain ? body.Span : records.Written, header.FirstTime);
        long previous = -1;
        for (int i = 0; i < header.Count; i++)
        {
            if (!scanner.Next() || scanner.OffsetDelta <= previous) { return "has a malformed record"; }
            previous = scanner.OffsetDelta;
        }

        return scanner.IsAtEnd && previous <= header.LastDelta ? null : "does not match its header";
    }
}
