using System.Collections.Concurrent;
using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>What no other Redis promises: an acknowledged write survives.</summary>
[Trait("Category", "Long")]
public sealed class RedisKillTests(ITestOutputHelper output)
{
    // Goal: of 100,000 writes acknowledged by pipelines none is lost, while the leader is killed ten times and all nodes twice. Method: each writer sends pipelines of unique values
    // through its node; where a connection ends, what it had not answered is unknown and is not counted.
    [Fact]
    public async Task Acknowledged_writes_of_pipelines_survive_kills()
    {
        const int Kills = 10;
        const int Writes = 100_000;
        using var redis = new RedisCluster(3, loops: 3);
        var acknowledged = new ConcurrentDictionary<string, string>();
        using var stop = new CancellationTokenSource();
        Task[] writers = [.. Enumerable.Range(0, 6).Select(i => Task.Run(() => Write(redis, i, acknowledged, stop.Token)))];
        for (int round = 0; round < Kills; round++)
        {
            int target = (round + 1) * Writes / Kills;
            await Eventually.TrueAsync(() => acknowledged.Count >= target);
            ServerProcess leader = await redis.Cluster.LeaderOfAsync("redis");
            leader.Kill();
            leader.Start();
            leader.WaitUntilReady();
            if (round % 5 != 4) { continue; }
            foreach (ServerProcess server in redis.Cluster.Servers) { server.Kill(); }
            redis.Cluster.StartAll();
        }

        await stop.CancelAsync();
        await Task.WhenAll(writers);
        output.WriteLine($"{acknowledged.Count} acknowledged writes");
        Assert.True(acknowledged.Count >= Writes, $"only {acknowledged.Count} writes");
        for (int server = 0; server < 3; server++)
        {
            using RedisClient client = redis.Connect(server);
            foreach (KeyValuePair<string, string>[] page in acknowledged.Chunk(1000))
            {
                client.SendAll(page.Select(static write => new[] { "GET", write.Key }));
                foreach ((string key, string value) in page)
                {
                    string found = client.Read();
                    if (found != value) { Assert.Fail($"Member {server} has '{found}' for {key}, not '{value}'."); }
                }
            }
        }
    }

    private static void Write(RedisCluster redis, int writer, ConcurrentDictionary<string, string> acknowledged, CancellationToken stop)
    {
        const int Pipelined = 16;
        for (int i = 0; !stop.IsCancellationRequested;)
        {
            try
            {
                using RedisClient client = redis.Connect(writer % 3);
                while (!stop.IsCancellationRequested)
                {
                    int begin = i;
                    i += Pipelined;
                    for (int j = begin; j < i; j++) { client.Send("SET", Key(writer, j), Value(writer, j)); }
                    for (int j = begin; j < i; j++)
                    {
                        if (client.Read() == "OK") { acknowledged[Key(writer, j)] = Value(writer, j); }
                    }
                }
            }
            catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
            {
                RealTime.Pass(20); // The node is down.
            }
        }
    }

    private static string Key(int writer, int i) => string.Create(CultureInfo.InvariantCulture, $"w{writer}:{i}");

    private static string Value(int writer, int i) => string.Create(CultureInfo.InvariantCulture, $"{writer}-{i * 7919}");
}
