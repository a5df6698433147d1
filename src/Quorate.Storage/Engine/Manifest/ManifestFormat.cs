using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>One atomic change to the set of tables that forms the flushed state.</summary>
/// <param name="NextFile">A number greater than every file number in use.</param>
/// <param name="Position">
/// The last Raft entry whose effects the files contain after the edit; null if unchanged.
/// </param>
/// <param name="Removed">The numbers of the removed tables.</param>
/// <param name="Added">The added tables, with their levels.</param>
internal sealed record ManifestEdit(
    ulong NextFile, LogPosition? Position, IReadOnlyList<ulong> Removed, IReadOnlyList<(int Level, TableInfo Table)> Added)
{
    // True if the exclusive upper bound of an added table does not end in a zero byte, so that the bound cannot be
    // derived from a stored last key. Such an edit needs the record type EditWithEndsType.
    public bool HasExplicitEnds => Added.Any(static added => added.Table.End[^1] != 0);

    public void Write(ByteWriter writer)
    {
        bool explicitEnds = HasExplicitEnds;
        writer.VarUInt(NextFile);
        writer.Bool(Position is not null);
        if (Position is { } position)
        {
            writer.VarUInt(position.Index.Value);
            writer.VarUInt(position.Term.Value);
        }

        writer.VarUInt((ulong)Removed.Count);
        foreach (ulong number in Removed) { writer.VarUInt(number); }
        writer.VarUInt((ulong)Added.Count);
        foreach ((int level, TableInfo table) in Added)
        {
            writer.U8((byte)level);
            writer.VarUInt(table.Number);
            writer.VarUInt((ulong)table.Length);
            writer.VarUInt(table.Records);
            writer.Bytes(table.Smallest);
            writer.Bytes(explicitEnds ? table.End : table.End.AsSpan(0, table.End.Length - 1));
        }
    }

    public static ManifestEdit? TryRead(ref ByteReader reader, byte type)
    {
        if (type is not (ManifestFormat.EditType or ManifestFormat.EditWithEndsType)) { return null; }
        ulong nextFile = reader.VarUInt();
        LogPosition? position = reader.Bool() ? new(new(reader.VarUInt()), new(reader.VarUInt())) : null;
        ulong[] removed = new ulong[reader.ReadCount(reader.Remaining)];
        for (int i = 0; i < removed.Length; i++) { removed[i] = reader.VarUInt(); }
        var added = new (int, TableInfo)[reader.ReadCount(reader.Remaining / 6)];
        for (int i = 0; i < added.Length; i++)
        {
            int level = reader.U8();
            ulong number = reader.VarUInt();
            ulong length = reader.VarUInt();
            ulong records = reader.VarUInt();
            byte[] smallest = reader.Bytes().ToArray();
            byte[] end = type == ManifestFormat.EditWithEndsType ? reader.Bytes().ToArray() : [.. reader.Bytes(), 0];
            if (level >= TableSet.LevelCount || length > long.MaxValue || end.Length == 0) { return null; }
            added[i] = (level, new TableInfo(number, (long)length, records, smallest, end));
        }

        return reader.AtEnd ? new ManifestEdit(nextFile, position, removed, added) : null;
    }
}

/// <summary>
/// The manifest's format: a header page, then records. Each record begins a new page, so a torn write never touches a
/// synced record.
/// </summary>
/// <remarks>
/// Header: magic u64 | version u32 | generation u64 | crc u32.
/// Record: length u32 | crc u32 | payload. The crc covers the generation, the record's offset, the length and the
/// payload, so a stale or misdirected page is invalid.
/// Payload: type u8, then an edit, or nothing for a seal. A seal is a commit marker: the writer appends a seal after
/// the fsync of each edit, and does not sync the seal. A seal therefore proves that the preceding edit was durable.
/// </remarks>
internal static class ManifestFormat
{
    public const ulong Magic = 0x3154464E4D4C5251; // "QRLMNFT1"
    public const uint Version = 1;
    public const uint EncryptedVersion = 2; // The payloads are encrypted, and the checksums cover the ciphertext.
    public const int PageBytes = 4096; // The kernel's page size, and the sector size of current disks.
    public const int HeaderBytes = 24;
    public const int RecordHeaderBytes = 8;
    public const byte EditType = 1;
    public const byte SealType = 2;
    public const byte EditWithEndsType = 3; // An edit with each file's exclusive upper bound instead of its last key.

