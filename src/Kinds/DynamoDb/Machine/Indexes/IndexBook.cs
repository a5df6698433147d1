using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Indexes;

/// <summary>Keeps the rows of indexes equal to what their items imply.</summary>
internal sealed class IndexBook(TableState state)
{
    private const int UnitBytes = 1024;

    /// <summary>Applies an item's change to all indexes of its table.</summary>
    public ImmutableArray<IndexUnits> Follow(ItemChange change)
    {
        ImmutableArray<IndexUnits> consumed = [];
        foreach (IndexDefinition index in change.Table.Indexes)
        {
            int units = Replace(
                EntryOf(change.Table, index, change.Row, change.Old),
                EntryOf(change.Table, index, change.Row, change.New));
            if (units > 0) { consumed = consumed.Add(new(index.Id, units)); }
        }

        return consumed;
    }

    /// <summary>Adds an existing item to a new index.</summary>
    public void Fill(TableDefinition table, IndexDefinition index, byte[] row, Item item) =>
        Replace(old: null, EntryOf(table, index, row, item));

    private static Entry? EntryOf(TableDefinition table, IndexDefinition index, byte[] itemRow, Item? item)
    {
        if (item is null || table.RowOf(index, item, itemRow) is not { } row) { return null; }
        return new(row, index.Project(table, item));
    }

    private static int UnitsOf(Entry? entry) => ((entry?.Item.Size ?? 0) + UnitBytes - 1) / UnitBytes;

    private int Replace(Entry? old, Entry? entry)
    {
        bool isSameRow = old is not null && entry is not null && old.Row.AsSpan().SequenceEqual(entry.Row);
        if (isSameRow && old!.Item.Equals(entry!.Item)) { return 0; }
        if (old is not null && !isSameRow) { Send(old.Row, []); }
        if (entry is not null) { Send(entry.Row, entry.Item.Encoded.Span); }
        return isSameRow ? Math.Max(UnitsOf(old), UnitsOf(entry)) : UnitsOf(old) + UnitsOf(entry);
    }

    // An empty value deletes the row.
    private void Send(byte[] row, ReadOnlySpan<byte> value)
    {
        state.WrittenBytes += row.Length + value.Length;
        if (!state.Head.Holds(TableRows.SlotIn(row))) { state.Outbox.Append(row, value); }
        else if (value.IsEmpty) { state.Store.Delete(row); }
        else { state.Store.Put(row, value); }
    }

    private sealed record Entry(byte[] Row, Item Item);
}
