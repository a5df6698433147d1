using Quorate.Client;
using Quorate.Seeding;

namespace Quorate.Testing;

/// <summary>The options of a <see cref="TestCluster"/>. They are read once, when the cluster starts.</summary>
public sealed class TestClusterOptions
{
    /// <summary>The number of nodes: 1, 3 or 5. Default: 3.</summary>
    public int Nodes { get; set; } = 3;

    /// <summary>
    /// Stores the data in memory (<c>/dev/shm</c>), which is faster if the disk is slow. macOS and Windows use a
    /// temporary directory without fsync instead. By default, the nodes write and fsync files on disk.
    /// </summary>
    public bool InMemory { get; set; }

    /// <summary>
    /// Serves the Redis protocol on all nodes, at <see cref="TestCluster.RedisServers"/>. It is off by default, because
    /// it creates an additional keyspace.
    /// </summary>
    public bool Redis { get; set; }

    /// <summary>
    /// Serves the Kafka protocol on all nodes, at <see cref="TestCluster.KafkaServers"/>. It is off by default, because
    /// it creates an additional keyspace.
    /// </summary>
    public bool Kafka { get; set; }

    /// <summary>
    /// Serves the S3 protocol on all nodes, at <see cref="TestCluster.S3Endpoints"/>. It is off by default, because it
    /// creates an additional keyspace.
    /// </summary>
    public bool S3 { get; set; }

    /// <summary>
    /// Serves the DynamoDB API on all nodes, at <see cref="TestCluster.DynamoDbEndpoints"/>. It is off by default,
    /// because it creates an additional keyspace.
    /// </summary>
    public bool DynamoDb { get; set; }

    /// <summary>
    /// Serves message queues on all nodes, at <see cref="TestCluster.AmqpEndpoints"/> and
    /// <see cref="TestCluster.SqsEndpoints"/>. It is off by default, because it creates an additional keyspace.
    /// </summary>
    public bool Amqp { get; set; }

    /// <summary>
    /// Serves S3, SQS, SNS and DynamoDB on one port of each node, at <see cref="TestCluster.AwsEndpoints"/>. It is off
    /// by default, because it creates three additional keyspaces.
    /// </summary>
    public bool Aws { get; set; }

    /// <summary>
    /// Receives each line of the nodes' logs. With xUnit, set <c>Output = output.WriteLine</c> to see them when a test
    /// fails. Default: null; see also <see cref="TestCluster.Log"/>.
    /// </summary>
    public Action<string>? Output { get; set; }

    /// <summary>
    /// How long followers wait for the leader before they start an election. The actual wait is up to twice this value.
    /// Default: 1 s. A shorter timeout speeds up tests that kill the leader, but causes spurious elections on a busy
    /// machine.
    /// </summary>
    public TimeSpan ElectionTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The path of a seed file, which is applied before the cluster has started. Enable the protocols through which the
    /// test uses its contents. Default: null.
    /// </summary>
    public string? Seed { get; set; }

    /// <summary>Configures the clients that the cluster creates.</summary>
    public Action<QuorateClientOptions>? Client { get; set; }

    /// <summary>Validates the options and returns all problems. The result is empty if the options are valid.</summary>
    public IEnumerable<string> Problems()
    {
        foreach (string problem in Seed is null ? [] : SeedFile.ProblemsOf(Seed)) { yield return problem; }
        if (Nodes is not (1 or 3 or 5)) { yield return $"Nodes is {Nodes}; it must be 1, 3 or 5."; }
        if (ElectionTimeout < TimeSpan.FromMilliseconds(50) || ElectionTimeout > TimeSpan.FromSeconds(50))
        {
            yield return $"ElectionTimeout is {ElectionTimeout}; it must be from 50 ms to 50 s.";
        }
    }
}
