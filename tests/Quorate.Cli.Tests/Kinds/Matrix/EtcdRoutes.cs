using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Cli.Tests.Kinds.Matrix;

internal sealed class EtcdRoutes : KindRoutes
{
    private const long Lease = 7;

    public override string Kind => "etcd";

    public override IEnumerable<Route> Routes =>
    [
        Route.OfConsole("keys/list", $"'key64':'{Visitor.Base64("list/")}','values':true"),
        .. Route.OfTransaction("['get','list/SECRET']"),
        new("change topic", Need.ReadAll, static visitor => visitor.ConsumeAsync("changes.etcd")),
        new("watch", Need.Read, WatchAsync),
        new("keys of a lease", Need.Read, static async visitor =>
        {
            KindConnection client = await visitor.ConnectAsync();
            var request = new LeaseTimeToLiveRequest { ID = Lease, Keys = true };
            return async _ => string.Concat(
                (await client.RpcAsync(Rpcs.LeaseTimeToLive, request)).Keys.Select(static key => key.ToStringUtf8()));
        }),
        Report("traces"),
        Report("slow"),
        Report("events"),
        Route.Of("details of health", Need.Root | Need.Metrics, static async (visitor, secret) =>
            await visitor.HttpAsync("/livez?verbose") == "ok\n" ? "" : secret),
    ];

    public override async Task PrepareAsync(Visitor root, string[] users)
    {
        await root.Cluster.RunAsync("keyspace update etcd --changes on" + RightsCluster.AsRoot);
        await (await root.ConnectAsync()).RpcAsync(Rpcs.LeaseGrant, new LeaseGrantRequest { ID = Lease, TTL = 3600 });
    }

    public override async Task WriteAsync(Visitor root, string[] users, string secret) =>
        await (await root.ConnectAsync())
            .RpcAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"list-{secret}"), Lease = Lease });

    // These lists have the requests of all kinds.
    private static Route Report(string list) => Route.Of($"console {list}", Need.Root, async (visitor, secret) =>
        (await visitor.ConsoleAsync("state", null)).Replace($"\"{list}\":{{", secret, StringComparison.Ordinal));

    private static async Task<Flow> WatchAsync(Visitor visitor)
    {
        RpcClient client = (await visitor.ConnectAsync()).Rpc;
        if (visitor.IsUser) { await client.CallAsync(Rpcs.Status, new StatusRequest(), Eventually.Deadline); }
        RpcStream<WatchRequest, WatchResponse> watch = client.OpenStream(Rpcs.Watch, 0);
        await watch.WriteAsync(new WatchRequest
        {
            CreateRequest =
                new() { Key = ByteString.CopyFromUtf8("list-"), RangeEnd = ByteString.CopyFromUtf8("list.") },
        });
        bool isRefused = (await watch.ReadAsync())!.Canceled;
        return async _ => isRefused
            ? ""
            : (await watch.ReadAsync().WaitAsync(Eventually.Deadline))!.Events[0].Kv.Key.ToStringUtf8();
    }
}
