using System.Globalization;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>Client libraries that know only the Sentinel ports, while the member that they use is killed.</summary>
[Trait("Category", "Long")]
public sealed class SentinelClientTests
{
    private const int Members = 3;
    private const int Kills = 3;
    private const int Step = 10; // The writes that each client must get acknowledged before and after each kill.
    private const string Python = ForeignProgram.Python;

    // Each client adds numbers to the set of its name, and reports those that were acknowledged. Celery's worker does
    // so for the jobs that its client has queued. The other scripts also read each number at a replica.
    [Fact]
    public async Task Sentinel_clients_fail_over_and_lose_no_acknowledged_write()
    {
        Assert.SkipUnless(
            Path.Exists(ForeignProgram.NodeModules) && Path.Exists(new Celery().Installed),
            "the Redis clients are missing; .ci/soak installs them");
        using var redis = new RedisCluster(Members);
        string ports = string.Join(',', Enumerable.Range(0, Members).Select(redis.SentinelPortOf));
        using RunningTool ioredis = Run(ports, "node", "sentinel_writes.cjs", "ioredis");
        using RunningTool nodeRedis = Run(ports, "node", "sentinel_writes.cjs", "node-redis");
        using RunningTool redisPy = Run(ports, Python, "sentinel_writes.py", "redis-py");
        using RunningTool celery = Run(ports, Python, "sentinel_writes.py", "celery");
        using RunningTool worker = Run(ports, Python, "-m", "celery", "-A", "sentinel_writes", "worker", "-P", "solo");
        await using ConnectionMultiplexer dotnet = await ConnectionMultiplexer.ConnectAsync(
            string.Concat(ports.Split(',').Select(static port => $"127.0.0.1:{port},")) + "serviceName=mymaster");
        (string Name, RunningTool Tool)[] scripts =
            [("ioredis", ioredis), ("node-redis", nodeRedis), ("redis-py", redisPy), ("celery", celery)];
        var written = new List<string>();
        int attempts = 0;

        await ProceedAsync();
        for (int kill = 0; kill < Kills; kill++)
        {
            // A job that BRPOP has popped for a worker is lost with the connection, with any Redis.
            celery.Signal("STOP");
            await DemandAsync("celery", Lines(celery));
            (await redis.Cluster.LeaderOfAsync("redis")).Kill();
            celery.Signal("CONT");
            await ProceedAsync();
            redis.Cluster.StartAll();
        }

        async Task ProceedAsync()
        {
            int[] targets = [.. scripts.Select(static script => Lines(script.Tool).Length + Step)];
            int target = written.Count + Step;
            await Eventually.TrueAsync(async () => await TryWriteAsync() && written.Count >= target);
            await DemandAsync("dotnet", [.. written]);
            foreach (((string name, RunningTool tool), int lines) in scripts.Zip(targets))
            {
                Eventually.True(() => Lines(tool).Length >= lines, name, detail: () => tool.Error);
                await DemandAsync(name, Lines(tool));
            }
        }

        async Task<bool> TryWriteAsync()
        {
            string number = (++attempts).ToString(CultureInfo.InvariantCulture);
            try
            {
                await dotnet.GetDatabase().SetAddAsync("dotnet", number);
                written.Add(number);
                return true;
            }
            catch (Exception e) when (e is RedisException or RedisTimeoutException or ObjectDisposedException)
            {
                return false; // The library disposes of the old master's connection and its waiting commands.
            }
        }

        Task DemandAsync(string name, string[] acknowledged) => Eventually.HoldsAsync(() =>
        {
            using RedisClient reader = redis.Connect(redis.Cluster.Servers[0].IsRunning ? 0 : 1);
            string[] missing = [.. acknowledged.Except(reader.Do("SMEMBERS", name).Trim('[', ']').Split(' '))];
            Assert.True(missing.Length == 0, $"{name} lacks {string.Join(' ', missing)}\n{worker.Error}");
        });
    }

    [Fact]
    public void Members_without_a_replica_are_Sentinels_too()
    {
        using var redis = new RedisCluster(Members);
        string[] update = ["keyspace", "update", "redis", "--replicas", "1", "--endpoints", redis.Cluster.Endpoints];
        Eventually.True(() => Tool.Quorate(update).ExitCode == 0);
        for (int member = 0; member < Members; member++)
        {
            Eventually.True(() => Ask(member, "SENTINEL REPLICAS redis") == "[]");
        }

        for (int member = 0; member < Members; member++)
        {
            bool[] expected = [.. Enumerable.Range(0, Members).Select(other => other != member)];
            Eventually.True(() => expected.SequenceEqual(Listed(Ask(member, "SENTINEL SENTINELS redis"))));
        }

        IEnumerable<bool> Listed(string reply) => Enumerable.Range(0, Members)
            .Select(other => reply.Contains($" port {redis.SentinelPortOf(other)} ", StringComparison.Ordinal));

        string Ask(int member, string command)
        {
            using var client = new RedisClient(redis.SentinelPortOf(member));
            return client.Do(command);
        }
    }

    private static string[] Lines(RunningTool tool) => tool.Output.Split('\n')[..^1];

    private static RunningTool Run(string ports, params string[] command) =>
        ForeignProgram.Run([$"SENTINELS={ports}", .. command]);
}
