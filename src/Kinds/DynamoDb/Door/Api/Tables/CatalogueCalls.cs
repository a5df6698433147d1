using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api.Tables;

/// <summary>The calls that list, describe and delete tables.</summary>
internal static class CatalogueCalls
{
    private const int MaxPageNames = 100;

    /// <summary>Serves ListTables, with the tables that the client may see.</summary>
    public static async ValueTask ListAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        long limit = request.Integer("Limit", 1, MaxPageNames) ?? MaxPageNames;
        string? after = request.Name("ExclusiveStartTableName");
        request.Check();

        string[] names =
            await call.Keyspace.Tables.ListNamesAsync(call, after ?? "", (int)limit + 1).ConfigureAwait(false);
        call.Json.WriteStartArray("TableNames");
        foreach (string name in names.Take((int)limit)) { call.Json.WriteStringValue(name); }
        call.Json.WriteEndArray();
        if (names.Length > limit) { call.Json.WriteString("LastEvaluatedTableName", names[limit - 1]); }
    }

    /// <summary>Serves DescribeTable.</summary>
    public static async ValueTask DescribeAsync(TableCall call)
    {
        string name = new Parameters(call.Request).TableName();
        call.RequireSee(name);
        TableDefinition table = await call.FreshTableAsync(name).ConfigureAwait(false);
        await WriteWithSizesAsync(call, table, "Table").ConfigureAwait(false);
    }

    /// <summary>Writes a table's description with its item counts and sizes.</summary>
    public static async ValueTask WriteWithSizesAsync(TableCall call, TableDefinition table, string property)
    {
        var sizes = table.Status == TableStatus.Creating ? null : await MeasureAsync(call, table).ConfigureAwait(false);
        new TableDescription(call, table, sizes).Write(property);
    }

    /// <summary>Serves DeleteTable.</summary>
    public static async ValueTask DeleteAsync(TableCall call)
    {
        string name = new Parameters(call.Request).TableName();
        call.RequireManage(name);
        TableDefinition table = await call.FreshTableAsync(name).ConfigureAwait(false);
        TableReply reply =
            await call.Keyspace.Store.ChangeTableAsync(call, new DeleteTable(table.Id)).ConfigureAwait(false);
        if (reply.Status != ReplyStatus.Ok) { throw Definitions.Missing(name); }
        new TableDescription(call, table) { IsTransient = true }.WriteDeleted();
    }

    private static async ValueTask<Dictionary<long, (long, long)>> MeasureAsync(TableCall call, TableDefinition table)
    {
        Dictionary<long, (long, long)> sizes = [];
        try
        {
            foreach (long indexId in table.Indexes.Select(static index => index.Id).Prepend(0))
            {
                if (await call.Keyspace.Sizes.MeasureAsync(table, indexId).ConfigureAwait(false) is not { } size)
                {
                    break;
                }

                sizes[indexId == 0 ? table.Id : indexId] = size;
            }
        }
        catch (DynamoDbException error) when (error.Outcome is not null)
        {
            // Object mappers describe a table before they use it, so an unavailable shard only costs the sizes.
        }

        return sizes;
    }
}
