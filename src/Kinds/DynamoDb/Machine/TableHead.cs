using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine;

/// <summary>The counters of a shard.</summary>
/// <param name="Slots">Its slots. The default value means that it refuses no slot.</param>
/// <param name="Revision">The shard has every change of the catalogue up to this id or version.</param>
/// <param name="Clock">A recent time of the shard's clock, by which invocations expire.</param>
/// <param name="Removals">How often owners of rows were deleted, or all invocations had expired.</param>
public readonly record struct TableHead(SlotRange Slots, long Revision, long Clock, long Removals)
{
    private const byte Format = 1;

    /// <summary>The key of its row.</summary>
    public static ReadOnlySpan<byte> Row => [TableRows.OfShard, (byte)RowKind.Head, 0, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>True if the shard holds a range of the slots of a sharded keyspace.</summary>
    public bool IsSharded => Slots != default;

    /// <summary>The last slot that the shard serves.</summary>
    public int LastSlot => IsSharded ? Slots.Last : SlotRange.Count - 1;

    /// <summary>Reads the head of a shard, which may be empty.</summary>
    public static TableHead Read(IStoreReader store) => store.TryGet(Row, out ReadOnlySpan<byte> value)
        ? Fields.Whole(value, ReadFields)
        : new(default, TableDefinition.BuiltInId, 0, 0);

    /// <summary>True if the shard serves a slot.</summary>
    public bool Holds(int slot) => slot >= Slots.First && slot <= LastSlot;

    /// <summary>Says why the shard has no table with this id.</summary>
    public ReplyStatus WhyMissing(long id) => id > Revision ? ReplyStatus.CatalogueBehind : ReplyStatus.NoSuchTable;

    internal static TableHead ReadFields(ref ByteReader from)
    {
        from.Require(from.U8() == Format);
        var slots = new SlotRange(from.ReadCount(SlotRange.Count - 1), from.ReadCount(SlotRange.Count - 1));
        return new(slots, from.Natural(), from.Natural(), from.Natural());
    }

    internal void Write(ByteWriter to)
    {
        to.U8(Format);
        to.Natural(Slots.First);
        to.Natural(Slots.Last);
        to.Natural(Revision);
        to.Natural(Clock);
        to.Natural(Removals);
    }
}
