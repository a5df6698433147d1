using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Server.Tests.Doors;

// Goal: the client port serves what every keyspace has, whatever its kind, and says where the rest is.
public class OtherKindTests
{
    private const string Words = "etcdserver: cache is a tiny keyspace: use its Tiny port (--tiny-listen, --keyspace-listen cache=tiny://...)";

    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    [Fact]
    public async Task Keys_watches_and_leases_have_another_door()
    {
        await using EtcdDoor door = await OpenAsync(new FakeNode(TinyMachine.Kind));
        Assert.Equal("FailedPrecondition: " + Words, await door.ErrorOf(Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("a") }));
        Assert.Equal("FailedPrecondition: " + Words, await door.ErrorOf(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8("a") }));
        Assert.Contains(Words, await door.Post("/v3/kv/range", """{"key":"YQ=="}"""), StringComparison.Ordinal);

        var node = new FakeNode(TinyMachine.Kind);
        RpcService service = Services.Open(
            new() { Kinds = TestKinds.Doors, Node = node, Shard = FakeNode.Shard, Members = _ => null },
            static (_, _) => { });
        string[] served = [.. Services.Rpcs.All.Select(static rpc => rpc.Path).Concat(Services.Rpcs.Streams.Select(static rpc => rpc.Path)).Where(path => service.ObjectionTo(path) is null)];
        Assert.Equal(
            [
                "Access", "Auth", "BackupSchedule", "Cluster", "Exposure", "Health", "Keyspaces", "Maintenance",
                "Placements", "Recovery", "Restores", "Seeds", "Transactions",
            ],
            served.Select(static path => path.Split('/')[1].Split('.')[^1]).Distinct().Order(StringComparer.Ordinal));
        Assert.DoesNotContain("/etcdserverpb.Maintenance/HashKV", served);
        Assert.Equal(7, served.Count(static path => path.Contains("Maintenance", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(true, "DirectPathOf Open StartWatches WriteMetrics")]
    [InlineData(false, "")]
    [Trait("Category", "Slow")]
    public async Task The_code_of_etcds_door_runs_only_for_an_etcd_keyspace(bool isEtcd, string expectedCalls)
    {
        var api = new RecordingKeyApi(Services.Keys);
        await using EtcdDoor door = await EtcdDoor.Open(
            node: isEtcd ? new() : new(TinyMachine.Kind), services: Services with { Keys = api });
        await door.Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "p" });
        await door.Call(Rpcs.Status, new StatusRequest());
        await door.Call(Rpcs.Alarm, new AlarmRequest());
        await door.Call(Rpcs.Defragment, new DefragmentRequest());
        foreach (string page in (string[])["/health", "/readyz", "/metrics"])
        {
            Assert.StartsWith("200 ", await door.Get(page), StringComparison.Ordinal);
        }

        Assert.Equal(isEtcd, await Record.ExceptionAsync(() => door.Put("a", "1")) is null);
        string range = await door.Post("/v3/kv/range", """{"key":"YQ=="}""");
        Assert.StartsWith(isEtcd ? "200 " : "400 ", range, StringComparison.Ordinal);
        Assert.Equal(expectedCalls, string.Join(' ', api.Calls.Distinct().Order(StringComparer.Ordinal)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Users_and_alarms_are_those_of_every_kind()
    {
        var node = new FakeNode(TinyMachine.Kind);
        await using EtcdDoor door = await OpenAsync(node);
        await door.Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "p" });
        await door.Call(Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "root" });
        await door.Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await door.Call(Rpcs.Alarm, new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 5 });
        StatusResponse status = await door.Call(Rpcs.Status, new StatusRequest());
        Assert.Equal(["memberID:5 alarm:NOSPACE "], status.Errors);
        Assert.Equal(4, status.Header.Revision); // Entries of the log.
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
        Assert.Contains("user name is empty", await door.ErrorOf(Rpcs.UserList, new AuthUserListRequest()), StringComparison.Ordinal);
        Assert.NotEmpty((await door.Call(Rpcs.Authenticate, new AuthenticateRequest { Name = "root", Password = "p" })).Token);

        // The machine's own commands are nobody's here.
        ProposeResult before = await node.ProposeAsync(FakeNode.Shard, "key=1"u8.ToArray(), TestContext.Current.CancellationToken);
        Assert.True(before.Reply.IsEmpty);
        Assert.Equal("1", Encoding.UTF8.GetString((await node.ProposeAsync(FakeNode.Shard, "key=2"u8.ToArray(), TestContext.Current.CancellationToken)).Reply.Span));
    }

    [Fact]
    public async Task A_creation_is_refused_until_all_members_know_the_kind()
    {
        var node = new FakeNode { Level = FeatureLevel.ApplyLimits };
        await using EtcdDoor door = await OpenAsync(node);
        Assert.Equal(
            "InvalidArgument: etcdserver: unknown keyspace kind \"sql\"; the kinds are: "
            + "etcd, redis, kafka, s3, dynamodb, amqp, tiny",
            await door.ErrorOf(Rpcs.KeyspaceCreate, Create("sql")));
        node.MemberLevels = [new(new(0xB), "b", 0), new(new(0xC), "c", null), new(new(0xD), "", TinyMachine.Kind.Level)];
        Assert.Equal(
            "FailedPrecondition: etcdserver: not all members support tiny keyspaces: b runs an older version, "
            + "c does not answer; start them with this version or remove them, then try again",
            await door.ErrorOf(Rpcs.KeyspaceCreate, Create("tiny")));
        node.MemberLevels = [];
        Assert.Equal(
            "Unavailable: etcdserver: not all members have confirmed yet that they support this kind of keyspace; "
            + "try again",
            await door.ErrorOf(Rpcs.KeyspaceCreate, Create("tiny")));

        node.Level = TinyMachine.Kind.Level;
        await door.Call(Rpcs.KeyspaceCreate, Create("tiny"));
        await door.Call(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = "old" });
        KeyspaceListResponse list = await door.Call(Rpcs.KeyspaceList, new KeyspaceListRequest());
        Assert.Equal([("default", "etcd"), ("new", "tiny"), ("old", "etcd")], list.Keyspaces.Select(static one => (one.Name, one.Kind)));
        foreach (string name in new[] { "default", "old" }) { Assert.Equal(name, Assert.Single((await door.Call(Rpcs.KeyspaceList, new KeyspaceListRequest { Name = name })).Keyspaces).Name); }
        Assert.Empty((await door.Call(Rpcs.KeyspaceList, new KeyspaceListRequest { Name = "none" })).Keyspaces);
    }

    [Fact]
    public async Task A_sharded_Kafka_keyspace_waits_for_its_feature_level()
    {
        var node = new FakeNode { Level = FeatureLevel.ShardedKafka - 1 };
        await using EtcdDoor door = await OpenAsync(node);
        var request = new KeyspaceCreateRequest { Name = "a", Kind = "kafka", Groups = 4 };
        string refusal = await door.ErrorOf(Rpcs.KeyspaceCreate, request);
        Assert.StartsWith("Unavailable: etcdserver: not all members", refusal);
        node.Level = FeatureLevel.ShardedKafka;
        await door.Call(Rpcs.KeyspaceCreate, request);
    }

    [Fact]
    public async Task Several_groups_are_for_kinds_whose_keys_can_be_spread()
    {
        await using EtcdDoor door = await OpenAsync(new FakeNode());
        (KeyspaceCreateRequest Request, string Refusal)[] refused =
        [
            (new() { Name = "a", Groups = 4 },
                "InvalidArgument: etcdserver: etcd keyspaces cannot be sharded: revisions are counted across all keys; "
                + "sharding is supported for these kinds: redis, kafka, dynamodb"),
            (new() { Name = "a", Kind = "redis", Groups = -1 },
                "InvalidArgument: etcdserver: a keyspace must have at least 1 shard"),
            (new() { Name = "a", Kind = "redis", Groups = 10_001 },
                "ResourceExhausted: etcdserver: the cluster would exceed its limit of 10000 keyspaces (1000 until all "
                + "members run this version); each shard of a sharded keyspace counts as one"),
        ];
        foreach ((KeyspaceCreateRequest request, string refusal) in refused) { Assert.Equal(refusal, await door.ErrorOf(Rpcs.KeyspaceCreate, request)); }
        await door.Call(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = "a", Kind = "redis", Groups = 4 });
        Assert.Equal([0, 4], (await door.Call(Rpcs.KeyspaceList, new KeyspaceListRequest())).Keyspaces.Select(static one => one.Groups));
        Assert.Contains(
            "not ordered across its shards",
            await door.ErrorOf(Rpcs.KeyspaceChanges, new KeyspaceChangesRequest { Name = "a", On = true }),
            StringComparison.Ordinal);
    }

    private static KeyspaceCreateRequest Create(string kind) => new() { Name = "new", Kind = kind };

    private static Task<EtcdDoor> OpenAsync(FakeNode node) => EtcdDoor.Open(options => options with { Node = node, Keyspace = node.Keyspaces.Find(FakeNode.Shard)?.Name ?? "default" });

    // Rpc and Admin do not refer to etcd's door, so they get the objects of a keyspace only from this interface.
    private sealed class RecordingKeyApi(IKeyApi real) : IKeyApi
    {
        public ConcurrentQueue<string> Calls { get; } = new();

        public IKeyService Open(RpcService service, RpcServiceOptions options) => Called().Open(service, options);

        public IAsyncDisposable StartWatches(RpcService service, RpcServiceOptions options) =>
            Called().StartWatches(service, options);

        public IDirectPath? DirectPathOf(RpcService service, string rpc) => Called().DirectPathOf(service, rpc);

        public IAsyncDisposable StartCompaction(
            RpcServerOptions options, Func<string, RpcService?> serviceOf, INodeLog log) =>
            Called().StartCompaction(options, serviceOf, log);

        public void WriteMetrics(MetricsText page, IEnumerable<RpcService> services)
        {
            RpcService[] all = [.. services];
            if (all.Length > 0) { Called().WriteMetrics(page, all); }
        }

        private IKeyApi Called([CallerMemberName] string method = "")
        {
            Calls.Enqueue(method);
            return real;
        }
    }
}
