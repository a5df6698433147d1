using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>What is promised first: an acknowledged write survives.</summary>
public sealed class KillTests(ITestOutputHelper output)
{
    // Goal: SIGTERM hands leadership over and ends with exit code 0; a client that retries sees no failed write. Method: the leader says that it has seen the next one's
    // term before it ends. A transfer may take an election timeout, so a long one outlasts a stall of the machine.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_graceful_stop_hands_over_and_exits_with_0()
    {
        using ClusterProcesses cluster = ClusterProcesses.StartSteady(3);
        for (int round = 0; round < 3; round++)
        {
            ServerProcess leader = await cluster.FindLeaderAsync();
            int said = leader.Log.Length;
            leader.Stop();
            Assert.Matches("event=(lost|follows)-leader", leader.Log[said..]);
            await TimeToNextWriteAsync(cluster.Servers.First(server => server != leader));
            leader.Start();
            leader.WaitUntilReady();
        }
    }

    // Goal: kill -9 of the leader in each round, and of all nodes at once in some, loses no acknowledged write, and the others take over each time. Method: a client writes
    // through every node all the time and notes what was acknowledged; in the end every noted key is read through every node.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Acknowledged_writes_survive_kill_9()
    {
        const int Rounds = 2;
        string directory = Directory.CreateTempSubdirectory("quorate-conformance-").FullName;
        using var cluster = new ClusterProcesses(3, "etcd", directory);
        cluster.StartAll();
        await cluster.FindLeaderAsync();
        using var stop = new CancellationTokenSource();
        var acknowledged = new ConcurrentDictionary<string, string>();
        Task[] writers = [.. cluster.Servers.Select((server, i) => WriteAsync(server, i, acknowledged, stop.Token))];

        var takeOvers = new List<TimeSpan>();
        for (int round = 0; round < Rounds; round++)
        {
            await WaitForWritesAsync(acknowledged, 100);
            ServerProcess leader = await cluster.FindLeaderAsync();
            leader.Kill();
            takeOvers.Add(await TimeToNextWriteAsync(cluster.Servers.First(server => server != leader)));
            leader.Start();
            leader.WaitUntilReady();
            if (round == Rounds - 1)
            {
                foreach (ServerProcess server in cluster.Servers) { server.Kill(); }
                cluster.StartAll();
                await cluster.FindLeaderAsync();
            }
        }

        await WaitForWritesAsync(acknowledged, 100);
        await stop.CancelAsync();
        await Task.WhenAll(writers);

        output.WriteLine($"{acknowledged.Count} acknowledged writes; take-overs: {string.Join(", ", takeOvers.Select(t => $"{t.TotalSeconds:F2} s"))}");
        Assert.True(acknowledged.Count >= 100 * Rounds, $"only {acknowledged.Count} writes: the run proves too little");
        foreach (ServerProcess server in cluster.Servers)
        {
            Dictionary<string, string> found = await ReadAllAsync(server);
            string[] lost = [.. acknowledged.Where(write => found.GetValueOrDefault(write.Key) != write.Value).Select(write => write.Key).Take(10)];
            Assert.True(lost.Length == 0, $"{server.Name} lost {string.Join(", ", lost)} of {acknowledged.Count}\n{server.Log}");
        }
    }

    private static async Task WaitForWritesAsync(ConcurrentDictionary<string, string> acknowledged, int more)
    {
        int enough = acknowledged.Count + more;
        await Eventually.TrueAsync(() => acknowledged.Count >= enough);
    }

    private static async Task WriteAsync(
        ServerProcess server, int writer, ConcurrentDictionary<string, string> acknowledged, CancellationToken stop)
    {
        using var client = new RpcClient([server.Endpoint], TimeSpan.FromSeconds(1));
        for (int i = 0; !stop.IsCancellationRequested; i++)
        {
            string key = $"kill/{writer}/{i}";
            string value = Guid.NewGuid().ToString("N");
            try
            {
                await PutAsync(client, key, value, TimeSpan.FromSeconds(5));
                acknowledged[key] = value;
            }
            catch (RpcFailure)
            {
                await RealTime.PassAsync(20, CancellationToken.None); // Not acknowledged: it may be there or not, so it proves nothing.
            }
        }
    }

    private static Task PutAsync(RpcClient client, string key, string value, TimeSpan timeout) => client.CallAsync(
        Rpcs.Put,
        new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) },
        timeout);

    private static async Task<TimeSpan> TimeToNextWriteAsync(ServerProcess server)
    {
        using var client = new RpcClient([server.Endpoint]);
        var watch = Stopwatch.StartNew();
        await Eventually.HoldsAsync(() => PutAsync(client, "take-over", "x", TimeSpan.FromSeconds(10)));
        return watch.Elapsed;
    }

    private static async Task<Dictionary<string, string>> ReadAllAsync(ServerProcess server)
    {
        using var client = new RpcClient([server.Endpoint]);
        RangeResponse range = await client.CallAsync(
            Rpcs.Range,
            new RangeRequest { Key = ByteString.CopyFromUtf8("kill/"), RangeEnd = ByteString.CopyFromUtf8("kill0") },
            TimeSpan.FromMinutes(1));
        return range.Kvs.ToDictionary(kv => kv.Key.ToStringUtf8(), kv => kv.Value.ToStringUtf8());
    }
}
