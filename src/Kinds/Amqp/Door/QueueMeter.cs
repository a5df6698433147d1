using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Machine;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door;

/// <summary>What a method or action does.</summary>
internal enum CallType
{
    /// <summary>It changes nothing.</summary>
    Reads,

    /// <summary>It changes something.</summary>
    Writes,

    /// <summary>It may wait for a message, so its duration says nothing about the server.</summary>
    Waits,
}

/// <summary>What the list of slow requests and a trace show of a request.</summary>
/// <param name="Connection">The client's connection.</param>
/// <param name="User">The client's user. It is empty for an anonymous client.</param>
internal readonly record struct CallDetails(ConnectionContext Connection, string User)
{
    /// <summary>The queue or exchange, if the request names one.</summary>
    public string? Target { get; init; }

    /// <summary>The name of the error that the client got.</summary>
    public string? Error { get; init; }

    /// <summary>The times of the command or the read.</summary>
    public RequestTimes? Times { get; init; }

    /// <summary>The waits for a client of HTTP.</summary>
    public RequestWaits Waits { get; init; }

    /// <summary>The client's <c>traceparent</c> header.</summary>
    public string? TraceParent { get; init; }
}

/// <summary>Counts the requests of one method or action, and reports those that are slow, failed or traced.</summary>
internal sealed class QueueMeter(QueueKeyspace keyspace, string call, CallType type) : CallMeter(call)
{
    /// <inheritdoc/>
    public override bool Writes => type == CallType.Writes;

    /// <inheritdoc/>
    public override bool Waits => type == CallType.Waits;

    /// <summary>Records a request that has ended, or several that have ended together.</summary>
    /// <param name="outcome">How it has ended.</param>
    /// <param name="begun">What <see cref="CallMeter.Begin"/> returned.</param>
    /// <param name="details">Describes the request, or one of them.</param>
    /// <param name="requests">Their number.</param>
    public void Record(CallOutcome outcome, long begun, in CallDetails details, int requests = 1)
    {
        TimeSpan took = Stopwatch.GetElapsedTime(begun);
        Note((int)outcome, took, requests);
        SlowRequests slow = keyspace.SlowRequests;
        bool hasFailed = outcome is CallOutcome.Unavailable or CallOutcome.Failed;
        if ((hasFailed || (took >= RequestTimes.SlowThreshold && !Waits)) && slow.TryEnter())
        {
            slow.Recent.Add(Describe(outcome, took, details));
        }

        if (slow.Traces?.Wants(details.TraceParent, details.Times, out ActivityContext parent) == true)
        {
            SlowRequest request = Describe(outcome, took, details);
            slow.Traces.Add(new(Call, request, begun, parent, keyspace.Find() ?? default, Attributes(details, requests))
            {
                Error = hasFailed ? request.Status : null,
            });
        }
    }

    // The readers of these reports need not be users of a protected keyspace, so they do not see its queues.
    private SlowRequest Describe(CallOutcome outcome, TimeSpan took, in CallDetails details) => new(
        AmqpKind.Machine.Name, Call,
        details.User.Length == 0 ? SlowRequests.Cut(Encoding.UTF8.GetBytes(details.Target ?? "")) : [], took,
        details.Error ?? outcome.ToString().ToLowerInvariant(), $"{details.Connection.RemoteEndPoint}",
        ClusterUser.Shown(details.User), details.Times)
    {
        Waits = details.Waits,
    };

    // The names follow OpenTelemetry's conventions for messaging. Only SQS's actions begin with a capital.
    private ImmutableArray<KeyValuePair<string, object>> Attributes(in CallDetails details, int requests) =>
    [
        new("messaging.system", char.IsUpper(Call[0]) ? "aws_sqs" : "rabbitmq"),
        new("messaging.operation.name", Call), new("messaging.batch.message_count", requests),
        .. TraceNames.Common(
            $"{details.Connection.LocalEndPoint}", $"{details.Connection.RemoteEndPoint}", keyspace.Name),
    ];
}
