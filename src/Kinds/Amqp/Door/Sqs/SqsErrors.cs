using Quorate.Doors.Aws;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>The errors of SQS. Some have different names in the JSON dialect and the form dialect.</summary>
internal static class SqsErrors
{
    /// <summary>The namespace of the service's own errors.</summary>
    public const string Service = "com.amazonaws.sqs";

    private const string Prefix = "AWS.SimpleQueueService.";
    private const int MaxQuoted = 1100;

    /// <summary>Returns the name of an error in the form dialect, which the SDKs also show for JSON.</summary>
    public static string FormCode(string code) => code switch
    {
        "QueueDoesNotExist" => Prefix + "NonExistentQueue",
        "QueueNameExists" => "QueueAlreadyExists",
        "EmptyBatchRequest" or "TooManyEntriesInBatchRequest" or "BatchEntryIdsNotDistinct"
            or "BatchRequestTooLong" or "InvalidBatchEntryId" or "UnsupportedOperation" => Prefix + code,
        AwsException.AccessDenied => "AccessDenied",
        "UnrecognizedClientException" => "InvalidClientTokenId",
        "InvalidSignatureException" => "SignatureDoesNotMatch",
        "IncompleteSignatureException" => "IncompleteSignature",
        "MissingAuthenticationTokenException" => "MissingAuthenticationToken",
        "UnknownOperationException" => "InvalidAction",
        "SerializationException" => "MalformedInput",
        _ => code,
    };

    /// <summary>Returns an error as the JSON dialect names it in <c>__type</c>.</summary>
    public static AwsException InJson(AwsException error) => error.Code switch
    {
        "InvalidParameterValue" => new("InvalidParameterValueException", error.Message),
        "MissingParameter" => new("MissingRequiredParameterException", error.Message),
        _ => error,
    };

    /// <summary>Returns the text of an error in the form dialect.</summary>
    public static string FormText(AwsException error) =>
        error.Code == "QueueDoesNotExist" ? "The specified queue does not exist for this wsdl version." : error.Message;

    /// <summary>Returns the side that has caused an error.</summary>
    public static string Fault(AwsException error) => error.Status < 500 ? "Sender" : "Receiver";

    /// <summary>Returns the error for a parameter that breaks a rule.</summary>
    public static AwsException Invalid(string message) => new("InvalidParameterValue", message);

    /// <summary>Returns the error for a value that breaks a rule.</summary>
    public static AwsException Invalid(string name, string value, string reason) =>
        Invalid($"Value {Quote(value)} for parameter {name} is invalid. Reason: {reason}");

    /// <summary>Returns the error for a required parameter.</summary>
    public static AwsException Missing(string name) =>
        new("MissingParameter", $"The request must contain the parameter {name}.");

    /// <summary>Returns the error for a queue that does not exist.</summary>
    public static AwsException NoQueue() => new("QueueDoesNotExist", "The specified queue does not exist.");

    /// <summary>Returns the error for an action that does not exist at the request's URL.</summary>
    public static AwsException UnknownAction(string name) =>
        new("UnknownOperationException", $"The action {Quote(name)} is not valid for this endpoint.");

    /// <summary>Returns the error for an attribute that a queue cannot have.</summary>
    public static AwsException UnknownAttribute(string name) =>
        new("InvalidAttributeName", $"Unknown Attribute {Quote(name)}.");

    /// <summary>Shortens a client's text for an error message.</summary>
    public static string Quote(string text) => text.Length <= MaxQuoted ? text : text[..MaxQuoted] + "...";

    /// <summary>Returns the error for a command that the node could not serve.</summary>
    public static AwsException Of(RequestOutcome outcome, string? message = null)
    {
        (int status, string code, string text) = outcome switch
        {
            RequestOutcome.Unknown =>
                (500, "InternalError", "The outcome of the request is unknown. It may still take effect."),
            RequestOutcome.NoSpace => (403, "OverLimit", "The cluster has no disk space left."),
            RequestOutcome.OverQuota =>
                (403, "OverLimit", "The keyspace has reached its quota. Delete messages or raise the quota."),
            RequestOutcome.TooBusy => (503, "RequestThrottled", "The server is too busy. Try again."),
            _ => (503, "ServiceUnavailable", "This member cannot reach a quorum. Try again, or try another member."),
        };
        return new(code, message ?? text) { Outcome = outcome, Status = status };
    }
}
