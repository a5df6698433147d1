using System.Collections.Immutable;
using System.Text.Json;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Serves BatchGetItem.</summary>
internal static class BatchGetCall
{
    private const string Operation = "BatchGetItem";

    /// <summary>Reads items of several tables, each at its own moment.</summary>
    public static async ValueTask ServeAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        var capacity = ConsumedCapacity.Of(request);
        List<Part> parts = [];
        int count = 0;
        foreach (JsonProperty table in Batches.ReadTables(request, Operation, GetItems.MaxRows))
        {
            parts.Add(ReadPart(request, table, count));
            count += parts[^1].Keys.Length;
            call.RequireRead(parts[^1].Table);
        }

        ImmutableArray<TableKey> keys = await BindAsync(call, parts).ConfigureAwait(false);
        await call.ReserveAsync(Math.Min(GetItems.MaxBatchBytes, count * TableLimits.MaxItemBytes))
            .ConfigureAwait(false);
        BatchItem[] results = await call.Keyspace.Store.GetBatchAsync(call, keys).ConfigureAwait(false);

        call.Json.WriteStartObject("Responses");
        parts.ForEach(part => WriteItems(call.Json, part, results));
        call.Json.WriteEndObject();
        call.Json.WriteStartObject("UnprocessedKeys");
        parts.ForEach(part => WriteUnprocessed(call.Json, part, results));
        call.Json.WriteEndObject();
        foreach ((TableKey key, BatchItem result) in keys.Zip(results))
        {
            if (result.IsProcessed) { capacity?.AddRead(key.Table, result.Item?.Size ?? 0, key.IsConsistent); }
        }

        capacity?.WriteAll(call.Json);
    }

    private static Part ReadPart(Parameters request, JsonProperty source, int first)
    {
        string table = request.TableName("RequestItems", source.Name);
        Parameters part = request.Nested($"RequestItems.{table}.member", source.Value);
        part.Require("Keys").Check();
        JsonElement keys = part.Member("Keys", JsonValueKind.Array)!.Value;
        if (Parameters.LengthRule(keys.GetArrayLength(), 1, GetItems.MaxRows) is { } rule)
        {
            part.ViolateAt($"RequestItems.{table}.member.Keys", rule);
        }

        part.Check();
        Batches.CheckCount(first + keys.GetArrayLength(), Operation, GetItems.MaxRows);
        Item[] read = [.. keys.EnumerateArray().Select(ValueJson.ReadItem)];
        return new(source, table, first, read, part.Bool("ConsistentRead") == true, ItemRequests.ReadProjection(part));
    }

    private static async ValueTask<ImmutableArray<TableKey>> BindAsync(TableCall call, List<Part> parts)
    {
        List<TableKey> keys = [];
        HashSet<(long, Item)> seen = [];
        foreach (Part part in parts)
        {
            TableDefinition table = await call.TableAsync(part.Table).ConfigureAwait(false);
            foreach (Item key in part.Keys)
            {
                ItemRequests.ThrowIfInvalid(ItemRules.CheckKey(table, key));
                Batches.AddUnique(seen, table, key);
                keys.Add(new(table, key, part.IsConsistent));
            }
        }

        return [.. keys];
    }

    private static void WriteItems(Utf8JsonWriter json, Part part, BatchItem[] results)
    {
        json.WriteStartArray(part.Source.Name);
        foreach (BatchItem result in results.AsSpan(part.First, part.Keys.Length))
        {
            if (result.Item is { } item) { ValueJson.WriteItem(json, part.Projection?.Apply(item) ?? item); }
        }

        json.WriteEndArray();
    }

    // The client sends this as its next request, so it repeats all options.
    private static void WriteUnprocessed(Utf8JsonWriter json, Part part, BatchItem[] results)
    {
        Item[] keys = [.. part.Keys.Where((_, index) => !results[part.First + index].IsProcessed)];
        if (keys.Length == 0) { return; }
        json.WriteStartObject(part.Source.Name);
        foreach (JsonProperty option in part.Source.Value.EnumerateObject())
        {
            if (!option.NameEquals("Keys")) { option.WriteTo(json); }
        }

        json.WriteStartArray("Keys");
        foreach (Item key in keys) { ValueJson.WriteItem(json, key); }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    // The keys of one table. First is the position of its first key among all keys of the batch.
    private sealed record Part(
        JsonProperty Source, string Table, int First, Item[] Keys, bool IsConsistent, Projection? Projection);
}
