using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>Real nodes with their doors, and clients that never ask twice, while a keyspace leaves each of the nodes and comes back.</summary>
public sealed class MovingKeyspaceTests : IDisposable
{
    private const string Keyspace = "k";
    private static readonly TimeSpan Patience = Eventually.Deadline;

    private readonly Nodes _nodes = new(3);
    private readonly List<DoorHost> _doors = [];
    private readonly List<RpcClient> _clients = [];
    private readonly long[] _written = new long[3]; // By each client.
    private readonly CancellationTokenSource _over = new();

    public void Dispose()
    {
        _over.Cancel();
        foreach (RpcClient client in _clients) { client.Dispose(); }
        foreach (DoorHost door in _doors) { door.DisposeAsync().AsTask().Wait(Patience); }
        _nodes.Dispose();
        _over.Dispose();
    }

    // Goal: clients notice latency and nothing else. Each write comes to pass once and is answered, reads see it, watches miss and repeat nothing, leases live, and who waits for a
    // lock keeps his place.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Clients_notice_nothing_but_time()
    {
        ShardId shard = await Start();
        long lease = await LeaseAsync();
        LockResponse held = await LockAsync(_clients[0]);
        List<Task<LockResponse>> waiting = [.. _clients.Select(LockAsync)];
        var told = new ConcurrentDictionary<(int Client, string Key), long>();
        Task<long>[] writing = [.. _clients.Select(WriteAsync)];
        Task[] working = [.. writing, .. _clients.Select((_, i) => WatchAsync(i, told)), .. _clients.Select(client => RenewAsync(client, lease))];
        for (int round = 0; round < 12 || _written.Any(static count => count <= 10); round++)
        {
            NodeRuntime node = _nodes[1 + (round % 3)];
            Place(node, shard, ReplicaRole.None);
            Place(node, shard, ReplicaRole.Voter);
            AssertNoFailure(working);
        }

        await _over.CancelAsync();
        long[] written = await Task.WhenAll(writing).WaitAsync(Patience);
        Assert.All(written, static count => Assert.True(count > 10, $"only {count} writes: the test proves too little"));
        for (int i = 0; i < written.Length; i++)
        {
            Assert.Equal(written[i], (await _clients[i].CallAsync(Rpcs.Range, EtcdDoor.NewRange($"w/{i}"), Patience)).Kvs.Single().Version);
        }

        Eventually.True(
            () => working.Any(static task => task.IsFaulted) || Enumerable.Range(0, 9).All(i => told.GetValueOrDefault((i / 3, $"w/{i % 3}")) == written[i % 3]), "all watches to be told all");
        Assert.DoesNotContain(waiting, static task => task.IsCompleted);
        ByteString key = held.Key;
        while (waiting.Count > 0)
        {
            await _clients[0].CallAsync(Rpcs.Unlock, new UnlockRequest { Key = key }, Patience);
            Task<LockResponse> next = await Task.WhenAny(waiting).WaitAsync(Patience);
            waiting.Remove(next);
            key = (await next).Key;
        }

        AssertNoFailure(working);
    }

    private static void AssertNoFailure(Task[] tasks)
    {
        string failures = string.Join('\n', tasks.Select(static task => task.Exception).OfType<Exception>());
        Assert.True(failures.Length == 0, failures);
    }

