using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node;

namespace Quorate.Kafka.Door.Batches;

/// <summary>
/// Validates and completes the batches of one Produce request before they are proposed, as Kafka's LogValidator does.
/// A batch that passes can be read by every consumer. The rules that depend on the topic are applied with the command,
/// from a <see cref="BatchSummary"/>.
/// </summary>
/// <param name="version">The version of the request.</param>
/// <param name="hasTransactionalId">Whether the request names a transactional id.</param>
internal sealed class BatchValidator(short version, bool hasTransactionalId)
{
    /// <summary>Up to this size, records are decompressed into a buffer that the thread keeps.</summary>
    public const int OrdinaryBytes = 2 * 1024 * 1024;

    /// <summary>The maximum of decompressed bytes for a whole request, which bounds the time that it takes.</summary>
    public const int MaxRequestBytes = 4 * RecordCodec.MostBytes;

    private const short FirstVersionWithZstd = 7;
    private const int MagicAt = 16;
    private const int SmallestOldMessage = 14;

    [ThreadStatic]
    private static ByteWriter? _records;

    [ThreadStatic]
    private static ByteWriter? _completed;

    private ByteWriter? _large;
    private int _decompressedBytes;

    /// <summary>True if the caller has taken no memory for a batch above <see cref="OrdinaryBytes"/>.</summary>
    public bool IsOrdinaryOnly { get; init; }

    /// <summary>True if the last batch was not validated, because of <see cref="IsOrdinaryOnly"/>.</summary>
    public bool NeedsMemory { get; private set; }

    /// <summary>Gets the first keys of each batch. Default: null, nobody wants them.</summary>
    public KeyWitness? Witness { get; set; }

    /// <summary>Validates what a request has for one partition.</summary>
    /// <returns>The batch to store, which is valid until this thread validates the next one, or the refusal.</returns>
    public ValidatedBatch Validate(ReadOnlyMemory<byte> sent)
    {
        ReadOnlySpan<byte> batch = sent.Span;
        StreamError error = BatchHeader.Check(batch, out BatchHeader header);
        if (error != StreamError.None) { return RefuseHeader(error, batch, header); }
        if (header.FirstOffset != 0) { return Invalid("The base offset of a produced batch must be 0."); }
        if ((header.Attributes & BatchAttributes.LogAppendTime) != 0)
        {
            return new(StreamError.InvalidTimestamp, "A producer must not set the timestamp type to LogAppendTime.");
        }

        if ((header.Attributes & BatchAttributes.Transactional) != 0)
        {
            if (header.Producer < 0) { return Invalid("A transactional batch needs a producer id."); }
            if (!hasTransactionalId)
            {
                return new(StreamError.TransactionalIdAuthorizationFailed, "The request has no transactional id.");
            }
        }

        return header.Codec switch
        {
            CompressionCodec.None => ValidateRecords(header, batch, batch[BatchHeader.Bytes..]),
            CompressionCodec.Zstd when version < FirstVersionWithZstd =>
                new(StreamError.UnsupportedCompressionType, "zstd needs version 7 of the Produce request."),
            > CompressionCodec.Zstd => Invalid($"There is no compression codec {(int)header.Codec}."),
            _ => ValidateCompressed(header, sent),
        };
    }

    private static ValidatedBatch Invalid(string reason) => new(StreamError.InvalidRecord, reason);

    // Producers retry after CORRUPT_MESSAGE, so Kafka answers that only where the network may have damaged the batch.
    private static ValidatedBatch RefuseHeader(
        StreamError error, ReadOnlySpan<byte> batch, scoped in BatchHeader header)
    {
        int length = batch.Length > MagicAt ? BinaryPrimitives.ReadInt32BigEndian(batch[8..]) : int.MaxValue;
        if (length > batch.Length - 12) { return Invalid("The request has no complete batch for the partition."); }
        if (batch[MagicAt] < 2 && length >= SmallestOldMessage) { return Invalid("Only magic 2 is supported."); }
        if (error == StreamError.CorruptMessage || header.Magic != 2)
        {
            return new(StreamError.CorruptMessage, "The length, the magic or the checksum of the batch is wrong.");
        }

        return Invalid(header.Length != batch.Length ? "The request must have exactly one batch for each partition."
            : (header.Attributes & BatchAttributes.Control) != 0 ? "Clients must not write control batches."
            : header.Count <= 0 || header.Count - 1 != header.LastDelta
                ? "The record count must be positive and match the last offset delta."
            : "A batch with a producer id needs an epoch and a sequence number.");
    }

