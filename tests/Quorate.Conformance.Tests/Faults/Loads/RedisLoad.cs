using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using StackExchange.Redis;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Registers, transactions on lists, and queues, through StackExchange.Redis.</summary>
/// <remarks>The library never sends a command twice, so each must take effect at most once.</remarks>
internal sealed class RedisLoad : Load<ConnectionMultiplexer>
{
    private const int MaxPipelineLength = 6;
    private const string LargeKey = "large";
    private const int LargeBytes = 64 * 1024;
    private const int UnreadReplies = 64;

    private readonly Recorder _registers;
    private readonly Recorder _lists;
    private readonly Recorder _queues;
    private readonly RotatingKeys _registerKeys;
    private readonly RotatingKeys _listKeys;
    private readonly RotatingKeys _queueKeys;

    public RedisLoad(LoadScene scene)
        : base(scene, "Redis")
    {
        (_registers, _registerKeys) = (NewHistory("redis-registers", "register"), new(scene, "register", 4));
        (_lists, _listKeys) = (NewHistory("redis-lists", "append"), new(scene, "list", 4));
        (_queues, _queueKeys) = (NewHistory("redis-queues", "queue"), new(scene, "queue", 1));
    }

    protected override IEnumerable<Step> Preparations =>
        [static (redis, _, _) => redis.GetDatabase().StringSetAsync(LargeKey, new byte[LargeBytes])];

    protected override Step[] Probes =>
    [
        CompareAndSetAsync,
        Pipelined(SetAsync),
        (redis, random, stop) => GetAsync(redis, _registerKeys.Pick(random), stop),
        (redis, random, stop) => TransactAsync(redis, ListStep.Draw(Scene, _listKeys, random, 3, writes: true), stop),
        (redis, random, stop) => TransactAsync(redis, ListStep.Draw(Scene, _listKeys, random, 3, writes: false), stop),
        Pipelined(PushAsync),
    ];

    protected override Step[] FurtherSteps => [Pipelined(PopAsync)];

    protected override IEnumerable<Step> FinalReads =>
    [
        .. _registerKeys.Used.Select<string, Step>(key => (redis, _, stop) => GetAsync(redis, key, stop)),
        .. _listKeys.Used.Select<string, Step>(key => (redis, _, stop) => TransactAsync(redis, [new(key)], stop)),
        .. _queueKeys.Used.Select<string, Step>(key => (redis, _, stop) => ReadRestAsync(redis, key, stop)),
    ];

    public static Task<ConnectionMultiplexer> ConnectAsync(FaultCluster cluster, int[] members)
    {
        var options = new ConfigurationOptions { User = cluster.Login?.User, Password = cluster.Login?.Password };
        foreach (int member in members)
        {
            options.EndPoints.Add(cluster.AddressOf(member, ServedProtocol.Redis).Authority);
        }

        if (cluster.CaFile is { } caFile)
        {
            (options.Ssl, options.CheckCertificateRevocation) = (true, false);
            options.TrustIssuer(caFile);
        }

        return ConnectionMultiplexer.ConnectAsync(options);
    }

    /// <summary>Runs a step of the append model as one command, which is sent before this method returns.</summary>
    public static async Task RunAsync(IDatabaseAsync redis, LoadScene scene, ListStep step)
    {
        if (step.Value is not null) { await redis.ListRightPushAsync(scene.Routed(step.Key), step.Text); }
        else { step.Found = (await redis.ListRangeAsync(step.Key)).ToStringArray()!; }
    }

    // The library always reads its replies, so this takes a plain socket.
    public override async Task<IDisposable?> LeaveUnreadAsync(int member, CancellationToken stop)
    {
        Uri address = Scene.Cluster.AddressOf(member, ServedProtocol.Redis);
        var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address.Host, address.Port, stop);
            Stream stream = client.GetStream();
            if (Scene.Cluster.NewTlsOptions() is { } options)
            {
                options.TargetHost = address.Host;
                await ((SslStream)(stream = new SslStream(stream))).AuthenticateAsClientAsync(options, stop);
            }

            string login = Scene.Cluster.Login is { } root ? $"AUTH {root.User} {root.Password}\r\n" : "";
            string reads = string.Concat(Enumerable.Repeat($"GET {LargeKey}\r\n", UnreadReplies));
            await stream.WriteAsync(Encoding.UTF8.GetBytes(login + reads), stop);
            return stream;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    protected override Task<ConnectionMultiplexer> ConnectAsync(
        int index, int[] members, bool isPatient, CancellationToken stop) => ConnectAsync(Scene.Cluster, members);

