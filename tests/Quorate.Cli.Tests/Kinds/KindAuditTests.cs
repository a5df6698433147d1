using System.Net;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What the audit log promises for every kind of keyspace.</summary>
[Trait("Category", "Long")]
public sealed class KindAuditTests
{
    private const string Log = "audit.jsonl";
    private const string Value = "id:private-value"; // A sample may use the part before the colon as a key.

    private static readonly KindSample[] Kinds = [.. KindSample.All];

    // Some of the events that each kind must record without --audit-data.
    private static readonly Dictionary<string, string> Changes = new()
    {
        ["etcd"] = "delete-range compact",
        ["redis"] = "flushall flushdb swapdb config-set user-set function-flush script-flush client-kill",
        ["kafka"] = "create-topics delete-topics delete-records alter-configs incremental-alter-configs "
            + "create-partitions delete-groups offset-delete register-schema delete-schemas configure-registry",
        ["s3"] = "create-bucket delete-bucket delete-objects put-bucket-policy delete-bucket-policy "
            + "put-bucket-lifecycle-configuration put-object-retention put-object-legal-hold put-bucket-versioning",
        ["dynamodb"] = "create-table update-table delete-table update-time-to-live",
        ["amqp"] = "queue-declare queue-delete queue-purge queue-bind exchange-declare exchange-delete create-queue "
            + "delete-queue purge-queue set-queue-attributes start-message-move-task",
    };

