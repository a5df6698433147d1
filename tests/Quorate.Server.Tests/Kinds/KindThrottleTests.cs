using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Doors.Limits;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>Every kind obeys the limits of its keyspace, and loses nothing. Times have only lower bounds.</summary>
public sealed class KindThrottleTests
{
    private const long EndlessDebt = 1_000_000_000;

    private static readonly TimeSpan Time = Eventually.Deadline;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_kind_obeys_the_limits_and_loses_nothing()
    {
        await using var cluster = new KindCluster(KindSample.All, "a") { IsSteady = true };
        await cluster.CreateAsync();
        await Task.WhenAll(KindSample.All.Select(async kind =>
        {
            KeyspaceThrottle throttle = KeyspaceThrottles.Of(cluster.NodeOf("a")).For(kind.Name);
            KeyspaceUsage usage = throttle.Usage;
            var ledger = new Ledger(kind);
            using (KindConnection client = cluster.Connect(kind, "a"))
            {
                await ledger.BeginAsync(client);

                // Eight requests are the burst, and the others take a second.
                await LimitAsync(cluster, kind.Name, requests: 8);
                await WriteSlowlyAsync(ledger, client, count: 16, size: 10);
                await ledger.CheckAsync(client);

                // These do not fit into a small buffer. The burst and the last value take no time.
                await LimitAsync(cluster, kind.Name, bytes: 160_000);
                await WriteSlowlyAsync(ledger, client, count: 5, size: 80_000);
                await ledger.CheckAsync(client);
                await Eventually.TrueAsync(
                    () => Math.Min(usage.ReceivedBytes, usage.SentBytes) >= 400_000, $"the bytes of {kind.Name}");

                Answer[] answers = await WhileInDebtAsync(cluster, throttle, () => ledger.AppendAsync(client, 10));
                Assert.DoesNotContain(Answer.Unknown, answers);
                await WhileInDebtAsync(cluster, throttle, () => kind.ReadAsync(client));
                await ledger.CheckAsync(client);
            }

            await LimitAsync(cluster, kind.Name, connections: 1);
            await Eventually.TrueAsync(() => usage.Connections == 0, $"no {kind.Name} connection");
            using (KindConnection first = cluster.Connect(kind, "a"))
            using (KindConnection second = cluster.Connect(kind, "a"))
            {
                await first.SendAsync([]);
                await Eventually.TrueAsync(() => usage.Connections == 1, $"one {kind.Name} connection");
                await second.SendLastAsync([]);
                await Eventually.TrueAsync(() => usage.Throttled(ThrottleReason.Connections) == 1, "a refusal");
            }
        }));

        KindSample queues = KindSample.All.OfType<AmqpSample>().Single();
        using KindConnection sqs = cluster.Connect(queues, "a");
        await LimitAsync(cluster, queues.Name);
        RawS3Response listed = await WhileInDebtAsync(
            cluster, KeyspaceThrottles.Of(cluster.NodeOf("a")).For(queues.Name),
            () => sqs.InsistAsync("POST /", [.. "{}"u8], AmqpSample.Target("ListQueues")));
        Assert.Equal(200, listed.Status);

        // A worker extends and ends its job, however long other requests wait.
        await AmqpRemovals.SqsAsync(sqs, "CreateQueue");
        await AmqpRemovals.SqsAsync(sqs, "SendMessage", ",'MessageBody':'job'");
        JsonNode received = await AmqpRemovals.SqsAsync(sqs, "ReceiveMessage");
        string receipt = $",'ReceiptHandle':'{received["Messages"]![0]!["ReceiptHandle"]}'";
        await LimitAsync(cluster, queues.Name, bytes: 160_000);
        KeyspaceThrottles.Of(cluster.NodeOf("a")).For(queues.Name).Count(received: EndlessDebt);
        await AmqpRemovals.SqsAsync(sqs, "ChangeMessageVisibility", receipt + ",'VisibilityTimeout':60");
        await AmqpRemovals.SqsAsync(sqs, "DeleteMessage", receipt);
    }

