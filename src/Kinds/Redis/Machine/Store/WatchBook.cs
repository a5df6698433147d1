using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Gives WATCH a version for a key that differs at EXEC if the key was touched in between. The version of an existing
/// key is the entry that changed it last, combined with the number of times that its database was swapped. An absent
/// key has no record, so WATCH stores a numbered marker, which is deleted when the key is created.
/// </summary>
/// <remarks>
/// <code>
/// head    03 'w'                                                markers so far varuint | 16 swap counts varuint
/// marker  03 'x' generation u8 database u8 slot u16 hash u64    number varuint
/// </code>
/// Markers are kept in two generations. When one is full, the other one is dropped, and EXEC aborts for the keys whose
/// markers it held. Keys with the same hash share a marker, which can abort a transaction but never hide a change.
/// The markers of an unsharded keyspace have the slot 0. They keep it after a conversion, so every shard gets them.
/// </remarks>
internal sealed class WatchBook
{
    /// <summary>The number of markers in one generation.</summary>
    public const int GenerationSize = 100_000;

    private const byte MarkerKind = (byte)'x';
    private const int RowBytes = 14;
    private const int SwapShift = 48;
    private const ulong AbsentBit = 1UL << 63;

    // Contains the hash of every stored marker, so that creating any other key needs no lookup.
    private readonly HashSet<ulong> _hashes = [];

    /// <summary>Reads which keys have markers.</summary>
    public WatchBook(IStoreReader store) => ReadHashes(store);

    private static ReadOnlySpan<byte> HeadRow => [0x03, (byte)'w'];

    /// <summary>Returns the version of a key, or 0 if the key is absent and has no marker.</summary>
    public static ulong VersionOf(IStoreReader store, Entry entry)
    {
        if (!entry.IsThere) { return Find(store, entry, out _) is > 0 and ulong number ? number | AbsentBit : 0; }
        ulong swaps = Counters.Read(store).Swaps[entry.Database];
        return (entry.Head.Changed.Value + (swaps << SwapShift)) & ~AbsentBit;
    }

    /// <summary>Returns true if a key is absent and has no marker in the current generation.</summary>
    public static bool NeedsMarker(IStoreReader store, Entry entry) =>
        !entry.IsThere &&
        (Find(store, entry, out byte[] row) == 0 || row[2] != Counters.Read(store).Generation);

    /// <summary>Counts a swap of two databases, and deletes the markers of the keys that the swap brought in.</summary>
    public static void NoteSwap(Dataset data, int first, int second)
    {
        Counters counters = Counters.Read(data.Store);
        counters.Swaps[first]++;
        counters.Swaps[second]++;
        data.Writer.Put(HeadRow, counters.Encode());
        (ByteWriter lower, ByteWriter upper) = (new(32), new(32));
        foreach ((byte[] row, _) in Markers(data.Store))
        {
            data.Cost += Dataset.CostOfLook;
            int database = row[3];
            if (database != first && database != second) { continue; }
            StoreRows.Key(lower, SlotIn(row), data.Head[database].Number, HashIn(row), default);
            StoreRows.Key(upper, SlotIn(row), data.Head[database].Number, HashIn(row) + 1, default);
            bool exists;
            using (ICursor keys = data.Store.OpenCursor(lower.Written, upper.Written)) { exists = keys.SeekFirst(); }
            if (exists || HasUnknownSlot(row, data.Head)) { data.Writer.Delete(row); }
        }
    }

    /// <summary>Returns a number that grows with each SWAPDB.</summary>
    public static ulong CountSwaps(IStoreReader store) =>
        Counters.Read(store).Swaps.Aggregate(static (sum, swaps) => sum + swaps);

    /// <summary>Returns the rows for the group that takes over the slots from <paramref name="slot"/> on.</summary>
    public static List<(byte[] Key, byte[] Value)> RowsFrom(IStoreReader store, StateHead shard, int slot)
    {
        if (!store.TryGet(HeadRow, out ReadOnlySpan<byte> head)) { return []; }
        return
        [
            (HeadRow.ToArray(), head.ToArray()),
            .. Markers(store).Where(marker => SlotIn(marker.Key) >= slot || HasUnknownSlot(marker.Key, shard)),
        ];
    }

