using System.Collections.Immutable;
using System.Text.Json;
using Quorate.DynamoDb.Machine;

namespace Quorate.DynamoDb.Door.Api.Items;

/// <summary>Builds the error of a transaction that had no effect.</summary>
internal static class Cancellation
{
    /// <summary>Returns the error for the results of all actions.</summary>
    public static DynamoDbException Of(ImmutableArray<TableReply> results)
    {
        string codes = string.Join(", ", results.Select(static result => ReasonOf(result).Code));
        string message = $"Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]";
        return new("TransactionCanceledException", message)
        {
            Details = json => WriteReasons(json, results),
            HasInvalidAction = results.Any(static result => result.Status == ReplyStatus.Invalid),
        };
    }

    /// <summary>Returns the error for an invalid key. DynamoDB reports only the first.</summary>
    public static DynamoDbException OfKey(int position, int count, string problem)
    {
        ImmutableArray<TableReply> results = [.. Enumerable.Repeat(TableReply.Ok, count)];
        return Of(results.SetItem(position, TableReply.Invalid(problem)));
    }

    private static (string Code, string? Message) ReasonOf(TableReply result) => result.Status switch
    {
        ReplyStatus.Ok => ("None", null),
        ReplyStatus.ConditionFailed => ("ConditionalCheckFailed", ItemRequests.ConditionFailed),
        ReplyStatus.Invalid => ("ValidationError", result.Message),
        _ => ("TransactionConflict", "Transaction is ongoing for the item"),
    };

    private static void WriteReasons(Utf8JsonWriter json, ImmutableArray<TableReply> results)
    {
        json.WriteStartArray("CancellationReasons");
        foreach (TableReply result in results)
        {
            (string code, string? message) = ReasonOf(result);
            json.WriteStartObject();
            json.WriteString("Code", code);
            if (message is not null) { json.WriteString("Message", message); }
            if (result.Status == ReplyStatus.ConditionFailed) { ItemRequests.WriteFound(json, result.Item); }
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
