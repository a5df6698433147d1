using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Simulation.Etcd;
using Xunit;

namespace Quorate.Server.Tests.Costs;

/// <summary>
/// Five keys with one prefix. A unit has 20 other keys with a lease, 20 deleted keys, 3 more versions of one of the
/// five, a watch of another key and a watch of another prefix.
/// </summary>
internal sealed class EtcdLoad : CostLoad
{
    private static readonly ByteString Large = Bytes("large/0");

    private readonly SimEtcdServer _server;

    public EtcdLoad(SimKindCluster cluster, KindSample kind)
        : base(cluster, kind) => _server = cluster.Simulator.EtcdOf(cluster.ShardOf(kind)).Servers[0];

    public override IEnumerable<CostRequest> Requests =>
    [
        new("get", () => RangeAsync("own/0", "", 1)),
        new("get of a missing key", () => RangeAsync("gone/0/0", "", 0)),
        new("range of a prefix", () => RangeAsync("own/", "own0", 5)),
        new("range of deleted keys", () => RangeAsync("gone/", "gone0", 0), Grows: "history"),
        new("put", () => Client.RpcAsync(Rpcs.Put, EtcdDoor.NewPut("own/1", "value"))),
        new("put, delete of a prefix", async () =>
        {
            await PutAsync(["short/0"]);
            await DeleteAsync("short");
        }),
        new("lease: grant, put, renew, revoke", async () =>
        {
            long lease = await GrantAsync();
            await PutAsync(["leased"], lease);
            await Client.RpcAsync(Rpcs.LeaseKeepAlive, new LeaseKeepAliveRequest { ID = lease });
            await Client.RpcAsync(Rpcs.LeaseRevoke, new LeaseRevokeRequest { ID = lease });
        }),
        new("put of a watched key", () => Client.RpcAsync(Rpcs.Put, EtcdDoor.NewPut("watched", "value"))),
        OfLarge("get of only the key", () => Client.RpcAsync(Rpcs.Range, new() { Key = Large, KeysOnly = true })),
        OfLarge("count", () => Client.RpcAsync(Rpcs.Range, new() { Key = Large, CountOnly = true })),
        OfLarge("comparison of the version", async () =>
        {
            var compare = new Compare { Key = Large, Result = Compare.Types.CompareResult.Greater, Version = 0 };
            Assert.True((await Client.RpcAsync(Rpcs.Txn, new() { Compare = { compare } })).Succeeded);
        }),
        OfLarge("put in place", () => PutAsync(["large/0"])),
        OfLarge("delete", () => DeleteAsync("large")),
    ];

    public override async Task PrepareAsync()
    {
        await PutAsync(Times(5, static i => $"own/{i}"));
        Watch("watched", "");
    }

    public override async Task GrowAsync(int unit)
    {
        await PutAsync(Times(20, i => $"other/{unit}/{i}"), await GrantAsync());
        await PutAsync(Times(20, i => $"gone/{unit}/{i}").Append("own/0"));
        await DeleteAsync($"gone/{unit}");
        await PutAsync(["own/0"]);
        await PutAsync(["own/0"]);
        Watch($"other/{unit}/0", "");
        Watch($"other/{unit}/", $"other/{unit}0");
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private CostRequest OfLarge(string name, Func<Task> send) => new($"{name} of a large value", send)
    {
        PrepareAsync = () => Client.RpcAsync(Rpcs.Put, EtcdDoor.NewPut("large/0", LargeText)),
    };

    private async Task<long> GrantAsync() =>
        (await Client.RpcAsync(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 3600 })).ID;

    private async Task RangeAsync(string key, string end, int count) => Assert.Equal(
        count, (await Client.RpcAsync(Rpcs.Range, new RangeRequest { Key = Bytes(key), RangeEnd = Bytes(end) })).Count);

    private Task<DeleteRangeResponse> DeleteAsync(string folder) => Client.RpcAsync(
        Rpcs.DeleteRange, new DeleteRangeRequest { Key = Bytes(folder + "/"), RangeEnd = Bytes(folder + "0") });

    private Task<TxnResponse> PutAsync(IEnumerable<string> keys, long lease = 0)
    {
        var puts = new TxnRequest();
        puts.Success.AddRange(keys.Select(key =>
            new RequestOp { RequestPut = new() { Key = Bytes(key), Value = Bytes("value"), Lease = lease } }));
        return Client.RpcAsync(Rpcs.Txn, puts);
    }

    private void Watch(string key, string end) => _server.Node.Do(core =>
    {
        SimEtcdStream? stream = null;
        _server.ServeStream(Rpcs.Watch.Path, _ => stream?.Taken(), static error => Assert.Null(error), out stream);
        var request = new WatchRequest { CreateRequest = new() { Key = Bytes(key), RangeEnd = Bytes(end) } };
        stream.Receive(request.ToByteArray());
    });
}
