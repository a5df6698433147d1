using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>A keyspace whose keys are spread over 16 groups, on real servers.</summary>
[Trait("Category", "Long")]
public sealed class SpreadKeyspaceTests
{
    private const int Step = 300; // Keys that each client must get written before the next node dies.

    // Goal: redis-py's cluster client and ordinary ones lose nothing that was acknowledged while two nodes are killed
    // in turns, and all get on without one.
    [Fact]
    public void Clients_of_both_kinds_lose_nothing_to_kills()
    {
        const string Library = "/usr/lib/python3/dist-packages/redis";
        Assert.SkipUnless(Path.Exists(Library), $"there is no {Library}; .ci/run installs it");
        using var redis = new RedisCluster(3, groups: 16, loops: 3);
        WaitForMap(redis);
        using var writers = new RunningTool(
            "/usr/bin/env", ["-C", Path.Combine(AppContext.BaseDirectory, "programs"), $"NODES={Ports(redis.PortOf)}", $"CLUSTER={Ports(redis.ClusterPortOf)}", "/usr/bin/python3", "redis_cluster.py"]);
        Proceed(writers, ["cluster", "node0.", "node1.", "node2."]);
        foreach (int killed in new[] { 0, 2 })
        {
            redis.Cluster.Servers[killed].Kill();
            Proceed(writers, [.. new[] { "cluster", "node0.", "node1.", "node2." }.Where(name => name != $"node{killed}.")]);
            redis.Cluster.StartAll();
        }

        writers.Kill();
        string[] keys = writers.Output.Split('\n')[..^1];
        using RedisClient reader = redis.Connect(1);
        foreach (string[] page in keys.Chunk(500)) { Assert.Equal($"[{string.Join(' ', page)}]", reader.Do(["MGET", .. page])); }
        Assert.True(int.Parse(reader.Do("DBSIZE"), CultureInfo.InvariantCulture) >= keys.Length);
    }

    // All three members are masters.
    private static void WaitForMap(RedisCluster redis)
    {
        using var client = new RedisClient(redis.ClusterPortOf(0));
        string map = "";
        Eventually.True(() => (map = client.Do("CLUSTER NODES")).Split("master -").Length == 4, detail: () => map);
    }

    private static void Proceed(RunningTool writers, string[] clients)
    {
        Dictionary<string, int> targets = clients.ToDictionary(static name => name, name => Count(writers, name) + Step);
        Eventually.True(
            () => clients.All(name => Count(writers, name) >= targets[name]),
            detail: () => string.Concat(clients.Select(name => $"{name}: {Count(writers, name)} of {targets[name]}\n"))
                + writers.Error);
    }

    private static int Count(RunningTool writers, string name) => writers.Output.Split('\n').Count(line => line.StartsWith(name, StringComparison.Ordinal));

    private static string Ports(Func<int, int> portOf) => string.Join(',', Enumerable.Range(0, 3).Select(i => portOf(i).ToString(CultureInfo.InvariantCulture)));
}
