using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.DynamoDb.Door;

/// <summary>Ends a request with an error response.</summary>
/// <param name="code">The protocol's name of the error, such as <c>ResourceInUseException</c>.</param>
/// <param name="message">The text for the client.</param>
internal sealed class DynamoDbException(string code, string message) : AwsException(code, message)
{
    /// <summary>The namespace of the service's own errors.</summary>
    public const string Service = "com.amazonaws.dynamodb.v20120810";

    /// <summary>True if it cancels a transaction for a reason that is otherwise a ValidationException.</summary>
    public bool HasInvalidAction { get; init; }

    /// <summary>Returns the error for a request that breaks a rule of the API.</summary>
    public static DynamoDbException Validation(string message) => new("ValidationException", message);

    /// <summary>Returns the error for JSON that is malformed or has the wrong type.</summary>
    public static DynamoDbException Serialization(string message) => new("SerializationException", message);

    /// <summary>Returns the error for a missing table, index or stream.</summary>
    public static DynamoDbException NotFound(string message = "Requested resource not found") =>
        new("ResourceNotFoundException", message);

    /// <summary>Returns the error for a command that the node could not serve.</summary>
    public static DynamoDbException Of(RequestOutcome outcome, string? message = null)
    {
        (string name, string text) = outcome switch
        {
            RequestOutcome.Unknown =>
                ("InternalServerError", "The outcome of the request is unknown. It may still take effect."),
            RequestOutcome.NoSpace => ("LimitExceededException", "The cluster has no disk space left."),
            RequestOutcome.OverQuota =>
                ("LimitExceededException", "The keyspace has reached its quota. Delete items or raise the quota."),
            RequestOutcome.TooBusy => ("ThrottlingException", "The server is too busy. Try again."),
            _ => ("ThrottlingException", "This member cannot reach a quorum. Try again, or try another member."),
        };
        return new(name, message ?? text) { Outcome = outcome, Status = outcome == RequestOutcome.Unknown ? 500 : 400 };
    }

    /// <summary>Returns the error for a read that the node could not serve. A read has no unknown outcome.</summary>
    public static DynamoDbException OfRead(RequestOutcome outcome) =>
        Of(outcome == RequestOutcome.Unknown ? RequestOutcome.NoLeader : outcome);
}
