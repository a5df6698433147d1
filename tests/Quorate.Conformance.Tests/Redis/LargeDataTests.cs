using System.Diagnostics;
using System.Security.Cryptography;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Three encrypted members with 512 MiB each hold 1 GiB of values, which a client overwrites.</summary>
[Trait("Category", "Long")]
[ExpectsErrors("disk-nearly-full")]
public sealed class LargeDataTests : IDisposable
{
    private const int ValueBytes = 4096;
    private const int Keys = (1 << 30) / ValueBytes;
    private const int Pipeline = 256;

    private readonly Random _random = new(1);
    private readonly string _text = Convert.ToBase64String(RandomNumberGenerator.GetBytes(12 << 20));
    private readonly int[] _offsets = new int[Keys]; // Where each key's acknowledged value begins in the text.
    private readonly RedisCluster _redis;
    private SmallDisk? _disk;

    public LargeDataTests() => _redis = new(count: 3, groups: 2, prepare: Prepare);

    private ClusterProcesses Cluster => _redis.Cluster;

    [Fact]
    public async Task Every_value_survives_kills_a_snapshot_a_split_a_full_disk_and_the_quota()
    {
        int[] all = [.. Enumerable.Range(0, Keys)];
        _random.Shuffle(all);
        Write(0, all);

        // The member misses so much that it needs snapshots.
        Kill(Cluster.Servers[1]);
        Overwrite(0, Keys / 2);
        Cluster.Servers[1].Start();
        Overwrite(2, Keys / 8);
        Cluster.Servers[1].WaitForLog("snapshot-installed");
        Cluster.Servers[1].WaitUntilReady();

        // All members die while the halves of a split still share their value files.
        Task split = Task.Run(() => _redis.SplitAt(4000), TestContext.Current.CancellationToken);
        Overwrite(1, Keys / 8);
        await split;
        foreach (ServerProcess server in Cluster.Servers) { Kill(server); }
        Cluster.StartAll();

        // The member refuses its own clients' writes, but still follows those of the others.
        _disk!.Fill(leaveBytes: 100 << 20);
        WaitForReply("The disk of this member");
        Overwrite(1, Keys / 64);
        _disk.Free();
        WaitForReply("OK");

        // The quota does not count dead values, so overwrites continue below it.
        SetQuota("512MB");
        WaitForReply("The keyspace has reached");
        SetQuota("1600MB");
        Overwrite(0, Keys / 2);

        for (int member = 0; member < 3; member++) { Verify(member); }
        foreach (ServerProcess server in Cluster.Servers) { Kill(server); }
    }

    public void Dispose()
    {
        foreach (ServerProcess server in Cluster.Servers.Where(static server => server.IsRunning)) { server.Kill(); }
        _disk?.Dispose();
        _redis.Dispose();
    }

    private static void Kill(ServerProcess server)
    {
        TestContext.Current.TestOutputHelper!.WriteLine($"{server.Name} took {server.PeakResidentBytes >> 20} MiB.");
        Assert.InRange(server.PeakResidentBytes >> 20, 0, 512);
        server.Kill();
    }

    private void Prepare(ClusterProcesses cluster)
    {
        string key = Path.Combine(cluster.DataDirectory, "master.key");
        File.WriteAllText(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        _disk = new(cluster.DataDirectoryOf(0), megabytes: 4096);
        foreach (ServerProcess server in cluster.Servers)
        {
            server.Launch = start =>
            {
                start.ArgumentList.Add($"--encryption-key-file={key}");
                start.Environment["DOTNET_GCTotalPhysicalMemory"] = "20000000"; // As in a container with 512 MiB.
                return Process.Start(start)!;
            };
        }
    }

    private void SetQuota(string size) => Tool
        .Quorate("keyspace", "update", _redis.Keyspace, "--quota-bytes", size, "-e", Cluster.Endpoints).Succeeded();

    private void WaitForReply(string text)
    {
        using RedisClient client = _redis.Connect(0);
        string reply = "";
        Eventually.True(() => (reply = client.Do("SET probe 1")).Contains(text), text, () => reply);
    }

    private void Overwrite(int member, int count) =>
        Write(member, [.. Enumerable.Range(0, count).Select(_ => _random.Next(Keys))]);

    // A write may fail during an election. The client repeats it with the same value.
    private void Write(int member, int[] keys)
    {
        using RedisClient client = _redis.Connect(member);
        foreach (int[] batch in keys.Chunk(Pipeline))
        {
            foreach (int key in batch) { _offsets[key] = _random.Next(_text.Length - ValueBytes); }
            (int Key, string Reply)[] left = [.. batch.Select(static key => (key, ""))];
            Eventually.True(
                () =>
                {
                    client.SendAll(left.Select(one => new[] { "SET", $"{one.Key}", ValueOf(one.Key) }));
                    left = [.. left.Select(one => one with { Reply = client.Read() }).Where(one => one.Reply != "OK")];
                    return left.Length == 0;
                },
                "all writes of a batch",
                () => left[0].Reply);
        }
    }

    // Each member reads its own replicas.
    private void Verify(int member)
    {
        using RedisClient client = _redis.Connect(member);
        foreach (int[] batch in Enumerable.Range(0, Keys).Chunk(Pipeline))
        {
            client.SendAll(batch.Select(static key => new[] { "GET", $"{key}" }));
            foreach (int key in batch) { Assert.Equal(ValueOf(key), client.Read()); }
        }

        Assert.Equal($"{Keys + 1}", client.Do("DBSIZE"));
    }

    private string ValueOf(int key) => _text.Substring(_offsets[key], ValueBytes);
}
