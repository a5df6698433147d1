using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>One atomic change of which files are the flushed state.</summary>
/// <param name="NextFile">No file has this number or a greater one.</param>
/// <param name="Position">The last entry whose effects the files then contain; null if that does not change.</param>
/// <param name="Removed">Numbers of files that go.</param>
/// <param name="Added">Files that come, with their levels.</param>
internal sealed record ManifestEdit(
    ulong NextFile, LogPosition? Position, IReadOnlyList<ulong> Removed, IReadOnlyList<(int Level, TableInfo Table)> Added)
{
    // True if a file ends at a key that is not its last one: another type of record says so.
    public bool HasEnds => Added.Any(static added => added.Table.End[^1] != 0);

    public void Write(ByteWriter writer)
    {
        bool hasEnds = HasEnds;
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
            writer.Bytes(hasEnds ? table.End : table.End.AsSpan(0, table.End.Length - 1));
        }
    }

    public static ManifestEdit? TryRead(ref ByteReader reader, byte type)
    {
        if (type is not (ManifestFormat.EditType or ManifestFormat.EndsType)) { return null; }
        ulong nextFile = reader.VarUInt();
        LogPosition? position = reader.Bool() ? new(new(reader.VarUInt()), new(reader.VarUInt())) : null;
        ulong[] removed = new ulong[reader.Count(reader.Remaining)];
        for (int i = 0; i < removed.Length; i++) { removed[i] = reader.VarUInt(); }
        var added = new (int, TableInfo)[reader.Count(reader.Remaining / 6)];
        for (int i = 0; i < added.Length; i++)
        {
            int level = reader.U8();
            ulong number = reader.VarUInt();
            ulong length = reader.VarUInt();
            ulong records = reader.VarUInt();
            byte[] smallest = reader.Bytes().ToArray();
            byte[] end = type == ManifestFormat.EndsType ? reader.Bytes().ToArray() : [.. reader.Bytes(), 0];
            if (level >= TableSet.LevelCount || length > long.MaxValue || end.Length == 0) { return null; }
            added[i] = (level, new TableInfo(number, (long)length, records, smallest, end));
        }

        return reader.AtEnd ? new ManifestEdit(nextFile, position, removed, added) : null;
    }
}

/// <summary>
/// Header page, then records, each beginning a page of its own: a record that is being written when the power goes never
/// shares a page with one that was synced.
/// </summary>
/// <remarks>
/// Header: magic u64 | version u32 | generation u64 | crc u32. Record: length u32 | crc u32 | payload; the crc covers the
/// generation, the record's offset, the length and the payload, so that neither a stale page nor one from elsewhere counts.
/// Payload: type u8, then an edit; a seal has nothing. A seal is written behind each synced edit, without a sync: where it
/// is found, the edit before it was durable.
/// </remarks>
internal static class ManifestFormat
{
    public const ulong Magic = 0x3154464E4D4C5251; // "QRLMNFT1"
    public const uint Version = 1;
    public const uint EncryptedVersion = 2; // The payloads are encrypted, and the checksums cover the ciphertext.
    public const int PageBytes = 4096; // A page of the kernel's and a sector of current disks.
    public const int HeaderBytes = 24;
    public const int RecordHeaderBytes = 8;
    public const byte EditType = 1;
    public const byte SealType = 2;
    public const byte EndsType = 3; // An edit that has the first key behind each file instead of its last one.

    public static void WriteHeader(ByteWriter writer, ulong generation, bool isEncrypted)
    {
        int start = writer.Length;
        writer.U64(Magic);
        writer.U32(isEncrypted ? EncryptedVersion : Version);
        writer.U64(generation);
        writer.U32(Crc32C.Compute(writer.Written[start..]));
        Pad(writer, start);
    }

    // A record at an offset of the file, filled up to whole pages.
    public static void WriteRecord(
        ByteWriter writer, ulong generation, long offset, ManifestEdit? edit, IRecordCipher? cipher)
    {
        int start = writer.Length;
        writer.Reserve(RecordHeaderBytes);
        writer.U8(edit is null ? SealType : edit.HasEnds ? EndsType : EditType);
        edit?.Write(writer);
        if (cipher is not null)
        {
            byte[] plain = ByteArrays.Copy(writer.Written[(start + RecordHeaderBytes)..]);
            writer.Truncate(start + RecordHeaderBytes);
            cipher.Encrypt(plain, ContextOf(generation, offset), writer.Reserve(IRecordCipher.Overhead + plain.Length));
        }

        int length = writer.Length - start - RecordHeaderBytes;
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(start, 4), (uint)length);
        uint crc = Checksum(generation, offset, writer.Written.Slice(start + RecordHeaderBytes, length));
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(start + 4, 4), crc);
        Pad(writer, start);
    }

    // What is wrong with the header; null and the generation if nothing is.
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

    // The stored payload of the record at an offset, type included; empty if there is no whole one.
    public static ReadOnlySpan<byte> PayloadAt(ReadOnlySpan<byte> file, ulong generation, long offset)
    {
        ReadOnlySpan<byte> rest = file[(int)offset..];
        if (rest.Length < RecordHeaderBytes) { return default; }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(rest);
        if (length == 0 || length > (uint)(rest.Length - RecordHeaderBytes)) { return default; }
        ReadOnlySpan<byte> payload = rest.Slice(RecordHeaderBytes, (int)length);
        return BinaryPrimitives.ReadUInt32LittleEndian(rest[4..]) == Checksum(generation, offset, payload) ? payload : default;
    }

    // The plaintext of a stored payload; empty if it fails authentication.
    public static ReadOnlySpan<byte> Decrypt(
        ReadOnlySpan<byte> stored, ulong generation, long offset, IRecordCipher? cipher)
    {
        if (cipher is null) { return stored; }
        if (stored.Length <= IRecordCipher.Overhead) { return default; }
        byte[] plain = ByteArrays.Allocate(stored.Length - IRecordCipher.Overhead);
        return cipher.TryDecrypt(stored, ContextOf(generation, offset), plain) ? plain : [];
    }

    public static long PagesFor(int payload) => ((long)payload + RecordHeaderBytes + PageBytes - 1) / PageBytes * PageBytes;

    private static byte[] ContextOf(ulong generation, long offset)
    {
        byte[] context = new byte[16];
        BinaryPrimitives.WriteUInt64LittleEndian(context, generation);
        BinaryPrimitives.WriteInt64LittleEndian(context.AsSpan(8), offset);
        return context;
    }

    private static uint Checksum(ulong generation, long offset, ReadOnlySpan<byte> payload)
    {
        Span<byte> place = stackalloc byte[20];
        BinaryPrimitives.WriteUInt64LittleEndian(place, generation);
        BinaryPrimitives.WriteInt64LittleEndian(place[8..], offset);
        BinaryPrimitives.WriteInt32LittleEndian(place[16..], payload.Length);
        return Crc32C.Append(Crc32C.Compute(place), payload);
    }

    private static void Pad(ByteWriter writer, int start)
    {
        int over = (writer.Length - start) % PageBytes;
        if (over > 0) { writer.Reserve(PageBytes - over).Clear(); }
    }
}
