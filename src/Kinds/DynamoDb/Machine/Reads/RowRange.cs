using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>The rows of one kind and owner between two keys, which may lie in different slots.</summary>
/// <param name="Kind">The kind of the rows.</param>
/// <param name="Owner">Their owner.</param>
/// <param name="Start">The inclusive lower bound.</param>
/// <param name="End">The exclusive upper bound.</param>
/// <param name="IsBackward">True for descending order. Such a range lies within one partition.</param>
public sealed record RowRange(RowKind Kind, long Owner, byte[] Start, byte[] End, bool IsBackward = false)
{
    /// <summary>True if no row can lie in it.</summary>
    public bool IsEmpty => Start.AsSpan().SequenceCompareTo(End) >= 0;

    /// <summary>Returns all rows of an owner.</summary>
    public static RowRange All(RowKind kind, long owner) =>
        new(kind, owner, TableRows.InSlot(1, kind, owner), TableRows.InSlot(SlotRange.Count, kind, owner));

    /// <summary>True if a row lies between the bounds.</summary>
    public bool Contains(ReadOnlySpan<byte> row) => row.SequenceCompareTo(Start) >= 0 && row.SequenceCompareTo(End) < 0;

    /// <summary>Returns the part that follows a row in the range's order.</summary>
    public RowRange After(byte[] row) => IsBackward ? this with { End = row } : this with { Start = [.. row, 0] };

    /// <summary>Returns the part that follows the slots before one.</summary>
    public RowRange From(int slot)
    {
        byte[] start = TableRows.InSlot(slot, Kind, Owner);
        return start.AsSpan().SequenceCompareTo(Start) > 0 ? this with { Start = start } : this;
    }

    /// <summary>Returns the part that a shard serves. After a split, its store still has other rows.</summary>
    public RowRange Within(TableHead head)
    {
        byte[] end = TableRows.SlotStart(head.LastSlot + 1);
        return (end.AsSpan().SequenceCompareTo(End) < 0 ? this with { End = end } : this).From(head.Slots.First);
    }
}
