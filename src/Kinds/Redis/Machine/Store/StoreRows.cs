using System.Buffers.Binary;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>
/// Keys of the store's rows. All that belongs to clients' keys begins with <c>02 | slot u16, big-endian</c>, so that a spread keyspace can be split between slots;
/// in one of a single group the slot is 0, until <see cref="SlotMover"/> moves the rows.
/// </summary>
/// <remarks>
/// <code>
/// key      'k' database u32 | hash, 5 bytes | key       KeyHead, body
/// element  'r' rows u64 | kind u8 | ...                 the type's own
/// agenda   'e' time u64 | database u32 | hash | key     nothing: looked at when the time has come
/// outcome  't' hash of a client id, 16 bytes            see ClientOutcomes
/// </code>
/// Keys lie in the order of a hash: a cursor of SCAN is a place in it, holds without any session, and no second index is written.
/// Restores refuse a row that <see cref="DumpedRows"/> does not know.
/// </remarks>
internal static class StoreRows
{
    /// <summary>The group's own record: <see cref="StateHead"/>.</summary>
    public static ReadOnlySpan<byte> Head => [0x01];

    /// <summary>All rows of clients' keys lie from here...</summary>
    public static ReadOnlySpan<byte> Lower => [0x02];

    /// <summary>...to before here.</summary>
    public static ReadOnlySpan<byte> Upper => [0x03];

    /// <summary>Bits of the hash by which keys and fields are ordered: with a slot of 14 bits a cursor stays below 2^53, which clients may keep in a double.</summary>
    public const int HashBits = 39;

    /// <summary>Bytes that all elements of a kind have in common.</summary>
    public const int ElementPrefixBytes = PrefixBytes + 8 + 1;

    private const int HashBytes = 5;
    private const int PrefixBytes = 4; // 02, slot, kind.
    private const int KeyPrefixBytes = PrefixBytes + 4; // And the database.
    private const byte KeyKind = (byte)'k';
    private const byte ElementKind = (byte)'r';
    private const byte AgendaKind = (byte)'e';
    private const byte OutcomeKind = (byte)'t';

    /// <summary>The place of a key or field in the order of its collection.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> bytes, UInt128 secret) => unchecked((ulong)SipHash.Compute(bytes, secret)) >> (64 - HashBits);

    /// <summary>Where a slot's rows begin. Behind the last: where they all end.</summary>
    public static void Slot(ByteWriter to, int slot)
    {
        to.Clear();
        to.U8(0x02);
        BinaryPrimitives.WriteUInt16BigEndian(to.Reserve(2), (ushort)slot);
    }

    /// <summary>The slot of a row.</summary>
    public static int SlotIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadUInt16BigEndian(row[1..]);

    /// <summary>The row of a key; without one: where keys of a database with at least this hash begin in a slot. A hash beyond the last: where they end.</summary>
    public static void Key(ByteWriter to, int slot, uint database, ulong hash, ReadOnlySpan<byte> key)
    {
        Prefix(to, slot, KeyKind);
        BinaryPrimitives.WriteUInt32BigEndian(to.Reserve(4), database);
        Hash(to, hash);
        to.Raw(key);
    }

    /// <summary>Where the rows of a slot's keys begin, of all databases...</summary>
    public static void Keys(ByteWriter to, int slot) => Prefix(to, slot, KeyKind);

    /// <summary>...and where they end.</summary>
    public static void KeysEnd(ByteWriter to, int slot) => Prefix(to, slot, KeyKind + 1);

    /// <summary>True if a row of a slot is the record of a key.</summary>
    public static bool IsKey(ReadOnlySpan<byte> row) => row[PrefixBytes - 1] == KeyKind;

    /// <summary>The database in a key's row.</summary>
    public static uint DatabaseIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadUInt32BigEndian(row[PrefixBytes..]);

    /// <summary>How a row of any kind lies to the keys that a database has in its slot: less than 0, it is before them; 0: it is one of them.</summary>
    public static int CompareToKeys(ReadOnlySpan<byte> row, uint database) =>
        row[PrefixBytes - 1] != KeyKind ? row[PrefixBytes - 1].CompareTo(KeyKind) : BinaryPrimitives.ReadUInt32BigEndian(row[PrefixBytes..]).CompareTo(database);

    /// <summary>The key in a key's row.</summary>
    public static ReadOnlySpan<byte> KeyIn(ReadOnlySpan<byte> row) => row[(KeyPrefixBytes + HashBytes)..];

    /// <summary>The hash in a key's row.</summary>
    public static ulong HashIn(ReadOnlySpan<byte> row) => ReadHash(row[KeyPrefixBytes..]);

    /// <summary>What all elements of a kind begin with; the type writes what follows.</summary>
    public static void Elements(ByteWriter to, ulong rows, byte kind)
    {
        Prefix(to, StateHead.SlotOfRows(rows), ElementKind);
        BinaryPrimitives.WriteUInt64BigEndian(to.Reserve(8), rows);
        to.U8(kind);
    }

    /// <summary>The row of an element that is found by its bytes: a field, a member.</summary>
    public static void Element(ByteWriter to, ulong rows, byte kind, ulong hash, ReadOnlySpan<byte> element)
    {
        Elements(to, rows, kind);
        Hash(to, hash);
        to.Raw(element);
    }

    /// <summary>The number of the collection that a row belongs to; null if it is no element's.</summary>
    public static ulong? RowsIn(ReadOnlySpan<byte> row) => row.Length >= PrefixBytes + 8 && row[0] == 0x02 && row[PrefixBytes - 1] == ElementKind ? BinaryPrimitives.ReadUInt64BigEndian(row[PrefixBytes..]) : null;

