using System.Buffers.Binary;
using System.Text;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Index;

/// <summary>The letter in a row's key. Capitals belong to the whole index, and the others to a slot.</summary>
internal enum RowKind : byte
{
    Unknown = 0,
    Bucket = (byte)'B',
    Due = (byte)'D',
    Event = (byte)'E',
    Grace = (byte)'G',
    Head = (byte)'H',
    AccessKey = (byte)'K',
    LastChange = (byte)'M',
    History = (byte)'N',
    Outbox = (byte)'O',
    BackupHolds = (byte)'S',
    Trash = (byte)'T',
    Body = (byte)'b',
    Current = (byte)'c',
    Document = (byte)'d',
    Inline = (byte)'i',
    Layout = (byte)'l',
    Change = (byte)'m',
    NullVersion = (byte)'n',
    Part = (byte)'p',
    Use = (byte)'r',
    Usage = (byte)'s',
    Upload = (byte)'u',
    Version = (byte)'v',
}

/// <summary>Builds the keys of rows. DESIGN.md lists their layout.</summary>
internal static class IndexRows
{
    /// <summary>The first byte of a row that belongs to a slot.</summary>
    public const byte OfSlot = 0x02;

    /// <summary>The first byte of a row that belongs to the whole index.</summary>
    public const byte OfIndex = 0x03;

    /// <summary>The length of 02 | slot | kind.</summary>
    public const int SlotBytes = 4;

    /// <summary>The length of 02 | slot | kind | number.</summary>
    public const int PrefixBytes = SlotBytes + sizeof(ulong);

    public static ReadOnlySpan<byte> Head => [OfIndex, (byte)RowKind.Head];

    public static ReadOnlySpan<byte> BackupHolds => [OfIndex, (byte)RowKind.BackupHolds];

    public static ReadOnlySpan<byte> LastChange => [OfIndex, (byte)RowKind.LastChange];

    public static ReadOnlySpan<byte> History => [OfIndex, (byte)RowKind.History];

    public static ReadOnlySpan<byte> AllTrash => [OfIndex, (byte)RowKind.Trash];

    public static RowKind KindOf(ReadOnlySpan<byte> row) => row switch
    {
        [OfSlot, _, _, >= (byte)'a' and var kind, ..] => (RowKind)kind,
        [OfIndex, < (byte)'a' and var kind, ..] => (RowKind)kind,
        _ => RowKind.Unknown,
    };

    /// <summary>The older versions of a key share one filter entry, so a missing key costs no disk read.</summary>
    public static int FilterPrefixLength(ReadOnlySpan<byte> row) =>
        KindOf(row) == RowKind.Version && row.Length > PrefixBytes
            && row[PrefixBytes..].IndexOf((byte)0) is >= 0 and var end
            ? PrefixBytes + end + 1
            : row.Length;

    public static byte[] Bucket(string name) => Named(RowKind.Bucket, name);

    public static byte[] AccessKey(string id) => Named(RowKind.AccessKey, id);

    public static byte[] Outbox(ReadOnlySpan<byte> key) => [OfIndex, (byte)RowKind.Outbox, .. key];

