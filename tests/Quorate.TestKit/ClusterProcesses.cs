using System.Collections.Immutable;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.TestKit;

/// <summary>A cluster of real processes on loopback, in a directory that is deleted with it.</summary>
public sealed class ClusterProcesses : IDisposable
{
    // Short, because the server that is asked may be paused.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    public ClusterProcesses(int count, params string[] extraArguments)
        : this(count, "etcd", Directory.CreateTempSubdirectory("quorate-conformance-").FullName, extraArguments)
    {
    }

    /// <summary>A cluster that is not started yet.</summary>
    /// <param name="count">How many servers.</param>
    /// <param name="verb"><c>etcd</c>, or <c>start</c> for settings that etcd does not have.</param>
    /// <param name="dataDirectory">Holds the servers' data directories; deleted at the end.</param>
    /// <param name="extraArguments">Flags for each of them.</param>
    public ClusterProcesses(int count, string verb, string dataDirectory, params string[] extraArguments)
        : this(count, verb, dataDirectory, _ => extraArguments)
    {
    }

    /// <summary>The same, with flags that differ from server to server.</summary>
    public ClusterProcesses(int count, string verb, string dataDirectory, Func<int, IEnumerable<string>> extraArguments)
    {
        DataDirectory = dataDirectory;
        int[] ports = ServerProcess.FreePorts(2 * count);
        string cluster = string.Join(',', Enumerable.Range(0, count).Select(i => $"n{i}=http://127.0.0.1:{ports[count + i]}"));
        Servers =
        [
            .. Enumerable.Range(0, count).Select(i => new ServerProcess(
                $"n{i}", ports[i], ports[count + i],
                [
                    verb, "--name", $"n{i}", "--data-dir", DataDirectoryOf(i),
                    "--listen-client-urls", $"http://127.0.0.1:{ports[i]}", "--advertise-client-urls", $"http://127.0.0.1:{ports[i]}",
                    "--listen-peer-urls", $"http://127.0.0.1:{ports[count + i]}",
                    "--initial-advertise-peer-urls", $"http://127.0.0.1:{ports[count + i]}",
                    "--initial-cluster", cluster, "--initial-cluster-token", "conformance", "--initial-cluster-state", "new",
                    .. extraArguments(i),
                ])),
        ];
    }

    public string DataDirectory { get; }

    public ImmutableArray<ServerProcess> Servers { get; }

    /// <summary>Sets <see cref="ServerProcess.Loops"/> of every server. Null changes nothing.</summary>
    public int? Loops
    {
        init
        {
            foreach (ServerProcess server in Servers) { server.Loops = value ?? server.Loops; }
        }
    }

    /// <summary>All client URLs, as etcdctl's --endpoints takes them.</summary>
    public string Endpoints => string.Join(',', Servers.Select(server => $"127.0.0.1:{server.ClientPort}"));

    public static ClusterProcesses StartReady(int count, params string[] extraArguments)
    {
        var cluster = new ClusterProcesses(count, extraArguments);
        cluster.StartAll();
        return cluster;
    }

    /// <summary>
    /// Starts a cluster that keeps its leaders while the machine stalls, because its election timeout is 10 s. Its
    /// leases last at least 15 s, its planner begins after 10 s, and it recovers slowly from the loss of a member.
    /// </summary>
    public static ClusterProcesses StartSteady(int count, params string[] extraArguments) =>
        StartReady(count, ["--election-timeout", "10000", .. extraArguments]);

    public void StartAll() => ServerProcess.StartAll(Servers);

    public string DataDirectoryOf(int server) => Path.Combine(DataDirectory, $"n{server}");

    /// <summary>The leader of the keyspace <c>default</c>. Other keyspaces have leaders of their own.</summary>
    public Task<ServerProcess> FindLeaderAsync() => FindLeaderAsync(Servers);

    /// <inheritdoc cref="FindLeaderAsync()"/>
    public static Task<ServerProcess> FindLeaderAsync(IReadOnlyCollection<ServerProcess> servers) =>
        FindAsync(servers, "default", static async client =>
        {
            StatusResponse status = await client.CallAsync(Rpcs.Status, new StatusRequest(), CallTimeout);
            return status.Leader == status.Header.MemberId && status.Leader != 0;
        });

    /// <summary>The leader of a keyspace of any kind; of its first shard, if it has several.</summary>
    public Task<ServerProcess> LeaderOfAsync(string keyspace, string? rootPassword = null)
    {
        return FindAsync(Servers, keyspace, LeadsAsync, rootPassword is null ? null : new("root", rootPassword));

        async Task<bool> LeadsAsync(RpcClient client)
        {
            KeyspaceListResponse list = await client.CallAsync(Rpcs.KeyspaceList, new(), CallTimeout);
            return list.Keyspaces.Any(one => one.Name == keyspace && one.Leader == list.Header.MemberId);
        }
    }

    /// <summary>
    /// Waits until every running member has reached the feature level and sees all replicas in place, and every shard
    /// has a leader. The cluster must not require authentication.
    /// </summary>
    public Task SettledAsync() => Eventually.HoldsAsync(async () =>
    {
        var shards = new List<(ulong Id, ulong Leader)>();
        foreach (ServerProcess server in Servers.Where(static server => server.IsRunning))
        {
            using var client = new RpcClient([server.Endpoint]);
            PlacementStatusResponse status = await client.CallAsync(Rpcs.PlacementStatus, new(), CallTimeout);
            Assert.True(
                status is { Lacking.Count: 0, Members.Count: > 0, UnderReplicated: 0, WithoutMajority: 0, Moving: 0 }
                    && status.Next.All(static step => step.Reason == "leader"),
                $"{server.Name} is not settled: {status}");
            foreach (KeyspaceInfo keyspace in (await client.CallAsync(Rpcs.KeyspaceList, new(), CallTimeout)).Keyspaces)
            {
                GroupInfo[] parts = [.. keyspace.Parts, .. keyspace.Volumes, .. keyspace.Sites];
                shards.AddRange(parts.Select(static part => (part.Shard, part.Leader)));
                shards.Add((keyspace.Shard, keyspace.Leader));
            }
        }

        // A member without a replica learns of its leader only seconds later.
        Assert.All(
            shards.GroupBy(static shard => shard.Id), static views => Assert.Contains(views, view => view.Leader != 0));
    });

    public void Dispose()
    {
        foreach (ServerProcess server in Servers) { server.Dispose(); }
        Directory.Delete(DataDirectory, recursive: true);
    }

    private static async Task<ServerProcess> FindAsync(
        IReadOnlyCollection<ServerProcess> servers, string keyspace, Func<RpcClient, Task<bool>> isLeader,
        UserLogin? user = null)
    {
        ServerProcess? leader = null;
        await Eventually.TrueAsync(async () => (leader = await AskAllAsync()) is not null, $"a leader of {keyspace}");
        return leader!;

        async Task<ServerProcess?> AskAllAsync()
        {
            foreach (ServerProcess server in servers.Where(static server => server.IsRunning))
            {
                using var client = new RpcClient([server.Endpoint], user: user);
                try
                {
                    if (await isLeader(client)) { return server; }
                }
                catch (RpcFailure)
                {
                    // It is starting, or going down; the next one may know.
                }
            }

            return null;
        }
    }
}
