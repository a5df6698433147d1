using System.Collections.Concurrent;
using Confluent.Kafka;
using Quorate.Client;
using Quorate.Testing;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>What <see cref="TestCluster"/> does to a cluster is seen by its clients, as users' tests see it.</summary>
public sealed class TestClusterTests(ITestOutputHelper output)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    // Goal: the test that users write first: the leader is cut off, writes go on, and nothing is lost when it is back.
    [Fact]
    public async Task Writes_go_on_without_a_leader_that_is_cut_off()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.Client.Kv.PutAsync("greeting", "hello", cancellationToken: Stop);
        int old = await cluster.WaitForLeaderAsync(Stop);
        cluster.Isolate(old);
        await cluster.Client.Kv.GetAsync("greeting", cancellationToken: Stop); // It is asked again if it went out on a connection that has just been broken; of a write nobody would know.
        await cluster.Client.Kv.PutAsync("greeting", "hello again", cancellationToken: Stop);
        Assert.NotEqual(old, await cluster.WaitForLeaderAsync(Stop));
        cluster.Heal();
        Assert.Equal("hello again", (await cluster.ClientOf(old).Kv.GetAsync("greeting", cancellationToken: Stop))!.Value.ToString());
    }

    [Fact]
    public async Task A_cluster_starts_with_its_seed_or_says_why_not()
    {
        string seed = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(seed, "redis: {keys: {user: {hash: {name: Ada}}}}", Stop);
            await using TestCluster cluster = await TestCluster.StartAsync(new() { Seed = seed, Redis = true }, Stop);
            await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(cluster.RedisServers);
            Assert.Equal("Ada", (string?)await redis.GetDatabase().HashGetAsync("user", "name"));

            await File.WriteAllTextAsync(seed, "keyspaces: [{name: wide, replicas: 3}]", Stop);
            InvalidOperationException refusal = await Assert.ThrowsAsync<InvalidOperationException>(
                () => TestCluster.StartAsync(new() { Seed = seed, Nodes = 1 }, Stop));
            Assert.Contains("line 1: keyspace wide", refusal.Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(seed);
        }
    }

    // Goal: many clusters side by side do not disturb each other.
    [Fact]
    public async Task Eight_clusters_run_side_by_side() =>
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(Writes_go_on_without_a_leader_that_is_cut_off, Stop)));

    // Goal: all nodes die and come back with what was acknowledged, at the same addresses.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Killed_nodes_come_back_with_their_data(bool inMemory)
    {
        await using TestCluster cluster = await StartAsync(new() { InMemory = inMemory });
        await cluster.Client.Kv.PutAsync("kept", "yes", cancellationToken: Stop);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.KillAsync));
        Assert.Throws<InvalidOperationException>(() => cluster.Leader);
        using var impatient = new QuorateClient(new QuorateClientOptions { Endpoints = { cluster.Endpoints[0] }, CallTimeout = TimeSpan.FromMilliseconds(200) });
        await Assert.ThrowsAsync<UnavailableException>(() => impatient.Kv.GetAsync("kept", cancellationToken: Stop));
        for (int node = 0; node < 3; node++) { await cluster.RestartAsync(node); }
        Assert.Equal("yes", (await cluster.Client.Kv.GetAsync("kept", cancellationToken: Stop))!.Value.ToString());
    }

    // Goal: leases end when enough time has passed for the cluster, not before, and wall clocks have no say in it.
    [Fact]
    public async Task Time_that_passes_ends_leases_and_turned_clocks_do_not()
    {
        await using TestCluster cluster = await StartAsync();
        KvClient keys = cluster.Client.Kv;
        await using Lease lease = await cluster.Client.Leases.GrantAsync(TimeSpan.FromHours(1), Stop);
        await keys.PutAsync("leased", "yes", new() { LeaseId = lease.Id }, Stop);
        for (int node = 0; node < 3; node++) { cluster.JumpWallClock(node, TimeSpan.FromDays(1)); }
        await cluster.PassTimeAsync(TimeSpan.FromMinutes(30), Stop);
        Assert.NotNull(await keys.GetAsync("leased", cancellationToken: Stop));
        await cluster.PassTimeAsync(TimeSpan.FromMinutes(31), Stop);
        Assert.Null(await keys.GetAsync("leased", cancellationToken: Stop));
    }

    [Fact]
    public async Task Time_that_passes_expires_the_data_of_every_kind()
    {
        await using TestCluster cluster =
            await StartAsync(new() { Redis = true, Kafka = true, S3 = true, DynamoDb = true });
        await using ConnectionMultiplexer connection =
            await ConnectionMultiplexer.ConnectAsync(cluster.RedisServers + ",asyncTimeout=60000,connectRetry=10");
        IDatabase redis = connection.GetDatabase();
        await redis.StringSetAsync("short", "v", TimeSpan.FromDays(1));
        await redis.StringSetAsync("long", "v", TimeSpan.FromDays(9));

        var kafka = new ProducerConfig { BootstrapServers = cluster.KafkaServers };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(kafka).Build();
        await producer.ProduceAsync("events", new Message<Null, string> { Value = "kept for a week" }, Stop);

        using var http = new HttpClient();
        const string Rule = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
            + "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>";
        await PutAsync("box", "");
        await PutAsync("box?lifecycle", Rule);
        await PutAsync("box/old", "bytes");

        const string Table = "'TableName':'sessions'";
        long tomorrow = DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeSeconds();
        await AskAsync("CreateTable", Table + ",'BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':'id',"
            + "'KeyType':'HASH'}],'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'S'}]");
        await AskAsync("UpdateTimeToLive", Table + ",'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}");
        await AskAsync("PutItem", Table + ",'Item':{'id':{'S':'a'},'t':{'N':'" + tomorrow + "'}}");

        await cluster.PassTimeAsync(TimeSpan.FromDays(8), Stop);
        Assert.Equal(1, (long)await redis.ExecuteAsync("DBSIZE"));
        Assert.InRange((await redis.KeyTimeToLiveAsync("long"))!.Value.TotalHours, 23, 24);
        using IConsumer<Null, string> consumer =
            new ConsumerBuilder<Null, string>(new ConsumerConfig(kafka) { GroupId = "readers" }).Build();
        Assert.Equal(1, consumer.QueryWatermarkOffsets(new("events", 0), TimeSpan.FromMinutes(1)).Low.Value);
        await Eventually.TrueAsync(async () => await AskAsync("GetItem", Table + ",'Key':{'id':{'S':'a'}}") == "{}");
        await Eventually.HoldsAsync(async () =>
            Assert.DoesNotContain("<Key>", await http.GetStringAsync(new Uri(cluster.S3Endpoints[0], "box"), Stop)));

        Task PutAsync(string path, string body) => Eventually.HoldsAsync(async () =>
        {
            using var content = new StringContent(body);
            using HttpResponseMessage put = await http.PutAsync(new Uri(cluster.S3Endpoints[0], path), content, Stop);
            put.EnsureSuccessStatusCode();
        });

        async Task<string> AskAsync(string operation, string fields)
        {
            using var content = new StringContent("{" + fields.Replace('\'', '"') + "}");
            content.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
            using HttpResponseMessage response = await http.PostAsync(cluster.DynamoDbEndpoints[0], content, Stop);
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop);
        }
    }

    // Goal: a leader that is paused is replaced, and follows when it goes on.
    [Fact]
    public async Task A_paused_leader_is_replaced_and_follows_later()
    {
        await using TestCluster cluster = await StartAsync();
        int old = await cluster.WaitForLeaderAsync(Stop);
        cluster.Pause(old);
        int next = await cluster.WaitForLeaderAsync(Stop);
        Assert.NotEqual(old, next);
        await cluster.ClientOf(next).Kv.PutAsync("key", "value", cancellationToken: Stop);
        cluster.Resume(old);
        Assert.Equal("value", (await cluster.ClientOf(old).Kv.GetAsync("key", cancellationToken: Stop))!.Value.ToString());
    }

    // Goal: one way of a link is cut and no other: the follower hears nothing of a write, which the others agree on, until the network is whole.
    [Fact]
    public async Task What_a_cut_way_holds_back_comes_when_it_is_healed()
    {
        // If the third node were elected meanwhile, it would tell the follower.
        await using TestCluster cluster = await StartAsync(new() { ElectionTimeout = TimeSpan.FromSeconds(10) });
        int leader = await cluster.WaitForLeaderAsync(Stop);
        int follower = (leader + 1) % 3;
        cluster.Cut(leader, follower);
        await cluster.ClientOf(leader).Kv.PutAsync("key", "value", cancellationToken: Stop);
        KvClient behind = cluster.ClientOf(follower).Kv;
        Assert.Null(await behind.GetAsync("key", new() { Serializable = true }, Stop));
        cluster.Heal();
        Assert.Equal("value", (await behind.GetAsync("key", cancellationToken: Stop))!.Value.ToString());
    }

    // Goal: who is cut off stays so when it is started again. A cluster may be disposed of twice, as fixtures do.
    [Fact]
    public async Task A_node_that_is_cut_off_starts_again_alone()
    {
        await using TestCluster cluster = await StartAsync();
        cluster.Isolate(2);
        await cluster.RestartAsync(2);
        using var impatient = new QuorateClient(new QuorateClientOptions { Endpoints = { cluster.Endpoints[2] }, CallTimeout = TimeSpan.FromMilliseconds(200) });
        await Assert.ThrowsAsync<UnavailableException>(() => impatient.Kv.GetAsync("key", new() { Serializable = true }, Stop));
        cluster.Heal();
        Assert.Null(await cluster.ClientOf(2).Kv.GetAsync("key", cancellationToken: Stop));
        await cluster.DisposeAsync();
    }

    // Goal: unchanged clients of Redis and Kafka find all nodes where the test is told that they are, and go on when one is killed.
    [Fact]
    public async Task Clients_of_Redis_and_Kafka_are_served()
    {
        await using TestCluster cluster = await StartAsync(new() { Redis = true, Kafka = true });
        using (IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.KafkaServers }).Build())
        {
            string[] Told() => [.. admin.GetMetadata(TimeSpan.FromMinutes(1)).Brokers.Select(static broker => $"{broker.Host}:{broker.Port}").Order(StringComparer.Ordinal)];
            await Eventually.TrueAsync(() => Told().Length >= 3); // Each tells the others where it is.
            Assert.Equal(cluster.KafkaServers.Split(','), Told());
        }

        using var http = new HttpClient();
        await Assert.AllAsync(
            cluster.SchemaRegistryUrls.Split(','),
            async url => Assert.Equal("[]", await http.GetStringAsync(new Uri($"{url}/subjects"), Stop)));

        const string Patience = ",asyncTimeout=60000,connectRetry=10";
        await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(cluster.RedisServers + Patience);
        Assert.True(await redis.GetDatabase().StringSetAsync("greeting", "hello"));
        await cluster.KillAsync(0);
        await using ConnectionMultiplexer later = await ConnectionMultiplexer.ConnectAsync(cluster.RedisServers + Patience);
        Assert.Equal("hello", (string?)await later.GetDatabase().StringGetAsync("greeting"));
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = cluster.KafkaServers }).Build();
        Assert.Equal(0, (await producer.ProduceAsync("greetings", new Message<Null, string> { Value = "hello" }, Stop)).Offset.Value);
    }

    [Fact]
    public async Task Ports_that_were_not_asked_for_are_not_there()
    {
        await using TestCluster cluster = await StartAsync(new() { Nodes = 1 });
        Assert.Contains("Redis = true", Assert.Throws<InvalidOperationException>(() => cluster.RedisServers).Message, StringComparison.Ordinal);
        Assert.Contains("Kafka = true", Assert.Throws<InvalidOperationException>(() => cluster.KafkaServers).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_node_serves_S3_if_the_options_say_so()
    {
        await using TestCluster cluster = await StartAsync(new() { S3 = true });
        using var http = new HttpClient();
        await Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage made = await http.PutAsync(new Uri(cluster.S3Endpoints[0], "box"), null, Stop);
            using HttpResponseMessage seen = await http.GetAsync(new Uri(cluster.S3Endpoints[2], "box"), Stop);
            return seen.IsSuccessStatusCode;
        });
    }

    [Fact]
    public async Task Every_node_serves_DynamoDB_if_the_options_say_so()
    {
        await using TestCluster cluster = await StartAsync(new() { DynamoDb = true });
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add("X-Amz-Target", "DynamoDB_20120810.ListTables");
        await Assert.AllAsync(cluster.DynamoDbEndpoints, endpoint => Eventually.HoldsAsync(async () =>
        {
            using var request = new StringContent("{}");
            using HttpResponseMessage response = await http.PostAsync(endpoint, request, Stop);
            Assert.Equal("""{"TableNames":[]}""", await response.Content.ReadAsStringAsync(Stop));
        }));
    }

    [Fact]
    public async Task Every_node_serves_AMQP_and_SQS_if_the_options_say_so()
    {
        await using TestCluster cluster = await StartAsync(new() { Amqp = true, Aws = true });
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add("X-Amz-Target", "AmazonSQS.CreateQueue");
        Uri[] endpoints = [.. cluster.SqsEndpoints, .. cluster.AwsEndpoints];
        await Assert.AllAsync(endpoints, endpoint => Eventually.HoldsAsync(async () =>
        {
            using var request = new StringContent("""{"QueueName":"jobs"}""");
            using HttpResponseMessage response = await http.PostAsync(endpoint, request, Stop);
            Assert.Matches($"{endpoint}0+/jobs", await response.Content.ReadAsStringAsync(Stop));
        }));

        using var client = new System.Net.Sockets.TcpClient();
        await client.ConnectAsync(cluster.AmqpEndpoints[2].Host, cluster.AmqpEndpoints[2].Port, Stop);
        await client.GetStream().WriteAsync("AMQP\0\0\t\x01"u8.ToArray(), Stop);
        byte[] frame = new byte[11];
        await client.GetStream().ReadExactlyAsync(frame, Stop);
        Assert.Equal([0, 10, 0, 10], frame[7..]); // The method connection.start.
    }

    // Goal: whoever looks for the reason of a failed test finds the lines of all nodes, and no data is left behind.
    [Fact]
    public async Task Logs_are_told_and_data_is_deleted()
    {
        var lines = new ConcurrentQueue<string>();
        string log;
        await using (TestCluster cluster = await TestCluster.StartAsync(new() { Output = lines.Enqueue }, Stop)) { log = cluster.Log; }
        Assert.All(new[] { "n0", "n1", "n2" }, node => Assert.Contains(lines, line => line.StartsWith(node + " ", StringComparison.Ordinal) && line.Contains("event=ready", StringComparison.Ordinal)));
        Assert.Contains("event=ready", log, StringComparison.Ordinal);
        string directory = lines.First(static line => line.Contains("data-directory=", StringComparison.Ordinal)).Split("data-directory=")[1].Split(' ')[0];
        Assert.False(Directory.Exists(Path.GetDirectoryName(directory)), directory);
    }

    [Fact]
    public async Task Wrong_options_are_all_named()
    {
        ArgumentException wrong = await Assert.ThrowsAsync<ArgumentException>(() => TestCluster.StartAsync(new() { Nodes = 2, ElectionTimeout = TimeSpan.Zero }, Stop));
        Assert.Contains("Nodes is 2", wrong.Message, StringComparison.Ordinal);
        Assert.Contains("ElectionTimeout is", wrong.Message, StringComparison.Ordinal);
    }

    private Task<TestCluster> StartAsync(TestClusterOptions? options = null)
    {
        options ??= new();
        options.Output = ErrorWatch.Current.Read;
        options.Output += output.WriteLine;
        options.Client = static client => client.CallTimeout = TimeSpan.FromMinutes(1); // There may be many clusters on few processors.
        return TestCluster.StartAsync(options, Stop);
    }
}
