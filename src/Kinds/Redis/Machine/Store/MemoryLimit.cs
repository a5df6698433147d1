using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Which keys have to make room, in Redis' words.</summary>
public enum EvictionPolicy
{
    /// <summary>None: writes are refused.</summary>
    NoEviction,

    /// <summary>Those that were not used for longest.</summary>
    AllKeysLru,

    /// <summary>The same, of those with an end.</summary>
    VolatileLru,

    /// <summary>Those that are used least often.</summary>
    AllKeysLfu,

    /// <summary>The same, of those with an end.</summary>
    VolatileLfu,

    /// <summary>Any.</summary>
    AllKeysRandom,

    /// <summary>Any with an end.</summary>
    VolatileRandom,

    /// <summary>Those that end first.</summary>
    VolatileTtl,
}

/// <summary>
/// How much a keyspace that is a cache may hold, and holds: bytes of its rows. Others have none, and count nothing. Row <c>03 'm'</c>: limit varuint (0: none now) | policy u8 | used varuint.
/// </summary>
/// <remarks>A collection with rows of its own has their bytes in a row beside them, of kind 0, so that it goes at once however large it is.</remarks>
public sealed class MemoryLimit
{
    /// <summary>The error for a limit that would keep the keyspace from getting its shards.</summary>
    public const string GrowingError =
        "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - this keyspace is being sharded, and a "
        + "cache cannot be split; try again after quorate keyspace update NAME --shards N has finished";

    internal const byte SizeKind = 0;
    private const long OwnBytes = 1024; // What a keyspace takes itself: a limit below it lets nothing in.

    internal static readonly byte[] Row = [0x03, (byte)'m'];

    private static readonly (EvictionPolicy Policy, string Name)[] Names =
    [
        (EvictionPolicy.NoEviction, "noeviction"), (EvictionPolicy.AllKeysLru, "allkeys-lru"), (EvictionPolicy.VolatileLru, "volatile-lru"), (EvictionPolicy.AllKeysLfu, "allkeys-lfu"),
        (EvictionPolicy.VolatileLfu, "volatile-lfu"), (EvictionPolicy.AllKeysRandom, "allkeys-random"), (EvictionPolicy.VolatileRandom, "volatile-random"), (EvictionPolicy.VolatileTtl, "volatile-ttl"),
    ];

    /// <summary>Bytes that the keyspace may hold; 0: any number.</summary>
    public long Bytes { get; internal set; }

    /// <summary>Bytes of them that are this group's: of several, each has as many as it has of all slots.</summary>
    public long Share => Slots == default ? Bytes : (long)((Int128)Bytes * (Slots.Last - Slots.First + 1) / SlotRange.Count);

    /// <summary>What happens beyond.</summary>
    public EvictionPolicy Policy { get; internal set; }

    /// <summary>Bytes that the group holds.</summary>
    public long Used { get; internal set; }

    /// <summary>True if somebody has set anything. Bytes are counted even if not: once begun, that goes on.</summary>
    public bool IsSet => Bytes > 0 || Policy != EvictionPolicy.NoEviction;

    /// <summary>True if something has to go before more may come.</summary>
    public bool IsExceeded => Bytes > 0 && Used + OwnBytes > Share;

    /// <summary>True if it is nearly full: there is time yet to choose well what goes.</summary>
    public bool IsNearlyFull => Bytes > 0 && Used + OwnBytes > Share - (Share / 16);

    /// <summary>True if enough has gone.</summary>
    public bool IsRoomy => Bytes == 0 || Used + OwnBytes < Share - (Share / 8);

    internal bool IsChanged { get; set; }

    /// <summary>The group's, if it is one of several.</summary>
    internal SlotRange Slots { get; init; }

    /// <summary>A policy's name, as settings have it.</summary>
    public static string NameOf(EvictionPolicy policy) => Names.First(line => line.Policy == policy).Name;

