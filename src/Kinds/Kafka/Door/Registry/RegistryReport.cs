using System.Diagnostics;
using Quorate.Doors.Audit;
using Quorate.Doors.Metrics;
using Quorate.Doors.Traces;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Registry;
using Quorate.Node;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Records a request in the audit log, the metrics, the list of slow requests and the traces.</summary>
internal static class RegistryReport
{
    /// <summary>Records a request that has ended. It has no result if its client has gone.</summary>
    public static AuditReceipt Record(RegistryCall call, long begun, RegistryError? result)
    {
        (RegistryConnection session, string name, string door) = (call.Session, call.Api.Name, KafkaKind.Machine.Name);
        (KafkaKeyspace keyspace, string user) = (session.Keyspace, ClusterUser.Shown(session.Login.Caller.User));
        string? error = result == RegistryError.None ? null : result?.ToString();
        (AuditOutcome audited, CallOutcome outcome) = result switch
        {
            null => (AuditOutcome.Unknown, CallOutcome.Canceled),
            RegistryError.None => (AuditOutcome.Ok, CallOutcome.Ok),
            RegistryError.Unauthorized or RegistryError.Denied => (AuditOutcome.Denied, CallOutcome.Refused),
            RegistryError.TimedOut => (AuditOutcome.Unknown, CallOutcome.Unavailable),
            >= RegistryError.Throttled => (AuditOutcome.Failed, CallOutcome.Unavailable),
            _ => (AuditOutcome.Failed, CallOutcome.Refused),
        };

        // Producers register their schemas at each start. Only a new version is a change.
        AuditClass sort = call.HasProposed ? AuditClass.Admin : call.Api.Audit;
        AuditReceipt line = default;
        if (keyspace.Audit.Wants(sort, keyspace.Name, audited))
        {
            line = keyspace.Audit.Write(new(
                AuditTerms.EventOf(name), door, keyspace.Name, user, session.Address, audited)
            {
                Class = sort,
                Reason = error,
                Details = [.. call.Details],
            });
        }

        TimeSpan took = keyspace.RegistryMeters[name].End(outcome, begun);
        bool hasFailed = outcome == CallOutcome.Unavailable;
        var request = new SlowRequest(door, name, [], took, error ?? "ok", session.Address, user, call.Times);
        SlowRequests slow = keyspace.SlowRequests;
        if ((hasFailed || took >= RequestTimes.SlowThreshold) && slow.TryEnter()) { slow.Recent.Add(request); }
        if (slow.Traces?.Wants(call.Head.Header("traceparent"), call.Times, out ActivityContext parent) == true)
        {
            slow.Traces.Add(new(
                name, request, begun, parent, keyspace.Find() ?? default,
                [.. TraceNames.Common($"{session.Connection.LocalEndPoint}", session.Address, keyspace.Name)])
            {
                Error = hasFailed ? error : null,
            });
        }

        return line;
    }
}
