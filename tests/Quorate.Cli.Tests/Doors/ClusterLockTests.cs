using Google.Protobuf;
using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Redis.Door;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;
using StructureReader = Quorate.Redis.Machine.StructureReader;

namespace Quorate.Cli.Tests.Doors;

/// <summary>What the cluster's lock means for each protocol, beyond <see cref="KindLockTests"/>.</summary>
[Trait("Category", "Long")]
public sealed class ClusterLockTests
{
    private const string AsRoot = " --user root:of-cluster";

    private static readonly string[] AddRoot = ["user add root:of-cluster", "user grant-role root root"];

    [Theory]
    [InlineData("simple", "lock")]
    [InlineData("simple", "enable")]
    [InlineData("jwt,sign-method=HS256,priv-key=KEY", "lock")]
    [InlineData("jwt,sign-method=HS256,priv-key=KEY", "enable")]
    public async Task A_watch_ends_with_the_lock_and_with_its_right(string tokens, string protection)
    {
        KindSample etcd = Sample("etcd");
        await using var cluster = new KindCluster([etcd], "a");
        await File.WriteAllTextAsync(cluster.PathOf("key"), new string('k', 32));
        cluster.Settings =
            [(SettingKeys.AuthToken, tokens.Replace("KEY", cluster.PathOf("key"), StringComparison.Ordinal))];
        await cluster.CreateAsync();
        await cluster.RunAsync([.. AddRoot, "role add app", "user add app:a", "user grant-role app app"]);
        await cluster.RunAsync("role grant-keyspace app read *", "role add other", "user grant-role app other");
        KindSample?[] kinds = protection == "lock" ? [etcd, null] : [null];
        foreach (KindSample? kind in kinds)
        {
            string put = $"kv put k v --keyspace {kind?.Name ?? "default"}{AsRoot}";
            using RpcClient anonymous = cluster.Admin("a", kind);
            await using RpcStream<WatchRequest, WatchResponse> early = await WatchAsync(anonymous);
            await cluster.RunAsync($"auth {protection}{AsRoot}", put);
            await EndsAsync(early, "user name is empty");

            using RpcClient app = cluster.Admin("a", kind, new UserLogin("app", "a"));
            await app.CallAsync(Rpcs.Range, new RangeRequest { Key = Key }, Eventually.Deadline);
            await using RpcStream<WatchRequest, WatchResponse> watch = await WatchAsync(app);
            await cluster.RunAsync("role grant-keyspace other read * --prefix x" + AsRoot, put);
            Assert.Single((await watch.ReadAsync())!.Events);
            await cluster.RunAsync("role revoke-keyspace app *" + AsRoot, put);
            await EndsAsync(watch, "permission denied");
            await cluster.RunAsync(
                "role grant-keyspace app read *" + AsRoot, "auth unlock" + AsRoot, "auth disable" + AsRoot);
        }

        static async Task EndsAsync(RpcStream<WatchRequest, WatchResponse> watch, string reason)
        {
            RpcFailure failure = await Assert.ThrowsAsync<RpcFailure>(watch.ReadAsync);
            Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Redis_commands_cannot_open_a_locked_cluster_or_reach_its_users()
    {
        KindSample redis = Sample("redis");
        await using var cluster = new KindCluster([redis], "a") { Shards = 2 };
        await cluster.CreateAsync();
        using KindConnection early = cluster.Connect(redis, "a");
        using KindConnection own = cluster.Connect(redis, "a");
        using KindConnection monitor = cluster.Connect(redis, "a");
        Assert.Equal("+OK", await DoAsync(early, "ACL SETUSER root on >mine +@all ~* &*"));
        Assert.Equal("+OK", await DoAsync(early, "ACL SETUSER guest on nopass +@all ~*"));
        Assert.Equal("+OK", await DoAsync(own, "AUTH root mine"));
        Assert.Equal("+OK", await DoAsync(monitor, "AUTH guest any"));

        // The client that is connected has never shown this password.
        Assert.Equal("+OK", await DoAsync(early, "CONFIG SET requirepass late"));
        Assert.Equal("+OK", await DoAsync(monitor, "MONITOR"));
        await cluster.RunAsync(
        [
            .. AddRoot, "role add app", "user add app:a", "user grant-role app app",
            "role grant-keyspace app readwrite redis --prefix a*", "role grant-keyspace app read redis --prefix r",
            "auth lock",
        ]);
        Assert.Matches("^(closed|-NOAUTH)", await early.TryAsync(open => DoAsync(open, "GET k"), "closed"));
        await ClosesAsync(monitor);
        await cluster.RunAsync("auth trust --keyspace redis --user default:late");

        Assert.Equal("+OK", await DoAsync(own, "CONFIG SET requirepass "));
        Assert.Equal("+OK", await DoAsync(own, "ACL SETUSER default on nopass +@all ~*"));
        Assert.Equal("*3", await DoAsync(own, "ACL USERS"));
        using KindConnection client = cluster.Connect(redis, "a");
        (string Command, string Reply)[] script =
        [
            ("GET k", "-NOAUTH"), ("AUTH any", "-WRONGPASS"), ("AUTH guest any", "-WRONGPASS"),
            ("AUTH \0root of-cluster", "-WRONGPASS"), ("AUTH app a", "+OK"), ("SET a*1 v", "+OK"), ("SET a*2 v", "+OK"),
            ("SET a*3 v", "+OK"), ("SET ab v", "-NOPERM"), ("SET r v", "-NOPERM"), ("EXISTS r", ":0"),
            ("PUBLISH r m", "-NOPERM"), ("PUBLISH a* m", ":0"), ("DBSIZE", ":3"), ("FLUSHALL", "-NOPERM"),
            ("ACL USERS", "-NOPERM"), ("AUTH root of-cluster", "+OK"), ("ACL DELUSER root guest", ":2"),
            ("DBSIZE", ":3"), ("ACL WHOAMI", "$4"),
        ];
        foreach ((string command, string reply) in script)
        {
            Assert.Equal((command, reply), (command, (await DoAsync(client, command)).Split(' ')[0]));
        }
    }

    [Fact]
    public async Task Redis_clients_lose_access_in_every_shard_and_while_they_wait()
    {
        KindSample redis = Sample("redis");
        await using var cluster = new KindCluster([redis], "a") { Shards = 2 };
        await cluster.CreateAsync();
        using KindConnection listener = cluster.Connect(redis, "a"), waiter = cluster.Connect(redis, "a");
        Assert.Equal("*3", await DoAsync(listener, "SUBSCRIBE news"));
        Assert.Equal(":0", await DoAsync(waiter, "EXISTS a"));
        await waiter.SendAsync(RedisSample.Command("BLPOP", "a", "0"));
        await cluster.RunAsync(
        [
            .. AddRoot, "role add app", "user add app:a", "user grant-role app app",
            "role grant-keyspace app readwrite redis --prefix a", "role grant-keyspace app read redis --prefix n",
            "auth lock",
        ]);
        await ClosesAsync(listener);
        await ClosesAsync(waiter);

        // The first shard has the users.
        using RpcClient admin = cluster.Admin("a", user: new("root", "of-cluster"));
        await Eventually.HoldsAsync(async () =>
        {
            KeyspaceListResponse list = await admin.CallAsync(
                Rpcs.KeyspaceList, new KeyspaceListRequest { Name = redis.Name }, Eventually.Deadline);
            var split = new ShardSplitRequest { Shard = list.Keyspaces[0].Shard };
            if (list.Keyspaces[0].Parts.Count == 2)
            {
                await admin.CallAsync(Rpcs.ShardSplit, split, Eventually.Deadline);
            }

            Assert.Equal(3, list.Keyspaces[0].Groups);
        });

        using KindConnection anonymous = cluster.Connect(redis, "a"), app = cluster.Connect(redis, "a");
        Assert.Equal("+OK", await DoAsync(app, "AUTH app a"));
        foreach (string tag in (string[])["{b}", "{c}", "{a}"]) // Slots 3300, 7365 and 15495: one in each shard.
        {
            await Eventually.HoldsAsync(async () => Assert.Equal("+OK", await DoAsync(app, $"SET a{tag} v")));
            Assert.StartsWith("-NOPERM", await DoAsync(app, $"SET n{tag} v"), StringComparison.Ordinal);
            Assert.StartsWith("-NOAUTH", await DoAsync(anonymous, $"GET a{tag}"), StringComparison.Ordinal);
        }

        using KindConnection subscriber = cluster.Connect(redis, "a");
        Assert.Equal("+OK", await DoAsync(subscriber, "AUTH app a"));
        Assert.Equal("*3", await DoAsync(subscriber, "SUBSCRIBE news"));
        await cluster.RunAsync("role revoke-keyspace app redis --prefix n" + AsRoot);
        await ClosesAsync(subscriber);
        Assert.StartsWith("-NOPERM", await DoAsync(app, "GET n{a}"), StringComparison.Ordinal);
        Assert.Equal(":1", await DoAsync(app, "EXISTS a{a}"));

        await cluster.RunAsync("role grant-keyspace app admin redis" + AsRoot);
        await Eventually.HoldsAsync(async () => Assert.Equal("+OK", await DoAsync(app, "MONITOR")));
        await cluster.RunAsync("role revoke-keyspace app redis" + AsRoot);
        await ClosesAsync(app);
        await cluster.RunAsync("user add default:d" + AsRoot, "user grant-role default root" + AsRoot);
        using KindConnection nameless = cluster.Connect(redis, "a");
        Assert.Equal("+OK", await DoAsync(nameless, "AUTH d"));
        using KindConnection revoked = cluster.Connect(redis, "a"); // Its grant on the prefix a is gone too.
        Assert.StartsWith("-WRONGPASS", await DoAsync(revoked, "AUTH app a"), StringComparison.Ordinal);

        // A login that is canceled throws only if it compares a slow hash, which it must for an unknown name too.
        ShardId first = cluster.NodeOf("a").Keyspaces.Find(redis.Name)!.Shard;
        using IReadView? view = (await cluster.NodeOf("a").ReadAsync(first, ReadLevel.Local)).View;
        var login = new RedisLogin(new StructureReader(view!, clock: 0, unixTime: 0, seed: 0), "unknown");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await login.TryAsync(redis.Name, [1], new(true)));
    }

    // The stream commands log in with SCRAM.
    [Fact]
    public async Task SCRAM_works_once_the_cluster_has_seen_the_password_and_change_topics_need_a_grant()
    {
        KindSample kafka = Sample("kafka");
        await using var cluster = new KindCluster([kafka], "a");
        await cluster.CreateAsync();
        string output = await cluster.RunAsync(
        [
            .. AddRoot, "role add app", "user add old:o", "user grant-role old app", "auth enable",
            "role grant-keyspace app readwrite kafka" + AsRoot,
        ]);
        Assert.EndsWith("'quorate user passwd': old", output.TrimEnd(), StringComparison.Ordinal);
        await cluster.RunAsync(
            "auth lock" + AsRoot, "user add new:n" + AsRoot, "user grant-role new app" + AsRoot,
            "keyspace update default --changes on" + AsRoot);
        Assert.Contains("Wrong user name", await StreamAsync("create a --user old:o"), StringComparison.Ordinal);
        await cluster.RunAsync("user get old --user old:o");
        await StreamAsync("create a --user old:o");
        await StreamAsync("create b --user new:n");
        string topics = await StreamAsync("list --user new:n");
        Assert.Matches(@"(?m)^a\b[\s\S]*^b\b", topics);
        Assert.DoesNotContain("changes.default", topics, StringComparison.Ordinal);
        Assert.Contains("changes.default", await StreamAsync("list" + AsRoot), StringComparison.Ordinal);
        await cluster.RunAsync("role grant-keyspace app read kafka --prefix changes.default" + AsRoot);
        Assert.DoesNotContain("changes.default", await StreamAsync("list --user new:n"), StringComparison.Ordinal);
        await cluster.RunAsync("role grant-keyspace app read default" + AsRoot);
        Assert.Contains("changes.default", await StreamAsync("list --user new:n"), StringComparison.Ordinal);

        async Task<string> StreamAsync(string command)
        {
            using var text = new StringWriter { NewLine = "\n" };
            string[] arguments = ["stream", .. command.Split(' '), "--endpoints", cluster.UrlOf(kafka, "a")];
            await Quorate.Cli.CommandLine.RunAsync(arguments, text, text);
            return text.ToString();
        }
    }

    private static ByteString Key => ByteString.CopyFromUtf8("k");

    private static KindSample Sample(string name) => KindSample.All.Single(kind => kind.Name == name);

    private static async Task<RpcStream<WatchRequest, WatchResponse>> WatchAsync(RpcClient client)
    {
        RpcStream<WatchRequest, WatchResponse> watch = client.OpenStream(Rpcs.Watch, 0);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Key } });
        Assert.Equal("", (await watch.ReadAsync())!.CancelReason);
        return watch;
    }

    private static Task<IOException> ClosesAsync(KindConnection connection) =>
        Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (true) { await connection.ReadLineAsync(); }
        });

    private static async Task<string> DoAsync(KindConnection connection, string command)
    {
        await connection.SendAsync(RedisSample.Command(command.Split(' ')));
        return await connection.ReadLineAsync();
    }
}
