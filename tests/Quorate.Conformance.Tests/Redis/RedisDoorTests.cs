using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>The Redis door of real servers.</summary>
public sealed class RedisDoorTests
{
    [Fact]
    public void INFO_has_the_figures_that_exporters_read()
    {
        using var redis = new RedisCluster(1);
        using RedisClient client = redis.Connect(0);
        client.Do("SET", "k", new string('v', 100_000));
        client.Do("MGET k k");
        string info = client.Do("INFO all");
        Assert.Matches(@"total_net_input_bytes:1\d{5}\s+total_net_output_bytes:2\d{5}\s", info);
        Assert.Matches(@"used_memory_peak_human:\d", info);
        Assert.Matches(@"latency_percentiles_usec_set:p50=\d+\.000,p99=\d+\.000,p99\.9=\d", info);
    }

    // Goal: any node answers any command, and each sees what was acknowledged by another before.
    [Fact]
    public void Three_nodes_are_one_redis()
    {
        using var redis = new RedisCluster(3);
        using RedisClient first = redis.Connect(0);
        using RedisClient second = redis.Connect(1);
        using RedisClient third = redis.Connect(2);
        for (int i = 0; i < 50; i++)
        {
            string value = i.ToString(CultureInfo.InvariantCulture);
            Assert.Equal("OK", first.Do("SET", "a", value));
            Assert.Equal(value, second.Do("GET a"));
            Assert.Equal(value, third.Do("GET a"));
        }

        // A client waits at one node for what comes by another.
        third.Send("BLPOP", "queue", "60");
        using (RedisClient beside = redis.Connect(2))
        {
            Eventually.True(() => beside.Do("INFO clients").Contains("blocked_clients:1\r", StringComparison.Ordinal));
        }

        Assert.Equal("1", first.Do("RPUSH queue job"));
        Assert.Equal("[queue job]", third.Read());
        Assert.Equal("0", second.Do("LLEN queue"));

        // A message reaches who listens at another node.
        Assert.Equal("[subscribe news 1]", second.Do("SUBSCRIBE news"));
        first.Do("PUBLISH news hello");
        Assert.Equal("[message news hello]", second.Read());

        // Who keeps what he has read in a cache of his own hears of a change by another node.
        using RedisClient listener = redis.Connect(0);
        string id = listener.Do("CLIENT ID");
        listener.Do("SUBSCRIBE __redis__:invalidate");
        Assert.Equal("OK", first.Do($"CLIENT TRACKING ON REDIRECT {id}"));
        first.Do("GET a");
        third.Do("SET a 0");
        Assert.Equal("[message __redis__:invalidate [a]]", listener.Read());

        // Who names what he keeps names a transaction as a whole.
        first.Do("CLIENT TRACKING OFF");
        first.Do($"CLIENT TRACKING ON OPTIN REDIRECT {id}");
        first.Do("CLIENT CACHING YES");
        first.Do("MULTI");
        first.Do("GET b");
        first.Do("GET a");
        Assert.Equal("[nil 0]", first.Do("EXEC"));
        third.Do("SET a 1");
        Assert.Equal("[message __redis__:invalidate [a]]", listener.Read());

        // A transaction is dropped if somebody else has changed what it has seen.
        Assert.Equal("OK", first.Do("WATCH a"));
        third.Do("SET a 2");
        Assert.Equal("OK", first.Do("MULTI"));
        Assert.Equal("QUEUED", first.Do("SET a 1"));
        Assert.Equal("nil", first.Do("EXEC"));

        // A password that was set at one node is asked for at the others.
        Assert.Equal("OK", first.Do("CONFIG SET requirepass secret"));
        using RedisClient newcomer = redis.Connect(2);
        Assert.Equal("-NOAUTH Authentication required.", newcomer.Do("GET a"));
        Assert.Equal("OK", newcomer.Do("AUTH secret"));
        Assert.Equal("2", newcomer.Do("GET a"));
    }

