using System.Globalization;
using Quorate.Replication;

namespace Quorate.S3.Door;

/// <summary>Ends a request with an error response.</summary>
/// <param name="error">The code and the status.</param>
/// <param name="message">The text for the client. Null means that of the code.</param>
internal sealed class S3Exception(S3Error error, string? message = null) : Exception(message ?? error.Message)
{
    /// <summary>The code and the status.</summary>
    public S3Error Error => error;

    /// <summary>True if the client lacks a right, although S3 prescribes another status than 403.</summary>
    public bool IsDenial { get; init; }

    /// <summary>
    /// Amazon's message, if it explains less than the exception's. The response then has both, the latter in a header.
    /// </summary>
    public string? Wording { get; init; } =
        error == S3Error.MalformedXML || error == S3Error.InvalidBucketName || error == S3Error.NoSuchBucket
            ? error.Message
            : null;

    /// <summary>Further elements of the error document.</summary>
    public List<(string Name, string Value)> Details { get; } = [];

    /// <summary>Headers of the response. Those that the handler has set are discarded.</summary>
    public List<(string Name, string Value)> Headers { get; } = [];

    /// <summary>Returns the error for a read or a command that the node could not serve.</summary>
    public static S3Exception Of(RequestOutcome outcome, string? message = null) => outcome switch
    {
        RequestOutcome.TooBusy => new S3Exception(S3Error.SlowDown, message).WithHeader("Retry-After", "1"),
        RequestOutcome.NoSpace => new(S3Error.InsufficientStorage, message),
        RequestOutcome.OverQuota => new(
            S3Error.InsufficientStorage,
            message ?? "The keyspace has reached its quota. Delete objects or raise the quota."),
        RequestOutcome.Unknown => new(S3Error.InternalError, message),
        _ => new(S3Error.ServiceUnavailable, message),
    };

    /// <summary>Adds an element to the error document.</summary>
    public S3Exception With(string name, string value)
    {
        Details.Add((name, value));
        return this;
    }

    /// <summary>Adds an element with a number to the error document.</summary>
    public S3Exception With(string name, long value) => With(name, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Names the header, parameter or element that is wrong, and optionally its value.</summary>
    public S3Exception WithArgument(string name, string? value = null) =>
        value is null ? With("ArgumentName", name) : With("ArgumentName", name).With("ArgumentValue", value);

    /// <summary>Adds a header to the response.</summary>
    public S3Exception WithHeader(string name, string value)
    {
        Headers.Add((name, value));
        return this;
    }
}
