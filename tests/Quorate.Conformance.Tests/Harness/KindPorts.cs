using System.Globalization;

namespace Quorate.Conformance.Tests;

/// <summary>The ports at which one member serves a Redis, a sharded Redis and a Kafka keyspace.</summary>
internal sealed class KindPorts
{
    private readonly int[] _ports = ServerProcess.FreePorts(Keyspaces.Count);

    /// <summary>The names of the keyspaces. Servers create all but <c>sharded</c> by themselves.</summary>
    public static IReadOnlyList<string> Keyspaces { get; } = ["redis", "sharded", "kafka"];

    /// <summary>The flags that make a server listen at these ports.</summary>
    public string[] Flags =>
    [
        "--redis-listen", Address("redis"),
        "--keyspace-listen", $"sharded=redis://{Address("sharded")}",
        "--kafka-listen", Address("kafka"),
    ];

    public int this[string keyspace] => Keyspaces.Zip(_ports).Single(pair => pair.First == keyspace).Second;

    public string Address(string keyspace) =>
        string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{this[keyspace]}");
}
