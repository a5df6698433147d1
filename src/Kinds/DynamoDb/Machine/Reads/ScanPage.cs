using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Reads one shard's part of a page, in the order of hashes.</summary>
/// <param name="TableId">The table.</param>
/// <param name="Segment">Selects one of equal ranges of hashes.</param>
/// <param name="TotalSegments">The number of those ranges.</param>
/// <param name="FromSlot">The slots before this one have been read from other shards.</param>
public sealed record ScanPage(long TableId, int Segment = 0, int TotalSegments = 1, int FromSlot = 0)
    : PageRead(TableId)
{
    internal override ReadCode Code => ReadCode.ScanPage;

    /// <summary>Returns the read for the rest of the page, after this one gave a result with a next slot.</summary>
    public ScanPage Continue(ReadResult result) => this with
    {
        FromSlot = result.NextSlot,
        Limit = Limit - result.Scanned,
        MaxBytes = MaxBytes - (int)result.Bytes,
    };

    /// <inheritdoc/>
    public override RowRange RangeIn(TableDefinition table)
    {
        RowRange all = AllRows();
        RowRange range = all with { Start = StartOf(all, Segment), End = StartOf(all, Segment + 1) };
        if (StartKey is null) { return range.From(FromSlot); }
        byte[] row = RowOf(table, StartKey) ?? throw new ValidationException(
            "The provided starting key is invalid: The provided key element does not match the schema");
        if (range.Contains(row)) { return range.After(row).From(FromSlot); }
        throw new ValidationException("The provided starting key is invalid: Invalid ExclusiveStartKey. Please use "
            + $"ExclusiveStartKey with correct Segment. TotalSegments: {TotalSegments} Segment: {Segment}");
    }

    internal static PageRead Read(ref ByteReader from)
    {
        var scan = new ScanPage(
            from.Natural(), from.ReadCount(int.MaxValue), from.ReadCount(int.MaxValue),
            from.ReadCount(SlotRange.Count - 1));
        from.Require(scan.Segment < scan.TotalSegments);
        return scan.WithOptions(ref from);
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(Segment);
        to.Natural(TotalSegments);
        to.Natural(FromSlot);
        base.WriteFields(to);
    }

    private byte[] StartOf(RowRange all, int segment) => segment == TotalSegments
        ? all.End
        : TableRows.Hashed(all.Kind, all.Owner, (ulong)(new UInt128((ulong)segment, 0) / (ulong)TotalSegments));
}
