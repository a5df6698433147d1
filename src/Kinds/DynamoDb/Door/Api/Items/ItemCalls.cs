using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>The calls on one item.</summary>
internal static class ItemCalls
{
    /// <summary>Serves GetItem.</summary>
    public static async ValueTask GetAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        var capacity = ConsumedCapacity.Of(request);
        bool isConsistent = request.Bool("ConsistentRead") == true;
        request.Require("Key").Check();
        Item key = request.Item("Key")!;
        Projection? projection = ItemRequests.ReadProjection(request);
        call.RequireRead(name);

        TableDefinition table = await call.TableAsync(name).ConfigureAwait(false);
        ItemRequests.ThrowIfInvalid(ItemRules.CheckKey(table, key));
        Item? item = await call.Keyspace.Store.GetAsync(call, table, key, isConsistent).ConfigureAwait(false);

        if (IsLarge(call, item)) { await call.LeaveThread(); }
        ItemRequests.WriteFound(call.Json, item, projection);
        capacity?.AddRead(table, item?.Size ?? 0, isConsistent);
        capacity?.WriteOne(call.Json);
    }

    /// <summary>Serves PutItem.</summary>
    public static ValueTask PutAsync(TableCall call) => WriteAsync(call, WriteAction.Put);

    /// <summary>Serves UpdateItem.</summary>
    public static ValueTask UpdateAsync(TableCall call) => WriteAsync(call, WriteAction.Update);

    /// <summary>Serves DeleteItem.</summary>
    public static ValueTask DeleteAsync(TableCall call) => WriteAsync(call, WriteAction.Delete);

    private static async ValueTask WriteAsync(TableCall call, WriteAction action)
    {
        var request = new Parameters(call.Request);
        string name = request.TableName();
        var capacity = ConsumedCapacity.Of(request);
        bool wantsMetrics = CollectionMetrics.AreWanted(request);
        ItemWrite write = ReadWrite(call, name, request, action);

        TableDefinition table = await call.TableAsync(name).ConfigureAwait(false);
        write = write with { TableId = table.Id };
        ItemRequests.ThrowIfInvalid(ItemRules.CheckWrite(table, write));
        Invocation? invocation =
            write.NeedsInvocation ? Invocation.Of(call.Caller.Name, call.InvocationId, call.Body.Span) : null;
        TableReply reply =
            await call.Keyspace.Store.WriteAsync(call, table, new WriteItem(write, invocation)).ConfigureAwait(false);

        if (IsLarge(call, reply.Item)) { await call.LeaveThread(); }
        if (reply.Status == ReplyStatus.ConditionFailed) { throw FailedCondition(reply.Item); }
        if (reply.Item is { Count: > 0 } attributes) { ValueJson.WriteItem(call.Json, "Attributes", attributes); }
        if (wantsMetrics) { CollectionMetrics.WriteOne(call.Json, new(table, write)); }
        capacity?.AddWrite(table, reply);
        capacity?.WriteOne(call.Json);
    }

    // Unlike batches and transactions, these calls report bad values and expressions as their validator's findings.
    private static ItemWrite ReadWrite(TableCall call, string table, Parameters request, WriteAction action)
    {
        try
        {
            return ItemRequests.ReadWrite(call, table, request, action, ReadReturns(request)).Write;
        }
        catch (ValidationException invalid)
        {
            throw DynamoDbException.Validation(Parameters.Counted([invalid.GetBaseException().Message]));
        }
    }

    // These calls may resume on a thread of the node, which must not spend long on a response.
    private static bool IsLarge(TableCall call, Item? item) => item?.Encoded.Length > call.Memory.SmallBytes;

    private static DynamoDbException FailedCondition(Item? item) =>
        new("ConditionalCheckFailedException", ItemRequests.ConditionFailed)
        {
            Details = json => ItemRequests.WriteFound(json, item),
        };

    private static ReturnValues ReadReturns(Parameters request) =>
        request.Choice("ReturnValues", "ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW") switch
        {
            "ALL_OLD" => ReturnValues.AllOld,
            "ALL_NEW" => ReturnValues.AllNew,
            "UPDATED_OLD" => ReturnValues.UpdatedOld,
            "UPDATED_NEW" => ReturnValues.UpdatedNew,
            _ => ReturnValues.None,
        };
}
