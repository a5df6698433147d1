using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>
/// A member loses its replica at an exact step of opening a watch, and another member takes over unnoticed. The first
/// read checks the client's permission, the second creates the watch, and the third reads its past events or checks
/// the next watch.
/// </summary>
public sealed class LeavingReplicaTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_new_watch_is_created_once(int readsBeforeLoss)
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        await members[1].Put("a", "1");
        MoveReplica(members[0].Node, members[1].Node, readsBeforeLoss);
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        await CreateAsync(watch, "a", start: 1);
        Assert.Equal("watch 0: a", await NextAsync(watch));
    }

    // The watches come back from another member, and must leave again before they have all been created here.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Resumed_watches_all_continue(int readsBeforeLoss)
    {
        await using MemberDoors members = await MemberDoors.Open(2);
        (FakeNode own, FakeNode other) = (members[0].Node, members[1].Node);
        own.IsAbsent = true;
        await using RpcStream<WatchRequest, WatchResponse> watch = members[0].OpenStream(Rpcs.Watch);
        string[] keys = ["a", "b", "c", "d"];
        foreach (string key in keys) { await CreateAsync(watch, key, start: 0); }

        (own.IsAbsent, other.IsAbsent) = (false, true);
        MoveReplica(own, other, readsBeforeLoss);
        other.Pass(0); // It wakes the watches.
        await Eventually.TrueAsync(() => own.IsAbsent);

        for (int id = 0; id < keys.Length; id++)
        {
            await members[1].Put(keys[id], "1");
            Assert.Equal($"watch {id}: {keys[id]}", await NextAsync(watch));
        }
    }

    private static void MoveReplica(FakeNode from, FakeNode to, int readsBeforeLoss)
    {
        int reads = 0;
        from.BeforeRead = () =>
        {
            if (Interlocked.Increment(ref reads) > readsBeforeLoss) { (to.IsAbsent, from.IsAbsent) = (false, true); }
        };
    }

    private static async Task CreateAsync(RpcStream<WatchRequest, WatchResponse> watch, string key, long start)
    {
        await watch.WriteAsync(
            new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8(key), StartRevision = start } });
        Assert.True((await watch.ReadAsync())!.Created);
    }

    private static async Task<string> NextAsync(RpcStream<WatchRequest, WatchResponse> watch)
    {
        WatchResponse response = (await watch.ReadAsync())!;
        Assert.False(response.Created || response.Canceled, $"{response}");
        return $"watch {response.WatchId}: {Assert.Single(response.Events).Kv.Key.ToStringUtf8()}";
    }
}
