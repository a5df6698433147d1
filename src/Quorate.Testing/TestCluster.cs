using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Client;
using Quorate.Core;
using Quorate.Doors;
using Quorate.FrontDoors.Host;
using Quorate.Raft;
using Quorate.Settings;

namespace Quorate.Testing;

/// <summary>
/// A cluster within this process, for tests: whole servers with real files, sockets and elections, which can be cut off, killed, paused and started again. Nodes are numbered from 0.
/// </summary>
/// <remarks>Clusters do not know of each other: as many as you like run side by side. All methods may be called from any thread.</remarks>
public sealed class TestCluster : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2); // A machine may be busy with many tests; more is a bug.

    private readonly TestClusterOptions _options;
    private readonly ClusterFolder _folder;
    private readonly ClusterLog _log;
    private readonly NodeLinks _links;
    private readonly NodePlace[] _places;
    private readonly TestNode[] _nodes;
    private readonly List<QuorateClient> _clients = [];
    private readonly Lazy<Task> _end;

    private TestCluster(TestClusterOptions options)
    {
        _options = options;
        _log = new ClusterLog(options.Output);
        _folder = new ClusterFolder(options.InMemory);
        _places = NodePlace.Find(options.Nodes);
        _links = new NodeLinks(_places);
        Endpoints = [.. _places.Select(static place => new Uri($"http://{place.Etcd.Clients}"))];
        _nodes = [.. _places.Select((place, node) => new TestNode(Settings(node), [place.Etcd, .. OthersOf(place).Select(static other => other.Place)], _log.Of(NameOf(node)), links => _links.Control(node, links)))];
        Client = NewClient(Endpoints);
        _end = new Lazy<Task>(EndAsync);
    }

    /// <summary>A client of all nodes.</summary>
    public QuorateClient Client { get; }

    /// <summary>Where clients reach the nodes, in their order. They stay the same when nodes are started again.</summary>
    public ImmutableArray<Uri> Endpoints { get; }

    /// <summary>The same in one text: <c>http://127.1.2.1:12345,http://...</c></summary>
    public string ConnectionString => string.Join(',', Endpoints.Select(static endpoint => endpoint.GetLeftPart(UriPartial.Authority)));

    /// <summary>Where clients of Redis reach the nodes, in their order: <c>127.1.2.1:12345,127.1.2.2:12345,...</c>, as StackExchange.Redis takes it.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Redis"/> is not set.</exception>
    public string RedisServers => _options.Redis ? string.Join(',', _places.Select(static place => place.Redis.Clients)) : throw NotServed(nameof(TestClusterOptions.Redis));

    /// <summary>Where clients of Kafka reach the nodes, in their order: their <c>bootstrap.servers</c>.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Kafka"/> is not set.</exception>
    public string KafkaServers => _options.Kafka ? string.Join(',', _places.Select(static place => place.Kafka.Clients)) : throw NotServed(nameof(TestClusterOptions.Kafka));

    /// <summary>What all nodes have logged, for a test that fails and wants to know why.</summary>
    public string Log => _log.ToString();

    /// <summary>The node that leads now, of those that reach a majority.</summary>
    /// <exception cref="InvalidOperationException">None does, as after a leader's death; see <see cref="WaitForLeaderAsync"/>.</exception>
    public int Leader => FindLeader() ?? throw new InvalidOperationException("no node leads now: await WaitForLeaderAsync()");

    /// <summary>Starts a cluster. It serves when this ends: within a fraction of a second, but for the first one of a process.</summary>
    /// <param name="options">Null: three nodes with real files.</param>
    /// <param name="cancellationToken">Gives it up.</param>
    /// <exception cref="ArgumentException">The options are wrong; the message says all that is.</exception>
    /// <exception cref="TimeoutException">It does not serve after two minutes; the message has the nodes' logs.</exception>
    public static async Task<TestCluster> StartAsync(TestClusterOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new TestClusterOptions();
        string[] problems = [.. options.Problems()];
        if (problems.Length > 0) { throw new ArgumentException(string.Join(" ", problems), nameof(options)); }
        var cluster = new TestCluster(options);
        try
        {
            await cluster.StartAllAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>A client of one node alone. It belongs to the cluster.</summary>
    public QuorateClient ClientOf(int node) => NewClient([Endpoints[Checked(node)]]);

    /// <summary>The node that leads, once one does that reaches a majority.</summary>
    /// <exception cref="TimeoutException">None does after two minutes; the message has the nodes' logs.</exception>
    public async Task<int> WaitForLeaderAsync(CancellationToken cancellationToken = default)
    {
        int? leader = null;
        await UntilAsync(() => (leader = FindLeader()) is not null, "a leader", cancellationToken).ConfigureAwait(false);
        return leader!.Value;
    }

    /// <summary>Cuts a node off: neither the other nodes nor clients reach it. It goes on running. <see cref="Heal"/> ends it.</summary>
    public void Isolate(int node)
    {
        Checked(node);
        for (int other = 0; other < _nodes.Length; other++)
        {
            if (other == node) { continue; }
            _links.Cut(node, other);
            _links.Cut(other, node);
        }

        _nodes[node].Hide();
    }

    /// <summary>Holds back what one node says to another, and nothing that the other says. <see cref="Heal"/> ends it. A connection that lacks one way for some seconds ends.</summary>
    public void Cut(int from, int to)
    {
        if (Checked(from) == Checked(to)) { throw new ArgumentException("a node is never cut off from itself", nameof(to)); }
        _links.Cut(from, to);
    }

    /// <summary>The network is whole again.</summary>
    public void Heal()
    {
        _links.Heal();
        foreach (TestNode node in _nodes) { node.Show(); }
    }

    /// <summary>Ends a node as <c>kill -9</c> would. Its data stays.</summary>
    public Task KillAsync(int node) => _nodes[Checked(node)].KillAsync();

    /// <summary>Stops a node as an operator would: it ends what it has begun, and hands leadership over.</summary>
    public Task StopAsync(int node) => _nodes[Checked(node)].StopAsync();

    /// <summary>
    /// Starts a node again, on its data; one that runs is stopped first, and one that is isolated stays so. Ends when clients can connect; it may have to catch up.
    /// </summary>
    public async Task RestartAsync(int node)
    {
        await StopAsync(node).ConfigureAwait(false);
        await _nodes[node].StartAsync().ConfigureAwait(false);
    }

    /// <summary>Stops a node where it is, as <c>kill -STOP</c> would or a long collection of garbage: connections stay, and nothing is answered.</summary>
    public void Pause(int node) => _nodes[Checked(node)].Pause();

    /// <summary>Lets a node go on that was paused.</summary>
    public void Resume(int node) => _nodes[Checked(node)].Resume();

    /// <summary>Turns the wall clock of a node, forward or back. Leases do not care; <see cref="PassTimeAsync"/> ends them.</summary>
    public void JumpWallClock(int node, TimeSpan by) => _nodes[Checked(node)].Clock.Turn(by);

    /// <summary>
    /// Lets time pass for the cluster, and not for this process: leases that are not renewed in that time end, and with them their keys, locks and leaderships. All of it has happened
    /// when this ends. Wall clocks go forward too.
    /// </summary>
    /// <exception cref="TimeoutException">There was no leader for two minutes; the message has the nodes' logs.</exception>
    public async Task PassTimeAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        foreach (TestNode node in _nodes) { node.Clock.Turn(time); }
        foreach (ShardId shard in _nodes.SelectMany(static node => node.Shards).Distinct().ToArray())
        {
            long? now = null;
            await UntilAsync(async () => (now = await FirstAsync(node => node.ClockOfAsync(shard)).ConfigureAwait(false)) is not null, $"a leader of {shard}", cancellationToken).ConfigureAwait(false);
            long until = now!.Value + (long)time.TotalMilliseconds;
            await UntilAsync(
                async () => await FirstAsync(async node => await node.PassTimeAsync(shard, until).ConfigureAwait(false) ? true : (bool?)null).ConfigureAwait(false) is not null,
                "what was due to be done", cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Ends all nodes at once, and deletes their data. To call it again does no harm.</summary>
    public ValueTask DisposeAsync() => new(_end.Value);

    private async Task EndAsync()
    {
        lock (_clients)
        {
            foreach (QuorateClient client in _clients) { client.Dispose(); }
            _clients.Clear();
        }

        _links.Heal(); // Nobody waits for a link.
        await Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask())).ConfigureAwait(false);
        _folder.Dispose();
    }

    private static string NameOf(int node) => $"n{node}";

    private static InvalidOperationException NotServed(string option) => new($"no node serves such clients: TestCluster.StartAsync(new() {{ {option} = true }})");

    // What a node serves beside etcd's clients.
    private IEnumerable<(string Keyspace, UrlScheme Scheme, DoorPlace Place)> OthersOf(NodePlace place)
    {
        if (_options.Redis) { yield return Served("redis", place.Redis); }
        if (_options.Kafka) { yield return Served("kafka", place.Kafka); }

        static (string, UrlScheme, DoorPlace) Served(string name, DoorPlace door) =>
            (name, DoorTable.Kinds.All.Single(kind => kind.Name == name).Schemes[0], door);
    }

    private ServerSettings Settings(int node)
    {
        const string Token = "quorate-test";
        int election = (int)_options.ElectionTimeout.TotalMilliseconds;
        NodePlace place = _places[node];
        ServerUrl peers = NodePlace.Url(place.Peers);
        return new ServerSettings
        {
            Name = NameOf(node),
            DataDir = _folder[NameOf(node)],
            ListenClientUrls = [NodePlace.Url(place.Etcd.Door)],
            AdvertiseClientUrls = [NodePlace.Url(place.Etcd.Clients)],
            KeyspaceListens = [.. OthersOf(place).Select(static other => new KeyspaceListen(other.Keyspace, NodePlace.Url(other.Place.Door, other.Scheme)) { IsMade = true })],
            KeyspaceAdvertises = [.. OthersOf(place).Select(static other => new KeyspaceListen(other.Keyspace, NodePlace.Url(other.Place.Clients, other.Scheme)))],
            ListenPeerUrls = [peers],
            AdvertisePeerUrls = [peers],
            InitialCluster =
            [
                .. _places.Select(static place => NodePlace.Url(place.Peers)).Select((url, i) => new InitialMember(NameOf(i), url, ClusterIdentity.MemberId([url.Text], Token))),
            ],
            Token = Token,
            HeartbeatMilliseconds = election / 6,
            ElectionMilliseconds = election,

            // Small, since there may be many clusters.
            Wal = new() { SegmentBytes = 1024 * 1024 },
            Engine = new() { MemTableBytes = 4 * 1024 * 1024 },
            BlockCacheBytes = 16 * 1024 * 1024,
            KeyCacheBytes = 4 * 1024 * 1024,
        };
    }

    private QuorateClient NewClient(IEnumerable<Uri> endpoints)
    {
        var options = new QuorateClientOptions { AttemptTimeout = TimeSpan.FromSeconds(1) }; // Elections are short here.
        foreach (Uri endpoint in endpoints) { options.Endpoints.Add(endpoint); }
        _options.Client?.Invoke(options);
        var client = new QuorateClient(options);
        lock (_clients) { _clients.Add(client); }
        return client;
    }

    private async Task StartAllAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_nodes.Select(static node => node.StartAsync())).ConfigureAwait(false);

        // Whoever finds the others first need not wait for a timeout.
        await UntilAsync(() => _nodes[0].Runtime!.Counters().Peers.All(static peer => peer.IsConnected), "nodes that find each other", cancellationToken).ConfigureAwait(false);
        await _nodes[0].Runtime!.CallAsync(static core =>
        {
            core.GoFirst(ShardId.First);
            return true;
        }).ConfigureAwait(false);
        await UntilAsync(() => _nodes.All(static node => node.Ready.IsCompleted), "nodes that serve", cancellationToken).ConfigureAwait(false);
    }

    private int Checked(int node) => node >= 0 && node < _nodes.Length
        ? node
        : throw new ArgumentOutOfRangeException(nameof(node), node, $"there are {_nodes.Length} nodes, numbered from 0");

    // One that was cut off may think for a while that it leads: it does not count.
    private int? FindLeader()
    {
        (int Node, Term Term)? best = null;
        for (int i = 0; i < _nodes.Length; i++)
        {
            int node = i;
            int reached = Enumerable.Range(0, _nodes.Length).Count(other => _nodes[other].IsUp && _links.AreJoined(node, other));
            if (reached <= _nodes.Length / 2 || !_nodes[i].IsUp || _nodes[i].Runtime?.StatusOf(ShardId.First) is not { Role: Role.Leader, Term: var term }) { continue; }
            if (best is null || term > best.Value.Term) { best = (i, term); }
        }

        return best?.Node;
    }

    private async Task<T?> FirstAsync<T>(Func<TestNode, Task<T?>> ask)
        where T : struct
    {
        foreach (TestNode node in _nodes)
        {
            if (await ask(node).ConfigureAwait(false) is { } answer) { return answer; }
        }

        return null;
    }

    private Task UntilAsync(Func<bool> condition, string what, CancellationToken cancellationToken) => UntilAsync(() => Task.FromResult(condition()), what, cancellationToken);

    private async Task UntilAsync(Func<Task<bool>> condition, string what, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await condition().ConfigureAwait(false))
        {
            if (Stopwatch.GetElapsedTime(start) > Patience) { throw new TimeoutException($"waited in vain for {what}.{Environment.NewLine}{Log}"); }
            await Task.Delay(2, cancellationToken).ConfigureAwait(false);
        }
    }
}
