namespace Quorate.DynamoDb.Machine;

/// <summary>A request breaks a rule of DynamoDB. It has changed nothing, and the client gets the message.</summary>
public sealed class ValidationException(string message, ValidationException? cause = null)
    : Exception(message, cause)
{
    /// <summary>Returns an exception whose message has DynamoDB's most common prefix.</summary>
    public static ValidationException InvalidParameter(string reason) =>
        new($"One or more parameter values were invalid: {reason}");
}
