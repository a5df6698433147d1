using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The group's own record: format u8 (1, or 2 with the group's slots behind all else: first varuint, last varuint) | secret, 16 bytes | next rows varuint | next database varuint | n varuint, n databases: number varuint, keys varuint, keys
/// that expire varuint | m varuint, m databases that are being emptied: number varuint | the version of users, varuint. Format 3, of a group that is about to be split, ends with the slot
/// varuint | the row up to which keys from there on were counted, bytes | for each database such keys varuint, and those that expire varuint.
/// The format's two highest bits are <see cref="HasLocks"/> and <see cref="HasOutcomes"/>. The third says that
/// <see cref="Origin"/> follows the version of users, as a varint. The fourth says that <see cref="Conversion"/>
/// follows that.
/// </summary>
internal sealed class StateHead
{
    /// <summary>Databases that clients can choose.</summary>
    public const int Databases = 16;

    private const byte Format = 1;
    private const byte ShardedFormat = 2;
    private const byte CountingFormat = 3;
    private const int LocksBit = 0x80;
    private const int OutcomesBit = 0x40;
    private const int OriginBit = 0x20;
    private const int ConversionBit = 0x10;
    private const int SlotBits = 48; // From here on a number of rows has the slot of their key.
    private const ulong FirstDraftedRows = 1UL << (SlotBits - 1); // No shard counts so far.

    private readonly Database[] _databases = new Database[Databases];

    private StateHead(UInt128 secret) => Secret = secret;

    private StateHead(StateHead other, SlotRange slots)
        : this(other.Secret)
    {
        Slots = slots;
        Restore(other);
    }

    /// <summary>Orders keys and fields, so that nobody can choose two that lie at one place.</summary>
    public UInt128 Secret { get; }

    /// <summary>The slots of its keys. Slot 0 alone: it is the keyspace's only group, and no key has another slot.</summary>
    public SlotRange Slots { get; private init; }

    /// <summary>The slot before which the group is about to be split; 0 if it is not.</summary>
    public int SplitAt { get; private set; }

    /// <summary>Of the keys that the other group will get, those in rows before this one are counted. All are, where the slots end.</summary>
    public byte[] CountedTo { get; set; } = [];

    /// <summary>True while some are not counted yet.</summary>
    public bool IsCounting => SplitAt > 0 && !CountedTo.AsSpan().SequenceEqual(StoreRows.Upper);

    /// <summary>True if the keyspace has other groups for other keys.</summary>
    public bool IsSharded => Slots != default;

    /// <summary>Null unless the keyspace was created with one shard, and has been asked to grow.</summary>
    public ConversionState? Conversion { get; set; }

    /// <summary>True if the keyspace is still unsharded, but has rows in all slots.</summary>
    public bool IsConverting => Conversion is not null && !IsSharded;

    /// <summary>True for each shard of a keyspace that was unsharded once.</summary>
    public bool WasConverted => Conversion is not null && IsSharded;

    /// <summary>The slots in which its rows lie.</summary>
    public SlotRange StoredSlots => IsConverting ? new(0, SlotRange.Count - 1) : Slots;

    /// <summary>The number that the next collection with rows of its own gets.</summary>
    public ulong NextRows { get; private set; } = 1;

    /// <summary>Databases that clients cannot reach any more, whose keys go in pieces.</summary>
    public List<uint> Emptied { get; } = [];

    /// <summary>Grows with each change of a user; 0 if nobody has said anything about them.</summary>
    public ulong UsersVersion { get; set; }

    /// <summary>True while a transaction across shards holds a lock. Otherwise no command looks for one.</summary>
    public bool HasLocks { get; set; }

    /// <summary>True once the slots may hold the outcomes of client ids (<see cref="StoreRows.Outcomes"/>).</summary>
    public bool HasOutcomes { get; set; }

    /// <summary>
    /// The Unix time from which deadlines count, in milliseconds. Null before <see cref="FeatureLevel.AgreedTime"/>,
    /// while they refer to the shard's clock.
    /// </summary>
    public long? Origin { get; set; }

    private uint NextDatabase { get; set; } = Databases;

    /// <summary>One that clients can choose.</summary>
    public ref Database this[int index] => ref _databases[index];

    /// <summary>The state of a new group.</summary>
    /// <param name="secret">Nobody who writes keys should be able to tell it.</param>
    /// <param name="slots">The slots of its keys.</param>
    public static StateHead New(UInt128 secret, SlotRange slots = default)
    {
        var head = new StateHead(secret) { Slots = slots };
        for (int i = 0; i < Databases; i++) { head[i].Number = (uint)i; }
        return head;
    }

