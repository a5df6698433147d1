using System.Text.Json;
using Quorate.Replication;

namespace Quorate.Doors.Aws;

/// <summary>Ends a call of an AWS JSON protocol with an error response.</summary>
/// <param name="code">The protocol's name of the error, such as <c>ResourceInUseException</c>.</param>
/// <param name="message">The text for the client.</param>
internal class AwsException(string code, string message) : Exception(message)
{
    /// <summary>The code of the error for a missing right.</summary>
    public const string AccessDenied = "AccessDeniedException";

    /// <summary>The protocol's name of the error.</summary>
    public string Code => code;

    /// <summary>True if the sender lacks valid credentials or a right.</summary>
    public bool IsDenial => code is AccessDenied or "MissingAuthenticationTokenException"
        or "IncompleteSignatureException" or "InvalidSignatureException" or "UnrecognizedClientException";

    /// <summary>The HTTP status.</summary>
    public int Status { get; init; } = 400;

    /// <summary>The node's outcome, if that is the cause. Only Unknown can have changed anything.</summary>
    public RequestOutcome? Outcome { get; init; }

    /// <summary>Writes further properties of the error's object.</summary>
    public Action<Utf8JsonWriter>? Details { get; init; }

    /// <summary>Returns the error for a body that is malformed or has the wrong type.</summary>
    public static AwsException Malformed(string message) => new("SerializationException", message);

    /// <summary>Returns the value of <c>__type</c>, given the namespace of the service's own errors.</summary>
    public string TypeIn(string service) => code switch
    {
        "ValidationException" => $"com.amazon.coral.validate#{code}",
        _ when IsDenial || code is "SerializationException" or "UnknownOperationException" =>
            $"com.amazon.coral.service#{code}",
        _ => $"{service}#{code}",
    };
}
