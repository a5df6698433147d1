using System.Globalization;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Servers with a port for Redis each.</summary>
internal sealed class RedisCluster : IDisposable
{
    private readonly ClusterProcesses _cluster;
    private readonly int[] _ports;
    private readonly int[] _clusterPorts;
    private readonly int[] _sentinelPorts;

    /// <param name="count">How many servers.</param>
    /// <param name="groups">Among which the keys are spread.</param>
    /// <param name="loops">The loops of each server; null for the default.</param>
    public RedisCluster(int count, int groups = 1, int? loops = null)
    {
        string keyspace = groups == 1 ? "redis" : "big";
        int[] ports = ServerProcess.FreePorts(3 * count);
        (_ports, _clusterPorts, _sentinelPorts) = (ports[..count], ports[count..^count], ports[^count..]);
        _cluster = new ClusterProcesses(
            count, "start", Directory.CreateTempSubdirectory("quorate-redis-").FullName, i =>
            [
                .. groups == 1 ? (string[])["--redis-listen", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_ports[i]}")]
                    : ["--keyspace-listen", string.Create(CultureInfo.InvariantCulture, $"{keyspace}=redis://127.0.0.1:{_ports[i]}")],
                "--keyspace-listen", string.Create(CultureInfo.InvariantCulture, $"{keyspace}=redis+cluster://127.0.0.1:{_clusterPorts[i]}"),
                "--keyspace-listen", $"{keyspace}=redis+sentinel://127.0.0.1:{_sentinelPorts[i]}",
            ])
        {
            Loops = loops,
        };
        try
        {
            _cluster.StartAll();
            WaitUntilServed(keyspace, groups);
        }
        catch
        {
            _cluster.Dispose(); // Nobody else can.
            throw;
        }
    }

    public ClusterProcesses Cluster => _cluster;

    public int PortOf(int server) => _ports[server];

    /// <summary>The port for clients of a cluster.</summary>
    public int ClusterPortOf(int server) => _clusterPorts[server];

    public int SentinelPortOf(int server) => _sentinelPorts[server];

    public RedisClient Connect(int server) => new(_ports[server]);

    public void Dispose() => _cluster.Dispose();

    private void WaitUntilServed(string keyspace, int groups) => Eventually.True(
        () =>
        {
            // Refused until each has told what it can do.
            if (groups > 1) { Tool.Quorate("keyspace", "create", keyspace, "--kind", "redis", "--groups", groups.ToString(CultureInfo.InvariantCulture), "--endpoints", _cluster.Endpoints); }
            return Enumerable.Range(0, _ports.Length).All(IsServed);
        },
        $"the keyspace {keyspace}");

    private bool IsServed(int server)
    {
        using RedisClient client = Connect(server);
        return client.Do("GET none") == "nil";
    }
}
