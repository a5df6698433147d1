using System.Net;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>What requests share: memory, of which nobody gets the others', and turns.</summary>
public sealed class RequestMemoryTests
{
    private const int Megabyte = 1024 * 1024;

    private static readonly ByteString Zero = ByteString.CopyFrom(0);
    private static readonly RangeRequest Everything = new() { Key = Zero, RangeEnd = Zero };

    [Fact]
    public void Nobody_gets_what_is_not_there_and_all_comes_back()
    {
        var memory = new RequestMemory(1000);
        Parallel.For(0, 10_000, i =>
        {
            long amount = i % 400;
            if (!memory.TryTake(amount)) { return; }
            Assert.InRange(memory.Taken, amount, 1000);
            memory.Give(amount);
        });
        Assert.Equal(0, memory.Taken);
        Assert.True(memory.TryTake(1000));
        Assert.False(memory.TryTake(1));
        Assert.Throws<ArgumentOutOfRangeException>(() => memory.TryTake(-1));
    }

    [Fact]
    public void Who_has_much_leaves_a_quarter_to_those_who_need_little()
    {
        var memory = new RequestMemory(64 * Megabyte);
        using var much = new RequestShare(memory);
        while (much.TryTake(Megabyte)) { }
        Assert.Equal((48 * Megabyte) - EtcdService.PageBytes, memory.Taken); // The first page is free.
        using var little = new RequestShare(memory);
        Assert.True(little.TryTake(Megabyte / 2));
        much.Dispose();
        much.Dispose();
        little.Dispose();
        Assert.Equal(0, memory.Taken);
    }

    [Fact]
    public async Task Keyspaces_take_turns_for_memory_however_many_connections_they_have()
    {
        var memory = new RequestMemory(8 * Megabyte);
        memory.Add(memory.Bytes); // Only the overdraft is left, so one client at a time gets memory.
        MemoryClient[] clients =
        [
            .. Enumerable.Range(0, 22).Select(i => new MemoryClient(memory, DoorScheduler.Pool, "", static () => { })
            {
                Keyspace = i < 20 ? "busy" : "quiet",
            }),
        ];
        Task[] waits =
            [.. clients.Select(static one => one.Requests.GrowAsync(Megabyte, CancellationToken.None).AsTask())];
        var order = new List<int>();
        while (order.Count < clients.Length)
        {
            order.Add(Array.FindIndex(clients, static client => client.Requests.Bytes > 0));
            await waits[order[^1]];
            clients[order[^1]].Dispose();
        }

        Assert.Equal([0, 1, 2, 20, 3, 21, .. Enumerable.Range(4, 16)], order);
    }