    public static void WriteHeader(ByteWriter writer, ulong generation, bool isEncrypted)
    {
        int start = writer.Length;
        writer.U64(Magic);
        writer.U32(isEncrypted ? EncryptedVersion : Version);
        writer.U64(generation);
        writer.U32(Crc32C.Compute(writer.Written[start..]));
        Pad(writer, start);
    }

    // Encodes the record that will be stored at the given file offset, padded to whole pages. If the edit is null, the
    // record is a seal.
    public static void WriteRecord(
        ByteWriter writer, ulong generation, long offset, ManifestEdit? edit, IRecordCipher? cipher)
    {
        int start = writer.Length;
        writer.Reserve(RecordHeaderBytes);
        writer.U8(edit is null ? SealType : edit.HasExplicitEnds ? EditWithEndsType : EditType);
        edit?.Write(writer);
        if (cipher is not null)
        {
            byte[] plain = ByteArrays.Copy(writer.Written[(start + RecordHeaderBytes)..]);
            writer.Truncate(start + RecordHeaderBytes);
            cipher.Encrypt(
                plain, AssociatedData(generation, offset), writer.Reserve(IRecordCipher.Overhead + plain.Length));
        }

        int length = writer.Length - start - RecordHeaderBytes;
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(start, 4), (uint)length);
        uint crc = Checksum(generation, offset, writer.Written.Slice(start + RecordHeaderBytes, length));
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(start + 4, 4), crc);
        Pad(writer, start);
    }

    // Returns a description of the header's defect, or null if it is valid.
    public static string? CheckHeader(ReadOnlySpan<byte> file, bool isEncrypted, out ulong generation)
    {
        generation = 0;
        if (file.Length < HeaderBytes) { return "the header is cut short"; }
        if (BinaryPrimitives.ReadUInt64LittleEndian(file) != Magic) { return "the file is not a manifest"; }
        if (BinaryPrimitives.ReadUInt32LittleEndian(file[20..]) != Crc32C.Compute(file[..20]))
        {
            return "the header's checksum does not match";
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(file[8..]);
        uint expected = isEncrypted ? EncryptedVersion : Version;
        if (version != expected) { return $"format version {version} is not known, only {expected}"; }
        generation = BinaryPrimitives.ReadUInt64LittleEndian(file[12..]);
        return null;
    }

    // Returns the stored payload at an offset, including its type byte, or an empty span if no valid record is there.
    public static ReadOnlySpan<byte> PayloadAt(ReadOnlySpan<byte> file, ulong generation, long offset)
    {
        ReadOnlySpan<byte> rest = file[(int)offset..];
        if (rest.Length < RecordHeaderBytes) { return default; }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        if (length == 0 || length > (uint)(rest.Length - RecordHeaderBytes)) { return default; }
        ReadOnlySpan<byte> payload = rest.Slice(RecordHeaderBytes, (int)length);
        return BinaryPrimitives.ReadUInt32LittleEndian(rest[4..]) == Checksum(generation, offset, payload) ? payload : default;
    }

    // Returns the plaintext of a stored payload, or an empty span if the payload fails authentication.
    public static ReadOnlySpan<byte> Decrypt(
        ReadOnlySpan<byte> stored, ulong generation, long offset, IRecordCipher? cipher)
    {
        if (cipher is null) { return stored; }
        if (stored.Length <= IRecordCipher.Overhead) { return default; }
        byte[] plain = ByteArrays.Allocate(stored.Length - IRecordCipher.Overhead);
        return cipher.TryDecrypt(stored, AssociatedData(generation, offset), plain) ? plain : [];
    }

    public static long PaddedSize(int payload) => ((long)payload + RecordHeaderBytes + PageBytes - 1) / PageBytes * PageBytes;

    private static byte[] AssociatedData(ulong generation, long offset)
    {
        byte[] context = new byte[16];
        BinaryPrimitives.WriteUInt64LittleEndian(context, generation);
        BinaryPrimitives.WriteInt64LittleEndian(context.AsSpan(8), offset);
        return context;
    }

    private static uint Checksum(ulong generation, long offset, ReadOnlySpan<byte> payload)
    {
        Span<byte> location = stackalloc byte[20];
        BinaryPrimitives.WriteUInt64LittleEndian(location, generation);
        BinaryPrimitives.WriteInt64LittleEndian(location[8..], offset);
        BinaryPrimitives.WriteInt32LittleEndian(location[16..], payload.Length);
        return Crc32C.Append(Crc32C.Compute(location), payload);
    }

    private static void Pad(ByteWriter writer, int start)
    {
        int remainder = (writer.Length - start) % PageBytes;
        if (remainder > 0) { writer.Reserve(PageBytes - remainder).Clear(); }
    }
}
