using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Whether a shard (the parent) made or rejected its last requested split. This record is part of the replicated state.
/// Layout: format u8 (1) | state u8 | child varuint | first slot varuint | index varuint | term varuint | stamp u64 |
/// shard clock varuint.
/// </summary>
/// <param name="State">The outcome.</param>
/// <param name="Child">The new shard. Later splits have greater shard ids.</param>
/// <param name="FirstSlot">The first of the hash slots that move to the new shard.</param>
/// <param name="Position">The position of the split's entry. The new shard's log begins after it.</param>
/// <param name="Stamp">The timestamp of that entry.</param>
/// <param name="Clock">
/// The shard's clock at that entry. The new shard's clock starts at this value on every node.
/// </param>
internal sealed record ShardSplit(SplitState State, ShardId Child, int FirstSlot, LogPosition Position, HybridTime Stamp, long Clock)
{
    private const byte Format = 1;

    /// <summary>True while replicas of the new shard may still have to be created from the parent's files.</summary>
    public bool RetainsChildRows => State == SplitState.Done;

    /// <summary>Reads the decision from the store; null if the shard has never decided on a split.</summary>
    public static ShardSplit? Read(IStoreReader store)
    {
        if (!store.TryGet(HostRecords.SplitKey, out ReadOnlySpan<byte> record)) { return null; }
        var reader = new ByteReader(record);
        byte format = reader.U8();
        var split = new ShardSplit(
            (SplitState)reader.U8(), new(reader.VarUInt()), reader.ReadCount(SlotRange.Count), new(new(reader.VarUInt()), new(reader.VarUInt())), new(reader.U64()), (long)reader.VarUInt());
        Invariant.Holds(reader.AtEnd && format == Format, $"a split of {record.Length} bytes, format {format}");
        return split;
    }

    /// <summary>Writes the decision to the store.</summary>
    public void Write(IStoreWriter store)
    {
        var record = new ByteWriter(48);
        record.U8(Format);
        record.U8((byte)State);
        record.VarUInt(Child.Value);
        record.VarUInt((ulong)FirstSlot);
        record.VarUInt(Position.Index.Value);
        record.VarUInt(Position.Term.Value);
        record.U64(Stamp.Value);
        record.VarUInt((ulong)Clock);
        store.Put(HostRecords.SplitKey, record.Written);
    }
}

/// <summary>The outcome of a requested split.</summary>
internal enum SplitState : byte
{
    /// <summary>
    /// Rejected permanently: the split was abandoned, the voters differed, or the state machine cannot be split.
    /// </summary>
    Refused = 0,

    /// <summary>The slots have moved, and the parent keeps their rows for the new shard's members.</summary>
    Done = 1,

    /// <summary>All voters of the new shard have the rows, and the parent has deleted them.</summary>
    Trimmed = 2,
}
