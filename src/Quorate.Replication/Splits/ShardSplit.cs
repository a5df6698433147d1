using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// What a group has decided of the last split that was wanted of it; part of its state. Layout: format u8 (1) | state u8 | child varuint | its first slot varuint | entry varuint | its term
/// varuint | its stamp u64 | the shard's clock varuint.
/// </summary>
/// <param name="State">What has come of it.</param>
/// <param name="Child">The new group's shard. Later splits make shards with greater numbers.</param>
/// <param name="Slot">The first of the slots that are given away.</param>
/// <param name="At">The entry that did it: the new group's log begins behind it.</param>
/// <param name="Stamp">Of that entry.</param>
/// <param name="Clock">The shard's clock as of it. The new group's begins with that, and not with what a node believes.</param>
internal sealed record ShardSplit(SplitState State, ShardId Child, int Slot, LogPosition At, HybridTime Stamp, long Clock)
{
    private const byte Format = 1;

    /// <summary>True while the new group's replicas may still have to be made of this one's files.</summary>
    public bool IsOpen => State == SplitState.Done;

    /// <summary>Reads what the group's store holds; null if none was ever decided.</summary>
    public static ShardSplit? Read(IStoreReader store)
    {
        if (!store.TryGet(HostRecords.SplitKey, out ReadOnlySpan<byte> record)) { return null; }
        var reader = new ByteReader(record);
        byte format = reader.U8();
        var split = new ShardSplit(
            (SplitState)reader.U8(), new(reader.VarUInt()), reader.Count(SlotRange.Count), new(new(reader.VarUInt()), new(reader.VarUInt())), new(reader.U64()), (long)reader.VarUInt());
        Invariant.Holds(reader.AtEnd && format == Format, $"a split of {record.Length} bytes, format {format}");
        return split;
    }

    /// <summary>Writes it.</summary>
    public void Write(IStoreWriter store)
    {
        var record = new ByteWriter(48);
        record.U8(Format);
        record.U8((byte)State);
        record.VarUInt(Child.Value);
        record.VarUInt((ulong)Slot);
        record.VarUInt(At.Index.Value);
        record.VarUInt(At.Term.Value);
        record.U64(Stamp.Value);
        record.VarUInt((ulong)Clock);
        store.Put(HostRecords.SplitKey, record.Written);
    }
}

/// <summary>What has come of a split that was wanted.</summary>
internal enum SplitState : byte
{
    /// <summary>Nothing, and nothing ever will: the members were others than those of the new group, or the state cannot be parted.</summary>
    Refused = 0,

    /// <summary>The slots are given away, and what belongs to them is kept for the new group's members.</summary>
    Done = 1,

    /// <summary>All of these have it, and it is forgotten here.</summary>
    Trimmed = 2,
}
