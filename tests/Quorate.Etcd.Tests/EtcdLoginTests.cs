using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Etcd.Tests;

// Goal: a client with a user logs in by itself, once as long as its token is good, and never does a write twice or leaves it in doubt.
public class EtcdLoginTests
{
    private static readonly TimeSpan Patience = Eventually.Deadline;

    [Fact]
    public async Task A_token_that_is_good_no_more_is_renewed_and_the_write_happens_once()
    {
        await using EtcdDoor door = await Open();
        using RpcClient root = Client(door, new UserLogin("root", "r"));
        await root.CallAsync(Rpcs.Put, Put("k"), Patience); // Not asked for users yet.
        await root.CallAsync(Rpcs.AuthEnable, new AuthEnableRequest(), Patience);
        await root.CallAsync(Rpcs.Put, Put("k"), Patience);
        await root.CallAsync(Rpcs.AuthDisable, new AuthDisableRequest(), Patience);
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
        await root.CallAsync(Rpcs.Put, Put("k"), Patience);
        Assert.Equal(3, (await Get(root, "k")).Version);
    }

    [Fact]
    public async Task A_wrong_password_is_the_servers_refusal()
    {
        await using EtcdDoor door = await Open();
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
        using RpcClient client = Client(door, new UserLogin("root", "wrong"));
        RpcFailure refused = await Assert.ThrowsAsync<RpcFailure>(() => client.CallAsync(Rpcs.Put, Put("k"), Patience));
        Assert.Equal("etcdserver: authentication failed, invalid user ID or password", refused.Message);
        Assert.Equal(FailureKind.Final, FailureClassifier.Of(refused.Status, refused.Message, refused.WasSent));
    }

    // Goal: a login without an answer leaves no write in doubt: the write was not sent.
    [Fact]
    public async Task Without_a_token_nothing_is_sent()
    {
        await using EtcdDoor door = await Open();
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
        using RpcClient client = Client(door, new UserLogin("root", "r"));
        door.Node.Gate = new TaskCompletionSource().Task;
        RpcFailure failure = await Assert.ThrowsAsync<RpcFailure>(
            () => client.CallAsync(Rpcs.Put, Put("k"), TimeSpan.FromMilliseconds(100)));
        Assert.False(failure.WasSent, failure.Message);
    }

    // Goal: whenever the refusal comes, before or after the request is written, it is the refusal that is told.
    [Fact]
    public async Task A_refused_stream_says_why()
    {
        await using EtcdDoor door = await Open();
        await door.Call(Rpcs.AuthEnable, new AuthEnableRequest());
        using RpcClient nobody = Client(door, user: null);
        for (int i = 0; i < 20; i++)
        {
            await using RpcStream<SnapshotRequest, SnapshotResponse> stream = nobody.OpenStream(Rpcs.Snapshot, 0);
            await RealTime.PassAsync(i);
            await stream.WriteAsync(new SnapshotRequest());
            await stream.CompleteAsync();
            Assert.Equal("etcdserver: user name is empty", (await Assert.ThrowsAsync<RpcFailure>(stream.ReadAsync)).Message);
        }
    }

    [Fact]
    public void A_password_is_in_no_text() => Assert.DoesNotContain("secret", new UserLogin("root", "secret").ToString(), StringComparison.Ordinal);

    private static async Task<EtcdDoor> Open()
    {
        EtcdDoor door = await EtcdDoor.Open(static o => o with { Auth = new AuthOptions { PasswordCost = 4 } });
        await door.Call(Rpcs.UserAdd, new AuthUserAddRequest { Name = "root", Password = "r" });
        await door.Call(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        return door;
    }

    private static RpcClient Client(EtcdDoor door, UserLogin? user) => new([new Uri($"http://{door.Address}")], retry: RetryRules.Never, user: user);

    private static PutRequest Put(string key) => new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("v") };

    private static async Task<KeyValue> Get(RpcClient client, string key) =>
        Assert.Single((await client.CallAsync(Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8(key) }, Patience)).Kvs);
}