    /// <summary>The record of a draft, which has all slots, and gives provisional numbers to new collections.</summary>
    /// <param name="seed">Varies the numbers, because a stream's new consumer group keeps the one that it gets.</param>
    /// <param name="lastSlot">The last slot of the keyspace.</param>
    public static StateHead ForDraft(ulong seed, int lastSlot) => new(secret: 0)
    {
        Slots = new(0, lastSlot),
        Origin = 0,
        NextRows = FirstDraftedRows + (seed % (FirstDraftedRows / 2)),
    };

    /// <summary>True if a draft has given this number to a collection.</summary>
    public static bool IsDrafted(ulong rows) => SerialOfRows(rows) >= FirstDraftedRows;

    /// <summary>True if no database was flushed or swapped between this record and another of the same shard.</summary>
    public bool HasDatabasesOf(StateHead other) =>
        Enumerable.Range(0, Databases).All(index => this[index].Number == other[index].Number);

    /// <summary>Reads it; null if the group has none yet.</summary>
    public static StateHead? Read(IStoreReader store) =>
        store.TryGet(StoreRows.Head, out ReadOnlySpan<byte> record) ? Read(record) : null;

    /// <summary>Reads its record.</summary>
    public static StateHead Read(ReadOnlySpan<byte> record)
    {
        var reader = new ByteReader(record);
        byte first = reader.U8();
        int format = first & ~(LocksBit | OutcomesBit | OriginBit | ConversionBit);
        Invariant.Holds(format is >= Format and <= CountingFormat && reader.Remaining > 16, $"the state's record has format {format}; this build knows {Format} to {CountingFormat}");
        var head = new StateHead(BinaryPrimitives.ReadUInt128LittleEndian(reader.Raw(16))) { NextRows = reader.VarUInt(), NextDatabase = (uint)reader.VarUInt() };
        int count = reader.ReadCount(Databases);
        for (int i = 0; i < count; i++)
        {
            head[i] = new Database { Number = (uint)reader.VarUInt(), Keys = (long)reader.VarUInt(), Expiring = (long)reader.VarUInt() };
        }

        for (int left = reader.ReadCount(int.MaxValue); left > 0 && !reader.Failed; left--) { head.Emptied.Add((uint)reader.VarUInt()); }
        head.UsersVersion = reader.VarUInt();
        if ((first & OriginBit) != 0) { head.Origin = reader.VarInt(); }
        if ((first & ConversionBit) != 0) { head.Conversion = ConversionState.Read(ref reader); }
        (head.HasLocks, head.HasOutcomes) = ((first & LocksBit) != 0, (first & OutcomesBit) != 0);
        if (format != Format)
        {
            head = new(head, new(reader.ReadCount(SlotRange.Count), reader.ReadCount(SlotRange.Count)));
        }

        if (format == CountingFormat)
        {
            (head.SplitAt, head.CountedTo) = (reader.ReadCount(SlotRange.Count), reader.Bytes().ToArray());
            for (int i = 0; i < count; i++) { (head[i].KeysAbove, head[i].ExpiringAbove) = ((long)reader.VarUInt(), (long)reader.VarUInt()); }
        }

        Invariant.Holds(reader.AtEnd && count == Databases, $"the state's record has {record.Length} bytes and {count} databases");
        return head;
    }

    /// <summary>Writes it.</summary>
    public void Write(IStoreWriter store) => store.Put(StoreRows.Head, Encode());

    /// <summary>Its record.</summary>
    public byte[] Encode()
    {
        var record = new ByteWriter(128);
        byte format = SplitAt > 0 ? CountingFormat : IsSharded ? ShardedFormat : Format;
        int flags = (HasLocks ? LocksBit : 0) | (HasOutcomes ? OutcomesBit : 0) | (Origin is null ? 0 : OriginBit);
        record.U8((byte)(format | flags | (Conversion is null ? 0 : ConversionBit)));
        BinaryPrimitives.WriteUInt128LittleEndian(record.Reserve(16), Secret);
        record.VarUInt(NextRows);
        record.VarUInt(NextDatabase);
        record.VarUInt(Databases);
        foreach (Database database in _databases)
        {
            record.VarUInt(database.Number);
            record.VarUInt((ulong)database.Keys);
            record.VarUInt((ulong)database.Expiring);
        }

        record.VarUInt((ulong)Emptied.Count);
        foreach (uint number in Emptied) { record.VarUInt(number); }
        record.VarUInt(UsersVersion);
        if (Origin is { } origin) { record.VarInt(origin); }
        Conversion?.Write(record);
        if (format != Format)
        {
            record.VarUInt((ulong)Slots.First);
            record.VarUInt((ulong)Slots.Last);
        }

        if (SplitAt > 0)
        {
            record.VarUInt((ulong)SplitAt);
            record.Bytes(CountedTo);
            foreach (Database database in _databases)
            {
                record.VarUInt((ulong)database.KeysAbove);
                record.VarUInt((ulong)database.ExpiringAbove);
            }
        }

        return record.ToArray();
    }

