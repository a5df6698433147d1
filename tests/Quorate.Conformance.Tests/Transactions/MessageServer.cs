namespace Quorate.Conformance.Tests.Transactions;

/// <summary>One member with a keyspace of each kind that takes part in transactions.</summary>
public sealed class MessageServer : IDisposable
{
    private readonly int[] _ports = ServerProcess.FreePorts(4);

    public MessageServer() => Cluster = TransactionHttp.Start(
        1, "--kafka-listen", $"127.0.0.1:{KafkaPort}", "--amqp-listen", $"127.0.0.1:{QueuePort}",
        "--dynamodb-listen", $"127.0.0.1:{DynamoDbPort}", "--redis-listen", $"127.0.0.1:{_ports[3]}",
        "--host-whitelist", "127.0.0.1", "--cors", "http://shop.example", "--bcrypt-cost", "4");

    internal ClusterProcesses Cluster { get; }

    internal Uri Endpoint => Cluster.Servers[0].Endpoint;

    internal int KafkaPort => _ports[0];

    internal int QueuePort => _ports[1];

    internal int DynamoDbPort => _ports[2];

    public void Dispose() => Cluster.Dispose();

    /// <summary>Creates queues and exchanges, given as the fields of RabbitMQ's definitions.</summary>
    internal static void Import(ClusterProcesses cluster, string keyspace, string definitions) => Tool.Run(
        ServerProcess.Binary,
        ["queue", "import", "-", "--vhost", "/", "--keyspace", keyspace, "--endpoints", cluster.Endpoints],
        $"{{{definitions.Replace('\'', '"')}}}").Succeeded();

    internal static string Queue(string name, string arguments = "") =>
        $"{{'name':'{name}','durable':true,'auto_delete':false,'arguments':{{{arguments}}}}}";
}
