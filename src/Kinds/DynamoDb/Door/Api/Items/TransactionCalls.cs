using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>The calls that read or write several items atomically.</summary>
internal static class TransactionCalls
{
    private const int MaxActions = TransactItems.MaxWrites;
    private const int MaxBytes = TransactItems.MaxBytes;
    private const int MaxTokenLength = 36;

    private static readonly (string Member, WriteAction Action)[] Actions =
    [
        ("ConditionCheck", WriteAction.Check),
        ("Put", WriteAction.Put),
        ("Update", WriteAction.Update),
        ("Delete", WriteAction.Delete),
    ];

    /// <summary>Serves TransactGetItems.</summary>
    public static async ValueTask GetAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        var capacity = ConsumedCapacity.Of(request);
        Get[] gets = [.. ReadEntries(request).Select(entry => ReadGet(call, entry))];

        List<TableKey> keys = [];
        foreach (Get get in gets) { keys.Add(new(await call.TableAsync(get.Table).ConfigureAwait(false), get.Key)); }
        CheckKeys(keys);
        await call.ReserveAsync(Math.Min(MaxBytes, keys.Count * TableLimits.MaxItemBytes)).ConfigureAwait(false);
        TableReply reply = await call.Keyspace.Store.TransactGetAsync(call, [.. keys]).ConfigureAwait(false);
        if (reply.Status != ReplyStatus.Ok) { throw Cancellation.Of(reply.Results); }

        call.Json.WriteStartArray("Responses");
        foreach ((int index, TableReply result) in reply.Results.Index())
        {
            call.Json.WriteStartObject();
            ItemRequests.WriteFound(call.Json, result.Item, gets[index].Projection);
            call.Json.WriteEndObject();
            capacity?.AddTransactionalRead(keys[index].Table, result.Item?.Size ?? 0);
        }

        call.Json.WriteEndArray();
        capacity?.WriteAll(call.Json);
    }

    /// <summary>Serves TransactWriteItems.</summary>
    public static async ValueTask WriteAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        var capacity = ConsumedCapacity.Of(request);
        bool wantsMetrics = CollectionMetrics.AreWanted(request);
        string? token = request.String("ClientRequestToken", 1, MaxTokenLength);
        Change[] changes = [.. ReadEntries(request).Select(entry => ReadChange(call, entry))];
        if (changes.Sum(static change => change.Bytes) is var bytes and > MaxBytes)
        {
            throw DynamoDbException.Validation($"Transaction payload size cannot exceed 4MB. Payload Size: {bytes}");
        }

        List<TableWrite> writes = [];
        foreach (Change change in changes)
        {
            TableDefinition table = await call.TableAsync(change.Table).ConfigureAwait(false);
            writes.Add(new(table, change.Write with { TableId = table.Id }));
        }

        CheckKeys(writes.ConvertAll(TargetOf));
        writes.ForEach(static write => ItemRequests.ThrowIfInvalid(ItemRules.CheckWrite(write.Table, write.Write)));
        int returned = writes.Count(static write => write.Write.ReturnsOnFailure);
        await call.ReserveAsync(Math.Min(MaxBytes, returned * TableLimits.MaxItemBytes)).ConfigureAwait(false);
        TableReply reply = await call.Keyspace.Store.TransactWriteAsync(call, [.. writes], token).ConfigureAwait(false);
        if (reply.Status != ReplyStatus.Ok) { throw Cancellation.Of(reply.Results); }

        if (wantsMetrics) { CollectionMetrics.WriteAll(call.Json, writes); }
        foreach ((TableWrite write, TableReply result) in writes.Zip(reply.Results))
        {
            capacity?.AddTransactionalWrite(write.Table, result);
        }

        capacity?.WriteAll(call.Json);
    }

    private static Parameters[] ReadEntries(Parameters request)
    {
        Parameters[] entries = request.Require("TransactItems").Objects("TransactItems", 1, MaxActions);
        request.Check();
        return entries;
    }

    private static Get ReadGet(TableCall call, Parameters entry)
    {
        entry.Require("Get").Check();
        Parameters get = entry.Object("Get")!.Require("Key");
        string table = get.TableName();
        call.RequireRead(table);
        return new(table, get.Item("Key")!, ItemRequests.ReadProjection(get));
    }

    private static Change ReadChange(TableCall call, Parameters entry)
    {
        if (Array.FindAll(Actions, one => entry.Has(one.Member)) is not [var (member, action)])
        {
            throw DynamoDbException.Validation("TransactItems can only contain one of Check, Put, Update or Delete");
        }

        Parameters change = entry.Object(member)!;
        if (action == WriteAction.Check) { change.Require("ConditionExpression"); }
        if (action == WriteAction.Update) { change.Require("UpdateExpression"); }
        string table = change.TableName();
        (ItemWrite write, int bytes) = ItemRequests.ReadWrite(call, table, change, action);
        return new(table, write, bytes);
    }

    private static TableKey TargetOf(TableWrite target)
    {
        (TableDefinition table, ItemWrite write) = target;
        return new(table, write.Action == WriteAction.Put ? table.KeyOf(write.Item) : write.Item);
    }

    private static void CheckKeys(List<TableKey> keys)
    {
        foreach ((int index, (TableDefinition table, Item key, _)) in keys.Index())
        {
            if (ItemRules.CheckKey(table, key) is not { } problem) { continue; }
            throw key.Count == table.Key.Names.Count() && table.Key.Names.Any(name => key[name] is { Size: 0 })
                ? DynamoDbException.Validation(problem)
                : Cancellation.OfKey(index, keys.Count, problem);
        }

        if (keys.DistinctBy(static key => (key.Table.Id, key.Key)).Count() == keys.Count) { return; }
        throw DynamoDbException.Validation("Transaction request cannot include multiple operations on one item");
    }

    private sealed record Get(string Table, Item Key, Projection? Projection);

    private sealed record Change(string Table, ItemWrite Write, long Bytes);
}
