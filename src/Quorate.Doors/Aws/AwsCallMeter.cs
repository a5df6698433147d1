using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Dashboard.Reports;
using Quorate.FrontDoors.Http1;
using Quorate.FrontDoors.Metrics;
using Quorate.FrontDoors.Traces;
using Quorate.Node;

namespace Quorate.FrontDoors.Aws;

/// <summary>Counts the requests of one operation, and reports those that are slow, unavailable or traced.</summary>
/// <param name="door">The kind's name.</param>
/// <param name="service">The service's name in traces.</param>
/// <param name="name">The operation's name.</param>
internal abstract class AwsCallMeter(string door, string service, string name) : CallMeter(name, measures: true)
{
    /// <summary>Records a request that has ended.</summary>
    public void Note(
        KeyspaceHandle keyspace, AwsCall call, HttpSession session, CallOutcome outcome, string? error, long begun)
    {
        TimeSpan took = End(outcome, begun);
        SlowRequests slow = keyspace.SlowRequests;
        bool hasFailed = outcome is CallOutcome.Unavailable or CallOutcome.Failed;
        if ((hasFailed || (took >= RequestTimes.Slow && !Waits)) && slow.TryEnter()) { slow.Recent.Add(Describe()); }
        if (slow.Traces?.Wants(call.Header("traceparent"), call.Times, out ActivityContext parent) == true)
        {
            slow.Traces.Add(new($"{service}.{Call}", Describe(), begun, parent, call.Shard, Attributes())
            {
                Error = hasFailed ? Status() : null,
            });
        }

        string Status() => error ?? outcome.ToString().ToLowerInvariant();

        // The readers of these reports need not be users of a protected keyspace, so they do not see its names.
        SlowRequest Describe() => new(
            door, Call, call.Caller.IsOpen ? SlowRequests.Cut(Encoding.UTF8.GetBytes(call.Subject)) : [],
            took, Status(), session.Address, call.Caller.Name, call.Times);

        // The names follow OpenTelemetry's conventions for the AWS SDK.
        ImmutableArray<KeyValuePair<string, object>> Attributes() =>
        [
            new("rpc.system", "aws-api"), new("rpc.service", service), new("rpc.method", Call),
            new("aws.request_id", call.Id), new("http.response.status_code", session.Response.Status),
            .. TraceNames.Common($"{session.Connection.LocalEndPoint}", session.Address, keyspace.Name),
        ];
    }
}