    [Fact]
    public async Task An_SQS_client_that_has_closed_behind_a_limit_takes_no_message()
    {
        KindSample kind = KindSample.All.OfType<AmqpSample>().Single();
        await using var cluster = new KindCluster([kind], "a") { IsSteady = true };
        await cluster.CreateAsync();
        using KindConnection client = cluster.Connect(kind, "a");
        await AmqpRemovals.SqsAsync(client, "CreateQueue");
        await AmqpRemovals.SqsAsync(client, "SendMessage", ",'MessageBody':'job'");
        byte[] body = [.. """{"QueueUrl":"http://q/000000000000/jobs","VisibilityTimeout":600}"""u8];
        await WhileInDebtAsync(cluster, KeyspaceThrottles.Of(cluster.NodeOf("a")).For(kind.Name), async () =>
        {
            await client.SendLastAsync(RawS3.Request("POST /", body, null, AmqpSample.Target("ReceiveMessage")));
            return true;
        });
        Assert.NotNull((await AmqpRemovals.SqsAsync(client, "ReceiveMessage"))["Messages"]);
    }

    // The large values cross the link in the small steps of a limited keyspace.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_forwarded_request_to_a_limited_keyspace_counts_once()
    {
        const int Bytes = 400_000;
        string[] members = ["a", "b"];
        await using var cluster = new KindCluster(KindSample.All, members);
        await cluster.CreateAsync(replicas: 1);
        await Task.WhenAll(KindSample.All.Select(async kind =>
        {
            string holder = await cluster.OnlyHolderAsync(kind);
            using KindConnection client = cluster.Connect(kind, members.Single(member => member != holder));
            var ledger = new Ledger(kind);
            await ledger.BeginAsync(client);
            await LimitAsync(cluster, kind.Name, bytes: Bytes);

            // A move or an election makes the client repeat a write, and each attempt counts.
            await Eventually.HoldsAsync(async () =>
            {
                long before = Received();
                Assert.Equal([Answer.Done], await ledger.AppendAsync(client, Bytes));
                Assert.InRange(Received() - before, Bytes, Bytes * 3 / 2);
            });
            await ledger.CheckAsync(client);

            long Received() =>
                members.Sum(member => KeyspaceThrottles.Of(cluster.NodeOf(member)).For(kind.Name).Usage.ReceivedBytes);
        }));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_delayed_commands_of_a_forwarded_client_run_after_it_has_closed()
    {
        string[] members = ["a", "b"];
        KindSample kind = KindSample.All.OfType<RedisSample>().Single();
        await using var cluster = new KindCluster([kind], members);
        await cluster.CreateAsync(replicas: 1);
        string holder = await cluster.OnlyHolderAsync(kind);
        string other = members.Single(member => member != holder);
        using KindConnection first = cluster.Connect(kind, other);
        await new Ledger(kind).BeginAsync(first);
        await LimitAsync(cluster, kind.Name, requests: 1);
        await Eventually.TrueAsync(() => cluster.NodeOf("b").Keyspaces.LimitsOf(kind.Name).RequestsPerSecond == 1);

        var url = new Uri(cluster.UrlOf(kind, other));
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(url.Host, url.Port);
        using var replies = new StreamReader(new NetworkStream(socket));
        await socket.SendAsync("ECHO 1\r\nECHO 2\r\nECHO 3\r\nECHO 4\r\nBLPOP empty 0\r\n"u8.ToArray());
        socket.Shutdown(SocketShutdown.Send);

        // The replies end only if the serving member ends the BLPOP.
        Assert.Contains("$1\r\n4\r\n", await replies.ReadToEndAsync().WaitAsync(Time), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_client_port_limits_data_requests_and_never_the_operator_or_keep_alives()
    {
        await using var cluster = new KindCluster([], "a") { IsSteady = true };
        await cluster.CreateAsync();
        KeyspaceThrottle throttle = KeyspaceThrottles.Of(cluster.NodeOf("a")).For("default");
        var url = new Uri(cluster.ClientUrl("a"));
        using var client = new RpcClient([url], Time, RetryRules.Never);
        using var late = new RpcClient([url], Time, RetryRules.Never);
        using var http = new HttpClient { BaseAddress = url, Timeout = Time };
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k") };
        long lease = (await client.CallAsync(Rpcs.LeaseGrant, new LeaseGrantRequest { TTL = 600 }, Time)).ID;

        await LimitAsync(cluster, "default", connections: 1, bytes: 1);
        throttle.Count(sent: EndlessDebt);
        RpcFailure refusal = await Assert.ThrowsAsync<RpcFailure>(() => late.CallAsync(Rpcs.Put, put, Time));
        Assert.Contains("limit of connections", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.TooManyRequests, await PostAsync("/v3/kv/put", """{"key":"aw=="}"""));
        await late.CallAsync(Rpcs.Status, new StatusRequest(), Time);
        await late.CallAsync(Rpcs.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("health") }, Time);
        refusal = await Assert.ThrowsAsync<RpcFailure>(
            () => late.CallAsync(Rpcs.Range, new RangeRequest { Key = put.Key }, Time));
        Assert.Contains("limit of connections", refusal.Message, StringComparison.Ordinal);
        await using (RpcStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals =
            late.OpenStream(Rpcs.LeaseKeepAlive, 0))
        {
            await renewals.WriteAsync(new LeaseKeepAliveRequest { ID = lease });
            Assert.Equal(600, (await renewals.ReadAsync().WaitAsync(Time))!.TTL);
        }

        await WhileInDebtAsync(cluster, throttle, () => late.CallAsync(Rpcs.Put, put, Time));
        Assert.Equal(
            HttpStatusCode.OK,
            await WhileInDebtAsync(cluster, throttle, () => PostAsync("/v3/kv/put", """{"key":"aw=="}""")));
        const string Transaction = """{"parts": [{"keyspace": "default", "then": [["put", "k", "v"]]}]}""";
        HttpStatusCode status =
            await WhileInDebtAsync(cluster, throttle, () => PostAsync("/v1/transactions", Transaction));
        Assert.True(status is HttpStatusCode.OK or HttpStatusCode.TooManyRequests, $"The status is {status}.");

        async Task<HttpStatusCode> PostAsync(string path, string json)
        {
            using var body = new StringContent(json);
            using HttpResponseMessage response = await http.PostAsync(new Uri(path, UriKind.Relative), body);
            return response.StatusCode;
        }
    }

    private static async Task LimitAsync(
        KindCluster cluster, string keyspace, int connections = 0, int requests = 0, long bytes = 0)
    {
        using RpcClient admin = cluster.Admin("a");
        var request = new KeyspaceLimitsRequest
        {
            Name = keyspace,
            Limits = new() { Connections = connections, RequestsPerSecond = requests, BytesPerSecond = bytes },
        };
        await Eventually.HoldsAsync(() => admin.CallAsync(Rpcs.KeyspaceSetLimits, request, Time));
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Keyspaces.LimitsOf(keyspace) is var set
            && (set.Connections, set.RequestsPerSecond, set.BytesPerSecond) == (connections, requests, bytes));
    }

    private static async Task WriteSlowlyAsync(Ledger ledger, KindConnection client, int count, int size)
    {
        long begun = Stopwatch.GetTimestamp();
        for (int i = 0; i < count; i++) { await ledger.WriteAsync(client, size); }
        TimeSpan took = Stopwatch.GetElapsedTime(begun);
        Assert.True(took.TotalSeconds > 0.95, $"{count} {ledger.Name} writes of {size} bytes took only {took}.");
    }

    // The request can end only if it notices that the operator has lifted the limit.
    private static async Task<T> WhileInDebtAsync<T>(
        KindCluster cluster, KeyspaceThrottle throttle, Func<Task<T>> request)
    {
        await LimitAsync(cluster, throttle.Name, bytes: 1);
        throttle.Count(sent: EndlessDebt);
        long waits = throttle.Usage.Throttled(ThrottleReason.Bytes);
        Task<T> waiting = request();
        await Eventually.TrueAsync(
            () => throttle.Usage.Throttled(ThrottleReason.Bytes) > waits, $"a delayed request to {throttle.Name}");
        await LimitAsync(cluster, throttle.Name);
        return await waiting.WaitAsync(Time);
    }
}
