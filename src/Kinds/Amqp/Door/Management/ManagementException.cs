using Quorate.Amqp.Machine;
using Quorate.Replication;

namespace Quorate.Amqp.Door.Management;

/// <summary>A management call was refused, or could not be served.</summary>
/// <param name="status">The HTTP status.</param>
/// <param name="message">The text for the operator.</param>
internal sealed class ManagementException(int status, string message) : Exception(message)
{
    private const string NoSpace = "The keyspace has reached its quota, or a disk is full. Free some space.";

    /// <summary>The HTTP status.</summary>
    public int Status => status;

    /// <summary>The node's outcome, or null if the call itself was refused.</summary>
    public RequestOutcome? Outcome { get; private init; }

    /// <summary>Refuses a request that is not valid.</summary>
    public static ManagementException Invalid(string message) => new(400, message);

    /// <summary>Refuses a user who lacks a permission.</summary>
    public static ManagementException Denied(string message) => new(403, message);

    /// <summary>Refuses a request for something that does not exist.</summary>
    public static ManagementException NotFound(string message) => new(404, message);

    /// <summary>Refuses a call of RabbitMQ that has no equivalent.</summary>
    public static ManagementException NotServed() =>
        new(501, "Quorate does not serve this call of the management API. Use AMQP, or 'quorate queue'.");

    /// <summary>Reports an operation that the machine has refused.</summary>
    public static ManagementException Of(OpResult result) => result.Outcome == Machine.Outcome.NoSpace
        ? Of(RequestOutcome.NoSpace)
        : new(
            result.Code is ReplyCode.AccessRefused or ReplyCode.NotFound ? (int)result.Code : 400,
            $"The keyspace refused the change: {result.Text.TrimEnd('.')}.");

    /// <summary>Reports a read or a command that the node could not serve.</summary>
    public static ManagementException Of(RequestOutcome outcome) => new(503, outcome switch
    {
        RequestOutcome.Unknown => "The outcome is unknown: the change may still take effect. Check before you retry.",
        RequestOutcome.NoSpace or RequestOutcome.OverQuota => NoSpace,
        RequestOutcome.TooBusy => "The keyspace is overloaded. Try again.",
        _ => "The keyspace is not available. Try again when it has a leader.",
    })
    { Outcome = outcome };
}
