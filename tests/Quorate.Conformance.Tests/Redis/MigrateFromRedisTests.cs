using System.Globalization;
using System.Text.Json;
using Quorate.Certs;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Out of a real Redis into Quorate.</summary>
public sealed class MigrateFromRedisTests
{
    // Goal: what is written while the tool follows happens once and in order, though the member it talks to and the leader are killed and its link to Redis is cut. Counters and
    // lists show each command that is lost or done twice.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_live_redis_is_copied_and_followed()
    {
        using var redis = new RealRedis();
        using var quorate = new RedisCluster(3);
        using RedisClient source = redis.Connect();
        Fill(source);
        source.Do("SET", "renewed", "stays", "PX", "4000");
        using RunningTool migration = RunningTool.Quorate("migrate", "from-redis", "--from", Url(redis.Port), "--to", string.Join(',', Enumerable.Range(0, 3).Select(i => Url(quorate.PortOf(i)))), "--format", "json");
        Eventually.True(
            () => migration.Error.Contains("following", StringComparison.Ordinal),
            detail: () => migration.Error);
        const int Writes = 6000;
        for (int i = 0; i < Writes; i++)
        {
            string n = i.ToString(CultureInfo.InvariantCulture);
            source.Do("SELECT", i % 2 == 0 ? "0" : "5");
            source.Do("INCR", "count");
            source.Do("RPUSH", "list", n);
            source.Do("MULTI");
            source.Do("INCR", "left");
            source.Do("INCR", "right");
            source.Do("EXEC");
            source.Do("XREADGROUP", "GROUP", "group", "consumer", "COUNT", "1", "STREAMS", "stream", ">");
            if (i % 500 == 0) { source.Do("PEXPIRE", "renewed", "4000"); }
            switch (i)
            {
                case 1000:
                    quorate.Cluster.Servers[0].Kill();
                    break;
                case 2500:
                    quorate.Cluster.StartAll();
                    break;
                case 3500:
                    (await quorate.Cluster.LeaderOfAsync("redis")).Kill();
                    break;
                case 4500:
                    source.Do("CLIENT", "KILL", "TYPE", "replica");
                    break;
            }
        }

        source.Do("SELECT 0");
        source.Do("PERSIST renewed");
        migration.Terminate();
        Assert.True(migration.WaitForExit() == 0, migration.Output + migration.Error);
        JsonElement told = JsonDocument.Parse(migration.Output).RootElement;
        Assert.True(told.GetProperty("equal").GetBoolean());

        // The model of what was written, not only the tool's word.
        quorate.Cluster.StartAll();
        using RedisClient copy = quorate.Connect(1);
        foreach (string database in (string[])["0", "5"])
        {
            foreach (RedisClient client in (RedisClient[])[source, copy]) { client.Do("SELECT", database); }
            Assert.Equal(source.Do("DBSIZE"), copy.Do("DBSIZE"));
            Assert.Equal($"[{Writes / 2} {Writes / 2} {Writes / 2}]", copy.Do("MGET count left right"));
            Assert.Equal(source.Do("LRANGE list 0 -1"), copy.Do("LRANGE list 0 -1"));
        }

        // It stays, unless the machine stood still for longer than it lives: then it is gone from both.
        foreach (RedisClient client in (RedisClient[])[source, copy]) { client.Do("SELECT 0"); }
        Assert.Equal(source.Do("MGET renewed quorate:migration"), copy.Do("MGET renewed quorate:migration"));
    }