    [Fact]
    public async Task Default_answers_from_its_reserve_while_others_hold_the_whole_budget()
    {
        var memory = new RequestMemory(8 * Megabyte);
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Memory = memory });
        for (int i = 0; i < 4; i++) { await door.Put($"k{i}", new string('v', 50_000)); }
        memory.Add(memory.Bytes);
        var all = new TxnRequest { Success = { new RequestOp { RequestRange = Everything } } };
        Assert.Equal(4, (await door.Call(Rpcs.Txn, all)).Responses[0].ResponseRange.Kvs.Count);
        await Eventually.TrueAsync(() => memory.Taken == memory.Bytes);

        using var other = new RequestShare(memory);
        Assert.False(other.TryTake(Megabyte));
        Assert.Equal((true, false), (other.TryTake(Megabyte / 2), other.TryTake(Megabyte / 2)));
        using var third = new RequestShare(memory, "third");
        Assert.True(third.TryTake(Megabyte / 2));
        using var own = new RequestShare(memory, "default");
        Assert.False(own.TryTake(2 * Megabyte));
        Assert.True(own.TryTake(Megabyte));
    }

    // Goal: what needs much memory is refused with words that help, while whatever needs little is served: also a range of any size in order of key.
    [Fact]
    public async Task What_does_not_fit_is_refused_and_names_the_limit()
    {
        var memory = new RequestMemory(Megabyte);
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Memory = memory });
        for (int i = 0; i < 40; i++) { await door.Put($"k{i:D2}", new string((char)('a' + i), 50_000)); }
        var newest = new RangeRequest(Everything) { SortOrder = RangeRequest.Types.SortOrder.Descend, SortTarget = RangeRequest.Types.SortTarget.Mod };
        var all = new TxnRequest { Success = { new RequestOp { RequestRange = Everything } } };
        foreach (string error in new[] { await door.ErrorOf(Rpcs.Range, newest), await door.ErrorOf(Rpcs.Txn, all) })
        {
            Assert.StartsWith("ResourceExhausted: etcdserver: ", error, StringComparison.Ordinal);
            Assert.Contains("1048576 bytes", error, StringComparison.Ordinal);
            Assert.Contains("--request-memory-bytes", error, StringComparison.Ordinal);
        }

        Assert.Equal("k39", (await door.Call(Rpcs.Range, new RangeRequest(newest) { Limit = 1 })).Kvs.Single().Key.ToStringUtf8());
        Assert.Equal(40, (await door.Call(Rpcs.Range, Everything)).Kvs.Count);
        await door.AssertServes();
        await Eventually.TrueAsync(() => memory.Taken == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_request_waits_while_others_use_all_memory(bool isJson)
    {
        var memory = new RequestMemory(Megabyte);
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Memory = memory });
        using var other = new MemoryClient(memory, DoorScheduler.Pool, "other", static () => { });
        await other.Requests.GrowAsync(2 * Megabyte, CancellationToken.None);
        await door.Put("small", new string('v', 50_000));

        byte[] value = new byte[1_400_000];
        using var http = new HttpClient();
        using var json = new StringContent($$"""{"key":"AA==","value":"{{Convert.ToBase64String(value)}}"}""");
        Task put = isJson
            ? http.PostAsync($"http://{door.Address}/v3/kv/put", json)
            : door.Call(Rpcs.Put, new PutRequest { Key = Zero, Value = ByteString.CopyFrom(value) });
        await Eventually.TrueAsync(() => memory.Requests.HasQueue);
        Assert.False(put.IsCompleted);

        other.Dispose();
        await put;
        RangeResponse stored = await door.Call(Rpcs.Range, new RangeRequest { Key = Zero, CountOnly = true });
        Assert.Equal(1, stored.Count);
        await Eventually.TrueAsync(() => memory.Taken == 0 && memory.Overdrawn == 0);
    }

    [Theory]
    [InlineData(0, 65_536)]
    [InlineData(47, 65_536)]
    [InlineData(48, 32_768)]
    [InlineData(10_000, 4096)]
    public void The_allowance_shrinks_with_the_number_of_connections(int open, int expected) =>
        Assert.Equal(expected, ConnectionAllowance.For(open, heapBytes: 288 * Megabyte).Bytes);

    // Goal: should memory be short in spite of the budget, that is said, and neither a bug nor nothing.
    [Fact]
    public async Task Want_of_memory_is_told_as_that()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        door.Node.BeforeRead = static () => throw new InsufficientMemoryException();
        Assert.StartsWith("ResourceExhausted: etcdserver: ", await door.ErrorOf(Rpcs.Range, EtcdDoor.NewRange("a")), StringComparison.Ordinal);
        Assert.StartsWith("ResourceExhausted: etcdserver: ", await door.ErrorOf(Rpcs.Range, Everything), StringComparison.Ordinal);
        door.Node.BeforeRead = null;
        await door.AssertServes();
    }

    // Goal: a client that asks for much and reads nothing holds a page or so, whatever the size of the answer; and gives it back when it goes.
    [Fact]
    public async Task An_answer_that_is_not_read_holds_little()
    {
        var memory = new RequestMemory(64 * Megabyte);
        await using EtcdDoor door = await EtcdDoor.Open(options => options with { Memory = memory });
        for (int i = 0; i < 200; i++) { await door.Put($"k{i:D3}", new string('v', 60_000)); }
        using (var http = new HttpClient())
        {
            var answers = new List<HttpResponseMessage>();
            for (int i = 0; i < 10; i++)
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{door.Address}/v3/kv/range")
                {
                    Content = new StringContent("{\"key\":\"AA==\",\"range_end\":\"AA==\"}"),
                };
                answers.Add(await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead));
            }

            Assert.All(answers, static answer => Assert.Equal(HttpStatusCode.OK, answer.StatusCode));
            await Eventually.TrueAsync(() => memory.Taken >= 10 * EtcdService.PageBytes); // Whose first page is on its way may not have taken the second yet.
            Assert.InRange(memory.Taken, 10 * EtcdService.PageBytes, 10 * 256 * 1024);
            await door.AssertServes();
            answers.ForEach(static answer => answer.Dispose());
        }

        await Eventually.TrueAsync(() => memory.Taken == 0);
    }

    // Goal: however many long walks there are, half of the processors are left to others; and a walk of two steps does not wait for the end of long ones.
    [Fact]
    public async Task Long_walks_take_turns()
    {
        var turns = new ScanScheduler();
        using IReadView view = (await new FakeNode().ReadAsync(FakeNode.Shard, ReadLevel.Local)).View!;
        int places = Math.Max(1, Environment.ProcessorCount / 2);
        int running = 0;
        int most = 0;
        bool isShortOver = false;
        Task[] walks = [.. Enumerable.Range(0, 20).Select(_ => Task.Run(() => Walk(200, () => Volatile.Read(ref isShortOver))))];
        try
        {
            await Task.Run(() => Walk(2, static () => true)).WaitAsync(TimeSpan.FromSeconds(30)); // The long ones do not end before it.
        }
        finally
        {
            Volatile.Write(ref isShortOver, true);
        }

        await Task.WhenAll(walks);
        Assert.InRange(most, 1, places);

        Task Walk(int steps, Func<bool> mayEnd)
        {
            int step = 0;
            return turns.RunAsync(view, (_, _) =>
            {
                if (step++ == 0) { return false; } // The first asks for no turn.
                InterlockedMax(ref most, Interlocked.Increment(ref running));
                Thread.SpinWait(2_000);
                Interlocked.Decrement(ref running);
                return step >= steps && mayEnd();
            }, CancellationToken.None).AsTask();
        }
    }

    private static void InterlockedMax(ref int most, int value)
    {
        int seen = Volatile.Read(ref most);
        while (value > seen)
        {
            int before = Interlocked.CompareExchange(ref most, value, seen);
            if (before == seen) { return; }
            seen = before;
        }
    }
}
