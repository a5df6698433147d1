using Quorate.Core;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>Maps items to their rows. An item's row is also the name of its lock.</summary>
public static class ItemKeys
{
    /// <summary>Returns the row of an item or a key that the table's key schema accepts.</summary>
    public static byte[] RowOf(this TableDefinition table, Item item) => Row(table, index: null, item, []);

    /// <summary>Returns an item's row in an index, or null if it lacks a valid key for that index.</summary>
    public static byte[]? RowOf(this TableDefinition table, IndexDefinition index, Item item, byte[] itemRow) =>
        index.Key.Accepts(item) ? Row(table, index, item, itemRow.AsSpan(TableRows.HashedPrefixBytes)) : null;

    /// <summary>Returns the bytes that begin the rows of the table, or of an index, with these first values.</summary>
    /// <param name="table">The table.</param>
    /// <param name="index">The index, or null.</param>
    /// <param name="values">The whole partition key, and any number of leading sort attributes.</param>
    public static byte[] PrefixOf(
        this TableDefinition table, IndexDefinition? index, ReadOnlySpan<AttributeValue> values)
    {
        var keys = new ByteWriter(64);
        int partitions = Math.Min(values.Length, (index?.Key ?? table.Key).Partitions.Length);
        foreach (AttributeValue value in values[..partitions]) { KeyEncoding.Write(keys, value); }
        ulong hash = Hash(table, keys.Written);
        foreach (AttributeValue value in values[partitions..]) { KeyEncoding.Write(keys, value); }
        return Hashed(table, index, hash, keys);
    }

    /// <summary>Returns the slot of an item or a key that the table's key schema accepts.</summary>
    public static int SlotOf(this TableDefinition table, Item item) => table.SlotOf(item[table.Key.Partition.Name]!);

    /// <summary>Returns the slot of a partition key of the table, or of one of its indexes.</summary>
    public static int SlotOf(this TableDefinition table, AttributeValue partition) =>
        TableRows.SlotOf(Hash(table, KeyEncoding.Encode(partition)));

    /// <summary>Returns an item's primary key, together with its key in an index if one is given.</summary>
    public static Item KeyOf(this TableDefinition table, Item item, IndexDefinition? index = null) =>
        item.Only(table.Key.Names.Union(index?.Key.Names ?? []));

    /// <summary>True if bytes have the form of an item's row.</summary>
    public static bool IsItemRow(ReadOnlySpan<byte> row) => row is [TableRows.OfSlot, _, _, (byte)RowKind.Item, ..]
        && row.Length is > TableRows.HashedPrefixBytes and <= TableRows.MaxBytes;

    /// <summary>Returns the item in a row, or null. The caller has checked that its table exists.</summary>
    public static Item? Find(IStoreReader store, ReadOnlySpan<byte> row) =>
        store.TryGet(row, out ReadOnlySpan<byte> value) ? Stored(value) : null;

    /// <summary>Copies the value of a row of an item or an index.</summary>
    public static Item Stored(ReadOnlySpan<byte> value) =>
        Item.Decode(value.ToArray()) ?? throw Invariant.Unreachable("a stored item is malformed");

    // Indexes use the seed of their table, which puts a local index's rows into the slot of their item.
    private static ulong Hash(TableDefinition table, ReadOnlySpan<byte> partition) =>
        unchecked((ulong)SipHash.Compute(partition, new UInt128((ulong)table.Id, table.Seed)));

    private static byte[] Row(TableDefinition table, IndexDefinition? index, Item item, ReadOnlySpan<byte> rest)
    {
        var keys = new ByteWriter(64);
        KeySchema key = index?.Key ?? table.Key;
        foreach (KeyElement element in key.Partitions) { KeyEncoding.Write(keys, item[element.Name]!); }
        ulong hash = Hash(table, keys.Written);
        foreach (KeyElement element in key.Sorts) { KeyEncoding.Write(keys, item[element.Name]!); }
        keys.Raw(rest);
        return Hashed(table, index, hash, keys);
    }

    private static byte[] Hashed(TableDefinition table, IndexDefinition? index, ulong hash, ByteWriter keys) =>
        TableRows.Hashed(index is null ? RowKind.Item : RowKind.Index, index?.Id ?? table.Id, hash, keys.Written);
}