    // Goal: clients of a cluster find all nodes, and are never sent elsewhere; and who can do with what a node has is served while there is no leader.
    [Fact]
    [Trait("Category", "Long")]
    public void Clients_of_a_cluster_are_served_by_every_node()
    {
        using var redis = new RedisCluster(3);
        string[] ports = [.. Enumerable.Range(0, 3).Select(i => redis.ClusterPortOf(i).ToString(CultureInfo.InvariantCulture))];
        for (int i = 0; i < 3; i++)
        {
            using var client = new RedisClient(redis.ClusterPortOf(i));
            Eventually.True(() => ports.All(client.Do("CLUSTER SLOTS").Contains));
            Assert.Equal("OK", client.Do($"MSET {{a}}{i} 1 {{b}}{i} 2"));
            Assert.Equal("12182", client.Do("CLUSTER KEYSLOT foo"));
            Assert.Equal("-ERR SELECT is not allowed in cluster mode", client.Do("SELECT 1"));
        }

        using RedisClient last = redis.Connect(2);
        Assert.Equal("1", last.Do("GET {a}0"));
        redis.Cluster.Servers[0].Kill();
        redis.Cluster.Servers[1].Kill();
        Assert.Equal("OK", last.Do("READONLY"));
        Assert.Equal("1", last.Do("GET {a}0"));
    }

    // Goal: a cache stays within its limit, keeps what is used, and counts what goes.
    [Fact]
    public void A_cache_keeps_what_is_used()
    {
        using var redis = new RedisCluster(1);
        using RedisClient client = redis.Connect(0);
        Assert.Equal("OK", client.Do("CONFIG SET maxmemory 300kb maxmemory-policy allkeys-lru"));
        Assert.Equal("OK", client.Do("SET used 1"));
        for (int i = 0; i < 100; i++)
        {
            for (int j = 0; j < 100; j++) { client.Send("SET", string.Create(CultureInfo.InvariantCulture, $"key{i}-{j}"), new string('x', 100)); }
            client.Send("GET", "used");
            for (int j = 0; j < 100; j++) { Assert.Equal("OK", client.Read()); }
            Assert.Equal("1", client.Read());
        }

        Assert.InRange(int.Parse(client.Do("DBSIZE"), CultureInfo.InvariantCulture), 500, 2500);
        Assert.Matches("evicted_keys:[1-9]", client.Do("INFO stats"));
        Assert.Equal("[1 nil]", client.Do("MGET used none"));
        Assert.Matches("keyspace_hits:[1-9][0-9]*\r\nkeyspace_misses:[1-9]", client.Do("INFO stats"));
        client.Do("SET ends 1 PX 1");
        Eventually.True(() => !client.Do("INFO stats").Contains("expired_keys:0\r", StringComparison.Ordinal));
    }

    // Goal: replies come in the order of the commands, and each command sees those before it, however many are sent at once.
    [Fact]
    public void A_pipeline_is_answered_in_order()
    {
        using var redis = new RedisCluster(1);
        using RedisClient client = redis.Connect(0);
        const int Count = 5000;
        for (int i = 0; i < Count; i++)
        {
            client.Send("INCR", "n");
            client.Send("GET", "n");
            if (i % 100 == 0) { client.Send("PING"); }
        }

        for (int i = 1; i <= Count; i++)
        {
            string n = i.ToString(CultureInfo.InvariantCulture);
            Assert.Equal(n, client.Read());
            Assert.Equal(n, client.Read());
            if (i % 100 == 1) { Assert.Equal("PONG", client.Read()); }
        }
    }

    [Fact]
    public void A_port_without_its_keyspace_says_what_helps()
    {
        int port = ServerProcess.FreePorts(1)[0];
        using var cluster = new ClusterProcesses(
            1, "start", Directory.CreateTempSubdirectory("quorate-redis-").FullName, "--keyspace-listen", string.Create(CultureInfo.InvariantCulture, $"cache=redis://127.0.0.1:{port}"));
        cluster.StartAll();
        using var client = new RedisClient(port);
        Assert.Equal(
            "-ERR the keyspace 'cache' does not exist yet; create it with: quorate keyspace create cache --kind redis",
            client.Do("GET a"));
        Tool.Run(ServerProcess.Binary, ["keyspace", "create", "cache", "--kind", "redis", "--endpoints", cluster.Servers[0].Endpoint.ToString()]).Succeeded();
        Assert.Equal("OK", client.Do("SET a 1"));
        Assert.Equal("1", client.Do("GET a"));
    }
}
