using System.Text;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Kafka.Machine.Access;
using Quorate.Node;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door;

/// <summary>Tells of requests that took long, could not be served, or are traced.</summary>
internal static class KafkaTrace
{
    /// <summary>A request has its answer.</summary>
    /// <param name="call">The request.</param>
    /// <param name="begun">When it came.</param>
    /// <param name="took">From there to its answer.</param>
    public static void Note(KafkaCall call, long begun, TimeSpan took)
    {
        SlowRequests slow = call.Session.Keyspace.SlowRequests;
        bool isSlow = took >= RequestTimes.SlowThreshold && !call.Api.Waits;
        if ((isSlow || call.Outcome == CallOutcome.Unavailable) && slow.TryEnter()) { slow.Recent.Add(Describe(call, took)); }

        // What clients trace stands in records, if anywhere, and those are not looked into: traces begin here.
        if (slow.Traces is { } traces && traces.Wants(null, call.Times, out _)) { traces.Add(Trace(call, begun, took)); }
    }

    private static SlowRequest Describe(KafkaCall call, TimeSpan took) => new(
        "kafka", call.Api.Name, SlowRequests.Cut(Encoding.UTF8.GetBytes(call.Subject.Name ?? "")), took, call.Error == default ? "ok" : TraceNames.Constant(call.Error),
        call.Session.Address, ClusterUser.Shown(call.Session.Caller.User), call.Times);

    // By OpenTelemetry's conventions for messaging (semantic conventions 1.45, "Messaging spans", "Kafka").
    private static TracedRequest Trace(KafkaCall call, long begun, TimeSpan took)
    {
        (AclResource kind, string? name) = call.Subject;
        string? attribute = kind switch
        {
            AclResource.Topic => "messaging.destination.name",
            AclResource.Group => "messaging.consumer.group.name",
            _ => null,
        };
        KeyValuePair<string, object>[] subject = attribute is null ? [] : [new(attribute, name!)];
        return new(kind == AclResource.Topic ? $"{call.Api.Name} {name}" : call.Api.Name, Describe(call, took), begun, default, call.Session.Keyspace.Find() ?? default,
        [
            new("messaging.system", "kafka"), new("messaging.operation.name", call.Api.Name), .. subject, new("messaging.client.id", call.Session.ClientId),
            .. TraceNames.Common(call.Session.LocalAddress, call.Session.Address, call.Session.Keyspace.Name),
        ])
        { Error = call.Outcome == CallOutcome.Unavailable ? TraceNames.Constant(call.Error) : null };
    }
}
