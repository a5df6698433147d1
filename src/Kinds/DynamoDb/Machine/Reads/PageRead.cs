using Quorate.Core;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>What a page of a Query and a page of a Scan have in common.</summary>
/// <param name="TableId">The table.</param>
public abstract record PageRead(long TableId) : TableRead
{
    /// <summary>One of the table's indexes, or 0.</summary>
    public long IndexId { get; init; }

    /// <summary>The ExclusiveStartKey.</summary>
    public Item? StartKey { get; init; }

    /// <summary>The page ends after this many items, counted before the filter.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <summary>The page ends with the item that reaches this size, counted before the filter.</summary>
    public int MaxBytes { get; init; } = TableLimits.MaxPageBytes;

    /// <summary>Selects the items that are returned.</summary>
    public Condition? Filter { get; init; }

    /// <summary>Selects the attributes that are returned.</summary>
    public Projection? Projection { get; init; }

    /// <summary>True if Select is COUNT.</summary>
    public bool CountsOnly { get; init; }

    /// <summary>True if Select is ALL_ATTRIBUTES, for which a local index fetches the items from its table.</summary>
    public bool SelectsAll { get; init; }

    /// <summary>Returns the rows that remain to be read.</summary>
    /// <exception cref="ValidationException">The start key is invalid.</exception>
    public abstract RowRange RangeIn(TableDefinition table);

    /// <summary>Returns the slot at which the page begins.</summary>
    /// <exception cref="ValidationException">The start key is invalid.</exception>
    public int SlotIn(TableDefinition table) => TableRows.SlotIn(RangeIn(table).Start);

    /// <inheritdoc/>
    public sealed override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        TableHead head = TableHead.Read(view);
        if (TableQueries.Find(view, TableId) is not { } table) { return new(head.WhyMissing(TableId)); }
        if (IndexId != 0 && table.FindIndex(IndexId) is null)
        {
            return new(IndexId > head.Revision ? ReplyStatus.CatalogueBehind : ReplyStatus.NoSuchIndex);
        }

        try
        {
            return ReadPage(view, head, table, respectsLocks);
        }
        catch (ValidationException invalid)
        {
            return new(ReplyStatus.Invalid) { Message = invalid.Message };
        }
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(IndexId);
        Item.WriteOptional(to, StartKey);
        to.Natural(Limit);
        to.Natural(MaxBytes);
        Condition.WriteOptional(to, Filter);
        Projection.WriteOptional(to, Projection);
        to.Bool(CountsOnly);
        to.Bool(SelectsAll);
    }

    private protected PageRead WithOptions(ref ByteReader from) => this with
    {
        IndexId = from.Natural(),
        StartKey = Item.ReadOptional(ref from),
        Limit = from.ReadCount(int.MaxValue),
        MaxBytes = from.ReadCount(TableLimits.MaxPageBytes),
        Filter = Condition.ReadOptional(ref from),
        Projection = Projection.ReadOptional(ref from),
        CountsOnly = from.Bool(),
        SelectsAll = from.Bool(),
    };

    private protected RowRange AllRows() =>
        IndexId == 0 ? RowRange.All(RowKind.Item, TableId) : RowRange.All(RowKind.Index, IndexId);

    /// <summary>Returns the row of a start key, or null if it is not exactly a key of the table or index.</summary>
    private protected byte[]? RowOf(TableDefinition table, Item key)
    {
        IndexDefinition? index = table.FindIndex(IndexId);
        if (!table.Key.Accepts(key) || table.KeyOf(key, index).Count != key.Count) { return null; }
        return index is null ? table.RowOf(key) : table.RowOf(index, key, table.RowOf(key));
    }

    // A locked item may be missing yet, so the locks are searched by range. In a local index it may appear anywhere
    // in its partition, so whole slots count there.
    private bool IsLocked(IStoreReader view, RowRange read)
    {
        byte[] start = IndexId == 0 ? read.Start : TableRows.SlotStart(TableRows.SlotIn(read.Start));
        byte[] end = IndexId == 0 ? read.End : TableRows.SlotStart(TableRows.SlotIn(read.End) + 1);
        return LockTable.Blocks(view, start, end, isWrite: false, name => TableRows.OwnerOf(name) == TableId);
    }

    private bool NeedsWholeItems(TableDefinition table, IndexDefinition? index) =>
        index is { IsGlobal: false, Projection: not ProjectionType.All }
        && (SelectsAll || (Filter?.Paths ?? []).Concat(Projection?.Paths ?? [])
            .Select(static path => path.Root).Except(index.ProjectedNames(table)).Any());

    private ReadResult ReadPage(IStoreReader view, TableHead head, TableDefinition table, bool respectsLocks)
    {
        RowRange wanted = RangeIn(table);
        if (!head.Holds(TableRows.SlotIn(wanted.Start))) { return new(ReplyStatus.Moved); }
        RowRange range = wanted.Within(head);
        IndexDefinition? index = table.FindIndex(IndexId);
        bool fetches = NeedsWholeItems(table, index);
        var page = new PageBuilder(table, this);
        using var rows = new RowCursor(view, range);
        while (!page.IsFull && rows.MoveNext())
        {
            Item item = ItemKeys.Stored(rows.Value);
            page.Add(item, fetches ? ItemKeys.Find(view, table.RowOf(item)) : null);
        }

        if (page.IsFull)
        {
            range = range.IsBackward ? range with { Start = [.. rows.Row] } : range with { End = [.. rows.Row, 0] };
        }

        if (respectsLocks && index?.IsGlobal != true && IsLocked(view, range)) { return new(ReplyStatus.Locked); }
        bool continues = !page.IsFull && !wanted.From(head.LastSlot + 1).IsEmpty;
        return page.ToResult() with { NextSlot = continues ? head.LastSlot + 1 : 0 };
    }
}
