using System.Globalization;

namespace Quorate.Conformance.Tests;

/// <summary>The ports at which one member serves keyspaces of several kinds.</summary>
internal sealed class KindPorts
{
    private readonly (string Name, string Kind)[] _keyspaces;
    private readonly int[] _ports;

    /// <summary>Ports for a Redis, a sharded Redis and a Kafka keyspace, and for further ones.</summary>
    public KindPorts(params (string Name, string Kind)[] further)
        : this("kinds", [("redis", "redis"), ("sharded", "redis"), ("kafka", "kafka"), .. further])
    {
    }

    private KindPorts(string part, (string Name, string Kind)[] keyspaces)
    {
        (Part, _keyspaces, _ports) = (part, keyspaces, ServerProcess.FreePorts(keyspaces.Length));
    }

    /// <summary>The part of a release's stored data that has these keyspaces.</summary>
    public string Part { get; }

    /// <summary>The names of the keyspaces. Servers create those that are named after their kind.</summary>
    public IEnumerable<string> Keyspaces => _keyspaces.Select(static keyspace => keyspace.Name);

    /// <summary>The flags that make a server listen at these ports.</summary>
    public string[] Flags =>
    [
        .. _keyspaces.Select(keyspace => keyspace.Name == keyspace.Kind
            ? $"--{keyspace.Kind}-listen={Address(keyspace.Name)}"
            : $"--keyspace-listen={keyspace.Name}={keyspace.Kind}://{Address(keyspace.Name)}"),
    ];

    public int this[string keyspace] => Keyspaces.Zip(_ports).Single(pair => pair.First == keyspace).Second;

    /// <summary>Ports for the kinds and shapes in the stored data of the third release and later ones.</summary>
    public static KindPorts OfShapes() => new(
        "shapes",
        [
            ("redis", "redis"), ("cache", "redis"), ("single", "redis"), ("topics", "kafka"), ("s3", "s3"),
            ("coded", "s3"), ("dynamodb", "dynamodb"), ("tables", "dynamodb"), ("sites", "dynamodb"),
            ("regions", "dynamodb"),
        ]);

    /// <summary>Ports for the encrypted data of the fourth release and later ones.</summary>
    public static KindPorts OfEncrypted() => new("encrypted", [("redis", "redis"), ("amqp", "amqp"), ("s3", "s3")]);

    /// <summary>Ports for the value files, converted keyspaces, SNS topics and schemas since release 5.</summary>
    public static KindPorts OfValues() => new(
        "values",
        [.. ((string[])["redis", "kafka", "dynamodb", "s3", "aws", "schema-registry"]).Select(name => (name, name))]);

    public string Address(string keyspace) =>
        string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{this[keyspace]}");
}
