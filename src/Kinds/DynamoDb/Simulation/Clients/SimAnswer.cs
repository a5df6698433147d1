using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Simulation;

namespace Quorate.DynamoDb.Simulation;

/// <summary>The result of a call, after all its attempts.</summary>
/// <param name="response">The response to the last attempt.</param>
/// <param name="wasUnknown">True if the outcome of an earlier attempt is unknown.</param>
internal sealed class SimAnswer(SimHttpResponse response, bool wasUnknown)
{
    /// <summary>The body. It is an empty object if there was no response.</summary>
    public JsonNode Json { get; } = response.Body.Length == 0 ? new JsonObject() : JsonNode.Parse(response.Body)!;

    /// <summary>The code of an error, or null.</summary>
    public string? Code => ((string?)Json["__type"])?.Split('#')[^1];

    public bool IsSuccess => response.IsSuccess;

    /// <summary>True if a fault or a conflict kept the call from being served, or its result from the client.</summary>
    public bool IsFailure => response.IsUnknown || !response.IsSent
        || Code is "ThrottlingException" or "LimitExceededException" or "TransactionConflictException"
            or "TransactionInProgressException"
        || Json["CancellationReasons"]?.AsArray()
            .Any(static one => (string?)one![nameof(Code)] is "TransactionConflict" or "ThrottlingError") == true;

    /// <summary>True if the call may have taken effect, or may still do so.</summary>
    public bool IsUnknown => response.IsUnknown || (wasUnknown && IsFailure);

    /// <summary>The outcome for a history, in which a false condition is a result too.</summary>
    public HistoryEventType Outcome =>
        IsUnknown ? HistoryEventType.Info : IsFailure ? HistoryEventType.Fail : HistoryEventType.Ok;

    public override string ToString() => $"{response.Status} {Encoding.UTF8.GetString(response.Body)}";
}
