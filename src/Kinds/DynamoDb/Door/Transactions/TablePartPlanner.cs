using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Api.Items;
using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Door.Storage;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Door.Transactions;

/// <summary>
/// Plans the DynamoDB parts of <c>POST /v1/transactions</c>. A condition has the form of a ConditionCheck, and an
/// operation is an array such as <c>["put",{"TableName":"orders","Item":{"id":{"S":"1"}}}]</c>.
/// </summary>
internal sealed class TablePartPlanner : IPartPlanner
{
    private const int MaxJsonDepth = 256;

    private static readonly ImmutableArray<string> Placeholders =
        ["ExpressionAttributeNames", "ExpressionAttributeValues"];

    /// <inheritdoc/>
    public bool NeedsFreshView => true;

    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request)
    {
        int operations = request.Operations.Length;
        if (request.Keyspace.HasSites)
        {
            throw new PartRefusedException("A keyspace with sites cannot take part in a transaction.");
        }

        if (operations + request.Conditions.Length > TransactItems.MaxWrites)
        {
            throw new PartRefusedException($"It has more than {TransactItems.MaxWrites} conditions and operations.");
        }

        TableWrite[] writes = ReadAll(view, request);
        CheckReads(writes.Take(operations));
        var plans = new List<ShardPlan>();
        foreach (IGrouping<ShardId, int> places in
            Enumerable.Range(0, writes.Length).GroupBy(place => request.Keyspace.ShardOf(writes[place].Slot)))
        {
            ImmutableArray<int> then = [.. places.Where(place => place < operations)];
            var part = new ItemPart([.. places.Select(place => writes[place].Write)], then.Length);
            plans.Add(new(
                new(places.Key, part.ToBytes()) { Slot = writes[places.First()].Slot },
                [.. places.Skip(then.Length).Select(place => place - operations)], then));
        }

        return [.. plans];
    }

    /// <inheritdoc/>
    public IEnumerable<JsonElement> NamesIn(JsonElement operation) =>
        operation[1].ValueKind == JsonValueKind.Object && operation[1].TryGetProperty("TableName", out JsonElement name)
            ? [name]
            : [];

    /// <inheritdoc/>
    public bool OnlyReads(JsonElement operation) => operation[0].ValueEquals("get");

    /// <inheritdoc/>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results) =>
        TableReply.Decode(results.Span).Results.Select(static result => JsonOf(result.Item));

    private static JsonNode? JsonOf(Item? item)
    {
        if (item is null) { return null; }
        var bytes = new ByteWriter();
        using (var json = new Utf8JsonWriter(bytes)) { ValueJson.WriteItem(json, item); }
        return JsonNode.Parse(bytes.Written, documentOptions: new() { MaxDepth = MaxJsonDepth });
    }

    private static TableWrite[] ReadAll(IReadView view, PartRequest request)
    {
        try
        {
            Step[] steps =
            [
                .. request.Operations.Select(ReadOperation),
                .. request.Conditions.Select(condition => ReadCondition(condition, request.Level)),
            ];

            // Each use of a placeholder becomes a copy in the part, so this check must precede the encoding.
            return steps.Sum(static step => step.Bytes) > TransactItems.MaxBytes
                ? throw TooLarge()
                : [.. steps.Select(one => Bind(view, request.Caller ?? KvCaller.Nobody, one.Table, one.Write))];
        }
        catch (Exception invalid) when (invalid is DynamoDbException or ValidationException)
        {
            throw new PartRefusedException(invalid.Message);
        }
        catch (InvalidOperationException)
        {
            throw NotUnicode();
        }
    }

    // A shard evaluates all operations against the state before the transaction.
    private static void CheckReads(IEnumerable<TableWrite> operations)
    {
        var written = new HashSet<string>(StringComparer.Ordinal);
        foreach ((int position, (TableDefinition table, ItemWrite write)) in operations.Index())
        {
            string row = Convert.ToBase64String(table.RowOf(write.Item));
            if (write.Action != WriteAction.Check) { written.Add(row); }
            else if (written.Contains(row))
            {
                throw new PartRefusedException(
                    $"Operation {position} gets an item that an earlier operation writes. To read the item as it was "
                    + "before the transaction, put the \"get\" before the write.");
            }
        }
    }

    private static PartRefusedException TooLarge() => new(
        $"The items and expression values exceed {TransactItems.MaxBytes >> 20} MiB. Divide the transaction.")
    {
        IsTooLarge = true,
    };

    private static PartRefusedException NotUnicode() => new("All strings must be valid Unicode.");

    private static Step ReadCondition(JsonElement condition, int level)
    {
        var parameters = new Parameters(Parameters.Expect(condition, JsonValueKind.Object));
        if (!parameters.Has("Item")) { return Read(condition, WriteAction.Check, "Key", "ConditionExpression"); }
        if (level < FeatureLevel.ItemConditions)
        {
            throw new PartRefusedException(
                "A condition on a whole item needs all members upgraded. Until then, name the attributes to read.");
        }

        Step step = Read(condition, WriteAction.Check, "Key", "Item");
        Item expected = parameters.Item("Item")!;
        return step with
        {
            Write = step.Write with { Condition = new Condition.SameItem(expected), Returns = default },
            Bytes = step.Bytes + expected.Size,
        };
    }

    private static Step ReadOperation(JsonElement operation) =>
        (operation.GetArrayLength() == 2 ? operation[0].GetString() : null) switch
        {
            "put" => Read(operation[1], WriteAction.Put, "Item"),
            "update" => Read(operation[1], WriteAction.Update, "Key", "UpdateExpression"),
            "delete" => Read(operation[1], WriteAction.Delete, "Key"),
            "get" => Read(operation[1], WriteAction.Check, "Key"),
            _ => throw new PartRefusedException(
                """An operation is "put", "update", "delete" or "get", followed by an object with its parameters."""),
        };

    private static Step Read(JsonElement json, WriteAction action, params string[] required)
    {
        if (!Utf8.IsValid(JsonMarshal.GetRawUtf8Value(json))) { throw NotUnicode(); }
        Parameters parameters = new Parameters(Parameters.Expect(json, JsonValueKind.Object)).Require(required);
        string table = parameters.TableName();
        parameters.Check();

        // A misplaced or misspelled condition must not be ignored.
        IEnumerable<string> names = json.EnumerateObject().Select(static member => member.Name);
        string[] allowed = ["TableName", .. required, .. Placeholders];
        if (names.Except(allowed).FirstOrDefault() is { } other)
        {
            string advice = other switch
            {
                "ConditionExpression" => "Conditions belong in \"if\".",
                "ReturnValues" => "A write returns nothing. Add a \"get\" before it for the old item.",
                _ => $"The parameters are: {string.Join(", ", allowed)}.",
            };
            throw new PartRefusedException($"The parameter {PartRequest.Quote(other)} is not allowed there. {advice}");
        }

        var expressions = RequestExpressions.Parse(json, ExpressionKinds.Condition | ExpressionKinds.Update);
        var write = new ItemWrite(TableId: 0, action, parameters.Item(required[0])!)
        {
            Condition = expressions.Condition,
            Update = action == WriteAction.Update ? expressions.Update : null,
            Returns = action == WriteAction.Check && expressions.Condition is null ? ReturnValues.AllOld : default,
        };
        return new(table, write, write.Item.Size + expressions.SubstitutedBytes);
    }

    private static TableWrite Bind(IReadView view, KvCaller caller, string name, ItemWrite write)
    {
        bool reads = write.Action == WriteAction.Check;
        if (AuthQueries.State(view) is { IsEnabled: true } state && caller.Credential != KvCredential.Member)
        {
            KvUserAccess? access = new KvAccessCache().Find(view, state.Revision, caller.User, caller.IsCertified);
            byte[] key = Encoding.UTF8.GetBytes(name);
            if (access is null || !(reads ? access.MayRead(key, []) : access.MayWrite(key, [])))
            {
                throw new PartRefusedException(
                    $"The user may not {(reads ? "read" : "write")} the table '{name}'.", TransactionStatus.Denied);
            }

            if (access.OfCluster is not null && write.Update is { ReadsValues: true } && !access.MayRead(key, []))
            {
                throw new PartRefusedException(
                    $"The update uses a stored value, but the user may not read the table '{name}'.",
                    TransactionStatus.Denied);
            }
        }

        TableDefinition table =
            TableQueries.Find(view, name) ?? throw new PartRefusedException($"The table '{name}' does not exist.");
        ItemRequests.ThrowIfInvalid(ItemRules.CheckWrite(table, write));
        return new(table, write with { TableId = table.Id });
    }

    private sealed record Step(string Table, ItemWrite Write, long Bytes);
}