    private async Task<long> LeaseAsync() => (await _clients[0].CallAsync(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 600 }, Patience)).ID;

    private async Task<LockResponse> LockAsync(RpcClient client) =>
        await client.CallAsync(Rpcs.Lock, new LockRequest { Name = ByteString.CopyFromUtf8("l"), Lease = await LeaseAsync() }, Patience);

    private async Task<ShardId> Start()
    {
        for (int i = 1; i <= 3; i++)
        {
            NodeRuntime node = _nodes.Start(i, static options => options with
            {
                Node = options.Node with
                {
                    // A thread that stands still for a while costs no leader: what is on its way to one that goes is not known to have come to pass, and clients do notice that.
                    Raft = options.Node.Raft with { ElectionTicks = 1000 },
                    RequestTicks = 5000,
                    CampaignsOnCreation = true,
                    Machines = static (shard, id) => TestKinds.Catalog.Create(id, shard),
                    ClusterMachine = Catalog.Cluster.Id,
                    Bootstrap = [.. options.Node.Bootstrap.Select(static shard => shard with { Machine = Catalog.KeyValue.Id })],
                },
            });
            node.SetLevel(FeatureLevel.Newest);
            _doors.Add(await RpcServer.StartAsync(
                new RpcServerOptions
                {
                    Kinds = TestKinds.Doors,
                    Node = node,
                    Shard = ShardId.First,
                    Ports = [new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)), new DoorPort("http", new IPEndPoint(IPAddress.Loopback, 0)) { Keyspace = Keyspace }],
                    Members = static _ => null,
                },
                EtcdApi.With(AdminService.Describe()),
                new LogLines()));
            _clients.Add(new RpcClient([new Uri($"http://{_doors[^1].Addresses[1]}")], Patience, RetryRules.Never));
        }

        Eventually.True(() => _nodes.Running.All(static node => node.ClusterShard == ShardId.Cluster && node.CanServe(ShardId.Cluster)), "the cluster's own group");
        using var manager = new RpcClient([new Uri($"http://{_doors[0].Addresses[0]}")], Patience);
        await manager.CallAsync(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = Keyspace }, Patience);
        Eventually.True(() => _nodes.Running.All(static node => node.Keyspaces.Find(Keyspace) is { } keyspace && node.CanServe(keyspace.Shard)), "the keyspace");
        return _nodes[1].Keyspaces.Find(Keyspace)!.Shard;
    }

    private static void Place(NodeRuntime node, ShardId shard, ReplicaRole part) => Eventually.True(
        () =>
        {
            bool isThere = node.CanServe(shard) == (part != ReplicaRole.None);
            if (!isThere)
            {
                node.CallAsync(core =>
                {
                    core.Place(new PlacementChange.Place(shard, node.Node, part));
                    return true;
                }).Wait(Patience);
                RealTime.Pass(50);
            }

            return isThere;
        },
        $"the replica of {node.Node} to be {part}");

    // Each write says how many there were before: one that came to pass twice, or was not answered, makes the next one fail.
    private async Task<long> WriteAsync(RpcClient client, int number)
    {
        var key = ByteString.CopyFromUtf8($"w/{number}");
        long count = 0;
        for (; !_over.IsCancellationRequested; count++)
        {
            var txn = new TxnRequest { Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Version, Version = count } } };
            txn.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8($"{count}") } });
            Assert.True((await client.CallAsync(Rpcs.Txn, txn, Patience)).Succeeded, $"write {count} of {number} finds another state");
            Volatile.Write(ref _written[number], count + 1);
            RpcClient other = _clients[(int)((number + count) % _clients.Count)];
            Assert.Equal(count + 1, (await other.CallAsync(Rpcs.Range, new RangeRequest { Key = key }, Patience)).Kvs.Single().Version);
        }

        return count;
    }

    private async Task WatchAsync(int number, ConcurrentDictionary<(int Client, string Key), long> told)
    {
        RpcStream<WatchRequest, WatchResponse> stream = _clients[number].OpenStream(Rpcs.Watch, endpoint: 0);
        await stream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("w/"), RangeEnd = ByteString.CopyFromUtf8("w0"), StartRevision = 1 } });
        Assert.True((await stream.ReadAsync())!.Created);
        while (await stream.ReadAsync() is { } response)
        {
            Assert.False(response.Created || response.Canceled, $"{response}");
            foreach (Event change in response.Events)
            {
                (int, string) place = (number, change.Kv.Key.ToStringUtf8());
                Assert.Equal(told.GetValueOrDefault(place) + 1, change.Kv.Version);
                told[place] = change.Kv.Version;
            }
        }
    }

    private async Task RenewAsync(RpcClient client, long lease)
    {
        RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream = client.OpenStream(Rpcs.LeaseKeepAlive, endpoint: 0);
        while (!_over.IsCancellationRequested)
        {
            await stream.WriteAsync(new LeaseKeepAliveRequest { ID = lease });
            Assert.Equal(600, (await stream.ReadAsync())!.TTL);
            await RealTime.PassAsync(20);
        }
    }
}
