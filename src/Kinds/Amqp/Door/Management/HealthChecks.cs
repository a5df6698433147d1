using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>RabbitMQ's health checks. Each has reached a quorum, because its view is linearizable.</summary>
internal sealed class HealthChecks(QueueKeyspace keyspace, AdminCall call)
{
    /// <summary>Checks that the sender's virtual host exists and accepts writes.</summary>
    public ValueTask TestAlivenessAsync()
    {
        _ = call.VirtualHost();
        return RunAsync(["alarms"]);
    }

    /// <summary>Runs the check with this path below <c>health/checks</c>.</summary>
    public async ValueTask RunAsync(string[] check)
    {
        if (call.Node.NotReadyReason is { } starting) { throw new ManagementException(503, starting); }
        JsonObject? failure = check switch
        {
            ["alarms"] => LocalAlarms() ?? await TryWriteAsync().ConfigureAwait(false),
            ["local-alarms"] => LocalAlarms(),
            ["node-is-quorum-critical"] => QuorumCritical(),
            ["port-listener", var port] => MissingPort(port),
            ["protocol-listener", var names] => MissingProtocols(names.Split(',')),
            ["virtual-hosts" or "is-in-service" or "ready-to-serve-clients" or "below-node-connection-limit"]
                or ["metadata-store", "initialized"] or ["metadata-store", "initialized", "with-data"] => null,
            _ => throw ManagementException.NotServed(),
        };
        call.IsUnhealthy = failure is not null;
        (failure ?? new JsonObject { ["status"] = "ok" }).WriteTo(call.Json);
    }

    private static JsonObject Failure(string reason, string field, JsonNode details) =>
        new() { ["status"] = "failed", ["reason"] = reason, [field] = details };

    private JsonObject Alarm(string reason, string resource) => Failure(
        reason, "alarms",
        new JsonArray(new JsonObject { ["node"] = call.Members[call.Node.Node], ["resource"] = resource }));

    private JsonObject? LocalAlarms() =>
        call.Node.WithAlarms(keyspace.Name, call.Shard) is [var first, ..] ? Alarm(first.Reason, first.Check) : null;

    // The leader refuses this command whenever it refuses a publish for lack of space. It changes nothing.
    private async ValueTask<JsonObject?> TryWriteAsync()
    {
        var batch = new BatchWriter(QueueQueries.DefaultHost, KvCaller.Member);
        batch.AddVirtualHost(QueueQueries.DefaultHost);
        try
        {
            await call.RunAsync(batch).ConfigureAwait(false);
            return null;
        }
        catch (ManagementException e) when (e.Outcome is RequestOutcome.NoSpace or RequestOutcome.OverQuota)
        {
            return Alarm(e.Message, "disk");
        }
    }

    // As in RabbitMQ, a cluster of one member passes.
    private JsonObject? QuorumCritical()
    {
        ShardStatus status = call.Node.StatusOf(call.Shard) ?? throw ManagementException.Of(RequestOutcome.NoShard);
        NodeId[] voters =
            [.. status.Members.Select(static one => one.Node).Except(status.Learners).Except(status.Standbys)];
        int others = voters.Count(one => one != call.Node.Node && call.Node.IsConnectedTo(one));
        return call.Members.Records.Count == 1 || 2 * others > voters.Length ? null
            : Failure("All queues would lose their quorum if this member stopped.", "queues", new JsonArray());
    }

    private JsonObject? MissingPort(string text) =>
        !ushort.TryParse(text, CultureInfo.InvariantCulture, out ushort port)
            ? throw ManagementException.Invalid("The port must be a number.")
            : keyspace.Ports.Any(one => one.Address.Port == port) ? null
            : Failure("No active listener", "missing", port);

    private JsonObject? MissingProtocols(string[] names)
    {
        string[] served =
        [
            .. keyspace.Ports.SelectMany(static port => port.IsTls
                ? (string[])["amqps", "amqp/ssl", "https"]
                : ["amqp", "amqp091", "amqp0-9-1", "http"]).Distinct(),
        ];
        var missing = new JsonArray([.. names.Except(served, StringComparer.OrdinalIgnoreCase)]);
        if (missing.Count == 0) { return null; }
        JsonObject failure = Failure("No active listener", "missing", missing);
        failure["protocols"] = new JsonArray([.. served]);
        return failure;
    }
}
