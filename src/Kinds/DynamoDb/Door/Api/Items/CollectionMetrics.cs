using System.Text.Json;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Reports the item collections that a call has written. Only tables with local indexes have them.</summary>
/// <remarks>Clients use them to watch a limit that Quorate lacks, so the estimate is always the lowest.</remarks>
internal static class CollectionMetrics
{
    /// <summary>True if the request asks for them.</summary>
    public static bool AreWanted(Parameters request) =>
        request.Choice("ReturnItemCollectionMetrics", "SIZE", "NONE") == "SIZE";

    /// <summary>Reports a single write.</summary>
    public static void WriteOne(Utf8JsonWriter json, TableWrite write)
    {
        if (!HasCollection(write)) { return; }
        json.WritePropertyName("ItemCollectionMetrics");
        Write(json, CollectionOf(write));
    }

    /// <summary>Reports a batch or a transaction.</summary>
    public static void WriteAll(Utf8JsonWriter json, IEnumerable<TableWrite> writes)
    {
        var tables = writes.Where(HasCollection).ToLookup(static write => write.Table.Name, CollectionOf);
        if (tables.Count == 0) { return; }
        json.WriteStartObject("ItemCollectionMetrics");
        foreach (var table in tables)
        {
            json.WriteStartArray(table.Key);
            foreach (Item key in table.Distinct()) { Write(json, key); }
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private static bool HasCollection(TableWrite write) =>
        write.Write.Action != WriteAction.Check && write.Table.Indexes.Any(static index => !index.IsGlobal);

    private static Item CollectionOf(TableWrite write) => write.Write.Item.Only(write.Table.Key.Partition.Name);

    private static void Write(Utf8JsonWriter json, Item key)
    {
        json.WriteStartObject();
        ValueJson.WriteItem(json, "ItemCollectionKey", key);
        json.WritePropertyName("SizeEstimateRangeGB");
        json.WriteRawValue("[0.0,1.0]");
        json.WriteEndObject();
    }
}
