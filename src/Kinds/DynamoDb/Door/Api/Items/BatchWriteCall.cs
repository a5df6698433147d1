using System.Text.Json;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Serves BatchWriteItem.</summary>
internal static class BatchWriteCall
{
    private const string Operation = "BatchWriteItem";

    /// <summary>Checks all writes, and then applies them independently of each other.</summary>
    public static async ValueTask ServeAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        var capacity = ConsumedCapacity.Of(request);
        bool wantsMetrics = CollectionMetrics.AreWanted(request);
        List<Entry> entries = ReadEntries(call, request);

        List<TableWrite> writes = [];
        HashSet<(long, Item)> seen = [];
        foreach (Entry entry in entries)
        {
            TableDefinition table = await call.TableAsync(entry.Table).ConfigureAwait(false);
            ItemWrite write = entry.Write with { TableId = table.Id };
            ItemRequests.ThrowIfInvalid(
                ItemRules.CheckKeyTypes(table, write.Item) ?? ItemRules.CheckWrite(table, write));
            Batches.AddUnique(seen, table, table.KeyOf(write.Item));
            writes.Add(new(table, write));
        }

        TableReply[] replies = await call.Keyspace.Store.WriteBatchAsync(call, [.. writes]).ConfigureAwait(false);

        bool IsDone(int index) => replies[index].Status == ReplyStatus.Ok;
        WriteUnprocessed(call.Json, entries.Where((_, index) => !IsDone(index)));
        if (wantsMetrics) { CollectionMetrics.WriteAll(call.Json, writes.Where((_, index) => IsDone(index))); }
        for (int index = 0; index < writes.Count; index++)
        {
            if (IsDone(index)) { capacity?.AddWrite(writes[index].Table, replies[index]); }
        }

        capacity?.WriteAll(call.Json);
    }

    private static List<Entry> ReadEntries(TableCall call, Parameters request)
    {
        List<Entry> entries = [];
        foreach (JsonProperty source in Batches.ReadTables(request, Operation, WriteBatch.MaxWrites))
        {
            string table = request.TableName("RequestItems", source.Name);
            int count = Parameters.Expect(source.Value, JsonValueKind.Array).GetArrayLength();
            if (count is < 1 or > WriteBatch.MaxWrites)
            {
                request.Violate(
                    "RequestItems",
                    $"{{{table}={Parameters.Echo(source.Value)}}}",
                    "Map value must satisfy constraint: [Member must have length less than or equal to 25, "
                        + "Member must have length greater than or equal to 1]");
            }

            request.Check();
            Batches.CheckCount(entries.Count + count, Operation, WriteBatch.MaxWrites);
            call.RequireWrite(table);
            foreach ((int index, JsonElement json) in source.Value.EnumerateArray().Index())
            {
                Parameters entry = request.Nested($"RequestItems.{table}.member.{index + 1}.member", json);
                entries.Add(new(source.Name, table, json, ReadWrite(entry)));
            }
        }

        return entries;
    }

    private static ItemWrite ReadWrite(Parameters entry)
    {
        Parameters? put = entry.Object("PutRequest")?.Require("Item");
        Parameters? delete = entry.Object("DeleteRequest")?.Require("Key");
        entry.Check();
        return (put, delete) switch
        {
            (not null, null) => new(TableId: 0, WriteAction.Put, put.Item("Item")!),
            (null, not null) => new(TableId: 0, WriteAction.Delete, delete.Item("Key")!),
            _ => throw DynamoDbException.Validation(
                "A WriteRequest must contain exactly one of PutRequest and DeleteRequest"),
        };
    }

    private static void WriteUnprocessed(Utf8JsonWriter json, IEnumerable<Entry> entries)
    {
        json.WriteStartObject("UnprocessedItems");
        foreach (var table in entries.GroupBy(static entry => entry.NameOrArn))
        {
            json.WriteStartArray(table.Key);
            foreach (Entry entry in table) { entry.Json.WriteTo(json); }
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    private sealed record Entry(string NameOrArn, string Table, JsonElement Json, ItemWrite Write);
}
