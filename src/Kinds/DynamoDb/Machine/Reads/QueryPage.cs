using Quorate.Core;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Reads a page of one partition, in the order of the sort key.</summary>
/// <param name="TableId">The table.</param>
/// <param name="Key">The partition, and a range of sort keys.</param>
/// <param name="IsBackward">True if ScanIndexForward is false.</param>
public sealed record QueryPage(long TableId, KeyCondition Key, bool IsBackward = false) : PageRead(TableId)
{
    internal override ReadCode Code => ReadCode.QueryPage;

    /// <inheritdoc/>
    public override RowRange RangeIn(TableDefinition table)
    {
        byte[] prefix = table.PrefixOf(table.FindIndex(IndexId), [Key.Partition, .. Key.Further]);
        (byte[] start, byte[] end) = Key.Sort?.Range(prefix) ?? (prefix, TableRows.End(prefix));
        RowRange range = AllRows() with { Start = start, End = end, IsBackward = IsBackward };
        if (StartKey is null) { return range; }
        byte[] row = RowOf(table, StartKey) ?? throw new ValidationException(
            "The provided starting key is invalid: The provided key element does not match the schema");
        if (range.Contains(row)) { return range.After(row); }
        throw new ValidationException(row.AsSpan().StartsWith(prefix)
            ? "The provided starting key does not match the range key predicate"
            : "The provided starting key is outside query boundaries based on provided conditions");
    }

    internal static PageRead Read(ref ByteReader from) =>
        new QueryPage(from.Natural(), KeyCondition.Read(ref from), from.Bool()).WithOptions(ref from);

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        Key.Write(to);
        to.Bool(IsBackward);
        base.WriteFields(to);
    }
}