    public static byte[] Event(ulong outbox, ulong number)
    {
        byte[] row = [OfIndex, (byte)RowKind.Event, .. new byte[2 * sizeof(ulong)]];
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(2), outbox);
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(^sizeof(ulong)), number);
        return row;
    }

    public static string NameIn(ReadOnlySpan<byte> row) => Encoding.UTF8.GetString(row[2..]);

    public static byte[] Usage(Bucket bucket) => Numbered(bucket.Slot, RowKind.Usage, bucket.Id);

    public static byte[] Change(Bucket bucket) => Numbered(bucket.Slot, RowKind.Change, bucket.Id);

    public static byte[] Document(Bucket bucket, BucketDocument document) =>
        [.. Numbered(bucket.Slot, RowKind.Document, bucket.Id), (byte)document];

    public static byte[] Current(Bucket bucket, string key) => Keyed(bucket, RowKind.Current, key, extra: 1);

    public static byte[] NullVersion(Bucket bucket, string key) => Keyed(bucket, RowKind.NullVersion, key, extra: 1);

    public static byte[] Version(Bucket bucket, string key, ulong sequence) =>
        Sequenced(bucket, RowKind.Version, key, ~sequence);

    public static byte[] Upload(Bucket bucket, string key, UploadId id) =>
        Sequenced(bucket, RowKind.Upload, key, id.Value);

    public static byte[] Inline(ContentRef content) => Numbered(content.Id.Slot, RowKind.Inline, content.Id.Counter);

    public static byte[] Layout(ContentRef parts) => Numbered(parts.Id.Slot, RowKind.Layout, parts.Id.Counter);

    public static byte[] Part(ContentRef parts, int number)
    {
        byte[] row = Numbered(parts.Id.Slot, RowKind.Part, parts.Id.Counter, sizeof(ushort));
        BinaryPrimitives.WriteUInt16BigEndian(row.AsSpan(PrefixBytes), (ushort)number);
        return row;
    }

    public static byte[] Body(BodyId id) => WithId(InSlot(id.Slot, RowKind.Body), id);

    public static byte[] Trash(BodyId id) => WithId(AllTrash, id);

    public static byte[] Use(ContentRef content) =>
        WithId([.. InSlot(content.Id.Slot, RowKind.Use), (byte)content.Kind], content.Id);

    public static BodyId BodyIn(ReadOnlySpan<byte> row) => Fields.Whole(row[^BodyId.Bytes..], BodyId.Read);

    public static ushort SlotIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadUInt16BigEndian(row[1..]);

    public static byte[] InSlot(int slot, RowKind kind) => [OfSlot, (byte)(slot >> 8), (byte)(slot & 0xFF), (byte)kind];

    /// <summary>Returns the start of the rows of one kind and number, followed by some zeros.</summary>
    public static byte[] Numbered(ushort slot, RowKind kind, ulong number, int extra = 0)
    {
        byte[] row = new byte[PrefixBytes + extra];
        row[0] = OfSlot;
        BinaryPrimitives.WriteUInt16BigEndian(row.AsSpan(1), slot);
        row[3] = (byte)kind;
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(SlotBytes), number);
        return row;
    }

    /// <summary>Returns the start of the rows whose object keys begin with a text, followed by some zeros.</summary>
    public static byte[] Keyed(Bucket bucket, RowKind kind, string text, int extra = 0)
    {
        int length = Encoding.UTF8.GetByteCount(text);
        byte[] row = Numbered(bucket.Slot, kind, bucket.Id, length + extra);
        Span<byte> name = row.AsSpan(PrefixBytes, length);
        Encoding.UTF8.GetBytes(text, name);

        // UTF-8 has no byte FF. Adding one keeps the order, and frees 00 to end a key that may contain U+0000.
        foreach (ref byte one in name) { one++; }
        return row;
    }

    /// <summary>Returns the object key in a row's key.</summary>
    public static string KeyIn(ReadOnlySpan<byte> row)
    {
        ReadOnlySpan<byte> name = row[PrefixBytes..];
        int length = name.IndexOf((byte)0);
        Invariant.Holds(length is > 0 and <= IndexLimits.KeyBytes, $"an object key of {length} bytes");
        Span<byte> utf8 = stackalloc byte[length];
        for (int i = 0; i < length; i++) { utf8[i] = (byte)(name[i] - 1); }
        return Encoding.UTF8.GetString(utf8);
    }

    /// <summary>Returns the first key after all that begin with a prefix.</summary>
    public static byte[] End(ReadOnlySpan<byte> prefix)
    {
        byte[] end = prefix.TrimEnd((byte)0xFF).ToArray();
        end[^1]++;
        return end;
    }

    public static ICursor OpenPrefix(this IStoreReader view, ReadOnlySpan<byte> prefix) =>
        view.OpenCursor(prefix, End(prefix));

    private static byte[] Named(RowKind kind, string name)
    {
        byte[] row = new byte[2 + Encoding.UTF8.GetByteCount(name)];
        (row[0], row[1]) = (OfIndex, (byte)kind);
        Encoding.UTF8.GetBytes(name, row.AsSpan(2));
        return row;
    }

    private static byte[] Sequenced(Bucket bucket, RowKind kind, string key, ulong number)
    {
        byte[] row = Keyed(bucket, kind, key, 1 + sizeof(ulong));
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(^sizeof(ulong)), number);
        return row;
    }

    private static byte[] WithId(ReadOnlySpan<byte> prefix, BodyId id)
    {
        var row = new ByteWriter(prefix.Length + BodyId.Bytes);
        row.Raw(prefix);
        id.Write(row);
        return row.ToArray();
    }
}
