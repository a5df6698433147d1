using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Etcd.Door;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.Simulation;

namespace Quorate.Fixtures;

/// <summary>Drives an etcd keyspace over gRPC, with a key for each value. Its verbs are the RPCs about keys.</summary>
internal sealed class EtcdSample : KindSample
{
    private const string Anonymous = "etcdserver: user name is empty";

    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    private static readonly JsonParser Lenient = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    private static readonly (string Path, MessageDescriptor Request)[] Methods =
    [
        .. Services.Rpcs.All.Select(static rpc => (rpc.Path, rpc.RequestType))
            .Concat(Services.Rpcs.Streams.Select(static rpc => (rpc.Path, rpc.RequestType)))
            .Where(static rpc => Services.Rpcs.IsAboutKeys(rpc.Path)),
    ];

    public override string Name => "etcd";

    public override string? ListName => null;

    public override string TransactionWrite => """["put","list/t","t:"]""";

    public override bool KeepsOrder => false; // The streams of one HTTP/2 connection are independent.

    public override IEnumerable<KindVerb> Verbs =>
        Methods.Select(static rpc => new KindVerb(rpc.Path.Split('.')[^1], $"| `{rpc.Path}` |"));

    private static RangeRequest Range =>
        new() { Key = ByteString.CopyFromUtf8("list/"), RangeEnd = ByteString.CopyFromUtf8("list0") };

    // The simulator has no HTTP/2, so a connection calls the etcd service directly.
    public override IReadOnlyList<SimDoorServer> Simulate(SimCluster cluster, ShardId shard) => [];

    public override async IAsyncEnumerable<Answer> AppendAsync(KindConnection connection, string[] values)
    {
        foreach (string value in values) { yield return await PutAsync(connection, value); }
    }

    // A put that was applied twice shows as a value that appears twice.
    public override async Task<string[]?> ReadAsync(KindConnection connection)
    {
        try
        {
            RangeResponse all = await connection.RpcAsync(Rpcs.Range, Range);
            return [.. all.Kvs.OrderBy(static pair => pair.ModRevision)
                .SelectMany(static pair => Enumerable.Repeat(pair.Value.ToStringUtf8(), (int)pair.Version))];
        }
        catch (RpcFailure)
        {
            return null;
        }
    }

    public override async Task DeleteAsync(KindConnection connection)
    {
        var delete = new DeleteRangeRequest { Key = Range.Key, RangeEnd = Range.RangeEnd };
        DeleteRangeResponse deleted = await connection.RpcAsync(Rpcs.DeleteRange, delete);
        var compact = new CompactionRequest { Revision = deleted.Header.Revision };
        await connection.RpcAsync(Rpcs.Compact, compact);
    }

    public override byte[] Reads(int count) =>
    [
        .. Http2Bytes.Preface, .. Http2Bytes.Settings,
        .. Enumerable.Range(0, count).SelectMany(static i => Call((2 * i) + 1, Rpcs.Range.Path, Range.ToByteArray())),
    ];

    public override byte[] Frame(byte[] noise, Prng random) =>
    [
        .. Http2Bytes.Preface, .. Http2Bytes.Settings, .. Call(1, Methods[random.Below(Methods.Length)].Path, noise),
        .. random.Chance(1, 2) ? noise : [],
    ];

    // Every request type takes the fields that it knows from one text. Observe finds the leader that Campaign made.
    public override async Task<bool> IsDeniedAsync(KindConnection connection, KindVerb verb)
    {
        (string path, MessageDescriptor type) =
            Methods.Single(rpc => rpc.Path.EndsWith($".{verb.Name}", StringComparison.Ordinal));
        string[] parts = path.Split('/');
        IMessage request = Lenient.Parse(
            $$$"""
            {"key": "aw==", "name": "{{{Convert.ToBase64String(Encoding.ASCII.GetBytes(parts[1]))}}}", "TTL": 60,
             "leader": {"name": "aw==", "key": "aw==", "rev": 1, "lease": 1}, "createRequest": {"key": "aw=="},
             "success": [{"requestPut": {"key": "aw=="}}]}
            """,
            type);

        // An empty message keeps the fields of any other.
        await using RpcStream<Empty, Empty> call =
            connection.Rpc.OpenStream(new Rpc<Empty, Empty>(parts[1], parts[2], Empty.Parser), endpoint: 0);
        try
        {
            await call.WriteAsync(Empty.Parser.ParseFrom(request.ToByteArray()));
            await call.CompleteAsync();
            Empty? first = await call.ReadAsync().WaitAsync(Eventually.Deadline);
            return first is not null && parts[2] == "Watch"
                && WatchResponse.Parser.ParseFrom(first.ToByteArray()).Canceled;
        }
        catch (RpcFailure failure)
        {
            return failure.Message.Contains(Anonymous, StringComparison.Ordinal);
        }
    }

    public override async Task<bool> LoginAsync(KindConnection connection, UserLogin user)
    {
        connection.User = user;
        try
        {
            var login = new AuthenticateRequest { Name = user.Name, Password = user.Password };
            await connection.RpcAsync(Rpcs.Authenticate, login);
            return true;
        }
        catch (RpcFailure)
        {
            return false;
        }
    }

    private static async Task<Answer> PutAsync(KindConnection connection, string value)
    {
        try
        {
            PutRequest put = EtcdDoor.NewPut($"list/{value.Split(':')[0]}", value);
            await connection.RpcAsync(Rpcs.Put, put);
            return Answer.Done;
        }
        catch (RpcFailure failure)
        {
            return failure.Kind is FailureKind.Unknown or FailureKind.FinalButUnknown ? Answer.Unknown : Answer.Refused;
        }
    }

    private static byte[] Call(int stream, string path, byte[] message) =>
    [
        .. Http2Bytes.Headers(stream, path),
        .. Http2Bytes.Data(stream, Http2Bytes.Message(flag: 0, (uint)message.Length, message)),
    ];
}
