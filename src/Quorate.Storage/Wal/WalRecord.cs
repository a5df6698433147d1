using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>The type of a log record. The numbers are stored on disk and must never change.</summary>
public enum WalRecordType : byte
{
    /// <summary>A Raft entry, which replaces the existing entries at and after its index.</summary>
    Entry = 1,

    /// <summary>The Raft hard state: term, vote and commit index.</summary>
    HardState = 2,

    /// <summary>The entries up to this position are no longer needed (log compaction).</summary>
    Release = 3,

    /// <summary>A snapshot replaced all entries. The log continues after this position.</summary>
    Reset = 4,

    /// <summary>The replica was removed. The record discards the shard's entries and hard state.</summary>
    Tombstone = 5,

    /// <summary>
    /// A copy of an entry that is still needed, written so that the entry's old segment can be freed. Unlike
    /// <see cref="Entry"/>, the record does not truncate later entries.
    /// </summary>
    Copy = 6,

    /// <summary>
    /// An earlier tombstone, repeated in the checkpoint that starts a segment. Unlike <see cref="Tombstone"/>, the
    /// record discards no state.
    /// </summary>
    OldTombstone = 7,

    /// <summary>
    /// In a checkpoint batch, marks the start of the records that recovery copied because they were not known to be
    /// synced.
    /// </summary>
    Carried = 8,

    /// <summary>The shard was deleted. The log drops all its state, including its tombstones.</summary>
    Forget = 9,
}

/// <summary>The metadata of a record, without its payload.</summary>
/// <param name="Type">The record's type.</param>
/// <param name="Shard">The shard to which the record belongs.</param>
/// <param name="Index">Index of the entry or position; the commit index of a hard state; 0 for tombstones.</param>
/// <param name="Term">Term of the entry, position or hard state; 0 for tombstones.</param>
/// <param name="Extra">The entry's kind, the hard state's vote, the tombstone's replica; 0 otherwise.</param>
/// <param name="Bytes">The record's encoded size.</param>
internal readonly record struct WalRecord(
    WalRecordType Type, ShardId Shard, LogIndex Index, Term Term, ulong Extra, int Bytes)
{
    /// <summary>The size of the length and checksum fields that precede each record.</summary>
    public const int PrefixBytes = 8;

    public LogPosition Position => new(Index, Term);

    public HardState HardState => new(Term, new ReplicaId(Extra), Index);

    public ReplicaId Replica => new(Extra);

    /// <summary>
    /// Appends a record: length u32 | crc32c u32 | type u8 | shard, index, term, extra as varints | payload.
    /// </summary>
    /// <remarks>
    /// The length field counts the bytes after the checksum field. The checksum covers the length field and those
    /// bytes.
    /// </remarks>
    /// <returns>A copy of the record with <see cref="Bytes"/> set to its encoded size.</returns>
    public WalRecord WriteTo(ByteWriter writer, ReadOnlySpan<byte> payload)
    {
        int start = writer.Length;
        writer.Reserve(PrefixBytes);
        writer.U8((byte)Type);
        writer.VarUInt(Shard.Value);
        writer.VarUInt(Index.Value);
        writer.VarUInt(Term.Value);
        writer.VarUInt(Extra);
        writer.Raw(payload);
        int bytes = writer.Length - start;
        Span<byte> record = writer.Patch(start, bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(record, (uint)(bytes - PrefixBytes));
        return this with { Bytes = bytes };
    }

    /// <summary>Fills in the checksum, which <see cref="WriteTo"/> leaves to the thread that writes the log.</summary>
    public static void WriteChecksum(Span<byte> record) =>
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], Checksum(record));

    /// <summary>
    /// Like <see cref="WriteChecksum"/>, but also extends the batch's checksum over the record in the same pass.
    /// Returns the extended checksum.
    /// </summary>
    public static uint WriteChecksumAndExtendCrc(uint batchCrc, Span<byte> record)
    {
        ReadOnlySpan<byte> body = record[PrefixBytes..];
        uint bodyCrc = Crc32C.Compute(body);
        BinaryPrimitives.WriteUInt32LittleEndian(
            record[4..], Crc32C.Combine(Crc32C.Compute(record[..4]), bodyCrc, body.Length));
        return Crc32C.Combine(Crc32C.Append(batchCrc, record[..PrefixBytes]), bodyCrc, body.Length);
    }

    /// <summary>Reads the record at the start of these bytes.</summary>
    /// <returns>A description of the defect, or null if the record is valid.</returns>
    public static string? Read(ReadOnlySpan<byte> source, out WalRecord record, out ReadOnlySpan<byte> payload)
    {
        record = default;
        payload = default;
        if (source.Length < PrefixBytes) { return "a record is cut short"; }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(source);
        if (length > (uint)(source.Length - PrefixBytes))
        {
            return $"a record's length of {length} runs past its batch";
        }

        source = source[..(PrefixBytes + (int)length)];
        if (BinaryPrimitives.ReadUInt32LittleEndian(source[4..]) != Checksum(source))
        {
            return "a record's checksum does not match";
        }

        var reader = new ByteReader(source[PrefixBytes..]);
        var type = (WalRecordType)reader.U8();
        var shard = new ShardId(reader.VarUInt());
        var index = new LogIndex(reader.VarUInt());
        var term = new Term(reader.VarUInt());
        ulong extra = reader.VarUInt();
        if (reader.Failed) { return "a record is malformed"; }
        if (type is < WalRecordType.Entry or > WalRecordType.Forget) { return $"a record has the unknown type {type}"; }
        record = new WalRecord(type, shard, index, term, extra, source.Length);
        payload = reader.Raw(reader.Remaining);
        return null;
    }

    /// <summary>Returns the size that a damaged record's length field claims, which may exceed the batch.</summary>
    public static int ClaimedBytes(ReadOnlySpan<byte> source) => source.Length < PrefixBytes
        ? source.Length
        : (int)Math.Min(int.MaxValue, PrefixBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(source));

    private static uint Checksum(ReadOnlySpan<byte> record) =>
        Crc32C.Append(Crc32C.Compute(record[..4]), record[PrefixBytes..]);
}
