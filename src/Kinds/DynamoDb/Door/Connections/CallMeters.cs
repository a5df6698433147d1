using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using Quorate.Doors.Http1;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Machine;
using Quorate.Node;

namespace Quorate.DynamoDb.Door.Connections;

/// <summary>The operations of one keyspace, each with its meter.</summary>
internal sealed class CallMeters
{
    private readonly FrozenDictionary<string, OperationMeter> _byTarget = TableOperations.All.ToFrozenDictionary(
        static one => one.Target, static one => new OperationMeter(one), StringComparer.Ordinal);

    /// <summary>The meter of requests that name no operation.</summary>
    public OperationMeter Other { get; } = new(null);

    /// <summary>All meters.</summary>
    public IEnumerable<CallMeter> All => [Other, .. _byTarget.Values];

    /// <summary>Returns the meter of the operation that a request names, or <see cref="Other"/>.</summary>
    public OperationMeter Find(HttpRequest head) =>
        head.Method == "POST" && head.Header("x-amz-target") is { } target
            ? _byTarget.GetValueOrDefault(target, Other)
            : Other;
}

/// <summary>Counts the requests of one operation, and reports those that are slow, unavailable or traced.</summary>
internal sealed class OperationMeter(TableOperation? operation) : CallMeter(operation?.Name ?? "Other")
{
    /// <summary>The operation, or null.</summary>
    public TableOperation? Operation => operation;

    /// <inheritdoc/>
    public override bool Writes => operation is { Writes: true };

    /// <summary>Records a request that has ended.</summary>
    public void Note(TableCall call, HttpSession session, CallOutcome outcome, string? error, long begun)
    {
        TimeSpan took = End(outcome, begun);
        SlowRequests slow = call.Keyspace.SlowRequests;
        bool hasFailed = outcome is CallOutcome.Unavailable or CallOutcome.Failed;
        if ((hasFailed || took >= RequestTimes.SlowThreshold) && slow.TryEnter()) { slow.Recent.Add(Describe()); }
        if (slow.Traces?.Wants(call.Header("traceparent"), call.Times, out ActivityContext parent) == true)
        {
            slow.Traces.Add(new($"DynamoDB.{Call}", Describe(), begun, parent, call.Shard, Attributes(call, session))
            {
                Error = hasFailed ? Status() : null,
            });
        }

        string Status() => error ?? outcome.ToString().ToLowerInvariant();

        // The readers of these reports need not be users of a protected keyspace, so they do not see its tables.
        SlowRequest Describe() => new(
            DynamoDbKind.Machine.Name, Call,
            call.Caller.IsOpen ? SlowRequests.Cut(Encoding.UTF8.GetBytes(call.Subject)) : [],
            took, Status(), session.Address, call.Caller.Name, call.Times)
        {
            Waits = session.Transport.Waits,
        };
    }

    // The names follow OpenTelemetry's conventions for the AWS SDK.
    private ImmutableArray<KeyValuePair<string, object>> Attributes(TableCall call, HttpSession session) =>
    [
        new("rpc.system", "aws-api"), new("rpc.service", "DynamoDB"), new("rpc.method", Call),
        new("aws.request_id", call.Id), new("http.response.status_code", session.Response.Status),
        .. TraceNames.Common($"{session.Connection.LocalEndPoint}", session.Address, call.Keyspace.Name),
    ];
}