    /// <summary>An element's row in another collection of the same slot.</summary>
    public static void Renumber(ByteWriter to, ReadOnlySpan<byte> row, ulong rows)
    {
        to.Clear();
        to.Raw(row);
        BinaryPrimitives.WriteUInt64BigEndian(to.Patch(PrefixBytes, 8), rows);
    }

    /// <summary>An element's row in a collection of any slot.</summary>
    public static byte[] InCollection(ReadOnlySpan<byte> row, ulong rows)
    {
        byte[] moved = row.ToArray();
        BinaryPrimitives.WriteUInt16BigEndian(moved.AsSpan(1), (ushort)StateHead.SlotOfRows(rows));
        BinaryPrimitives.WriteUInt64BigEndian(moved.AsSpan(PrefixBytes), rows);
        return moved;
    }

    /// <summary>The kind in an element's row.</summary>
    public static byte KindIn(ReadOnlySpan<byte> row) => row[ElementPrefixBytes - 1];

    /// <summary>What the type wrote behind <see cref="Elements"/>.</summary>
    public static ReadOnlySpan<byte> ElementIn(ReadOnlySpan<byte> row) => row[ElementPrefixBytes..];

    /// <summary>The hash in a row of <see cref="Element"/>, and the element.</summary>
    public static ulong HashedElementIn(ReadOnlySpan<byte> row, out ReadOnlySpan<byte> element)
    {
        element = row[(ElementPrefixBytes + HashBytes)..];
        return ReadHash(row[ElementPrefixBytes..]);
    }

    /// <summary>The element in a row of <see cref="Element"/>.</summary>
    public static ReadOnlySpan<byte> HashedElementIn(ReadOnlySpan<byte> row) => row[(ElementPrefixBytes + HashBytes)..];

    /// <summary>A row of the agenda. Time 0: where it begins.</summary>
    public static void Agenda(ByteWriter to, int slot, long time, uint database, ulong hash, ReadOnlySpan<byte> key)
    {
        Prefix(to, slot, AgendaKind);
        BinaryPrimitives.WriteInt64BigEndian(to.Reserve(8), time);
        BinaryPrimitives.WriteUInt32BigEndian(to.Reserve(4), database);
        Hash(to, hash);
        to.Raw(key);
    }

    /// <summary>Where a slot's agenda ends.</summary>
    public static void AgendaEnd(ByteWriter to, int slot) => Prefix(to, slot, AgendaKind + 1);

    /// <summary>True if a row is one of the agenda: these are the first of a slot.</summary>
    public static bool IsAgenda(ReadOnlySpan<byte> row) => row[PrefixBytes - 1] == AgendaKind;

    /// <summary>What a row of the agenda says.</summary>
    public static long ReadAgenda(ReadOnlySpan<byte> row, out uint database, out ReadOnlySpan<byte> key)
    {
        database = BinaryPrimitives.ReadUInt32BigEndian(row[(PrefixBytes + 8)..]);
        key = row[(PrefixBytes + 8 + 4 + HashBytes)..];
        return BinaryPrimitives.ReadInt64BigEndian(row[PrefixBytes..]);
    }

    /// <summary>Returns the <see cref="StagedRows"/> whose lease ends with a row of the agenda, or null.</summary>
    public static ulong? LeasedRowsIn(ReadOnlySpan<byte> row) =>
        BinaryPrimitives.ReadUInt32BigEndian(row[(PrefixBytes + 8)..]) == StagedRows.AgendaDatabase
            ? StateHead.RowsOf(SlotIn(row), ReadHash(row[(PrefixBytes + 8 + 4)..]))
            : null;

    /// <summary>The prefix of the rows in which a slot keeps the outcomes of client ids.</summary>
    public static byte[] Outcomes(int slot)
    {
        var prefix = new ByteWriter(PrefixBytes);
        Prefix(prefix, slot, OutcomeKind);
        return prefix.ToArray();
    }

    /// <summary>True if a row of a slot is such an outcome.</summary>
    public static bool IsOutcome(ReadOnlySpan<byte> row) => row[PrefixBytes - 1] == OutcomeKind;

    /// <summary>How much of a row goes into the filters of files: all of what is looked up, and next to nothing of what is only walked.</summary>
    public static int FilterPrefixLength(ReadOnlySpan<byte> row) => row.Length < ElementPrefixBytes || row[0] != 0x02 ? row.Length : row[PrefixBytes - 1] switch
    {
        AgendaKind => PrefixBytes,
        ElementKind when KindIn(row) is HashFields.EndKind or (>= ScoreBlocks.BlockKind and <= ScoreGroups.LastKind) =>
            ElementPrefixBytes,
        _ => row.Length,
    };

    private static void Prefix(ByteWriter to, int slot, byte kind)
    {
        to.Clear();
        BinaryPrimitives.WriteInt32BigEndian(to.Reserve(PrefixBytes), (0x02 << 24) | ((ushort)slot << 8) | kind);
    }

    private static void Hash(ByteWriter to, ulong hash)
    {
        Span<byte> bytes = to.Reserve(HashBytes);
        bytes[0] = unchecked((byte)(hash >> 32));
        BinaryPrimitives.WriteUInt32BigEndian(bytes[1..], unchecked((uint)hash));
    }

    private static ulong ReadHash(ReadOnlySpan<byte> bytes)
    {
        ulong hash = 0;
        foreach (byte b in bytes[..HashBytes]) { hash = (hash << 8) | b; }
        return hash;
    }
}
