using System.Globalization;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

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
    /// <param name="replicas">The replication factor of a sharded keyspace.</param>
    /// <param name="prepare">Runs before the servers start.</param>
    public RedisCluster(
        int count, int groups = 1, int? loops = null, string replicas = "all", Action<ClusterProcesses>? prepare = null)
    {
        string keyspace = Keyspace = groups == 1 ? "redis" : "big";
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
            prepare?.Invoke(_cluster);
            _cluster.StartAll();
            WaitUntilServed(groups, replicas);
        }
        catch
        {
            _cluster.Dispose(); // Nobody else can.
            throw;
        }
    }

    public ClusterProcesses Cluster => _cluster;

    public string Keyspace { get; }

    public int PortOf(int server) => _ports[server];

    /// <summary>The port for clients of a cluster.</summary>
    public int ClusterPortOf(int server) => _clusterPorts[server];

    public int SentinelPortOf(int server) => _sentinelPorts[server];

    public RedisClient Connect(int server) => new(_ports[server]);

    /// <summary>Splits the shard that has a slot, so that a new shard starts there.</summary>
    public void SplitAt(int slot)
    {
        // The cluster refuses a split while another one runs, and never splits twice at one slot.
        string error = "";
        Eventually.True(
            () =>
            {
                GroupInfo shard = Shards().Last(one => one.FirstSlot <= slot);
                if (shard.FirstSlot == slot) { return !shard.IsBegun; }
                error = Tool.Quorate("shard", "split", $"{shard.Shard}", "--at", $"{slot}", "-e", _cluster.Endpoints)
                    .Error;
                return false;
            },
            $"a split at slot {slot}",
            () => error);
    }

    /// <summary>Returns the shards of a sharded keyspace, in the order of their slots.</summary>
    public GroupInfo[] Shards()
    {
        using var client = new RpcClient([.. _cluster.Servers.Select(static server => server.Endpoint)]);
        KeyspaceListResponse list =
            client.CallAsync(Rpcs.KeyspaceList, new(), Eventually.Deadline).GetAwaiter().GetResult();
        return [.. list.Keyspaces.Single(one => one.Name == Keyspace).Parts.OrderBy(static part => part.FirstSlot)];
    }

    public void Dispose() => _cluster.Dispose();

    private void WaitUntilServed(int groups, string replicas) => Eventually.True(
        () =>
        {
            // Refused until each has told what it can do.
            if (groups > 1)
            {
                Tool.Quorate(
                    "keyspace", "create", Keyspace, "--kind", "redis", "--shards", $"{groups}", "--replicas", replicas,
                    "--endpoints", _cluster.Endpoints);
            }

            return Enumerable.Range(0, _ports.Length).All(IsServed);
        },
        $"the keyspace {Keyspace}");

    private bool IsServed(int server)
    {
        using RedisClient client = Connect(server);
        return client.Do("GET none") == "nil";
    }
}
