using System.Globalization;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Servers with a port for Kafka each, and the clients that real programs use.</summary>
internal sealed class KafkaCluster : IDisposable
{
    private readonly int[] _ports;

    /// <param name="count">How many servers.</param>
    /// <param name="more">Flags for each of them.</param>
    public KafkaCluster(int count, params string[] more)
        : this(count, shards: 1, replicas: count, more)
    {
    }

    /// <param name="count">How many servers.</param>
    /// <param name="shards">How many shards the keyspace has.</param>
    /// <param name="replicas">The replication factor of a sharded keyspace.</param>
    /// <param name="more">Flags for each server.</param>
    public KafkaCluster(int count, int shards, int replicas, params string[] more)
        : this(count, shards, replicas, hasRegistry: false, more)
    {
    }

    /// <summary>The same, with a port for the schema registry on each server.</summary>
    public KafkaCluster(int count, int shards, int replicas, bool hasRegistry, params string[] more)
    {
        (string flag, string prefix) = shards == 1 ? ("--kafka-listen", "") : ("--keyspace-listen", "kafka=kafka://");
        _ports = ServerProcess.FreePorts(count);
        int[] registries = ServerProcess.FreePorts(hasRegistry ? count : 0);
        Registries = [.. registries.Select(static port => $"http://127.0.0.1:{port}")];
        string registryFlag = shards == 1 ? "--schema-registry-listen=" : "--keyspace-listen=kafka=schema-registry://";
        string[] RegistryOf(int server) => hasRegistry ? [$"{registryFlag}127.0.0.1:{registries[server]}"] : [];
        Cluster = new ClusterProcesses(
            count, "start", Directory.CreateTempSubdirectory("quorate-kafka-").FullName,
            i => [flag, $"{prefix}127.0.0.1:{_ports[i]}", .. RegistryOf(i), .. more]);
        try
        {
            string kcat = Tool.Find("kcat");
            Cluster.StartAll();
            if (shards > 1)
            {
                Administer($"keyspace create kafka --kind kafka --shards {shards} --replicas {replicas} --timeout 60");
            }

            foreach (int port in _ports) { WaitUntilAllAreTold(kcat, string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}")); }
        }
        catch
        {
            Cluster.Dispose(); // Nobody else can.
            throw;
        }
    }

    public ClusterProcesses Cluster { get; }

    /// <summary>All of them, as clients take them.</summary>
    public string Brokers => string.Join(',', _ports.Select(static port => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}")));

    /// <summary>The URL of each server's schema registry.</summary>
    public string[] Registries { get; }

    public int PortOf(int server) => _ports[server];

    /// <summary>Runs kcat, which has two minutes.</summary>
    public string Kcat(string? input, params string[] arguments) => Tool.Run(Tool.Find("kcat"), ["-b", Brokers, .. arguments], input).Succeeded();

    /// <summary>Runs a command of the binary against the client ports, and returns its output.</summary>
    public string Administer(string line) =>
        Tool.Quorate([.. line.Split(' '), "--endpoints", Cluster.Endpoints]).Succeeded();

    /// <summary>Returns the server that Metadata names as the leader of each partition; -1 if it names none.</summary>
    public int[] LeadersOf(string topic)
    {
        JsonNode metadata = JsonNode.Parse(Kcat(null, "-L", "-J", "-m", "30", "-t", topic))!;
        Dictionary<int, int> servers = metadata["brokers"]!.AsArray().ToDictionary(
            static broker => (int)broker!["id"]!,
            broker => Array.IndexOf(Brokers.Split(','), (string)broker!["name"]!));
        JsonArray partitions = metadata["topics"]![0]!["partitions"]!.AsArray();
        return [.. partitions.Select(partition => servers.GetValueOrDefault((int)partition!["leader"]!, -1))];
    }

    /// <summary>Sets up users of the keyspace: words of our verbs, a line each.</summary>
    public void AddUsers(params string[] lines)
    {
        foreach (string line in lines) { Tool.Quorate([.. line.Split(' '), "--keyspace", "kafka", "--endpoints", Cluster.Endpoints]).Succeeded(); }
    }

    /// <summary>The server that leads the keyspace; that of the first keyspace may be another.</summary>
    public Task<ServerProcess> FindLeaderAsync() => Cluster.LeaderOfAsync("kafka");

    /// <summary>The Python that has Debian's python3-kafka and python3-confluent-kafka, or a skip with the reason.</summary>
    public static string FindPython()
    {
        string python = Tool.Find("python3");
        if (Tool.Run(python, ["-c", "import kafka, confluent_kafka"]).ExitCode != 0) { Assert.Skip("python3-kafka or python3-confluent-kafka is not installed; .ci/run installs them"); }
        return python;
    }

    /// <summary>The Python with kafka-python 2.3 and librdkafka 2.14, or a skip with the reason.</summary>
    public static string FindNewerPython()
    {
        const string Python = "/usr/local/lib/kafka-clients/python/bin/python";
        if (!File.Exists(Python)) { Assert.Skip("kafka-python 2.3 is not installed; .ci/run installs it"); }
        return Python;
    }

    /// <summary>Where npm's packages are, for NODE_PATH; or a skip with the reason.</summary>
    public static string FindNodePackages()
    {
        const string Home = "/usr/local/lib/kafka-clients/node_modules";
        if (!Directory.Exists(Path.Combine(Home, "kafkajs"))) { Assert.Skip("kafkajs is not installed; .ci/run installs it"); }
        return Home;
    }

    /// <summary>A script of <c>Clients</c> beside this file.</summary>
    public static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Kafka", "Clients", name);

    public void Dispose() => Cluster.Dispose();

    // Every node has told where it listens, and this one has heard it: clients find all of them, whichever they ask.
    private void WaitUntilAllAreTold(string kcat, string broker) => Eventually.True(
        () => Tool.Run(kcat, ["-L", "-b", broker]).Output.Contains($" {_ports.Length} brokers:", StringComparison.Ordinal));
}
