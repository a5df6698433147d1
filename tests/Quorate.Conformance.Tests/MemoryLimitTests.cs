using System.Diagnostics;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Redis;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;
using KeySlot = Quorate.Redis.Machine.KeySlot;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Conformance.Tests;

/// <summary>A server that may have as much memory as in a container of 256 MiB, with keys that one answer could not hold.</summary>
public sealed class LimitedServer : IAsyncLifetime
{
    public const int Keys = 60_000;

    private readonly ClusterProcesses _cluster = new(1);

    internal ServerProcess Server => _cluster.Servers[0];

    public async ValueTask InitializeAsync()
    {
        Server.Launch = static start => Limited(start, 0xC000000); // Three quarters of the container's, as .NET takes it.
        _cluster.StartAll();
        Server.WaitUntilReady();
        try
        {
            await FillAsync(Server);
        }
        catch (RpcFailure failure)
        {
            // The first lines of a failure must name its cause, because the gate repeats only those.
            string[] last = [.. Server.Log.Split('\n').Reverse().Skip(1).Take(5)];
            Assert.Fail($"{failure.Message}\nThe server runs: {Server.IsRunning}\n{string.Join('\n', last)}");
        }
    }

    /// <summary>Writes many small values, and then 60 large ones.</summary>
    internal static async Task FillAsync(ServerProcess server)
    {
        using var client = new RpcClient([server.Endpoint]);
        await Parallel.ForEachAsync(Enumerable.Range(0, Keys / 125), new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (part, stop) =>
        {
            var txn = new TxnRequest();
            for (int i = part * 125; i < (part + 1) * 125; i++)
            {
                txn.Success.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8($"key/{i:00000}"), Value = ByteString.CopyFrom(new byte[100]) } });
            }

            await client.CallAsync(Rpcs.Txn, txn, TimeSpan.FromSeconds(60), stop);
        });
        await client.CallAsync(Rpcs.Put, new PutRequest { Key = MemoryLimitTests.Large, Value = ByteString.CopyFrom(new byte[1_400_000]) }, TimeSpan.FromSeconds(60));
        for (int i = 0; i < 60; i++)
        {
            await client.CallAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"wide/{i}"), Value = ByteString.CopyFrom(new byte[1_000_000]) }, TimeSpan.FromSeconds(60));
        }
    }

    /// <summary>What the server says of itself: why it was slow.</summary>
    internal async Task<string> TellAsync()
    {
        if (!Server.IsRunning) { return Server.Log; }
        using var http = new HttpClient();
        string metrics = await http.GetStringAsync(new Uri(Server.Endpoint, "/metrics"));
        IEnumerable<string> own = metrics.Split('\n').Where(static line =>
            line.StartsWith("quorate_", StringComparison.Ordinal) || line.StartsWith("process_", StringComparison.Ordinal) || line.StartsWith("dotnet_", StringComparison.Ordinal));
        return $"{string.Join('\n', own)}\n{Server.Log}";
    }

    /// <summary>Starts a process with so many bytes for its objects.</summary>
    internal static Process Limited(ProcessStartInfo start, int bytes)
    {
        start.Environment["DOTNET_GCHeapHardLimit"] = bytes.ToString("X", CultureInfo.InvariantCulture);
        return Process.Start(start)!;
    }

    public ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        return ValueTask.CompletedTask;
    }
}

/// <summary>Requests that once ended a server, or held up everybody else. After each it lives, and a client that asks for little was served all the time.</summary>
[Trait("Category", "Long")]
public sealed class MemoryLimitTests(LimitedServer limited) : IClassFixture<LimitedServer>
{
    internal static readonly ByteString Large = ByteString.CopyFromUtf8("large");

    private static readonly ByteString First = ByteString.CopyFromUtf8("key/");
    private static readonly ByteString End = ByteString.CopyFromUtf8("key0");
    // 60 MB: a few copies of it are more than there is.
    private static readonly ByteString Wide = ByteString.CopyFromUtf8("wide/");
    private static readonly ByteString WideEnd = ByteString.CopyFromUtf8("wide0");

    private static readonly TimeSpan Patience = Eventually.Deadline;
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(5); // Of what is little; it takes milliseconds.

