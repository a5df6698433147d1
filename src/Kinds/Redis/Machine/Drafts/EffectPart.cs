using Quorate.Core;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Machine;

/// <summary>What an <see cref="EffectPart"/> needs, beside its keys. The numbers are stored.</summary>
[Flags]
internal enum PartNeeds : byte
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>It adds data, so it needs disk space and quota, and a cache evicts keys for it.</summary>
    Space = 1,

    /// <summary>Redis would refuse one of its commands at <c>maxmemory</c>.</summary>
    Memory = 2,

    /// <summary>It has read the shard as a whole, so no other command may write there.</summary>
    ReadsShard = 4,

    /// <summary>It changes the shard as a whole, so no other command may read or write there.</summary>
    WritesShard = 8,

    /// <summary>It is a reservation, which only keeps writers away from its keys.</summary>
    Reservation = 16,

    /// <summary>The reservation also keeps readers away from the keys that its transaction will write.</summary>
    Exclusive = 128,
}

/// <summary>A key that a draft has looked up.</summary>
/// <param name="database">Its database.</param>
/// <param name="name">The key.</param>
/// <param name="stamp">See <see cref="StampOf"/>.</param>
internal sealed class PartKey(int database, ReadOnlyMemory<byte> name, ulong stamp)
{
    private const ulong SlotFactor = 0x9E3779B97F4A7C15; // A conversion changes only the slot of a key's collection.
    private const int DatabaseShift = 48;

    /// <summary>Its database.</summary>
    public int Database => database;

    /// <summary>The key.</summary>
    public ReadOnlyMemory<byte> Name => name;

    /// <summary>The key's state as it was read.</summary>
    public ulong Stamp => stamp;

    /// <summary>True if the part changes it.</summary>
    public bool IsWritten { get; set; }

    /// <summary>True if the draft has expired the key or its fields. The shard's own clock must agree.</summary>
    public bool WasDue { get; init; }

    /// <summary>True if the draft has read a stream's consumer groups, which change without the stamp.</summary>
    public bool HasReadGroups { get; set; }

    /// <summary>True if the key was a stream.</summary>
    public bool IsStream { get; init; }

    /// <summary>The number of elements that the key had.</summary>
    public long Elements { get; init; }

    /// <inheritdoc cref="Effect.KeyNumber"/>
    public int Number { get; init; }

    /// <summary>Another key of the draft with the same hash.</summary>
    public PartKey? Next { get; init; }

    /// <summary>A number that changes with a key's record. It is 0 for an absent key, and only then.</summary>
    public static ulong StampOf(Entry entry) => !entry.IsThere ? 0
        : unchecked(1 + entry.Head.Changed.Value + ((ulong)entry.Shard[entry.Database].Number << DatabaseShift)
            + (entry.Shard.IsConverting ? (ulong)StateHead.SlotOfRows(entry.Head.Rows) * SlotFactor : 0));
}

/// <summary>What a draft has read in one shard, and what it changes there.</summary>
/// <remarks>
/// <code>
/// part     format u8 (3) | needs u8 | last slot varuint | n x key | n x watched key | effects to the end
/// key      database u8 | name bytes | stamp varuint | is written bool | was due bool
/// watched  database u8 | name bytes | version varuint
/// effect   kind u8 | database u8 | number varuint | key number varuint | key bytes if that is 0 | value bytes
/// </code>
/// </remarks>
/// <param name="lastSlot">See <see cref="CommandBatch.LastSlot"/>.</param>
internal sealed class EffectPart(int lastSlot)
{
    /// <summary>The first byte. Those of a <see cref="RedisPart"/> are lower.</summary>
    public const byte Format = 3;

    private const int KeyOverhead = 12;

    /// <summary>See <see cref="CommandBatch.LastSlot"/>.</summary>
    public int LastSlot => lastSlot;

    /// <summary>What it needs.</summary>
    public PartNeeds Needs { get; set; }

    /// <summary>The keys, which must be unchanged.</summary>
    public List<PartKey> Keys { get; } = [];

    /// <summary>The keys that the client watches.</summary>
    public List<PartStep.Watched> Watched { get; } = [];

    /// <summary>The changes, in their order.</summary>
    public List<Effect> Effects { get; } = [];

    /// <summary>True if the draft has used the shard as a whole.</summary>
    public bool UsesShard => (Needs & (PartNeeds.ReadsShard | PartNeeds.WritesShard)) != 0;

