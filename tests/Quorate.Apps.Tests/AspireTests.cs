using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;
using RabbitMQ.Client;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>Quorate.Aspire.Hosting, with Aspire's real orchestrator.</summary>
[Trait("Category", "Long")]
public sealed class AspireTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(2 * Eventually.Deadline);
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("quorate-app- with spaces é ");

    private CancellationToken Stop => _deadline.Token;

    public void Dispose()
    {
        _deadline.Dispose();
        _data.Delete(recursive: true);
    }

    [Fact]
    public async Task A_cluster_serves_every_protocol_and_is_healthy_while_it_has_a_quorum()
    {
        IDistributedApplicationBuilder builder = Builder();
        var db = builder.AddQuorate("db").WithExecutable(ServerProcess.Binary).WithMembers(3);
        var (redis, kafka, s3, tables) = (db.AddRedis("r"), db.AddKafka("k"), db.AddS3("s"), db.AddDynamoDb("t"));
        var (amqp, sqs, aws) = (db.AddAmqp("queues"), db.AddSqs("q"), db.AddAws("all"));
        var registry = db.AddSchemaRegistry("schemas");
        builder.AddExecutable("waiter", "sleep", ".", "600").WithReference(redis).WaitFor(redis);
        await using DistributedApplication app = builder.Build();
        await app.StartAsync(Stop);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("waiter", Stop);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync());

        using var client = new QuorateClient(await AddressesAsync(db));
        using var http = new HttpClient();
        await client.Kv.PutAsync("key", "value", cancellationToken: Stop);
        Assert.Contains("\"name\":\"n2\"", await MembersAsync(db), StringComparison.Ordinal);
        await using var cache = await ConnectionMultiplexer.ConnectAsync(
            $"{string.Join(',', await AddressesAsync(redis))},connectRetry=10,asyncTimeout=60000");
        Assert.Equal(3, cache.GetEndPoints().Length);
        Assert.Equal(1, await cache.GetDatabase().StringIncrementAsync("count"));
        Assert.Matches("ListAllMyBucketsResult", await http.GetStringAsync((await AddressesAsync(s3))[1], Stop));
        Assert.Matches("ListAllMyBuckets", await http.GetStringAsync(Assert.Single(await AddressesAsync(aws)), Stop));
        Assert.Equal("[]", await http.GetStringAsync($"{(await AddressesAsync(registry))[1]}/subjects", Stop));
        using var list = new StringContent("{}") { Headers = { { "X-Amz-Target", "DynamoDB_20120810.ListTables" } } };
        using HttpResponseMessage names = await http.PostAsync((await AddressesAsync(tables))[2], list, Stop);
        Assert.Matches("TableNames", await names.Content.ReadAsStringAsync(Stop));
        await AssertSpeaksKafkaAsync((await AddressesAsync(kafka))[0]);
        await AssertServesQueuesAsync(amqp.Resource, (await AddressesAsync(sqs))[1]);
        await Eventually.TrueAsync(async () => await db.Resource.FindLeaderAsync("kafka", Stop) is not null);
        Assert.Null(await db.Resource.FindLeaderAsync("missing", Stop));

        QuorateMemberResource first = await KillLeaderAsync();
        await Eventually.TrueAsync(async () => await HealthAsync() == HealthStatus.Healthy);
        Assert.Equal("value", (await client.Kv.GetAsync("key", cancellationToken: Stop))?.Value.ToString());

        // The link moves to a running member, and signs the user in.
        ResourceEvent state = await app.ResourceNotifications.WaitForResourceAsync(
            "db", change => new Uri(change.Snapshot.Urls[0].Url).Port != first.GetEndpoint("console").Port, Stop);
        var console = new Uri(state.Snapshot.Urls[0].Url);
        await http.GetStringAsync(console, Stop);
        await http.GetStringAsync(new Uri(console, "/api/state"), Stop);

        await KillLeaderAsync();
        Assert.Equal(HealthStatus.Unhealthy, await HealthAsync());
        Assert.False(await RunAsync(db.Resource, QuorateResource.KillLeaderCommand));
        Assert.True(await RunAsync(first, KnownResourceCommands.StartCommand));
        await Eventually.TrueAsync(async () => await HealthAsync() == HealthStatus.Healthy);
        await app.StopAsync(Stop);

        async Task<HealthStatus> HealthAsync() => (await app.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(static check => check.Name == "db_quorum", Stop)).Entries.Single().Value.Status;

        async Task<bool> RunAsync(IResource resource, string command) =>
            (await app.ResourceCommands.ExecuteCommandAsync(resource, command, Stop)).Success;

        async Task<QuorateMemberResource> KillLeaderAsync()
        {
            QuorateMemberResource? leader = null;
            await Eventually.TrueAsync(async () =>
                (leader = await db.Resource.FindLeaderAsync("default", Stop)) is not null
                && await RunAsync(db.Resource, QuorateResource.KillLeaderCommand));
            await app.ResourceNotifications.WaitForResourceAsync(
                leader!.Name, KnownResourceStates.TerminalStates, Stop);
            return leader;
        }
    }

    [Fact]
    public async Task A_data_directory_keeps_the_data_between_runs()
    {
        int peerPort = ServerProcess.FreePorts(1)[0];
        string seed = Path.Combine(_data.FullName, "seed.yaml");
        await File.WriteAllTextAsync(seed, "etcd: {keys: {key: seeded}}", Stop);
        foreach (string expected in new[] { "seeded", "value" })
        {
            IDistributedApplicationBuilder builder = Builder();
            var db = builder.AddQuorate("db").WithExecutable(ServerProcess.Binary)
                .WithDataDirectory(_data.FullName, peerPort).WithSeed(seed);
            await using DistributedApplication app = builder.Build();
            await app.StartAsync(Stop);
            await app.ResourceNotifications.WaitForResourceHealthyAsync("db", Stop);
            using var client = new QuorateClient(await AddressesAsync(db));
            Assert.Equal(expected, (await client.Kv.GetAsync("key", cancellationToken: Stop))?.Value.ToString());
            await client.Kv.PutAsync("key", "value", cancellationToken: Stop);
            Assert.Contains("\"name\":\"db-1\"", await MembersAsync(db), StringComparison.Ordinal);
            await app.StopAsync(Stop);
        }

        foreach ((int members, int port) in new[] { (3, peerPort), (1, peerPort + 1) })
        {
            IDistributedApplicationBuilder changed = Builder();
            changed.AddQuorate("db").WithDataDirectory(_data.FullName, port).WithMembers(members);
            await AssertRefusedAsync(changed, $"the peer ports [{peerPort}], but");
        }
    }

    [Fact]
    public async Task Two_clusters_cannot_share_a_peer_port()
    {
        int port = ServerProcess.FreePorts(1)[0];
        IDistributedApplicationBuilder builder = Builder();
        builder.AddQuorate("a").WithDataDirectory(_data.FullName, port).WithMembers(3);
        builder.AddQuorate("b").WithDataDirectory(_data.FullName, port + 2);
        await AssertRefusedAsync(builder, $"'a' and 'b' both use the peer port {port + 2}");
    }

    [Fact]
    public async Task Two_clusters_start_and_restart_independently()
    {
        string program = File.CreateSymbolicLink(Path.Combine(_data.FullName, "server"), ServerProcess.Binary).FullName;
        IDistributedApplicationBuilder builder = Builder();
        var a = builder.AddQuorate("a").WithExecutable(program);
        var b = builder.AddQuorate("b").WithExecutable(program).WithExplicitStart();
        TaskCompletionSource available = new(), ready = new();
        b.AddRedis("cache")
            .OnConnectionStringAvailable((_, _, _) => Task.FromResult(available.TrySetResult()))
            .OnResourceReady((_, _, _) => Task.FromResult(ready.TrySetResult()));
        await using DistributedApplication app = builder.Build();
        await app.StartAsync(Stop);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("a", Stop);
        using var first = new QuorateClient(await AddressesAsync(a));
        await first.Kv.PutAsync("key", "value", cancellationToken: Stop);
        await app.ResourceNotifications.WaitForResourceAsync("b", KnownResourceStates.NotStarted, Stop);
        Assert.False(ready.Task.IsCompleted);

        await AssertRunsAsync(app, "a-1", KnownResourceCommands.RestartCommand);
        await AssertRunsAsync(app, "b-1", KnownResourceCommands.StartCommand);
        await ready.Task.WaitAsync(Stop);
        Assert.True(available.Task.IsCompleted);
        await Eventually.TrueAsync(async () => await a.Resource.FindLeaderAsync("default", Stop) is not null);
        using var second = new QuorateClient(await AddressesAsync(b));
        Assert.NotNull(await first.Kv.GetAsync("key", cancellationToken: Stop));
        Assert.Null(await second.Kv.GetAsync("key", cancellationToken: Stop));
        await app.StopAsync(Stop);
    }

    [Fact]
    public async Task The_leader_can_be_killed_when_authentication_is_enabled()
    {
        IDistributedApplicationBuilder builder = Builder();
        var db = builder.AddQuorate("db").WithExecutable(ServerProcess.Binary);
        await using DistributedApplication app = builder.Build();
        await app.StartAsync(Stop);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("db", Stop);
        string endpoint = (await AddressesAsync(db))[0];
        foreach (string command in new[] { "user add root:secret", "user grant-role root root", "auth enable" })
        {
            Tool.Run(ServerProcess.Binary, [.. command.Split(' '), "--endpoints", endpoint]).Succeeded();
        }

        Assert.NotNull(await db.Resource.FindLeaderAsync("default", Stop));
        Tool.Run(ServerProcess.Binary, ["auth", "lock", "--user", "root:secret", "--endpoints", endpoint]).Succeeded();
        await AssertRunsAsync(app, "db", QuorateResource.KillLeaderCommand);
        await app.ResourceNotifications.WaitForResourceAsync("db", KnownResourceStates.TerminalStates, Stop);
        await AssertRunsAsync(app, "db-1", KnownResourceCommands.StartCommand);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("db", WaitBehavior.WaitOnResourceUnavailable, Stop);

        await Assert.ThrowsAsync<HttpRequestException>(() => db.Resource.ResetAsync(rootPassword: null, Stop));
        await db.Resource.ResetAsync("secret", Stop);
        await AssertRunsAsync(app, "db", QuorateResource.ResetCommand); // The first reset has removed the user.
        await app.StopAsync(Stop);
    }

    [Theory]
    [InlineData("quorate-not-on-the-path")]
    [InlineData("missing")]
    [InlineData("missing.dll")]
    public async Task A_missing_program_fails_the_cluster_and_the_terminal_names_it(string program)
    {
        IDistributedApplicationBuilder builder = Builder("--Logging:LogLevel:Quorate.Aspire.Hosting=Error");
        using var terminal = new Terminal();
        builder.Services.AddSingleton<ILoggerProvider>(terminal);
        var db = builder.AddQuorate("db").WithMembers(3);
        if (program.StartsWith("missing", StringComparison.Ordinal))
        {
            db.WithExecutable(Path.Combine(_data.FullName, program));
        }
        else { db.ConfigureMembers(member => member.WithCommand(program)); }

        await using DistributedApplication app = builder.Build();
        await app.StartAsync(Stop);
        await app.ResourceNotifications.WaitForResourceAsync("db", KnownResourceStates.FailedToStart, Stop);
        Assert.Contains($"{program}'. Install the server", Assert.Single(terminal.Lines), StringComparison.Ordinal);
        await app.StopAsync(Stop);
    }

    [Fact]
    public void Invalid_use_is_rejected()
    {
        var db = Builder().AddQuorate("db").WithMembers(3);
        Assert.All([0, 2, 8], count => Assert.Throws<ArgumentOutOfRangeException>(() => db.WithMembers(count)));
        Assert.Throws<ArgumentOutOfRangeException>(() => db.WithDataDirectory("data", peerPort: 0));
        Assert.Throws<NotSupportedException>(static () => Builder("--operation", "publish").AddQuorate("db"));
    }

    [Fact]
    public void The_code_of_the_guide_builds_its_model()
    {
        IDistributedApplicationBuilder builder = Builder();
        var db = builder.AddQuorate("db").WithMembers(3);
        var cache = db.AddRedis("cache");
        db.WithDataDirectory("quorate-data")
            .ConfigureMembers(member => member.WithEnvironment("QUORATE_LOG_LEVEL", "debug"));

        Assert.Equal(["db-1", "db-2", "db-3"], db.Resource.Members.Select(static member => member.Name));
        Assert.Equal(3, cache.Resource.ConnectionStringExpression.ValueProviders.Count);
        Assert.Equal(
            [2390, 2391, 2392],
            db.Resource.Members.Select(static member => member.GetEndpoint("peer").EndpointAnnotation.Port));
    }

    private static IDistributedApplicationBuilder Builder(params string[] arguments) =>
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args =
            [
                "--Logging:LogLevel:Default=None", "--DcpPublisher:WaitForResourceCleanup=true",
                "--ASPIRE_VERSION_CHECK_DISABLED=true", .. arguments,
            ],
            AssemblyName = typeof(AspireTests).Assembly.FullName,
            DisableDashboard = true,
            TrustDeveloperCertificate = false,
        });

    private async Task AssertRefusedAsync(IDistributedApplicationBuilder builder, string reason)
    {
        await using DistributedApplication app = builder.Build();
        var refusal = await Assert.ThrowsAsync<DistributedApplicationException>(() => app.StartAsync(Stop));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private async Task AssertRunsAsync(DistributedApplication app, string resource, string command) =>
        Assert.True((await app.ResourceCommands.ExecuteCommandAsync(resource, command, Stop)).Success, command);

    private async Task<string[]> AddressesAsync(IResourceBuilder<IResourceWithConnectionString> resource) =>
        (await resource.Resource.GetConnectionStringAsync(Stop))!.Split(',');

    private async Task<string> MembersAsync(IResourceBuilder<QuorateResource> db)
    {
        using var http = new HttpClient();
        using var request = new StringContent("""{"linearizable":true}""");
        using HttpResponseMessage members =
            await http.PostAsync($"{(await AddressesAsync(db))[0]}/v3/cluster/member/list", request, Stop);
        return await members.Content.ReadAsStringAsync(Stop);
    }

    // A service with Aspire's RabbitMQ integration publishes through one member, and SQS receives through another.
    private async Task AssertServesQueuesAsync(IResourceWithConnectionString amqp, string sqs)
    {
        ReferenceExpression hosts = amqp.GetConnectionProperties().Single(static one => one.Key == "Hosts").Value;
        Assert.Matches(@"^(127\.0\.0\.1:\d+,?){3}$", await hosts.GetValueAsync(Stop));
        var service = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        service.Configuration[$"ConnectionStrings:{amqp.Name}"] = await amqp.GetConnectionStringAsync(Stop);
        service.AddRabbitMQClient(amqp.Name);
        using IHost host = service.Build();
        await using IChannel channel = await host.Services.GetRequiredService<IConnection>()
            .CreateChannelAsync(new(true, publisherConfirmationTrackingEnabled: true), Stop);
        await channel.QueueDeclareAsync("jobs", true, exclusive: false, autoDelete: false, cancellationToken: Stop);
        await channel.BasicPublishAsync("", "jobs", "resize"u8.ToArray(), Stop);

        using var http = new HttpClient();
        using var receive = new StringContent($$"""{"QueueUrl":"{{sqs}}/000000000000/jobs"}""");
        receive.Headers.Add("X-Amz-Target", "AmazonSQS.ReceiveMessage");
        using HttpResponseMessage received = await http.PostAsync(sqs, receive, Stop);
        Assert.Matches("resize", await received.Content.ReadAsStringAsync(Stop));
    }

    // Sends ApiVersions v0 with the correlation id 7, and expects that id and no error.
    private async Task AssertSpeaksKafkaAsync(string address)
    {
        using var broker = new TcpClient();
        await broker.ConnectAsync(IPEndPoint.Parse(address), Stop);
        await broker.GetStream().WriteAsync(Convert.FromHexString("0000000A00120000000000070000"), Stop);
        byte[] answer = new byte[10];
        await broker.GetStream().ReadExactlyAsync(answer, Stop);
        Assert.Equal([0, 0, 0, 7, 0, 0], answer[4..]);
    }

    private sealed class Terminal : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Lines.Enqueue(formatter(state, exception));

        public void Dispose()
        {
        }
    }
}