    protected override async Task CloseAsync(ConnectionMultiplexer client, bool hasCrashed) =>
        await client.DisposeAsync();

    protected override bool IsRefusal(Exception failure) => failure is RedisServerException;

    private static Step Pipelined(Step step) => (redis, random, stop) =>
        Task.WhenAll(Enumerable.Range(0, 1 + random.Next(MaxPipelineLength)).Select(_ => step(redis, random, stop)));

    private async Task SetAsync(ConnectionMultiplexer redis, Random random, CancellationToken stop)
    {
        (string key, string value) = (_registerKeys.Pick(random), $"{Scene.NewValue()}");
        Call call = Begin(_registers, new("write", key, value));
        await SendAsync(() => redis.GetDatabase().StringSetAsync(Scene.Routed(key), value).WaitAsync(stop), call);
        call.Succeed();
    }

    private async Task<string?> GetAsync(ConnectionMultiplexer redis, string key, CancellationToken stop)
    {
        Call call = Begin(_registers, new("read", key));
        string? value = await SendAsync(() => redis.GetDatabase().StringGetAsync(key).WaitAsync(stop), call);
        call.Succeed(value);
        return value;
    }

    // The library uses WATCH, and does not tell a false condition from an aborted transaction.
    private async Task CompareAndSetAsync(ConnectionMultiplexer redis, Random random, CancellationToken stop)
    {
        (string key, string value) = (_registerKeys.Pick(random), $"{Scene.NewValue()}");
        string? expected = await GetAsync(redis, key, stop);
        ITransaction transaction = redis.GetDatabase().CreateTransaction();
        transaction.AddCondition(expected is null ? Condition.KeyNotExists(key) : Condition.StringEqual(key, expected));
        Task set = transaction.StringSetAsync(key, value);
        Call call = Begin(_registers, new("cas", key, new JsonArray(expected, value)));
        Task<bool> execution = transaction.ExecuteAsync().WaitAsync(stop);
        if (await SendAsync(() => execution, call))
        {
            await set.WaitAsync(stop);
            call.Succeed();
        }
        else
        {
            call.Fail(HistoryEventType.Fail, "The transaction was aborted.");
        }
    }

    private async Task TransactAsync(ConnectionMultiplexer redis, ListStep[] steps, CancellationToken stop)
    {
        Call call = Begin(_lists, new("txn", null, ListStep.ToJson(steps)));

        // An error of a command in a transaction does not undo the others, so it leaves the outcome unknown.
        Task commands = await SendAsync(
            async () =>
            {
                if (steps is [ListStep only])
                {
                    await RunAsync(redis.GetDatabase(), Scene, only).WaitAsync(stop);
                    return Task.CompletedTask;
                }

                ITransaction transaction = redis.GetDatabase().CreateTransaction();
                Task queued = Task.WhenAll(steps.Select(step => RunAsync(transaction, Scene, step)));
                await transaction.ExecuteAsync().WaitAsync(stop);
                return queued;
            },
            call);
        await commands.WaitAsync(stop);
        call.Succeed(ListStep.ToJson(steps));
    }

    private async Task PushAsync(ConnectionMultiplexer redis, Random random, CancellationToken stop)
    {
        (string key, string value) = (_queueKeys.Pick(random), $"{Scene.NewValue()}");
        Call call = Begin(_queues, new("push", key, value));
        await SendAsync(() => redis.GetDatabase().ListRightPushAsync(Scene.Routed(key), value).WaitAsync(stop), call);
        call.Succeed();
    }

    private async Task PopAsync(ConnectionMultiplexer redis, Random random, CancellationToken stop)
    {
        string key = _queueKeys.Pick(random);
        Call call = Begin(_queues, new("pop", key));
        call.Succeed((string?)await SendAsync(() => redis.GetDatabase().ListLeftPopAsync(key).WaitAsync(stop), call));
    }

    private async Task ReadRestAsync(ConnectionMultiplexer redis, string key, CancellationToken stop)
    {
        Call call = Begin(_queues, new("rest", key));
        RedisValue[] rest = await SendAsync(() => redis.GetDatabase().ListRangeAsync(key).WaitAsync(stop), call);
        call.Succeed(ListStep.Texts(rest.ToStringArray()!));
    }
}
