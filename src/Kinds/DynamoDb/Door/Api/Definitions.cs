using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Door.Api;

/// <summary>Finds and changes the definitions of tables. The caller has checked the client's rights.</summary>
internal static class Definitions
{
    // Each lost attempt means that another change of the same table has succeeded.
    private const int MaxAttempts = 16;

    /// <summary>Returns a table for a call on items, which tolerates an outdated definition.</summary>
    public static async ValueTask<TableDefinition> TableAsync(this TableCall call, string name) =>
        await call.Keyspace.Store.FindTableAsync(call, name).ConfigureAwait(false)
            ?? throw DynamoDbException.NotFound();

    /// <summary>Returns the current definition of a table.</summary>
    public static async ValueTask<TableDefinition> FreshTableAsync(this TableCall call, string name) =>
        await call.Keyspace.Store.FindTableAsync(call, name, isFresh: true).ConfigureAwait(false)
            ?? throw Missing(name);

    /// <summary>Changes a table atomically. The function runs again if another change came first.</summary>
    public static async ValueTask<TableDefinition> ChangeTableAsync(
        this TableCall call, string name, Func<TableDefinition, TableDefinition> change)
    {
        TableDefinition table = await call.FreshTableAsync(name).ConfigureAwait(false);
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var update = new UpdateTable(call.Storable(change(table)));
            TableReply reply = await call.Keyspace.Store.ChangeTableAsync(call, update).ConfigureAwait(false);
            table = reply.Table ?? throw Missing(name);
            if (reply.Status == ReplyStatus.Ok) { return table; }
        }

        throw new DynamoDbException("ThrottlingException", $"Too many clients are changing the table {name}.");
    }

    /// <summary>Returns a definition if all members can read it, and otherwise throws.</summary>
    public static TableDefinition Storable(this TableCall call, TableDefinition table) =>
        table.HasCompositeKeys && call.Keyspace.Node.Level < FeatureLevel.CompositeKeys
            ? throw DynamoDbException.Validation(
                "An index cannot have keys of several attributes until all members are upgraded.")
            : table;

    /// <summary>Returns the error of a call on a missing table's definition.</summary>
    public static DynamoDbException Missing(string name) =>
        DynamoDbException.NotFound($"Requested resource not found: Table: {name} not found");
}
