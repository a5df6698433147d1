using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Client;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Raft;
using Quorate.Settings;

namespace Quorate.Testing;

/// <summary>
/// An in-process cluster for tests. Its nodes are complete servers with real files, sockets and elections. A test can
/// isolate, kill, pause and restart them. Nodes are numbered from 0.
/// </summary>
/// <remarks>Clusters are independent, so any number of them can run in parallel. All methods are thread-safe.</remarks>
public sealed class TestCluster : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2); // A machine may be busy with many tests; more is a bug.

    private readonly TestClusterOptions _options;
    private readonly ClusterFolder _folder;
    private readonly ClusterLog _log;
    private readonly NodeLinks _links;
    private readonly NodePlace[] _places;
    private readonly TestNode[] _nodes;
    private readonly ClusterTime _time;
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
        _nodes = [.. _places.Select((place, node) => new TestNode(Settings(node), [place.Etcd, .. OthersOf(place).Select(static other => other.Place).Distinct()], _log.Of(NameOf(node)), links => _links.Control(node, links))
        {
            SkipsSync = options.InMemory && Platform.MemoryDirectory is null,
        })];
        _time = new ClusterTime(_nodes, FindLeader, ReachesQuorum);
        Client = NewClient(Endpoints);
        _end = new Lazy<Task>(EndAsync);
    }

    /// <summary>A client that connects to all nodes.</summary>
    public QuorateClient Client { get; }

    /// <summary>The client URLs, in node order. They do not change when a node restarts.</summary>
    public ImmutableArray<Uri> Endpoints { get; }

    /// <summary>
    /// The client URLs as one string, for example <c>http://127.1.2.1:12345,http://127.1.2.2:12345</c>.
    /// </summary>
    public string ConnectionString => string.Join(',', Endpoints.Select(static endpoint => endpoint.GetLeftPart(UriPartial.Authority)));

    /// <summary>
    /// The Redis addresses in node order, in the format of StackExchange.Redis:
    /// <c>127.1.2.1:12345,127.1.2.2:12345,...</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Redis"/> is not set.</exception>
    public string RedisServers => _options.Redis ? string.Join(',', _places.Select(static place => place.Redis.Clients)) : throw NotServed(nameof(TestClusterOptions.Redis));

    /// <summary>The Kafka addresses in node order, for <c>bootstrap.servers</c>.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Kafka"/> is not set.</exception>
    public string KafkaServers => _options.Kafka ? string.Join(',', _places.Select(static place => place.Kafka.Clients)) : throw NotServed(nameof(TestClusterOptions.Kafka));

    /// <summary>The S3 endpoints in node order. Use path-style requests and any credentials.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.S3"/> is not set.</exception>
    public IReadOnlyList<Uri> S3Endpoints => _options.S3
        ? [.. _places.Select(static place => new Uri($"http://{place.S3.Clients}"))]
        : throw NotServed(nameof(TestClusterOptions.S3));

    /// <summary>The DynamoDB endpoints in node order. Use any region and any credentials.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.DynamoDb"/> is not set.</exception>
    public IReadOnlyList<Uri> DynamoDbEndpoints => _options.DynamoDb
        ? [.. _places.Select(static place => new Uri($"http://{place.DynamoDb.Clients}"))]
        : throw NotServed(nameof(TestClusterOptions.DynamoDb));

    /// <summary>The <c>amqp://</c> URIs in node order, for RabbitMQ clients. Use any credentials.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Amqp"/> is not set.</exception>
    public IReadOnlyList<Uri> AmqpEndpoints => _options.Amqp
        ? [.. _places.Select(static place => new Uri($"amqp://{place.Amqp.Clients}"))]
        : throw NotServed(nameof(TestClusterOptions.Amqp));

    /// <summary>The SQS endpoints of the same queues, in node order. Use any region and any credentials.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Amqp"/> is not set.</exception>
    public IReadOnlyList<Uri> SqsEndpoints =>
        [.. AmqpEndpoints.Select(static one => new Uri($"http://{one.Authority}"))];

    /// <summary>The endpoints for all AWS services, in node order. Use any region and any credentials.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Aws"/> is not set.</exception>
    public IReadOnlyList<Uri> AwsEndpoints => _options.Aws
        ? [.. _places.Select(static place => new Uri($"http://{place.Aws.Clients}"))]
        : throw NotServed(nameof(TestClusterOptions.Aws));

    /// <summary>The value of <c>schema.registry.url</c>: the URLs of all nodes, separated by commas.</summary>
    /// <exception cref="InvalidOperationException"><see cref="TestClusterOptions.Kafka"/> is not set.</exception>
    public string SchemaRegistryUrls => _options.Kafka
        ? string.Join(',', _places.Select(static place => $"http://{place.Registry.Clients}"))
        : throw NotServed(nameof(TestClusterOptions.Kafka));

    /// <summary>The combined log of all nodes, for diagnosing a failed test.</summary>
    public string Log => _log.ToString();

    /// <summary>The current leader, among the nodes that can reach a quorum.</summary>
    /// <exception cref="InvalidOperationException">
    /// There is no leader, for example just after the leader was killed. See <see cref="WaitForLeaderAsync"/>.
    /// </exception>
    public int Leader =>
        FindLeader() ?? throw new InvalidOperationException("the cluster has no leader; await WaitForLeaderAsync()");

    /// <summary>
    /// Starts a cluster and waits until it serves requests. This takes a fraction of a second, except for the first
    /// cluster in a process.
    /// </summary>
    /// <param name="options">The options, or null for three nodes with files on disk.</param>
    /// <param name="cancellationToken">Cancels the startup.</param>
    /// <exception cref="ArgumentException">The options are invalid. The message lists all problems.</exception>
    /// <exception cref="TimeoutException">
    /// The cluster was not ready after two minutes. The message contains the nodes' logs.
    /// </exception>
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

    /// <summary>Returns a client that connects to one node only. The cluster disposes of it.</summary>
    public QuorateClient ClientOf(int node) => NewClient([Endpoints[Checked(node)]]);

    /// <summary>Waits for a leader that can reach a quorum, and returns its number.</summary>
    /// <exception cref="TimeoutException">
    /// There was no leader after two minutes. The message contains the nodes' logs.
    /// </exception>
    public async Task<int> WaitForLeaderAsync(CancellationToken cancellationToken = default)
    {
        int? leader = null;
        await UntilAsync(() => (leader = FindLeader()) is not null, "a leader", cancellationToken).ConfigureAwait(false);
        return leader!.Value;
    }

    /// <summary>
    /// Partitions a node from the other nodes and from clients until <see cref="Heal"/> is called. The node keeps
    /// running.
    /// </summary>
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

    /// <summary>
    /// Blocks the traffic from one node to another, but not the reverse direction, until <see cref="Heal"/> is called.
    /// A connection that is blocked for several seconds is closed.
    /// </summary>
    public void Cut(int from, int to)
    {
        if (Checked(from) == Checked(to))
        {
            throw new ArgumentException("a node cannot be cut off from itself", nameof(to));
        }

        _links.Cut(from, to);
    }

    /// <summary>Removes all network partitions.</summary>
    public void Heal()
    {
        _links.Heal();
        foreach (TestNode node in _nodes) { node.Show(); }
    }

    /// <summary>Kills a node, as <c>kill -9</c> would. Its data is kept.</summary>
    public Task KillAsync(int node) => _nodes[Checked(node)].KillAsync();

    /// <summary>Stops a node gracefully. It finishes the work in progress and transfers its leadership.</summary>
    public Task StopAsync(int node) => _nodes[Checked(node)].StopAsync();

    /// <summary>
    /// Restarts a node with its data. A running node is stopped first, and an isolated node stays isolated. The task
    /// completes when clients can connect, but the node may still have to catch up.
    /// </summary>
    public async Task RestartAsync(int node)
    {
        await StopAsync(node).ConfigureAwait(false);
        await _nodes[node].StartAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Pauses a node, as <c>kill -STOP</c> or a long garbage collection would. Its connections stay open, but it does
    /// not respond.
    /// </summary>
    public void Pause(int node) => _nodes[Checked(node)].Pause();

    /// <summary>Resumes a paused node.</summary>
    public void Resume(int node) => _nodes[Checked(node)].Resume();

    /// <summary>
    /// Moves the wall clock of a node forward or backward. The cluster's time follows only if most clocks move, and
    /// leases never do; use <see cref="PassTimeAsync"/> to expire them.
    /// </summary>
    public void JumpWallClock(int node, TimeSpan by) => _nodes[Checked(node)].Clock.Turn(by);

    /// <summary>
    /// Advances time for the cluster, but not for the rest of this process. Leases that are not renewed in that time
    /// expire, and with them their keys, locks and leaderships. The task completes after they have expired, together
    /// with Redis keys and with Kafka records beyond their retention. The wall clocks of the nodes also advance, so
    /// DynamoDB items expire within seconds, and S3's retention periods and lifecycle rules see the new date. Each
    /// timer of a node that becomes due fires once.
    /// </summary>
    /// <remarks>
    /// Concurrent calls run in turn. If a call is cancelled or times out after it has begun to move the clocks, the
    /// whole time still passes once the cluster has a quorum.
    /// </remarks>
    /// <exception cref="TimeoutException">
    /// There was no leader for two minutes. The message contains the nodes' logs.
    /// </exception>
    public async Task PassTimeAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task skip = _time.SkipAsync(time, abandoned.Token);
        try
        {
            while (!skip.IsCompleted)
            {
                string step = _time.Awaited;
                await UntilAsync(() => skip.IsCompleted || _time.Awaited != step, step, cancellationToken)
                    .ConfigureAwait(false);
            }

            await skip.ConfigureAwait(false);
        }
        finally
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Deletes all data, and the users, keyspaces and definitions that were added since the start. It then applies the
    /// seed again. Clients stay connected. Faults are not healed, and the time does not go back.
    /// </summary>
    /// <exception cref="InvalidOperationException">The reset is incomplete. The message has the reason.</exception>
    /// <exception cref="TimeoutException">
    /// There was no leader for two minutes. The message contains the nodes' logs.
    /// </exception>
    public async Task ResetAsync(CancellationToken cancellationToken = default)
    {
        TestNode leader = _nodes[await WaitForLeaderAsync(cancellationToken).ConfigureAwait(false)];
        await UntilAsync(() => leader.Ready.IsCompleted, "a ready leader", cancellationToken).ConfigureAwait(false);
        string? problem = await leader.Reset(cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        if (problem is not null) { throw new InvalidOperationException(problem); }
    }

    /// <summary>Stops all nodes immediately and deletes their data. It is safe to call more than once.</summary>
    public ValueTask DisposeAsync() => new(_end.Value);

    internal TestNode NodeAt(int node) => _nodes[Checked(node)];

    private async Task EndAsync()
    {
        lock (_clients)
        {
            foreach (QuorateClient client in _clients) { client.Dispose(); }
            _clients.Clear();
        }

        _time.Close();
        _links.Heal(); // Nobody waits for a link.
        await Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask())).ConfigureAwait(false);
        _folder.Dispose();
    }

    private static string NameOf(int node) => $"n{node}";

    private static InvalidOperationException NotServed(string option) => new(
        $"this protocol is not enabled; use TestCluster.StartAsync(new() {{ {option} = true }})");

    // What a node serves beside etcd's clients.
    private IEnumerable<(string Keyspace, UrlScheme Scheme, DoorPlace Place)> OthersOf(NodePlace place)
    {
        if (_options.Redis) { yield return Served("redis", place.Redis); }
        if (_options.Kafka) { yield return Served("kafka", place.Kafka); }
        if (_options.Kafka) { yield return ("kafka", DoorTable.RegistryScheme, place.Registry); }
        if (_options.S3) { yield return Served("s3", place.S3); }
        if (_options.DynamoDb) { yield return Served("dynamodb", place.DynamoDb); }
        if (_options.Amqp) { yield return Served("amqp", place.Amqp); }
        foreach (DoorKind kind in _options.Aws ? AwsPorts.Kinds : [])
        {
            yield return (kind.Name, AwsDoor.Scheme, place.Aws);
        }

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
            Seed = _options.Seed is { } seed ? Path.GetFullPath(seed) : "",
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
            AllowReset = true,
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
        await UntilAsync(
            () => _nodes.Any(static node => node.HasEnded)
                ? throw new InvalidOperationException($"the cluster did not start.{Environment.NewLine}{Log}")
                : _nodes.All(static node => node.Ready.IsCompleted),
            "the nodes to become ready", cancellationToken).ConfigureAwait(false);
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
            if (!ReachesQuorum(i)) { continue; }
            if (_nodes[i].Runtime?.StatusOf(ShardId.First) is not { Role: Role.Leader, Term: var term }) { continue; }
            if (best is null || term > best.Value.Term) { best = (i, term); }
        }

        return best?.Node;
    }

    private bool ReachesQuorum(int node) => _nodes[node].IsUp
        && _nodes.Where((other, number) => other.IsUp && _links.AreJoined(node, number)).Count() > _nodes.Length / 2;

    private async Task UntilAsync(Func<bool> condition, string what, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) > Patience)
            {
                throw new TimeoutException($"timed out waiting for {what}.{Environment.NewLine}{Log}");
            }

            await Task.Delay(2, cancellationToken).ConfigureAwait(false);
        }
    }
}