    [Fact]
    public async Task Changes_are_recorded_by_default_and_reads_and_writes_are_not()
    {
        await using var cluster = new KindCluster(Kinds, "a") { IsSteady = true };
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf(Log))];
        await cluster.CreateAsync();
        foreach (KindSample kind in Kinds)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await new Ledger(kind).BeginAsync(client);
            Assert.NotNull(await kind.ReadAsync(client));
            await kind.DeleteAsync(client);
            await SendEveryVerbAsync(cluster, kind);
        }

        await cluster.RunAsync("queue vhost add a/b --keyspace amqp", "queue vhost delete a/b --keyspace amqp --yes");
        using KindConnection management = cluster.Connect(RightsCluster.Sample("amqp"), "a");
        Assert.Equal(201, (await management.InsistAsync("PUT /api/vhosts/shop")).Status);
        byte[] policy = [.. """{"pattern":"^a","definition":{"message-ttl":5}}"""u8];
        Assert.Equal(201, (await management.InsistAsync("PUT /api/policies/shop/p", policy)).Status);
        Line[] lines = await StopAsync(cluster, "a");
        Assert.DoesNotContain(lines, static line => line is { Class: not "admin", Outcome: "ok", Event: not "login" });
        Assert.All(Kinds, kind => Assert.Empty(Changes[kind.Name].Split(' ')
            .Except(lines.Where(line => line.Protocol == kind.Name).Select(static line => line.Event))));
        Expect(
            lines,
            "delete-range ok key=list/ range_end=list0", "delete-topics ok topic=list", "create-bucket ok bucket=list",
            "delete-table ok table=list", "queue-delete ok vhost=/ queue=list",
            "keyspace-command ok kind=amqp command=vhost-delete vhost=a/b",
            "management ok method=PUT path=/api/vhosts/shop",
            """management ok method=PUT path=/api/policies/shop/p pattern=^a definition={"message-ttl":5}""");
    }

    [Fact]
    [ExpectsErrors("audit-log-failed")]
    public async Task A_failing_log_refuses_changes_before_they_take_effect()
    {
        await using var cluster = new KindCluster(Kinds, "a") { IsSteady = true };
        string named = string.Join(',', Kinds.Select(static kind => kind.Name));
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf(Log)), (SettingKeys.AuditData, named)];
        var registry = new Uri($"{cluster.ClientUrl("registry")}/config");
        cluster.Settings = [.. cluster.Settings, (SettingKeys.SchemaRegistryListen, registry.Authority)];
        await cluster.CreateAsync();
        await ForAllAsync(static (kind, client) => new Ledger(kind).BeginAsync(client));
        using KindConnection redis = cluster.Connect(RightsCluster.Sample("redis"), "a");
        await redis.SendAsync([.. RedisSample.Command("MULTI"), .. RedisSample.Command("FLUSHALL")]);
        Assert.Equal(("+OK", "+QUEUED"), (await redis.ReadLineAsync(), await redis.ReadLineAsync()));
        await Eventually.HoldsAsync(() =>
        {
            File.Delete(cluster.PathOf(Log));
            Directory.CreateDirectory(cluster.PathOf(Log));
        });

        // This change has taken effect when the member notices the failure.
        await cluster.RunAsync("role add first");
        using var web = new HttpClient();
        using HttpResponseMessage ready = await web.GetAsync(new Uri($"{cluster.ClientUrl("a")}/readyz"));
        Assert.Contains("[-]audit_log", await ready.Content.ReadAsStringAsync());
        Assert.Contains("the audit log cannot be written", (await cluster.TryRunAsync("health")).Output);
        await ForAllAsync(async (kind, client) =>
        {
            Assert.NotEqual([Answer.Done], await Ledger.SendAsync(kind, client, "no:refused"));
            if (kind.TransactionWrite is not null) { Assert.Equal(429, await CommitAsync(cluster, "a", kind)); }
        });
        await redis.SendAsync(RedisSample.Command("EXEC"));
        Assert.StartsWith("-EXECABORT", await redis.ReadLineAsync());
        using KindConnection http = cluster.Connect(RightsCluster.Sample("amqp"), "a");
        Assert.Equal(503, (await http.CallAsync("PUT /api/vhosts/shop")).Status);
        Assert.Contains("cannot write its audit log", (await cluster.TryRunAsync("role add app")).Output);
        using var level = new StringContent("""{"compatibility":"NONE"}""", null, "application/json");
        using HttpResponseMessage answer = await web.PutAsync(registry, level);
        Assert.Contains("cannot write its audit log", await answer.Content.ReadAsStringAsync());
        await cluster.RunAsync("kv put unaudited value");

        Directory.Delete(cluster.PathOf(Log));
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Problems.Count == 0);
        await ForAllAsync(static async (kind, client) =>
        {
            Assert.Equal([Answer.Done], await Ledger.SendAsync(kind, client, Value));
            Assert.Equal(["0:vvvvvvvv", Value], await kind.ReadAsync(client) ?? []);
        });
        await cluster.RunAsync("role add app");
        Assert.Equal(201, (await http.CallAsync("PUT /api/vhosts/shop")).Status);
        Assert.DoesNotContain("NONE", await web.GetStringAsync(registry));
        Expect(Read(cluster), "role-add ok role=first", "role-add failed role=app");

        Task ForAllAsync(Func<KindSample, KindConnection, Task> run) => Task.WhenAll(Kinds.Select(async kind =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await run(kind, client);
        }));
    }

    [Fact]
    public async Task Tokens_and_scripts_keep_their_user_and_address_on_the_way_to_another_member()
    {
        KindSample redis = RightsCluster.Sample("redis");
        await using var cluster = new KindCluster([redis], "a", "b") { IsSteady = true, Shards = 2 };
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf(Log)), (SettingKeys.AuditData, "redis")];
        await cluster.CreateAsync(replicas: 1);
        await Eventually.TrueAsync(() => HoldsOneShard("a") && HoldsOneShard("b"));
        await cluster.RunAsync(
            "user add root:of-cluster", "user grant-role root root", "user add app:secret", "role add app",
            "user grant-role app app", "role grant-keyspace app readwrite redis --prefix own", "auth lock");
        using RpcClient admin = cluster.Admin("a", redis);
        AuthenticateResponse login = await admin.CallAsync(
            Rpcs.Authenticate, new() { Name = "root", Password = "of-cluster" }, Eventually.Deadline);
        using KindConnection app = cluster.Connect(redis, "a");
        Assert.True(await redis.LoginAsync(app, new("app", "secret")));
        foreach (string name in (string[])["a", "b"]) // As hash tags, they are in different halves of the slots.
        {
            Assert.Equal(200, await CommitAsync(cluster, name, redis, login.Token));
            await app.SendAsync(RedisSample.Command("EVAL", $"redis.pcall('get','{name}')", "1", $"own{{{name}}}"));
            await app.ReadLineAsync();
        }

        ILookup<string, string> users =
            (await StopAsync(cluster, "a", "b")).ToLookup(static line => line.Event, static line => line.User);
        Assert.Equal(["root", "root", "app", "app"], users["transaction"].Concat(users["script-call"]));

        bool HoldsOneShard(string member) =>
            cluster.NodeOf(member).Keyspaces.Find("redis")?.PlacedShards.Count(cluster.NodeOf(member).CanServe) == 1;
    }

    [Fact]
    public async Task The_end_of_a_deleted_users_watch_names_that_user()
    {
        KindSample etcd = RightsCluster.Sample("etcd");
        await using RightsCluster rights = await RightsCluster.StartAsync([etcd], 1, Log);
        UserLogin user = await rights.AddUserAsync("read default");
        ByteString key = ByteString.CopyFromUtf8("k");
        using RpcClient client = rights.Cluster.Admin("a", user: user);
        using RpcClient root = rights.Cluster.Admin("a", user: RightsCluster.Root);
        await client.CallAsync(Rpcs.Range, new RangeRequest { Key = key }, Eventually.Deadline);
        await using RpcStream<WatchRequest, WatchResponse> watch = client.OpenStream(Rpcs.Watch, 0);
        await watch.WriteAsync(new WatchRequest { CreateRequest = new() { Key = key } });
        Assert.Equal("", (await watch.ReadAsync())!.CancelReason);
        await root.CallAsync(Rpcs.UserDelete, new AuthUserDeleteRequest { Name = user.Name }, Eventually.Deadline);
        await root.CallAsync(Rpcs.Put, new PutRequest { Key = key }, Eventually.Deadline);
        await Assert.ThrowsAsync<RpcFailure>(watch.ReadAsync);
        Line[] lines = await StopAsync(rights.Cluster, "a");
        Assert.Equal(user.Name, Assert.Single(lines, static line => line.Event == "watch").User);
    }

    [Fact]
    public async Task Every_refusal_is_recorded()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync(Kinds, shards: 2, auditFile: Log);
        UserLogin user = await rights.AddUserAsync(
            Kinds.Select(static kind => $"readwrite {kind.Name} --prefix {kind.ListPrefix}-other"));
        Dictionary<KindSample, int> refused = [];
        foreach (KindSample kind in Kinds)
        {
            refused[kind] = await SendEveryVerbAsync(rights.Cluster, kind);
            using KindConnection client = await rights.LoginAsync(kind, user);
            Assert.NotEqual([Answer.Done], await Ledger.SendAsync(kind, client, Value));
            Assert.Null(await client.TryAsync(kind.ReadAsync, null));
            Assert.False(kind.TransactionWrite is { } write && await rights.CommitsAsync(user, kind.Name, write));
        }

        UserLogin owner = await rights.AddUserAsync("readwrite s3");
        using KindConnection s3 = await rights.LoginAsync(RightsCluster.Sample("s3"), owner);
        byte[] rule =
        [
            .. "<NotificationConfiguration><QueueConfiguration><Event>s3:ObjectCreated:*</Event>"u8,
            .. "<Queue>arn:aws:sqs:us-east-1:000000000000:list</Queue>"u8,
            .. "</QueueConfiguration></NotificationConfiguration>"u8,
        ];
        Assert.Equal(400, (await s3.InsistAsync("PUT /list?notification", rule)).Status);
        using var http = new HttpClient();
        foreach (string url in (string[])[$"{rights.ConsoleUrl}/api/state", $"{rights.Cluster.ClientUrl("a")}/metrics"])
        {
            using HttpResponseMessage page = await http.GetAsync(new Uri(url), TestContext.Current.CancellationToken);
            Assert.Equal(HttpStatusCode.Unauthorized, page.StatusCode);
        }

        Line[] lines = await StopAsync(rights.Cluster, "a");
        Expect(lines, "dashboard-request denied path=/api/state", "metrics denied ");
        Expect(
            [.. lines.Where(line => line.User == owner.Name)],
            "put-bucket-notification-configuration denied bucket=list");
        Assert.All(Kinds, kind =>
        {
            Line[] denied = [.. lines.Where(line => line.Keyspace == kind.Name && line.Outcome == "denied")];
            Assert.InRange(refused[kind], 1, denied.Where(line => line.User != user.Name).Sum(static one => one.Count));
            ExpectReadsAndWrites(kind, [.. denied.Where(line => line.User == user.Name)]);
        });
    }

    [Fact]
    public async Task The_reads_and_writes_of_the_named_keyspaces_are_recorded_also_when_they_are_forwarded()
    {
        await using var cluster = new KindCluster(Kinds, "a", "b") { IsSteady = true };
        string named = string.Join(',', Kinds.Select(static kind => kind.Name));
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf(Log)), (SettingKeys.AuditData, named)];
        await cluster.CreateAsync(replicas: 1);
        foreach (KindSample kind in Kinds)
        {
            string other = await cluster.OnlyHolderAsync(kind) == "a" ? "b" : "a";
            using KindConnection client = cluster.Connect(kind, other);
            await new Ledger(kind).BeginAsync(client);
            Assert.Equal([Answer.Done], await Ledger.SendAsync(kind, client, Value));
            Assert.NotNull(await kind.ReadAsync(client));
            if (kind.TransactionWrite is not null) { Assert.Equal(200, await CommitAsync(cluster, other, kind)); }
        }

        await cluster.RunAsync("kv put k v");
        Line[] lines = await StopAsync(cluster, "a", "b");
        Assert.DoesNotContain(lines, static line => line is { Keyspace: "default", Class: "write" });
        Assert.All(Kinds, kind =>
            ExpectReadsAndWrites(kind, [.. lines.Where(line => line.Keyspace == kind.Name && line.Outcome == "ok")]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task Redis_records_commands_in_pipelines_transactions_and_scripts_and_after_a_hangup(int shards)
    {
        KindSample redis = RightsCluster.Sample("redis");
        await using RightsCluster rights = await RightsCluster.StartAsync([redis], shards, Log);
        UserLogin user = await rights.AddUserAsync("readwrite redis --prefix own");
        using KindConnection root = await rights.LoginAsync(redis, RightsCluster.Root);
        using KindConnection tenant = await rights.LoginAsync(redis, user);
        await RunAsync(
            root, $"SET a {Value}", "SELECT 1", "FLUSHDB", "SELECT 2", "MULTI", "SET b 1", "FLUSHDB", "EXEC",
            "EVAL redis.call('flush'..'all') 0", "CONFIG SET slowlog-max-len 7");
        await RunAsync(
            tenant, "SET own1 1", $"SET x {Value}", "SET own2 1", "FLUSHALL", "EVAL redis.pcall('get','y') 0",
            "EVAL_RO redis.pcall('get','z') 0", "SORT_RO own3 GET x*");
        await root.SendAsync(RedisSample.Command("SWAPDB", "3", "4"));
        root.Close();
        await Eventually.TrueAsync(() => Read(rights.Cluster).Any(static line => line.Event == "swapdb"));
        Line[] lines = await StopAsync(rights.Cluster, "a");
        Expect(
            [.. lines.Where(static line => line.User == "root")],
            "flushdb ok database=1", "flushdb ok database=2", "flushall ok database=2 script=true",
            "config-set ok settings=slowlog-max-len=7");
        Expect(
            [.. lines.Where(line => line.User == user.Name)],
            "set denied database=0 key=x", "flushall denied ", "script-call denied key=y", "script-call denied key=z",
            "sort-ro denied database=0 key=own3");

        static async Task RunAsync(KindConnection client, params string[] commands)
        {
            await client.SendAsync(
                [.. commands.Append("PING").SelectMany(static one => RedisSample.Command(one.Split(' ')))]);
            while (await client.ReadLineAsync() != "+PONG") { }
        }
    }

    private static async Task<int> CommitAsync(
        KindCluster cluster, string member, KindSample kind, string? token = null)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);
        using var body =
            new StringContent($$"""{"parts":[{"keyspace":"{{kind.Name}}","then":[{{kind.TransactionWrite}}]}]}""");
        using HttpResponseMessage response =
            await http.PostAsync(new Uri($"{cluster.ClientUrl(member)}/v1/transactions"), body);
        return (int)response.StatusCode;
    }

    // Returns the number of verbs that were denied.
    private static async Task<int> SendEveryVerbAsync(KindCluster cluster, KindSample kind)
    {
        int denied = 0;
        foreach (KindVerb verb in kind.Verbs)
        {
            using KindConnection client = cluster.Connect(kind, "a");
            if (await kind.IsDeniedAsync(client, verb)) { denied++; }
        }

        return denied;
    }

    private static void ExpectReadsAndWrites(KindSample kind, Line[] lines)
    {
        string[] found =
        [
            .. lines.Where(static line => line.Details.Contains("list", StringComparison.Ordinal))
                .Select(static line => $"{line.Protocol} {line.Class}"),
        ];
        Assert.Contains($"{kind.Name} read", found);
        Assert.Contains($"{kind.Name} write", found);
        Assert.Equal(kind.TransactionWrite is not null, found.Contains("transactions write"));
    }

    private static void Expect(Line[] lines, params string[] expected)
    {
        string[] found = [.. lines.Select(static line => $"{line.Event} {line.Outcome} {line.Details}")];
        string[] missing = [.. expected.Except(found)];
        Assert.True(missing.Length == 0, string.Join('\n', ["Missing:", .. missing, "Found:", .. found]));
    }

    // A member that stops writes its remaining lines.
    private static async Task<Line[]> StopAsync(KindCluster cluster, params string[] members)
    {
        foreach (string member in members) { await cluster.StopAsync(member); }
        return Read(cluster);
    }

    private static Line[] Read(KindCluster cluster) =>
    [
        .. File.ReadAllText(cluster.PathOf(Log)).Split('\n')[..^1].Select(static text =>
        {
            Assert.DoesNotMatch("private-value|secret|of-cluster|t:\"", text);
            JsonNode line = JsonNode.Parse(text)!;
            Assert.True((string?)line["from"] == "127.0.0.1", text);
            return new Line(
                $"{line["event"]}", $"{line["protocol"]}", $"{line["keyspace"]}", $"{line["user"]}",
                $"{line["outcome"]}", $"{line["class"]}", (int)line["count"]!,
                string.Join(' ', line["details"]?.AsObject().Select(static one => $"{one.Key}={one.Value}") ?? []));
        }),
    ];

    private sealed record Line(
        string Event, string Protocol, string Keyspace, string User, string Outcome, string Class, int Count,
        string Details);
}
