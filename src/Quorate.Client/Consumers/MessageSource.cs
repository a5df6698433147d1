using System.Text.Json.Nodes;

namespace Quorate.Client;

/// <summary>The topic or the queue that <see cref="QuorateClient.ConsumeAsync"/> consumes.</summary>
public sealed class MessageSource
{
    private readonly string? _group;
    private readonly string? _virtualHost;

    private MessageSource(string keyspace, string name, string? group, string? virtualHost)
    {
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        ArgumentException.ThrowIfNullOrEmpty(name);
        (Keyspace, Name, _group, _virtualHost) = (keyspace, name, group, virtualHost);
        UnicodeText.Check(ToJson());
    }

    /// <summary>The keyspace's name.</summary>
    public string Keyspace { get; }

    /// <summary>The name of the topic or of the queue.</summary>
    public string Name { get; }

    internal bool IsTopic => _group is not null;

    /// <summary>Names a topic. A new consumer group starts at the oldest record.</summary>
    /// <param name="keyspace">The Kafka keyspace.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The consumer group, whose consumers share the partitions.</param>
    public static MessageSource Topic(string keyspace, string topic, string group)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        return new(keyspace, topic, group, virtualHost: null);
    }

    /// <summary>Names an AMQP or SQS queue.</summary>
    /// <param name="keyspace">The queue keyspace.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="virtualHost">The virtual host. Default: <c>/</c>.</param>
    public static MessageSource Queue(string keyspace, string queue, string? virtualHost = null) =>
        new(keyspace, queue, group: null, virtualHost);

    /// <summary>Returns a description for logs.</summary>
    public override string ToString() => $"{(IsTopic ? "topic" : "queue")} '{Name}' in the keyspace '{Keyspace}'";

    internal JsonObject ToJson()
    {
        var json = new JsonObject { ["keyspace"] = Keyspace, [IsTopic ? "topic" : "queue"] = Name };
        if (_group is not null) { json["group"] = _group; }
        if (_virtualHost is not null) { json["vhost"] = _virtualHost; }
        return json;
    }

    internal TransactionPart PartIn(QuorateTransaction transaction) =>
        IsTopic ? transaction.Kafka(Keyspace) : transaction.Queues(Keyspace);
}
