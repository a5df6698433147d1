using System.Buffers.Binary;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Counts one page of a shard's items of a table or an index. It needs feature level 19.</summary>
/// <remarks>
/// The payload is the row at which the next page begins, if there is one. <see cref="ReadResult.Scanned"/> leaves out
/// the first and the last partition of the page, which can have any size.
/// </remarks>
/// <param name="TableId">The table.</param>
/// <param name="IndexId">One of its indexes, or 0.</param>
/// <param name="From">The payload of the previous page, or empty.</param>
public sealed record CountRows(long TableId, long IndexId, ReadOnlyMemory<byte> From = default) : TableRead
{
    private const int MaxPageItems = 10_000;
    private const int MaxPageBytes = 4 * 1024 * 1024;

    internal override ReadCode Code => ReadCode.CountRows;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        TableHead head = TableHead.Read(view);
        if (!TableQueries.Exists(view, TableId)) { return new(head.WhyMissing(TableId)); }
        RowRange range = IndexId == 0 ? RowRange.All(RowKind.Item, TableId) : RowRange.All(RowKind.Index, IndexId);
        if (!From.IsEmpty && !range.Contains(From.Span)) { return new(ReplyStatus.Malformed); }
        if (!From.IsEmpty) { range = range with { Start = From.ToArray() }; }
        using var rows = new RowCursor(view, range.Within(head));
        (int count, long bytes, int firstEnd, int lastStart, ulong partition) = (0, 0, 0, 0, 0);
        bool hasMore = rows.MoveNext();
        for (; hasMore && count < MaxPageItems && bytes < MaxPageBytes; hasMore = rows.MoveNext())
        {
            ulong hash = BinaryPrimitives.ReadUInt64BigEndian(rows.Row[TableRows.SlotPrefixBytes..]);
            if (hash != partition) { (partition, lastStart) = (hash, count); }
            if (firstEnd == 0) { firstEnd = lastStart; }
            count++;
            bytes += ItemKeys.Stored(rows.Value).Size;
        }

        return new(ReplyStatus.Ok)
        {
            Count = count,
            Bytes = bytes,
            Scanned = lastStart - firstEnd,
            NextSlot = hasMore ? 0 : (head.LastSlot + 1) % SlotRange.Count,
            Payload = hasMore ? rows.Row.ToArray() : [],
        };
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(IndexId);
        to.Bytes(From.Span);
    }
}
