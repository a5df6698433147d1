using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>All that a site knows about an item. Sites exchange these, and reads of several sites merge them.</summary>
/// <param name="Row">The item's row.</param>
/// <param name="Version">Its version.</param>
/// <param name="Item">The item, or null if it is deleted or unknown.</param>
internal sealed record VersionedItem(byte[] Row, ItemVersion Version, Item? Item)
{
    /// <summary>About the length of its encoding.</summary>
    public int Bytes => Row.Length + (32 * (1 + Version.Counters.Shares.Length)) + (Item?.Encoded.Length ?? 0);

    /// <summary>Reads the state of an item whose table exists.</summary>
    public static VersionedItem Find(IStoreReader store, byte[] row) =>
        new(row, SiteRows.FindVersion(store, row).Version, ItemKeys.Find(store, row));

    public static VersionedItem Read(ref ByteReader from)
    {
        ReadOnlySpan<byte> row = from.Bytes();
        from.Require(ItemKeys.IsItemRow(row));
        return new(row.ToArray(), ItemVersion.Read(ref from), Item.ReadOptional(ref from));
    }

    public static void Write(VersionedItem item, ByteWriter to)
    {
        to.Bytes(item.Row);
        item.Version.Write(to);
        Item.WriteOptional(to, item.Item);
    }

    /// <summary>Returns the attributes of the higher version with the counters of both.</summary>
    public VersionedItem Merge(TableDefinition table, VersionedItem other)
    {
        VersionedItem winner = other.Version.Stamp.Beats(Version.Stamp) ? other : this;
        if (table.Counters.IsEmpty) { return winner; }
        CounterSet counters = Version.Counters.Merge(other.Version.Counters);
        Item? item = winner.Item is null ? null : counters.ApplyTo(table, winner.Item);
        return new(Row, winner.Version with { Counters = counters }, item);
    }
}
