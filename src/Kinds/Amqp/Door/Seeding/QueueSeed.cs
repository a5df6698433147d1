using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Management;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;
using Quorate.Doors.Seeding;

namespace Quorate.Amqp.Door.Seeding;

/// <summary>What the sections of a seed file share that declare the topology of one keyspace.</summary>
internal sealed class QueueSeed(KeyspaceSeed keyspace)
{
    private readonly Rehearsal _rehearsal = new();

    public KeyspaceSeed Keyspace => keyspace;

    public static JsonElement Element(JsonNode json) => JsonElement.Parse(json.ToJsonString());

    /// <summary>Runs a check of the door, and gives its refusal a line.</summary>
    public static T Checked<T>(SeedNode at, Func<T> check)
    {
        try { return check(); }
        catch (Exception e) when (e is AwsException or ManagementException) { throw at.Error(e.Message); }
    }

    /// <summary>Adds a step, and checks its operation on a machine that has all earlier ones.</summary>
    public SeedStep Add(SeedStep step, Action<BatchWriter> operation)
    {
        keyspace.Add(step);
        string host = step.Scope.Length > 0 ? step.Scope : QueueQueries.DefaultHost;
        return _rehearsal.Try(host, operation) is { } problem ? throw step.At.Error($"{step}: {problem}") : step;
    }
}