    private ValidatedBatch ValidateCompressed(scoped in BatchHeader header, ReadOnlyMemory<byte> sent)
    {
        if (_decompressedBytes > OrdinaryBytes) { DoorThread.BeforeBlocking(); }
        ValidatedBatch result = Decompress(header, sent, _records ??= new ByteWriter(), OrdinaryBytes);
        if (result.Error != StreamError.MessageTooLarge) { return result; }
        NeedsMemory = IsOrdinaryOnly;
        return NeedsMemory ? result : Decompress(header, sent, _large ??= new ByteWriter(), RecordCodec.MostBytes);
    }

    private ValidatedBatch Decompress(
        scoped in BatchHeader header, ReadOnlyMemory<byte> sent, ByteWriter records, int limit)
    {
        ReadOnlyMemory<byte> packed = sent[BatchHeader.Bytes..];
        records.Clear();
        limit = Math.Min(limit, MaxRequestBytes - _decompressedBytes);
        StreamError error = RecordCodec.Unpack(header.Codec, packed, records, limit);
        _decompressedBytes += records.Length;
        if (error == StreamError.MessageTooLarge)
        {
            return new(error, "Decompressed records are limited to 64 MiB in a batch and 256 MiB in a request.");
        }

        return error == StreamError.None && CompressionFraming.IsPortable(header.Codec, packed.Span, records.Length)
            ? ValidateRecords(header, sent.Span, records.Written)
            : Invalid($"The records are not valid {header.Codec} data.");
    }

    private ValidatedBatch ValidateRecords(
        scoped in BatchHeader header, ReadOnlySpan<byte> batch, scoped ReadOnlySpan<byte> records)
    {
        var scanner = new RecordScanner(records, header.FirstTime);
        (long earliest, long latest) = (BatchSummary.NoTime, BatchSummary.NoTime);
        (bool hasAllKeys, bool isNumbered, bool onlyDeletes) = (true, true, true);
        for (int i = 0; i < header.Count; i++)
        {
            if (!scanner.Next()) { return Invalid($"Record {i} of {header.Count} is missing or malformed."); }
            if (i < KeyWitness.RecordsPerBatch) { Witness?.See(scanner.Key); }
            hasAllKeys &= scanner.HasKey;
            onlyDeletes &= scanner.IsTombstone;
            isNumbered &= scanner.OffsetDelta == i;
            latest = Math.Max(latest, scanner.Time);
            if (scanner.Time != BatchSummary.NoTime && (earliest == BatchSummary.NoTime || scanner.Time < earliest))
            {
                earliest = scanner.Time;
            }
        }

        if (!scanner.IsAtEnd) { return Invalid($"Bytes follow the {header.Count} records that the batch declares."); }
        var summary = new BatchSummary(earliest, hasAllKeys);
        if (isNumbered && latest == header.GreatestTime) { return new(batch, summary) { OnlyDeletes = onlyDeletes }; }

        // Searches by time rely on the maximum timestamp, which some producers leave at -1.
        ReadOnlySpan<byte> body = isNumbered ? batch[BatchHeader.Bytes..] : Renumber(header, records);
        if (!isNumbered && BatchHeader.Bytes + body.Length > TopicSettings.MaxBatchBytes)
        {
            return new(StreamError.MessageTooLarge, "The batch is too large once its records are numbered.");
        }

        ByteWriter completed = body.Length < OrdinaryBytes ? _completed ??= new ByteWriter() : new ByteWriter();
        completed.Clear();
        Span<byte> whole = completed.Reserve(BatchHeader.Bytes + body.Length);
        body.CopyTo(whole[BatchHeader.Bytes..]);
        BatchHeader.Write(whole, header with { GreatestTime = latest });
        return new(completed.Written, summary) { OnlyDeletes = onlyDeletes };
    }

    private static byte[] Renumber(scoped in BatchHeader header, ReadOnlySpan<byte> records)
    {
        var numbered = new ByteWriter(records.Length);
        var scanner = new RecordScanner(records, header.FirstTime);
        for (int i = 0; scanner.Next(); i++) { scanner.CopyTo(numbered, i); }
        return RecordCodec.Pack(header.Attributes, numbered.Written);
    }
}
