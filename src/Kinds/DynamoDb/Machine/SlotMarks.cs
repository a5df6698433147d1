using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.DynamoDb.Machine;

/// <summary>
/// The rows that say in which slots a table or an index has rows, so that a Scan visits no other slot. The rest of a
/// mark is kind u8 | slot u16, and it has no value. The head has the first slot whose older rows may lack their marks.
/// </summary>
internal static class SlotMarks
{
    private const int MarkBytes = TableRows.ShardPrefixBytes + 3;

    public static byte[] HeadRow { get; } = TableRows.InShard(RowKind.SlotMarkHead);

    /// <summary>True for the rows that have marks.</summary>
    public static bool Covers(ReadOnlySpan<byte> row) => row is [TableRows.OfSlot, ..]
        && TableRows.KindOf(row) is RowKind.Item or RowKind.Index or RowKind.ItemVersion
        && TableRows.SlotIn(row) < SlotRange.Count;

    /// <summary>True for a mark and for the head.</summary>
    public static bool IsOwnRow(ReadOnlySpan<byte> row) =>
        TableRows.KindOf(row) is RowKind.SlotMark or RowKind.SlotMarkHead;

    public static bool IsWellFormed(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => row.SequenceEqual(HeadRow)
        ? Fields.TryWhole(value, ReadHead, out _)
        : row is [TableRows.OfShard, (byte)RowKind.SlotMark, ..] && row.Length == MarkBytes && value.IsEmpty;

    public static byte[] Row(RowKind kind, long owner, int slot) =>
        TableRows.InShard(RowKind.SlotMark, owner, [(byte)kind, (byte)(slot >> 8), (byte)(slot & 0xFF)]);

    public static int SlotIn(ReadOnlySpan<byte> mark) => BinaryPrimitives.ReadUInt16BigEndian(mark[^2..]);

    /// <summary>Returns the slot of the head, or null if the shard keeps no marks.</summary>
    public static int? Unmarked(IStoreReader store) =>
        store.TryGet(HeadRow, out ReadOnlySpan<byte> value) ? Fields.Whole(value, ReadHead) : null;

    public static byte[] HeadValue(int unmarked) => Fields.Encode(to => to.Natural(unmarked));

    /// <summary>Opens a cursor over an owner's marks. Returns null unless all rows of the shard have theirs.</summary>
    public static ICursor? Open(IStoreReader store, RowKind kind, long owner) => Unmarked(store) == SlotRange.Count
        ? store.OpenCursor(Row(kind, owner, 0), Row(kind, owner, SlotRange.Count))
        : null;

    /// <summary>Returns the row that makes the new shard of a split mark its own slots.</summary>
    public static IEnumerable<(byte[] Key, byte[] Value)> Split(IStoreReader store) =>
        Unmarked(store) is null ? [] : [(HeadRow, HeadValue(0))];

    private static int ReadHead(ref ByteReader from) => from.ReadCount(SlotRange.Count);
}