    /// <summary>From now on keys from a slot on are counted, since another group will get them.</summary>
    public void BeginToCount(int slot)
    {
        var row = new ByteWriter(8);
        StoreRows.Slot(row, slot);
        (SplitAt, CountedTo) = (slot, row.ToArray());
        foreach (ref Database database in _databases.AsSpan()) { (database.KeysAbove, database.ExpiringAbove) = (0, 0); }
    }

    /// <summary>The records of the two groups that this one becomes, once all is counted.</summary>
    public (StateHead Below, StateHead Above) Split()
    {
        var below = new StateHead(this, Slots with { Last = SplitAt - 1 });

        // Only the first shard knows the users.
        var above = new StateHead(this, StoredSlots with { First = SplitAt }) { UsersVersion = 0 };
        for (int i = 0; i < Databases; i++)
        {
            ref Database whole = ref _databases[i];
            below[i] = new Database { Number = whole.Number, Keys = whole.Keys - whole.KeysAbove, Expiring = whole.Expiring - whole.ExpiringAbove };
            above[i] = new Database { Number = whole.Number, Keys = whole.KeysAbove, Expiring = whole.ExpiringAbove };
        }

        return (below, above);
    }

    /// <summary>A copy, to go back to.</summary>
    public StateHead Clone() => new(this, Slots);

    /// <summary>Takes what a copy has.</summary>
    public void Restore(StateHead copy)
    {
        copy._databases.CopyTo(_databases, 0);
        (NextRows, NextDatabase, UsersVersion) = (copy.NextRows, copy.NextDatabase, copy.UsersVersion);
        (HasLocks, HasOutcomes, Origin, Conversion) = (copy.HasLocks, copy.HasOutcomes, copy.Origin, copy.Conversion);
        Emptied.Clear();
        Emptied.AddRange(copy.Emptied);
    }

    /// <summary>The slot of a key.</summary>
    public int SlotOf(ReadOnlySpan<byte> key) => IsSharded ? KeySlot.Of(key) : 0;

    /// <summary>The slot in which a key's record lies.</summary>
    public int StoredSlotOf(ReadOnlySpan<byte> key, int database, ulong hash) =>
        IsSharded || Conversion?.HasMoved(this[database].Number, hash) == true ? KeySlot.Of(key) : 0;

    /// <summary>A number for the rows of a collection, never given again. It tells the slot of its key, among whose rows they lie.</summary>
    public ulong TakeRows(int slot) => RowsOf(slot, NextRows++);

    /// <summary>Returns such a number from its two parts.</summary>
    public static ulong RowsOf(int slot, ulong serial) => ((ulong)slot << SlotBits) | serial;

    /// <summary>Raises <see cref="NextRows"/> to at least this value.</summary>
    public void SkipRowsTo(ulong next) => NextRows = Math.Max(NextRows, next);

    /// <summary>The slot in such a number.</summary>
    public static int SlotOfRows(ulong rows) => (int)(rows >> SlotBits);

    /// <summary>The value that <see cref="NextRows"/> had when such a number was given.</summary>
    public static ulong SerialOfRows(ulong rows) => rows & ((1UL << SlotBits) - 1);

    /// <summary>Gives clients an empty database in place of one.</summary>
    public void Empty(int index)
    {
        if (this[index].Keys == 0) { return; }
        Emptied.Add(this[index].Number);
        this[index] = new Database { Number = NextDatabase++ };
    }

    /// <summary>A database.</summary>
    public struct Database
    {
        /// <summary>What its keys begin with.</summary>
        public uint Number;

        /// <summary>How many keys it has, with those that have expired and are not cleaned up yet.</summary>
        public long Keys;

        /// <summary>How many of them have a deadline.</summary>
        public long Expiring;

        /// <summary>Of the keys, those that another group will get, as far as they are counted.</summary>
        public long KeysAbove;

        /// <summary>How many of these have a deadline.</summary>
        public long ExpiringAbove;
    }
}
