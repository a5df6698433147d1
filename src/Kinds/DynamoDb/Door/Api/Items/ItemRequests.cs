using System.Text.Json;
using Quorate.DynamoDb.Door.Expressions;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Reads the parameters that calls on single items share with batches and transactions.</summary>
internal static class ItemRequests
{
    /// <summary>The message for a false condition.</summary>
    public const string ConditionFailed = "The conditional request failed";

    /// <summary>Reads a write with its size, and checks the client's rights. The table's id is not set yet.</summary>
    public static (ItemWrite Write, int Bytes) ReadWrite(
        TableCall call, string table, Parameters request, WriteAction action, ReturnValues returns = default)
    {
        string member = action == WriteAction.Put ? "Item" : "Key";
        bool returnsOnFailure = request.Choice("ReturnValuesOnConditionCheckFailure", "ALL_OLD", "NONE") == "ALL_OLD";
        request.Require(member).Check();
        Item item = request.Item(member)!;
        if (action != WriteAction.Update && returns is not (ReturnValues.None or ReturnValues.AllOld))
        {
            throw DynamoDbException.Validation("ReturnValues can only be ALL_OLD or NONE");
        }

        ExpressionKinds update = action == WriteAction.Update ? ExpressionKinds.Update : default;
        var expressions = RequestExpressions.Parse(request.Json, ExpressionKinds.Condition | update);
        if (action != WriteAction.Check) { call.RequireWrite(table); }
        bool reads = expressions.Condition is not null || returns != ReturnValues.None
            || (call.Caller.Access?.OfCluster is not null && expressions.Update is { ReadsValues: true });
        if (reads) { call.RequireRead(table); }
        var write = new ItemWrite(TableId: 0, action, item)
        {
            Condition = expressions.Condition,
            Update = expressions.Update,
            Returns = returns,
            ReturnsOnFailure = returnsOnFailure,
        };
        return (write, item.Size + expressions.SubstitutedBytes);
    }

    /// <summary>Reads ProjectionExpression or AttributesToGet.</summary>
    public static Projection? ReadProjection(Parameters request) =>
        RequestExpressions.Parse(request.Json, ExpressionKinds.Projection).Projection;

    /// <summary>Throws the result of a check of <see cref="ItemRules"/>, unless it is null.</summary>
    public static void ThrowIfInvalid(string? problem)
    {
        if (problem is not null) { throw DynamoDbException.Validation(problem); }
    }

    /// <summary>Writes the property <c>Item</c>, unless the item is missing.</summary>
    public static void WriteFound(Utf8JsonWriter json, Item? item, Projection? projection = null)
    {
        if (item is not null) { ValueJson.WriteItem(json, "Item", projection?.Apply(item) ?? item); }
    }
}
