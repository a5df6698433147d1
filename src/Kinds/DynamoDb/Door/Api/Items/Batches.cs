using System.Text.Json;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>The rules that both kinds of batch share.</summary>
internal static class Batches
{
    /// <summary>Returns the members of RequestItems. Their names are names or ARNs of tables.</summary>
    public static JsonProperty[] ReadTables(Parameters request, string operation, int maxItems)
    {
        if (request.Member("RequestItems", JsonValueKind.Object) is not { } tables || tables.GetPropertyCount() == 0)
        {
            throw DynamoDbException.Validation($"The requestItems parameter is required for {operation}");
        }

        CheckCount(tables.GetPropertyCount(), operation, maxItems);
        return [.. tables.EnumerateObject()];
    }

    /// <summary>Throws if all tables together have too many items.</summary>
    public static void CheckCount(int count, string operation, int maxItems)
    {
        if (count <= maxItems) { return; }
        throw DynamoDbException.Validation($"Too many items requested for the {operation} call");
    }

    /// <summary>Adds a key to those of a batch, or throws if the batch has it already.</summary>
    public static void AddUnique(HashSet<(long, Item)> keys, TableDefinition table, Item key)
    {
        if (keys.Add((table.Id, key))) { return; }
        throw DynamoDbException.Validation("Provided list of item keys contains duplicates");
    }
}