    // Goal: with TLS and a password, and where no replica is allowed, all kinds of values come over all the same, large ones in pieces; a wrong password changes nothing.
    [Fact]
    [Trait("Category", "Long")]
    public void A_redis_that_allows_no_replica_is_copied()
    {
        string certs = System.IO.Directory.CreateTempSubdirectory("quorate-redis-certs-").FullName;
        Tool.Quorate("cert", "ca", "--dir", certs).Succeeded();
        Tool.Quorate("cert", "node", "server", "--hosts", "127.0.0.1", "--dir", certs).Succeeded();
        string authority = CertificateFiles.Certificate(certs, "ca");
        string[] tls = ["--tls-cert-file", CertificateFiles.Certificate(certs, "server"), "--tls-key-file", CertificateFiles.Key(certs, "server"), "--tls-ca-cert-file", authority, "--tls-auth-clients", "no"];
        using var redis = new RealRedis(["--requirepass", "se:cret", "--rename-command", "PSYNC", "", .. tls]);
        using var quorate = new RedisCluster(1);
        Tool.Result Migrate(string password, params string[] more) => Tool.Quorate(
            ["migrate", "from-redis", "--from", $"rediss://:{password}@127.0.0.1:{redis.Port}", "--from-cacert", authority, "--to", Url(quorate.PortOf(0)), .. more]);
        Tool.Result refused = Migrate("wrong");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("WRONGPASS", refused.Error, StringComparison.Ordinal);

        string[] cli = ["-p", $"{redis.Port}", "--tls", "--cacert", authority, "-a", "se:cret", "--no-auth-warning"];
        const string Large = "EVAL \"for i = 1, 40000 do redis.call('ZADD', KEYS[1], i, 'member-number-' .. i .. '-of-many-that-are-long') end\" 1 large\n";
        Tool.Run(Tool.Find("redis-cli"), cli, Large + "SET soon 1 PX 100000\nSELECT 3\nLPUSH l a b\nHSET h f v\nXADD s 1-1 f v\nXGROUP CREATE s g 0\n").Succeeded();
        Tool.Result copied = Migrate("se%3Acret");
        Assert.Equal("equal: 5 keys\n", copied.Succeeded());
        Assert.Contains(
            "does not allow replication (ERR unknown command 'PSYNC'", copied.Error, StringComparison.Ordinal);
        using RedisClient copy = quorate.Connect(0);
        Assert.Equal("40000", copy.Do("ZCARD large"));
        Assert.InRange(long.Parse(copy.Do("PTTL soon"), CultureInfo.InvariantCulture), 1, 100_000);
        Assert.Equal(3, Migrate("se%3Acret").ExitCode); // It has data now.
        System.IO.Directory.Delete(certs, recursive: true);
    }

    // Goal: a snapshot that comes by either way, or as a file, is copied; a damaged file changes nothing.
    [Fact]
    public void Snapshots_and_files_are_copied_and_damaged_ones_refused()
    {
        using var redis = new RealRedis("--repl-diskless-sync", "no");
        using var quorate = new RedisCluster(1);
        using RedisClient source = redis.Connect();
        using RedisClient copy = quorate.Connect(0);
        Fill(source);
        string to = Url(quorate.PortOf(0));
        foreach (string isDiskless in (string[])["no", "yes"])
        {
            source.Do("CONFIG", "SET", "repl-diskless-sync", isDiskless);
            Assert.Equal("equal: 14 keys\n", Tool.Quorate("migrate", "from-redis", "--from", Url(redis.Port), "--to", to, "--until-caught-up").Succeeded());
            copy.Do("FLUSHALL");
        }

        source.Do("SAVE");
        string file = Path.Combine(redis.Directory, "dump.rdb");
        byte[] bytes = File.ReadAllBytes(file);
        bytes[bytes.Length / 2] ^= 1;
        string damaged = Path.Combine(redis.Directory, "damaged.rdb");
        File.WriteAllBytes(damaged, bytes);
        Tool.Result refused = Tool.Quorate("migrate", "from-redis", "--from", damaged, "--to", to);
        Assert.Equal(12, refused.ExitCode);
        Assert.Contains("Nothing was copied", refused.Error, StringComparison.Ordinal);
        Assert.Equal("0", copy.Do("DBSIZE"));
        Assert.Equal("14 keys copied\n", Tool.Quorate("migrate", "from-redis", "--from", file, "--to", to).Succeeded());
        foreach (string question in (string[])["HGETALL hash", "LRANGE list 0 -1", "ZRANGE sorted 0 -1 WITHSCORES", "XRANGE stream - +", "FCALL one 0", "PEXPIRETIME ends"])
        {
            Assert.Equal(source.Do(question.Split(' ')), copy.Do(question.Split(' ')));
        }
    }

    // Seven keys in each of two databases.
    private static void Fill(RedisClient redis)
    {
        redis.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)");
        foreach (string database in (string[])["5", "0"])
        {
            redis.Do("SELECT", database);
            foreach (string line in (string[])
                ["SET string text", "SET ends soon PXAT 4000000000000", "RPUSH list a 1 b", "SADD set a b c", "HSET hash f v g 7", "ZADD sorted 1 a 2.5 b", "XADD stream 5-1 f v",
                    "XADD stream 5-2 f w", "XGROUP CREATE stream group 0", "XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >"])
            {
                Assert.DoesNotContain("-ERR", redis.Do(line), StringComparison.Ordinal);
            }
        }
    }

    private static string Url(int port) => string.Create(CultureInfo.InvariantCulture, $"redis://127.0.0.1:{port}");
}