    /// <summary>True if the stamps do not show every change that matters to the draft.</summary>
    public bool NeedsReservation => UsesShard || Keys.Exists(static key => key.HasReadGroups);

    /// <summary>About the size of its encoding.</summary>
    public long Length =>
        Keys.Sum(static key => (long)key.Name.Length + KeyOverhead) + Effects.Sum(static effect => (long)effect.Length);

    /// <summary>True if an encoded part adds data.</summary>
    public static bool NeedsSpace(ReadOnlySpan<byte> part) =>
        part is not [Format, var needs, ..] || ((PartNeeds)needs & PartNeeds.Space) != 0;

    /// <summary>Reads a part. Returns null if it is malformed.</summary>
    public static EffectPart? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        (byte format, var needs) = (reader.U8(), (PartNeeds)reader.U8());
        var part = new EffectPart(reader.ReadCount(SlotRange.Count)) { Needs = needs };
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            part.Keys.Add(new(
                reader.ReadCount(StateHead.Databases - 1), Effect.Slice(bytes, ref reader), reader.VarUInt())
            {
                IsWritten = reader.Bool(),
                WasDue = reader.Bool(),
            });
        }

        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            int database = reader.ReadCount(StateHead.Databases - 1);
            part.Watched.Add(new(database, Effect.Slice(bytes, ref reader), reader.VarUInt()));
        }

        while (reader.Remaining > 0 && !reader.Failed)
        {
            if (Effect.Read(bytes, part.Keys, ref reader) is not { } effect) { return null; }
            part.Effects.Add(effect);
        }

        return reader.Failed || format != Format ? null : part;
    }

    /// <summary>Writes the part for Prepare or Decide.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter(64 + (int)Length);
        to.U8(Format);
        to.U8((byte)Needs);
        to.VarUInt((ulong)lastSlot);
        to.VarUInt((ulong)Keys.Count);
        foreach (PartKey key in Keys)
        {
            to.U8((byte)key.Database);
            to.Bytes(key.Name.Span);
            to.VarUInt(key.Stamp);
            to.Bool(key.IsWritten);
            to.Bool(key.WasDue);
        }

        to.VarUInt((ulong)Watched.Count);
        foreach (PartStep.Watched watched in Watched)
        {
            to.U8((byte)watched.Database);
            to.Bytes(watched.Key.Span);
            to.VarUInt(watched.Version);
        }

        foreach (Effect effect in Effects) { effect.Write(to); }
        return to.WrittenMemory;
    }

    /// <summary>Adds the locks that the part needs.</summary>
    public void AddLocks(LockSet locks, int level, int maxKeyLocks)
    {
        locks.MayBeRenewed = (Needs & PartNeeds.Reservation) != 0;
        locks.IsReservation = locks.MayBeRenewed
            && ((Needs & PartNeeds.Exclusive) == 0 || level < FeatureLevel.ExclusiveReservations);
        if (UsesShard || Keys.Count + Watched.Count > maxKeyLocks)
        {
            bool writes = (Needs & PartNeeds.WritesShard) != 0 || Keys.Exists(static key => key.IsWritten);
            locks.Add(LockTable.WholeShard, isExclusive: writes);
            return;
        }

        locks.MayBePacked = !locks.MayBeRenewed && level >= FeatureLevel.PackedLocks;
        foreach (PartKey key in Keys) { locks.Add(KeyLocks.Of(key.Name.Span), key.IsWritten); }
        foreach (PartStep.Watched watched in Watched) { locks.Add(KeyLocks.Of(watched.Key.Span), isExclusive: false); }
    }

    /// <summary>True if all keys are as the draft has read them.</summary>
    /// <remarks>
    /// It expires no key. Until the log has removed a key, no client has seen it expire, so the transaction can still
    /// take its place before that moment.
    /// </remarks>
    public bool AreKeysUnchanged(Dataset data)
    {
        foreach (PartKey key in Keys)
        {
            data.Begin();
            Entry entry = data.Find(key.Database, key.Name);
            if (PartKey.StampOf(entry) != key.Stamp || (key.WasDue && !data.IsDue(entry))) { return false; }
        }

        return true;
    }

    /// <summary>True if no watched key has been touched or has expired.</summary>
    public bool AreWatchedUnchanged(Dataset data) => Watched.TrueForAll(watched =>
    {
        data.Begin();
        Entry entry = data.Find(watched.Database, watched.Key);
        return watched.Version != 0 && WatchBook.VersionOf(data.Store, entry) == watched.Version
            && !data.IsDue(entry.Head.Deadline);
    });
}
