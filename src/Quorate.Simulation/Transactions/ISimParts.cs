using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Kinds;

namespace Quorate.Simulation;

/// <summary>Sends one operation through a kind's own door, outside any transaction.</summary>
/// <param name="operation">The operation.</param>
/// <param name="timeoutMicros">How long the client waits.</param>
/// <param name="done">Takes the answer, as if the operation were a transaction.</param>
internal delegate void SimCommandSender(JsonArray operation, long timeoutMicros, Action<SimCommit> done);

/// <summary>A state of all shards: that of a cluster whose replicas agree, or that of a backup.</summary>
internal interface ISimState
{
    /// <summary>Reads the shard that has a slot.</summary>
    T Read<T>(string keyspace, int slot, Func<IReadView, T> read);
}

/// <summary>A workload that knows what its transactions must have left in a state.</summary>
internal interface ISimLedger
{
    /// <summary>Demands that a state has no half transaction, and all that were acknowledged before a time.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="state">The state.</param>
    /// <param name="where">Names the state in a failure.</param>
    /// <param name="since">The time, in simulated microseconds.</param>
    void CheckState(SimCluster cluster, ISimState state, string where, long since);
}

/// <summary>How the workloads of transactions use a kind of keyspace.</summary>
internal interface ISimParts
{
    /// <summary>The production description of the kind's door, which has its planner.</summary>
    DoorKind Door { get; }
}

/// <summary>A kind that can be sharded, and has numbers and lists that change without a condition.</summary>
internal interface ISimValues : ISimParts
{
    /// <summary>The operation that adds to a number.</summary>
    JsonArray Add(string key, long amount);

    /// <summary>The operation that reads a number.</summary>
    JsonArray ReadNumber(string key);

    /// <summary>One operation that does the same as several additions, or several reads, and returns the sum.</summary>
    JsonArray Join(IReadOnlyList<JsonArray> operations);

    /// <summary>The operation that appends to a list.</summary>
    JsonArray Append(string key, long value);

    /// <summary>The operation that reads a list.</summary>
    JsonArray ReadList(string key);

    /// <summary>Runs a read on a state.</summary>
    string? ValueIn(ISimState state, string keyspace, JsonArray read);

    /// <summary>Creates a client of the keyspace's door.</summary>
    SimCommandSender Connect(SimCluster cluster, string keyspace, Prng random);
}

/// <summary>A kind whose keyspaces have logs of events.</summary>
internal interface ISimEvents : ISimParts
{
    /// <summary>The name of the logs in an ARN.</summary>
    string Name { get; }

    /// <summary>The command that creates the logs. It may be repeated.</summary>
    ReadOnlyMemory<byte> SetUp { get; }

    /// <summary>A command that appends to every log of its shard, outside any transaction.</summary>
    ReadOnlyMemory<byte> Noise { get; }

    /// <summary>The command that creates the logs in the other shards, given the first shard.</summary>
    ReadOnlyMemory<byte> SetUpOthers(IReadView first);

    /// <summary>The operation that appends an event to the log of a key.</summary>
    JsonArray Publish(string key, string text);

    /// <summary>Reads the events of each log of a state, without the noise.</summary>
    IEnumerable<string[]> EventsIn(ISimState state, string keyspace);
}
