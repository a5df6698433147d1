using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>One site's part of a read of several sites. It is the payload of the result.</summary>
/// <param name="Items">Items and tombstones.</param>
/// <param name="HasMore">True if a limit ended the list.</param>
internal sealed record VersionList(ImmutableArray<VersionedItem> Items, bool HasMore)
{
    public static VersionList In(ReadResult result) => Fields.Whole(
        result.Payload.Span,
        static (ref from) => new VersionList(from.List(TableLimits.MaxPageBytes, VersionedItem.Read), from.Bool()));

    public ReadResult ToResult()
    {
        var to = new ByteWriter();
        to.List(Items, VersionedItem.Write);
        to.Bool(HasMore);
        return new(ReplyStatus.Ok) { Payload = to.WrittenMemory };
    }
}

/// <summary>Reads the states of items, up to the size of a page.</summary>
/// <param name="Rows">The rows of the items.</param>
/// <param name="MaxItemBytes">The list ends before an item that is larger, so it can be empty.</param>
internal sealed record GetVersions(ImmutableArray<byte[]> Rows, int MaxItemBytes = int.MaxValue) : TableRead
{
    internal override ReadCode Code => ReadCode.GetVersions;

    public static GetVersions Read(ref ByteReader from) =>
        new(from.List(GetItems.MaxRows, static (ref one) => one.Bytes().ToArray()), from.ReadCount(int.MaxValue));

    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        List<VersionedItem> items = [];
        for (int bytes = 0; items.Count < Rows.Length && bytes < TableLimits.MaxPageBytes; bytes += items[^1].Bytes)
        {
            byte[] row = Rows[items.Count];
            if (!ItemKeys.IsItemRow(row)) { return new(ReplyStatus.Malformed); }
            if (Refusal(view, TableRows.OwnerOf(row)) is { } refusal) { return refusal; }
            var item = VersionedItem.Find(view, row);
            if (item.Bytes > MaxItemBytes) { break; }
            items.Add(item);
        }

        return new VersionList([.. items], items.Count < Rows.Length).ToResult();
    }

    internal static ReadResult? Refusal(IStoreReader view, long table) =>
        table == TableDefinition.BuiltInId || TableQueries.Exists(view, table)
            ? null
            : new(TableHead.Read(view).WhyMissing(table));

    internal override void WriteFields(ByteWriter to)
    {
        to.List(Rows, static (row, writer) => writer.Bytes(row));
        to.Natural(MaxItemBytes);
    }
}

/// <summary>Reads the items and tombstones of a range, up to the size of a page.</summary>
/// <param name="Range">A range of items.</param>
/// <param name="Limit">The maximum number of items. Tombstones do not count.</param>
internal sealed record ListVersions(RowRange Range, int Limit) : TableRead
{
    internal override ReadCode Code => ReadCode.ListVersions;

    public static ListVersions Read(ref ByteReader from) =>
        new(new(RowKind.Item, from.Natural(), Bound(ref from), Bound(ref from), from.Bool()),
            from.ReadCount(int.MaxValue));

    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        if (GetVersions.Refusal(view, Range.Owner) is { } refusal) { return refusal; }

        // The records of conflicts have no versions.
        RowKind kind = Range.Owner == TableDefinition.BuiltInId ? RowKind.Item : RowKind.ItemVersion;
        (byte[] start, byte[] end) = (TableRows.WithKind(Range.Start, kind), TableRows.WithKind(Range.End, kind));
        using var rows = new RowCursor(view, Range with { Kind = kind, Start = start, End = end });
        List<VersionedItem> items = [];
        (int count, int bytes, bool isFull) = (0, 0, false);
        while (!isFull && rows.MoveNext())
        {
            var item = VersionedItem.Find(view, TableRows.WithKind(rows.Row, RowKind.Item));
            items.Add(item);
            count += item.Item is null ? 0 : 1;
            bytes += item.Bytes;
            isFull = count >= Limit || bytes >= TableLimits.MaxPageBytes;
        }

        return new VersionList([.. items], isFull).ToResult();
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(Range.Owner);
        to.Bytes(Range.Start);
        to.Bytes(Range.End);
        to.Bool(Range.IsBackward);
        to.Natural(Limit);
    }

    private static byte[] Bound(ref ByteReader from)
    {
        ReadOnlySpan<byte> bound = from.Bytes();
        from.Require(bound is [TableRows.OfSlot, _, _, (byte)RowKind.Item, ..]);
        return bound.ToArray();
    }
}