    [Fact]
    public async Task A_transaction_that_would_answer_with_180_MB()
    {
        var txn = new TxnRequest { Success = { Put(), Enumerable.Repeat(new RequestOp { RequestRange = new() { Key = Large } }, 127) } };
        RpcFailure[] refusals = await Ask(1, client => client.CallAsync(Rpcs.Txn, txn, Patience));
        Assert.Contains("67108864", Assert.Single(refusals).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_that_would_look_at_millions_of_keys()
    {
        var range = new RequestOp { RequestRange = new() { Key = First, RangeEnd = End } };
        RpcFailure[] refusals = await Ask(1, client => client.CallAsync(Rpcs.Txn, new TxnRequest { Success = { Put(), Enumerable.Repeat(range, 59) } }, Patience));
        Assert.Contains("1000000", Assert.Single(refusals).Message, StringComparison.Ordinal);
    }

    // As clientv3's WithLastRev and WithFirstCreate ask.
    [Theory]
    [InlineData(RangeRequest.Types.SortTarget.Mod, RangeRequest.Types.SortOrder.Descend)]
    [InlineData(RangeRequest.Types.SortTarget.Create, RangeRequest.Types.SortOrder.Ascend)]
    public async Task Eight_clients_that_sort_much_for_one_key(RangeRequest.Types.SortTarget target, RangeRequest.Types.SortOrder order)
    {
        var one = new RangeRequest { Key = Wide, RangeEnd = WideEnd, Limit = 1, SortOrder = order, SortTarget = target };
        Assert.Empty(await Ask(8, async client => Assert.Single((await client.CallAsync(Rpcs.Range, one, Patience)).Kvs)));
    }

    [Fact]
    public async Task A_hundred_clients_that_count_just_after_a_start()
    {
        limited.Server.Kill();
        limited.Server.Start();
        limited.Server.WaitUntilReady();
        Assert.Empty(await Ask(100, async client =>
        {
            RangeResponse counted = await client.CallAsync(Rpcs.Range, new RangeRequest { Key = First, RangeEnd = End, CountOnly = true }, Patience);
            Assert.Equal(LimitedServer.Keys, counted.Count);
        }));
    }

    [Fact]
    public async Task Eight_writers_of_large_values() => await Ask(8, async client =>
    {
        for (int i = 0; i < 10; i++)
        {
            await client.CallAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"written/{i}"), Value = ByteString.CopyFrom(new byte[1_000_000]) }, Patience);
        }
    });

    // Goal: a hundred people who come in the morning keep nobody else waiting, and all get in.
    [Fact]
    public async Task A_hundred_logins()
    {
        using var root = new RpcClient([limited.Server.Endpoint]);
        await root.CallAsync(Rpcs.KeyspaceCreate, new KeyspaceCreateRequest { Name = "users" }, Patience);
        using var users = new RpcClient([limited.Server.Endpoint], keyspace: "users");
        await users.CallAsync(Rpcs.RoleAdd, new AuthRoleAddRequest { Name = "root" }, Patience);
        string[] names = ["root", .. Enumerable.Range(0, 9).Select(static i => $"user{i}")];
        foreach (string name in names) { await users.CallAsync(Rpcs.UserAdd, new AuthUserAddRequest { Name = name, Password = name }, Patience); }
        await users.CallAsync(Rpcs.UserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" }, Patience);
        await users.CallAsync(Rpcs.AuthEnable, new AuthEnableRequest(), Patience);
        int next = 0;
        Assert.Empty(await Ask(100, async _ =>
        {
            string name = names[Interlocked.Increment(ref next) % names.Length];
            using var client = new RpcClient([limited.Server.Endpoint], keyspace: "users");
            AuthenticateResponse answer = await client.CallAsync(Rpcs.Authenticate, new AuthenticateRequest { Name = name, Password = name }, Patience);
            Assert.NotEmpty(answer.Token);
        }));
    }

    // Goal: an answer that its client does not read costs little, however large it is.
    [Fact]
    public async Task Ten_clients_that_do_not_read_their_answers()
    {
        using var http = new HttpClient();
        var answers = new List<HttpResponseMessage>();
        long before = limited.Server.ResidentBytes;
        try
        {
            Assert.Empty(await Ask(10, async _ =>
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(limited.Server.Endpoint, "/v3/kv/range"))
                {
                    Content = new StringContent($$"""{"key":"{{First.ToBase64()}}","range_end":"{{End.ToBase64()}}"}"""),
                };
                HttpResponseMessage answer = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
                lock (answers) { answers.Add(answer); }
                Assert.True(answer.IsSuccessStatusCode);
            }));
            Assert.InRange(limited.Server.ResidentBytes - before, long.MinValue, 150L * 1024 * 1024);
        }
        finally
        {
            answers.ForEach(static answer => answer.Dispose());
        }
    }

    [Fact]
    public async Task Deletes_that_answer_with_more_than_there_is_room_for()
    {
        // Others of this class need the keys, so it is done in a range of its own.
        using var other = new RpcClient([limited.Server.Endpoint]);
        for (int i = 0; i < 80; i++)
        {
            await other.CallAsync(Rpcs.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"gone/{i}"), Value = ByteString.CopyFrom(new byte[1_000_000]) }, Patience);
        }

        var all = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("gone/"), RangeEnd = ByteString.CopyFromUtf8("gone0"), PrevKv = true };
        RpcFailure[] refusals = await Ask(8, client => client.CallAsync(Rpcs.DeleteRange, all, Patience));
        Assert.Equal(8, refusals.Length);
        Assert.All(refusals, static refusal => Assert.Contains("67108864", refusal.Message, StringComparison.Ordinal));
        Assert.Equal(80, (await other.CallAsync(Rpcs.DeleteRange, new DeleteRangeRequest(all) { PrevKv = false }, Patience)).Deleted);
    }

    // Goal: members apply what was committed whatever memory they have. Method: a transaction is answered, then its server starts again with less memory than the answer took.
    [Fact]
    public async Task A_server_starts_again_with_less_memory_than_an_answer_took()
    {
        using ClusterProcesses cluster = ClusterProcesses.StartReady(1);
        ServerProcess server = cluster.Servers[0];
        using var client = new RpcClient([server.Endpoint]);
        await client.CallAsync(Rpcs.Put, new PutRequest { Key = Large, Value = ByteString.CopyFrom(new byte[1_400_000]) }, Patience);
        var txn = new TxnRequest { Success = { Put(), Enumerable.Repeat(new RequestOp { RequestRange = new() { Key = Large } }, 45) } };
        Assert.Equal(46, (await client.CallAsync(Rpcs.Txn, txn, Patience)).Responses.Count);
        server.Kill();
        server.Launch = static start => LimitedServer.Limited(start, 0x3000000);
        server.Start();
        server.WaitUntilReady();
        Assert.Equal(1, (await client.CallAsync(Rpcs.Range, KeyValues.One("small"), Patience)).Count);
    }

    [Fact]
    public void Quiet_shards_do_not_keep_their_last_large_commands()
    {
        using var redis = new RedisCluster(count: 1, groups: 64);
        ServerProcess server = redis.Cluster.Servers[0];
        server.Kill();
        server.Launch = static start => LimitedServer.Limited(start, 0xC000000);
        server.Start();
        server.WaitUntilReady();
        using RedisClient client = redis.Connect(0);
        string value = new('x', 5_000_000);
        IEnumerable<string> keys = Enumerable.Range(0, 1000).Select(static i => $"key{i}")
            .DistinctBy(static key => KeySlot.Of(Encoding.ASCII.GetBytes(key)) * 64 / SlotRange.Count);
        Assert.Equal(Enumerable.Repeat("OK", 64), keys.Select(key => client.Do("SET", key, value)).ToArray());
    }

    private static RequestOp Put() => new() { RequestPut = new() { Key = ByteString.CopyFromUtf8("small"), Value = ByteString.CopyFromUtf8("v") } };

    // Lets so many clients ask at once, beside one that asks for little, which is served soon each time. Returns the refusals, which must be for want of room.
    private async Task<RpcFailure[]> Ask(int clients, Func<RpcClient, Task> ask)
    {
        using var end = new CancellationTokenSource();
        Task<int> little = AskForLittle(end.Token);
        try
        {
            RpcFailure?[] ends = await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
            {
                using var client = new RpcClient([limited.Server.Endpoint], Patience, RetryRules.Never);
                try
                {
                    await ask(client);
                    return null;
                }
                catch (RpcFailure e) when (e.Status == StatusCode.ResourceExhausted)
                {
                    return e;
                }
            }));
            await end.CancelAsync();
            Assert.True(await little > 0);
            Assert.True(limited.Server.IsRunning, limited.Server.Log);
            return [.. ends.OfType<RpcFailure>()];
        }
        catch (Exception e)
        {
            // The gate prints only the first lines, so the server's errors come first.
            IEnumerable<string> errors = limited.Server.Log.Split('\n')
                .Where(static line => line.Contains("level=error", StringComparison.Ordinal));
            string[] lines = [e.Message, .. errors, await limited.TellAsync()];
            throw new InvalidOperationException(string.Join('\n', lines), e);
        }
    }

    private async Task<int> AskForLittle(CancellationToken end)
    {
        using var client = new RpcClient([limited.Server.Endpoint], Patience, RetryRules.Never);
        int served = 0;
        do
        {
            await client.CallAsync(Rpcs.Put, Put().RequestPut, Soon, CancellationToken.None);
            Assert.Equal(1, (await client.CallAsync(Rpcs.Range, KeyValues.One("small"), Soon, CancellationToken.None)).Count);
            served++;
        }
        while (!end.IsCancellationRequested);
        return served;
    }
}
