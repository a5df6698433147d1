using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>Encrypted backups of 2 GiB, of which 1 % changes at random, on a member with 512 MiB.</summary>
[Trait("Category", "Long")]
public sealed class BackupCostTests
{
    private const int ValueBytes = 1024;
    private const int Keys = (int)((2L << 30) / ValueBytes);
    private const int Pipeline = 512;

    private readonly Random _random = new(1);
    private readonly string _text = Convert.ToBase64String(RandomNumberGenerator.GetBytes(12 << 20));

    [Fact]
    public void A_backup_after_one_percent_of_changes_writes_at_most_five_percent()
    {
        using var redis = new RedisCluster(count: 1, groups: 2, prepare: LimitMemory);
        (ClusterProcesses cluster, ServerProcess member) = (redis.Cluster, redis.Cluster.Servers[0]);
        string place = Directory.CreateDirectory(Path.Combine(cluster.DataDirectory, "backups")).FullName;
        string key = Path.Combine(cluster.DataDirectory, "backup.key");
        File.WriteAllText(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        Tool.Quorate("keyspace", "update", redis.Keyspace, "--auto-split", "off", "-e", cluster.Endpoints).Succeeded();
        Write(redis, Enumerable.Range(0, Keys));
        long first = BackUp("at first");
        Assert.InRange(BackUp("without changes"), 0, first / 1000);
        ChangeAndBackUp("after 1 % of changes");
        redis.SplitAt(4000);
        ChangeAndBackUp("after a split and 1 %");
        Assert.InRange(member.PeakResidentBytes >> 20, 0, 512);
        member.Kill();
        cluster.StartAll();
        ChangeAndBackUp("after a kill and 1 %");

        foreach (string old in Directory.GetDirectories(place).Order(StringComparer.Ordinal).SkipLast(1))
        {
            Directory.Delete(old, recursive: true);
        }

        Tool.Quorate("backup", "verify", place, "--backup-key-file", key).Succeeded();

        void ChangeAndBackUp(string when)
        {
            Write(redis, Enumerable.Range(0, Keys / 100).Select(_ => _random.Next(Keys)));
            Assert.InRange(BackUp(when), first / 200, first / 20);
        }

        long BackUp(string when)
        {
            (long before, long started) = (SizeOf(place), Stopwatch.GetTimestamp());
            Tool.Quorate(
                "backup", "--all", "--incremental", "--to", place, "--backup-key-file", key, "-e", cluster.Endpoints)
                .Succeeded();
            (TimeSpan time, long bytes) = (Stopwatch.GetElapsedTime(started), SizeOf(place) - before);
            TestContext.Current.TestOutputHelper!.WriteLine($"{when}: {bytes >> 10} KiB in {time.TotalSeconds:F2} s");
            return bytes;
        }
    }

    // A file with several hard links counts once.
    private static long SizeOf(string place) =>
        long.Parse(Tool.Run(Tool.Find("du"), ["-sb", place]).Succeeded().Split('\t')[0], CultureInfo.InvariantCulture);

    private static void LimitMemory(ClusterProcesses cluster) => cluster.Servers[0].Launch = static start =>
    {
        start.Environment["DOTNET_GCTotalPhysicalMemory"] = "20000000"; // As in a container with 512 MiB.
        return Process.Start(start)!;
    };

    // A member refuses writes while its compactions are behind, so a batch may be repeated.
    private void Write(RedisCluster redis, IEnumerable<int> keys)
    {
        using RedisClient client = redis.Connect(0);
        foreach (int[] batch in keys.Chunk(Pipeline))
        {
            Eventually.True(
                () =>
                {
                    client.SendAll(batch.Select(key => new[] { "SET", $"{key}", NextValue() }));
                    return batch.Count(_ => client.Read() == "OK") == batch.Length;
                },
                "all writes of a batch");
        }
    }

    private string NextValue() => _text.Substring(_random.Next(_text.Length - ValueBytes), ValueBytes);
}
