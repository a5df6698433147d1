using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.S3.Door.Api;

namespace Quorate.S3.Door;

/// <summary>Counts the requests to one keyspace, and reports those that are slow, unavailable or traced.</summary>
internal sealed class RequestMeters
{
    /// <summary>A meter for requests without an operation, and then one for each operation.</summary>
    public ImmutableArray<CallMeter> All { get; } =
        [new Meter("Other"), .. S3Operations.All.Select(static operation => new Meter(operation.Name))];

    /// <summary>Records a request that has ended.</summary>
    public void Note(S3Exchange exchange, CallOutcome outcome, S3Error? error, long begun)
    {
        CallMeter meter = All[exchange.Operation + 1];
        TimeSpan took = meter.End(outcome, begun);
        SlowRequests slow = exchange.Keyspace.SlowRequests;
        bool hasFailed = outcome is CallOutcome.Unavailable or CallOutcome.Failed;
        if ((hasFailed || took >= RequestTimes.SlowThreshold) && slow.TryEnter()) { slow.Recent.Add(Describe()); }
        if (slow.Traces is { } traces
            && traces.Wants(exchange.Header("traceparent"), exchange.Times, out ActivityContext parent))
        {
            traces.Add(new($"S3.{meter.Call}", Describe(), begun, parent, exchange.Shard, Attributes(exchange, meter))
            {
                Error = hasFailed ? Status() : null,
            });
        }

        string Status() => error?.Code ?? outcome.ToString().ToLowerInvariant();

        // The readers of these reports need not be users of a protected keyspace, so they do not see its keys.
        SlowRequest Describe() => new(
            "s3", meter.Call,
            exchange.Caller.IsOpen ? SlowRequests.Cut(Encoding.UTF8.GetBytes($"{exchange.Bucket}/{exchange.Key}")) : [],
            took, Status(), exchange.Session.Address, exchange.Caller.Name, exchange.Times)
        {
            Waits = exchange.Waits,
        };
    }

    // The names follow OpenTelemetry's conventions for the AWS SDK.
    private static ImmutableArray<KeyValuePair<string, object>> Attributes(S3Exchange exchange, CallMeter meter) =>
    [
        new("rpc.system", "aws-api"), new("rpc.service", "S3"), new("rpc.method", meter.Call),
        new("aws.request_id", exchange.Id), new("http.response.status_code", exchange.Response.Status),
        .. TraceNames.Common(
            $"{exchange.Session.Connection.LocalEndPoint}", exchange.Session.Address, exchange.Keyspace.Name),
    ];

    private sealed class Meter(string name) : CallMeter(name)
    {
        private static readonly string[] Reads = ["Get", "Head", "List", "Other", "Preflight"];

        public override bool Writes => !Reads.Any(verb => Call.StartsWith(verb, StringComparison.Ordinal));
    }
}