    /// <summary>The policy of that name; null if there is none.</summary>
    public static EvictionPolicy? Find(string name) => Names.Where(line => line.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Select(static line => (EvictionPolicy?)line.Policy).FirstOrDefault();

    /// <summary>Writes the command of the log that sets it; null if there is no such policy.</summary>
    public static byte[]? Command(long bytes, string policy)
    {
        if (Find(policy) is null) { return null; }
        var words = new Arguments();
        words.Set([.. new[] { "CONFIG", "SET", Settings.MaxMemory, bytes.ToString(System.Globalization.CultureInfo.InvariantCulture), Settings.MaxMemoryPolicy, policy }.Select(System.Text.Encoding.ASCII.GetBytes)]);
        var batch = new CommandBatch();
        batch.Add(words);
        var command = new ByteWriter();
        batch.Write(command, database: 0, protocol: 2, isTransaction: false);
        return command.ToArray();
    }

    /// <summary>Reads it; null if the keyspace is no cache.</summary>
    public static MemoryLimit? Read(IStoreReader store)
    {
        if (!store.TryGet(Row, out ReadOnlySpan<byte> value)) { return null; }
        var reader = new ByteReader(value);
        return new MemoryLimit { Bytes = (long)reader.VarUInt(), Policy = (EvictionPolicy)reader.U8(), Used = (long)reader.VarUInt(), Slots = StateHead.Read(store)?.Slots ?? default };
    }

    /// <summary>Ends the counting: the keyspace is no cache from now on.</summary>
    internal static void Remove(IStoreWriter store) => store.Delete(Row);

    internal void Write(IStoreWriter store)
    {
        var value = new ByteWriter(32);
        value.VarUInt((ulong)Bytes);
        value.U8((byte)Policy);
        value.VarUInt((ulong)Used);
        store.Put(Row, value.Written);
        IsChanged = false;
    }

    /// <summary>Counts what is there already: for a keyspace that becomes a cache. False if there is too much to count at once.</summary>
    internal bool TryCount(IStoreWriter store, int mostRows)
    {
        var sizes = new SortedDictionary<ulong, long>();
        (ByteWriter lower, ByteWriter upper) = (new(8), new(8));
        StoreRows.Slot(lower, Slots.First);
        StoreRows.Slot(upper, Slots.Last + 1); // What was given away is there for a while, and does not count.
        using (ICursor cursor = store.OpenCursor(lower.Written, upper.Written))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                if (mostRows-- == 0) { return false; }
                if (StoreRows.IsOutcome(cursor.Key)) { continue; }
                long size = cursor.Key.Length + cursor.Head.Length;
                Used += size;
                if (StoreRows.RowsIn(cursor.Key) is { } rows) { sizes[rows] = sizes.GetValueOrDefault(rows) + size; }
            }
        }

        foreach ((ulong rows, long size) in sizes)
        {
            WriteSize(store, rows, size);
            if (store.TryGet(StagedRows.LeaseRow(rows), out _)) { Used -= size; }
        }

        return true;
    }

    /// <summary>A row of clients' data is written or removed.</summary>
    /// <param name="store">As it is before that.</param>
    /// <param name="key">The row.</param>
    /// <param name="length">Of its new value; -1: it is removed.</param>
    internal void NoteRow(IStoreWriter store, ReadOnlySpan<byte> key, int length)
    {
        if (key[0] != 0x02) { return; }
        long difference = (length < 0 ? 0 : key.Length + length)
            - (store.TryGetHead(key, out ValueHead old) ? key.Length + old.Length : 0);
        Note(store, key, difference);
    }

    /// <summary>So many bytes more are there, in a row or from there on.</summary>
    internal void Note(IStoreWriter store, ReadOnlySpan<byte> key, long difference)
    {
        if (difference == 0) { return; }
        Add(difference);
        if (StoreRows.RowsIn(key) is { } rows) { WriteSize(store, rows, ReadSize(store, rows) + difference); }
    }

    /// <summary>A collection no longer counts, because it is about to be removed or is only staged.</summary>
    internal void NoteGone(IStoreReader store, ulong rows) => Add(-ReadSize(store, rows));

    /// <summary>Undoes <see cref="NoteGone"/> for a collection whose rows have stayed.</summary>
    internal void NoteKept(IStoreReader store, ulong rows) => Add(ReadSize(store, rows));

    /// <summary>Bytes have come or gone.</summary>
    internal void Add(long bytes)
    {
        Used = Math.Max(0, Used + bytes);
        IsChanged = true;
    }

    private static long ReadSize(IStoreReader store, ulong rows) => store.TryGet(SizeRow(rows), out ReadOnlySpan<byte> value) ? BinaryPrimitives.ReadInt64LittleEndian(value) : 0;

    private static void WriteSize(IStoreWriter store, ulong rows, long size)
    {
        Span<byte> value = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(value, size);
        store.Put(SizeRow(rows), value);
    }

    private static byte[] SizeRow(ulong rows)
    {
        var row = new ByteWriter(16);
        StoreRows.Elements(row, rows, SizeKind);
        return row.ToArray();
    }
}
