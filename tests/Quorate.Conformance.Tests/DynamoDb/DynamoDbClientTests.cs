using System.Globalization;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.DataModel;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;
using Quorate.Conformance.Tests.S3;
using Xunit;

namespace Quorate.Conformance.Tests.DynamoDb;

/// <summary>Three members with a DynamoDB port each.</summary>
public sealed class DynamoDbCluster() : SignedCluster("dynamodb");

/// <summary>
/// Unchanged clients work through HAProxy, with authentication on. Each increments a counter until the test marks it as
/// done, and checks that every call counts once. Meanwhile the member that serves it, and leads, is killed.
/// </summary>
[Trait("Category", "Long")]
public sealed class DynamoDbClientTests(DynamoDbCluster tables) : IClassFixture<DynamoDbCluster>, IDisposable
{
    private const string NodeModules = "/usr/local/lib/dynamodb-clients/node_modules";

    private readonly string _home = Directory.CreateTempSubdirectory("quorate-dynamodb-client-").FullName;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("aws", "bash", "aws_work.sh")]
    [InlineData("boto3", "python", "boto3_work.py")]
    [InlineData("javascript", "node", "javascript_work.cjs")]
    public Task A_client_counts_each_call_once_while_its_member_is_killed(string name, string program, string script)
    {
        S3ClientTests.RequireClients();
        Assert.SkipUnless(Directory.Exists(NodeModules), "the JavaScript SDK is not installed; .ci/soak installs it");
        return WithKillAsync(name, port => Task.Run(() => Tool.Run(
            Tool.Find("env"),
            [
                "-i", $"PATH={S3ClientTests.Clients}:{Environment.GetEnvironmentVariable("PATH")}", $"HOME={_home}",
                $"NODE_PATH={NodeModules}", "LANG=C.UTF-8", $"AWS_ENDPOINT_URL=http://127.0.0.1:{port}",
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={SignedCluster.Secret}",
                "AWS_REGION=eu-west-1", "AWS_DEFAULT_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true",
                program, Path.Combine(Sources.Directory, "tests", "dynamodb-clients", script),
            ],
            seconds: 300).Succeeded()));
    }

    // A save is conditional on the version, so a retry that ran again would fail.
    [Fact]
    public Task The_object_model_of_the_dotnet_SDK_saves_each_version_once() => WithKillAsync("dotnet", async port =>
    {
        using AmazonDynamoDBClient client = Connect(port);
        await client.CreateTableAsync(
            "orders", [new("id", KeyType.HASH), new("line", KeyType.RANGE)], [new("id", "S"), new("line", "N")],
            new(1, 1), Stop);
        using DynamoDBContext context = new DynamoDBContextBuilder().WithDynamoDBClient(() => client).Build();
        var order = new Order { Id = "ü", Line = 1, Price = 1.25m, Tags = ["new", "paid"] };
        int calls = 0;
        for (bool isDone = false; !isDone;)
        {
            await context.SaveAsync(order, Stop);
            Dictionary<string, AttributeValue> counter = await AddAsync(client, "dotnet", "n");
            Assert.Equal($"{++calls}", counter["n"].N);
            isDone = counter.ContainsKey("done");
        }

        Assert.Equal(calls - 1, order.Version);
        Assert.Equivalent(order, await context.LoadAsync<Order>("ü", order.Line, Stop), strict: true);
        Assert.Equivalent(order, Assert.Single(await context.QueryAsync<Order>("ü").GetRemainingAsync(Stop)));
        order.Version--;
        await Assert.ThrowsAsync<ConditionalCheckFailedException>(() => context.SaveAsync(order, Stop));
    });

    [Fact]
    public void The_benchmark_signs_its_requests_and_reports_a_refusal()
    {
        Tool.Result Bench(string secret) => Tool.Run(
            Tool.Find("env"),
            [
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={secret}", ServerProcess.Binary,
                .. $"dynamodb bench get --clients 2 --duration 0.1 --endpoints 127.0.0.1:{tables.Ports[0]}".Split(' '),
            ]);

        Assert.Matches(@"^[\d,.]+ requests/s, [1-9]", Bench(SignedCluster.Secret).Succeeded());
        Assert.Contains("InvalidSignatureException", Bench("wrong").Error, StringComparison.Ordinal);
    }

    public void Dispose() => Directory.Delete(_home, recursive: true);

    private static AmazonDynamoDBClient Connect(int port)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        return new(
            new BasicAWSCredentials(SignedCluster.KeyId, SignedCluster.Secret),
            new AmazonDynamoDBConfig { ServiceURL = $"http://127.0.0.1:{port}" });
    }

    private static async Task CreateTableAsync(AmazonDynamoDBClient client, string name)
    {
        if ((await client.ListTablesAsync(Stop)).TableNames.Contains(name)) { return; }
        await client.CreateTableAsync(name, [new("id", KeyType.HASH)], [new("id", "S")], new(1, 1), Stop);
    }

    private static async Task<Dictionary<string, AttributeValue>> AddAsync(
        AmazonDynamoDBClient client, string id, string attribute) => (await client.UpdateItemAsync(
            "counters", new() { ["id"] = new(id) }, new() { [attribute] = new(new() { N = "1" }, AttributeAction.ADD) },
            ReturnValue.ALL_NEW, Stop)).Attributes;

    private async Task WithKillAsync(string counter, Func<int, Task> work)
    {
        ServerProcess victim = await tables.Cluster.LeaderOfAsync("dynamodb");
        int port = ServerProcess.FreePorts(1)[0];
        using RunningTool proxy = await tables.StartProxyAsync(port, victim);
        using AmazonDynamoDBClient observer = Connect(tables.Ports[(tables.Cluster.Servers.IndexOf(victim) + 1) % 3]);
        await CreateTableAsync(observer, "counters");

        Task working = work(port);
        await ExceedsAsync(0);
        victim.Kill();
        try
        {
            await ExceedsAsync(await CountAsync());
            await AddAsync(observer, counter, "done");
            await working;
            Assert.InRange(await CountAsync(), 3, int.MaxValue);
        }
        finally
        {
            victim.Start();
            victim.WaitUntilReady();
        }

        Task ExceedsAsync(int n) => Eventually.TrueAsync(async () => working.IsCompleted || await CountAsync() > n);

        async Task<int> CountAsync()
        {
            GetItemResponse read = await observer.GetItemAsync("counters", new() { ["id"] = new(counter) }, Stop);
            return int.Parse(read.Item?.GetValueOrDefault("n")?.N ?? "0", CultureInfo.InvariantCulture);
        }
    }

    [DynamoDBTable("orders")]
    private sealed class Order
    {
        [DynamoDBHashKey("id")]
        public string Id { get; set; } = "";

        [DynamoDBRangeKey("line")]
        public int Line { get; set; }

        public decimal Price { get; set; }

        public HashSet<string> Tags { get; set; } = [];

        [DynamoDBVersion]
        public int? Version { get; set; }
    }
}