    /// <summary>Gives an absent key a marker in the current generation. An older marker keeps its number.</summary>
    public void Mark(IStoreWriter store, Entry entry)
    {
        if (!NeedsMarker(store, entry)) { return; }
        ulong number = Find(store, entry, out byte[] row);
        if (number != 0) { store.Delete(row); }

        Counters counters = Counters.Read(store);
        counters.Markers++;
        store.Put(HeadRow, counters.Encode());
        if (counters.Markers % GenerationSize == 0)
        {
            byte dropped = (byte)counters.Generation;
            store.DeleteRange([0x03, MarkerKind, dropped], [0x03, MarkerKind, (byte)(dropped + 1)]);
            ReadHashes(store);
        }

        var value = new ByteWriter(16);
        value.VarUInt(number != 0 ? number : counters.Markers);
        store.Put(Row(row, counters.Generation, entry, entry.Shard.IsSharded), value.Written);
        _hashes.Add(entry.Hash);
    }

    /// <summary>Deletes the marker of a key that was just created.</summary>
    public void NoteCreated(Dataset data, Entry entry)
    {
        if (!_hashes.Contains(entry.Hash) || Find(data.Store, entry, out byte[] row) == 0) { return; }
        data.Writer.Delete(row);
    }

    // Returns the number of the key's marker, or 0 if it has none.
    private static ulong Find(IStoreReader store, Entry entry, out byte[] row)
    {
        row = new byte[RowBytes];
        for (int generation = 0; generation < 2; generation++)
        {
            if (store.TryGet(Row(row, generation, entry, entry.Shard.IsSharded), out ReadOnlySpan<byte> value)
                || (entry.Shard.WasConverted && store.TryGet(Row(row, generation, entry, hasSlot: false), out value)))
            {
                return new ByteReader(value).VarUInt();
            }
        }

        return 0;
    }

    private static List<(byte[] Key, byte[] Value)> Markers(IStoreReader store)
    {
        var markers = new List<(byte[], byte[])>();
        using ICursor cursor = store.OpenCursor([0x03, MarkerKind], [0x03, MarkerKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            markers.Add((cursor.Key.ToArray(), cursor.Value.ToArray()));
        }

        return markers;
    }

    private static Span<byte> Row(Span<byte> row, int generation, Entry entry, bool hasSlot)
    {
        (row[0], row[1], row[2], row[3]) = (0x03, MarkerKind, (byte)generation, (byte)entry.Database);
        BinaryPrimitives.WriteUInt16BigEndian(row[4..], (ushort)(hasSlot ? entry.Slot : 0));
        BinaryPrimitives.WriteUInt64BigEndian(row[6..], entry.Hash);
        return row;
    }

    private static bool HasUnknownSlot(byte[] row, StateHead shard) => shard.Conversion is not null && SlotIn(row) == 0;

    private static int SlotIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadUInt16BigEndian(row[4..]);

    private static ulong HashIn(ReadOnlySpan<byte> row) => BinaryPrimitives.ReadUInt64BigEndian(row[6..]);

    private void ReadHashes(IStoreReader store)
    {
        _hashes.Clear();
        foreach ((byte[] row, _) in Markers(store)) { _hashes.Add(HashIn(row)); }
    }

    private sealed class Counters
    {
        public ulong Markers { get; set; }

        public ulong[] Swaps { get; } = new ulong[StateHead.Databases];

        public int Generation => (int)(Markers / GenerationSize % 2);

        public static Counters Read(IStoreReader store)
        {
            var counters = new Counters();
            if (!store.TryGet(HeadRow, out ReadOnlySpan<byte> value)) { return counters; }
            var reader = new ByteReader(value);
            counters.Markers = reader.VarUInt();
            foreach (ref ulong swaps in counters.Swaps.AsSpan()) { swaps = reader.VarUInt(); }
            Invariant.Holds(reader.AtEnd, $"the counters of WATCH have {value.Length} bytes");
            return counters;
        }

        public ReadOnlySpan<byte> Encode()
        {
            var value = new ByteWriter(32);
            value.VarUInt(Markers);
            foreach (ulong swaps in Swaps) { value.VarUInt(swaps); }
            return value.Written;
        }
    }
}
