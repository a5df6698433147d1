using System.Globalization;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Faults;
using Quorate.Conformance.Tests.Redis;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>Three racks with a member each, to which a larger one is added in each; and what an operator sees of them.</summary>
internal sealed class Racks : IDisposable
{
    /// <summary>The Redis keyspace that all have ports for.</summary>
    public const string Keyspace = "big";

    private const int Count = 3;

    private readonly ClusterProcesses _first;
    private readonly List<ServerProcess> _servers;
    private readonly int[] _plainPorts = ServerProcess.FreePorts(2 * Count);
    private readonly int[] _clusterPorts = ServerProcess.FreePorts(2 * Count);
    private readonly HttpClient _http = new();

    /// <summary>Not started yet.</summary>
    public Racks()
    {
        _first = new ClusterProcesses(Count, "start", Directory.CreateTempSubdirectory("quorate-racks-").FullName, Flags);
        _servers = [.. _first.Servers];
        Planner = _servers[0];
    }

    public IReadOnlyList<ServerProcess> Servers => _servers;

    public IEnumerable<ServerProcess> Running => _servers.Where(static server => server.IsRunning);

    /// <summary>Who led the cluster's own group at the last look. It misses a member at once, the others after a while: so it is asked.</summary>
    public ServerProcess Planner { get; private set; }

    /// <summary>The last answer: its own if it holds <c>default</c>, else that of a member that does.</summary>
    public PlacementStatusResponse Status { get; private set; } = new();

    public ServerProcess this[ulong id] => _servers.Single(server => Of(server).Id == id);

    /// <summary>A member's line of <see cref="Status"/>.</summary>
    public MemberPlacement Of(ServerProcess server) => Assert.Single(Status.Members, member => member.Name == server.Name);

    /// <summary>The other member in its rack.</summary>
    public ServerProcess NeighbourOf(ServerProcess server) => _servers[(_servers.IndexOf(server) + Count) % (2 * Count)];

    public RedisClient Connect(ServerProcess server) => new(_plainPorts[_servers.IndexOf(server)]);

    /// <summary>Its port for clients of a Redis cluster.</summary>
    public int ClusterPortOf(ServerProcess server) => _clusterPorts[_servers.IndexOf(server)];

    /// <summary>Adds the second member of each rack, and waits until they vote.</summary>
    public void Grow()
    {
        for (int i = Count; i < 2 * Count; i++)
        {
            int[] ports = ServerProcess.FreePorts(2);
            var server = new ServerProcess(
                $"n{i}", ports[0], ports[1],
                [
                    "start", "--name", $"n{i}", "--data-dir", _first.DataDirectoryOf(i), "--join", _servers[0].Endpoint.OriginalString,
                    "--listen-client-urls", $"http://127.0.0.1:{ports[0]}", "--listen-peer-urls", $"http://127.0.0.1:{ports[1]}", .. Flags(i),
                ]);
            _servers.Add(server);
            server.Start();
            server.WaitForLog("event=promoted");
        }
    }

    /// <summary>Runs a command line of ours.</summary>
    public Tool.Result Run(string line) => Tool.Quorate([.. line.Split(' '), "--endpoints", Planner.Endpoint.Authority]);

    /// <summary>Runs one that may be repeated until it succeeds, as an operator would, and gives its output.</summary>
    public async Task<string> DoAsync(string line)
    {
        string output = "";
        await Eventually.HoldsAsync(() => output = Run(line).Succeeded());
        return output;
    }

    /// <summary>Looks at <see cref="Status"/> again and again, until assertions hold.</summary>
    public Task UntilAsync(Func<Task> assertions) => Eventually.HoldsAsync(async () =>
    {
        if (!Planner.IsRunning) { Planner = Running.First(); }
        using var client = new RpcClient([Planner.Endpoint]);
        Status = await client.CallAsync(Rpcs.PlacementStatus, new PlacementStatusRequest(), Liveness.Bound);
        string leader = Assert.Single(Status.Members, member => member.Id == Status.Leader).Name;
        Planner = Assert.Single(Running, server => server.Name == leader);
        await assertions();
    });

    /// <inheritdoc cref="UntilAsync(Func{Task})"/>
    public Task UntilAsync(Action assertions) => UntilAsync(() =>
    {
        assertions();
        return Task.CompletedTask;
    });

    /// <summary>Fails unless nothing is missing, and no copy moves or is about to.</summary>
    public void DemandRest() =>
        Assert.True(Status is { UnderReplicated: 0, WithoutMajority: 0, Moving: 0 } && Status.Next.All(static step => step.Reason == "leader"), $"no rest: {Status}");

    /// <summary>Who holds and leads a keyspace, and each of its groups.</summary>
    public async Task<KeyspaceInfo> KeyspaceAsync(string name)
    {
        using var client = new RpcClient([Planner.Endpoint]);
        return Assert.Single((await client.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest { Name = name }, Liveness.Bound)).Keyspaces);
    }

    /// <summary>A member's value of a metric, added up over its labels.</summary>
    public async Task<long> MetricAsync(ServerProcess server, string name)
    {
        string[] samples = [.. (await _http.GetStringAsync(new Uri(server.Endpoint, "/metrics"))).Split('\n').Where(line => line.Split(' ', '{')[0] == name)];
        Assert.NotEmpty(samples);
        return samples.Sum(static line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    public void Dispose()
    {
        _http.Dispose();
        foreach (ServerProcess server in _servers.Skip(Count)) { server.Dispose(); }
        _first.Dispose();
    }

    private IEnumerable<string> Flags(int member) =>
    [
        "--zone", $"west/rack{member % Count}", "--member-weight", member < Count ? "1" : "2", "--replace-after", "5s", "--move-bytes-per-second", "1048576",
        "--keyspace-listen", $"{Keyspace}=redis://127.0.0.1:{_plainPorts[member]}", "--keyspace-listen", $"{Keyspace}=redis+cluster://127.0.0.1:{_clusterPorts[member]}",
    ];
}
