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
        JsonElement told = JsonElement.Parse(migration.Output);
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

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sharded_keyspace_gets_functions_large_values_and_commands_across_slots(bool usesClusterPort)
    {
        using var redis = new RealRedis();
        using var quorate = new RedisCluster(1, groups: 4);
        using RedisClient source = redis.Connect(), copy = quorate.Connect(0);
        source.Do("FUNCTION", "LOAD", Library("one", 1));
        source.Do("SETRANGE large 17000000 end");
        source.Do("ACL SETUSER app on >secret");
        using RunningTool migration =
            Follow(Url(redis.Port), usesClusterPort ? quorate.ClusterPortOf(0) : quorate.PortOf(0));
        string[] lines =
        [
            "MSET a 1 b 2 c 3", "RENAME a d", "INCR d", "MULTI", "INCR b", "INCR c", "EXEC", "SADD s x y",
            "SUNIONSTORE t s", "SET ends soon PXAT 4000000000000", "XGROUP CREATE orders g 0 MKSTREAM",
            "XADD orders 1-1 f v", "XREADGROUP GROUP g worker STREAMS orders >",
            "XREADGROUP GROUP g worker STREAMS orders 0", // Redis counts this delivery, but does not replicate it.
            .. usesClusterPort ? [] : (string[])["SWAPDB 0 1", "SET other 1", "SWAPDB 0 1"],
        ];
        foreach (string line in lines) { source.Do(line); }
        source.Do("FUNCTION", "LOAD", Library("two", 2));
        migration.Terminate();
        Assert.True(migration.WaitForExit() == 0, migration.Output + migration.Error);
        Assert.Equal($"equal: {(usesClusterPort ? 8 : 9)} keys", migration.Output.Trim());
        Assert.Contains("ACL SETUSER: app", migration.Error, StringComparison.Ordinal);
        string[] questions =
        [
            "MGET a b c d other", "FCALL one 1 b", "FCALL two 1 c", "GETRANGE large -3 -1", "SCARD t",
            "PEXPIRETIME ends", "XPENDING orders g",
        ];
        Assert.Equal(questions.Select(line => source.Do(line)), questions.Select(line => copy.Do(line)));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_redis_cluster_is_copied_while_a_slot_moves_to_a_new_master()
    {
        int[] buses = ServerProcess.FreePorts(3);
        using RealRedis a = Node(buses[0]), b = Node(buses[1]), added = Node(buses[2]);
        using var quorate = new RedisCluster(1);
        using RedisClient first = a.Connect(), second = b.Connect(), third = added.Connect();
        RedisClient[] nodes = [third, first, second];
        first.Do("CLUSTER ADDSLOTSRANGE 0 8191");
        second.Do("CLUSTER ADDSLOTSRANGE 8192 16383");
        first.Do($"CLUSTER MEET 127.0.0.1 {b.Port} {buses[1]}");
        first.Do($"CLUSTER MEET 127.0.0.1 {added.Port} {buses[2]}");
        Eventually.True(() => nodes.All(static node => node.Do("CLUSTER INFO") is var info
            && info.Contains("state:ok", StringComparison.Ordinal)
            && info.Contains("known_nodes:3", StringComparison.Ordinal)));

        // The keys b, c and a are in the slots 3300, 7365 and 15495.
        Assert.Equal(["1", "1", "1"], [first.Do("INCR b"), first.Do("INCR c"), second.Do("INCR a")]);
        using RunningTool migration = Follow(Url(b.Port), quorate.PortOf(0));
        first.Do("INCR c");
        second.Do("INCR a");
        third.Do($"CLUSTER SETSLOT 3300 IMPORTING {first.Do("CLUSTER MYID")}");
        first.Do($"CLUSTER SETSLOT 3300 MIGRATING {third.Do("CLUSTER MYID")}");
        first.Do($"MIGRATE 127.0.0.1 {added.Port} b 0 60000");
        foreach (RedisClient node in nodes) { node.Do($"CLUSTER SETSLOT 3300 NODE {third.Do("CLUSTER MYID")}"); }
        Assert.Equal("2", third.Do("INCR b"));
        migration.Terminate();
        Assert.True(migration.WaitForExit() == 0, migration.Output + migration.Error);
        using RedisClient copy = quorate.Connect(0);
        Assert.Equal("[2 2 2]", copy.Do("MGET a b c"));

        static RealRedis Node(int bus) => new("--cluster-enabled", "yes", "--cluster-port", $"{bus}");
    }

    [Fact]
    public void What_does_not_arrive_fails_the_migration()
    {
        using var redis = new RealRedis("--databases", "32", "--rename-command", "PSYNC", "");
        using var quorate = new RedisCluster(1);
        using RedisClient source = redis.Connect(), copy = quorate.Connect(0);
        Tool.Result Migrate(string from) =>
            Tool.Quorate("migrate", "from-redis", "--from", from, "--to", Url(quorate.PortOf(0)));
        Assert.Equal(2, Migrate($"{Url(redis.Port)},{Url(quorate.PortOf(0))}").ExitCode);
        source.Do("SELECT 20");
        source.Do("SET hidden 1");
        Assert.Contains("database 20", Migrate(Url(redis.Port)).Error, StringComparison.Ordinal);

        // Another library of the destination has the function's name.
        source.Do("FLUSHALL");
        source.Do("FUNCTION", "LOAD", Library("one", 1));
        copy.Do("FUNCTION", "LOAD", "#!lua name=other\nredis.register_function('one', function() return 0 end)");
        Tool.Result result = Migrate(Url(redis.Port));
        Assert.Equal(12, result.ExitCode);
        Assert.Contains("library 'one' was not copied", result.Output, StringComparison.Ordinal);
    }

    // Without PSYNC the tool copies key by key, and both sides would be equal.
    [Fact]
    public void A_replica_without_its_master_is_refused()
    {
        using var master = new RealRedis("--requirepass", "unknown");
        using var replica =
            new RealRedis("--replicaof", "127.0.0.1", $"{master.Port}", "--rename-command", "PSYNC", "");
        using var quorate = new RedisCluster(1);
        Tool.Result result =
            Tool.Quorate("migrate", "from-redis", "--from", Url(replica.Port), "--to", Url(quorate.PortOf(0)));
        Assert.Equal(3, result.ExitCode);
        Assert.Contains("no connection to its master", result.Error, StringComparison.Ordinal);
    }

    private static string Library(string name, int result) =>
        $"#!lua name={name}\nredis.register_function('{name}', function() return {result} end)";

    private static RunningTool Follow(string from, int to)
    {
        RunningTool migration = RunningTool.Quorate("migrate", "from-redis", "--from", from, "--to", Url(to));
        Eventually.True(
            () => migration.Error.Contains("following", StringComparison.Ordinal), detail: () => migration.Error);
        return migration;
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
