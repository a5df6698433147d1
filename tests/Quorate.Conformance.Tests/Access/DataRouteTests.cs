using System.Net;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Quorate.Admin;
using Quorate.Conformance.Tests.Redis;
using Quorate.Doors;
using Quorate.Etcd.Door;
using Quorate.Rpc;
using Xunit;
using static Quorate.Conformance.Tests.Access.ProtectedServer;

namespace Quorate.Conformance.Tests.Access;

/// <summary>Every route to a keyspace's data against every way to protect it: see docs/operations/security-reference.md.</summary>
[Trait("Category", "Long")]
public sealed partial class DataRouteTests(ProtectedServer server) : IClassFixture<ProtectedServer>
{
    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    public static readonly TheoryData<string> All = [.. Protections.Keys];

    private static IEnumerable<(string Path, string? JsonPath, MessageDescriptor Type)> Served =>
        Services.Rpcs.All.Select(rpc => (rpc.Path, rpc.JsonPath, rpc.RequestType))
            .Concat(Services.Rpcs.Streams.Select(rpc => (rpc.Path, rpc.JsonPath, rpc.RequestType)));

    [Fact]
    public void Every_RPC_and_every_dashboard_route_is_classified()
    {
        Assert.Equal(Served.Select(rpc => NameOf(rpc.Path)).Order(), DataRoutes.Rpcs.Keys.Order());
        Assert.Equal(
            DashboardSettings.Routes(null!, null!, DoorTable.Kinds).Select(route => route.Path).Order(),
            DataRoutes.Dashboard.Keys.Order());
    }

    [Theory]
    [MemberData(nameof(All))]
    public async Task RPCs_refuse_outsiders_over_gRPC_JSON_and_a_read_port(string name)
    {
        Protection protection = Protections[name];
        string keyspace = protection.Keyspace;
        List<string> open = [];
        foreach ((string who, string? token) in await OutsiderTokensAsync(protection))
        {
            foreach ((string path, string? jsonPath, MessageDescriptor type) in Served)
            {
                (Need need, string request) = DataRoutes.Rpcs[NameOf(path)];
                request = request.Replace("KEY", Base64($"secret-{keyspace}"), StringComparison.Ordinal);
                List<string> answers =
                    [await server.GrpcAsync(
                        keyspace, path, JsonParser.Default.Parse(request, type).ToByteArray(), token)];
                foreach (string url in jsonPath is null ? [] : (string[])[server.Endpoint, server.Url("read")])
                {
                    answers.Add(await server.JsonAsync(url, keyspace, jsonPath!, request, token));
                }

                bool mayPass = need == Need.Nothing || (need == Need.Login && who == "limited");
                open.AddRange(answers.Where(answer => HasSecret(answer) || (!mayPass && !Refusal().IsMatch(answer)))
                    .Select(answer => $"{who}, {path}: {answer}"));
            }
        }

        Assert.True(open.Count == 0, string.Join('\n', open));
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Only_the_administrator_takes_snapshots_and_backups(string name)
    {
        (string keyspace, _, string administrator, string limited) = Protections[name];
        string file = Path.Combine(server.Scratch, keyspace + ".db");
        string[] backup = ["backup", "--to", Path.Combine(server.Scratch, keyspace), "--keyspace", keyspace];
        Assert.Matches(Refusal(), server.Run(null, "snapshot", "save", file, "--keyspace", keyspace).Error);
        Assert.Matches(Refusal(), server.Run(limited, backup).Error);
        server.Run(administrator, "snapshot", "save", file, "--keyspace", keyspace).Succeeded();
        Assert.Contains(Secret, File.ReadAllText(file), StringComparison.Ordinal);
        server.Run(administrator, backup).Succeeded();
    }

    [Theory]
    [MemberData(nameof(All))]
    public async Task The_dashboard_needs_a_login_of_the_keyspace_itself(string name)
    {
        (string keyspace, string kind, string administrator, string limited) = Protections[name];
        string body = $$"""{"keyspace":"{{keyspace}}","key64":"{{Base64($"secret-{keyspace}")}}","to":"n0"}""";
        body = body[..^1] + ""","topic":"secret-events","group":"billing","position":"earliest"}""";
        string session = keyspace == "default" ? limited : ClusterRoot;
        foreach ((string route, _) in DataRoutes.Dashboard.Where(route => route.Value != Need.Nothing))
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await server.DashboardAsync(null, route, body)).Status);
            foreach (string? login in (string?[])[null, limited, "root:wrong"])
            {
                (HttpStatusCode status, string answer) = await server.DashboardAsync(session, route, body, login);

                // As in Redis, SCAN lists the names of keys that its user may not read.
                bool listsNames = kind == "redis" && route == "keys/list";

                // As in Kafka, a user without permissions gets an empty list of topics.
                bool listsNothing = kind == "kafka" && route == "streams" && login == limited
                    && !answer.Contains("secret-events", StringComparison.Ordinal);
                Assert.True(
                    (listsNames || listsNothing || status >= HttpStatusCode.BadRequest) && !HasSecret(answer),
                    $"{route}: {answer}");
            }
        }

        (_, string shown) =
            await server.DashboardAsync(ClusterRoot, kind == "kafka" ? "streams" : "keys/show", body, administrator);
        Assert.Contains(kind == "kafka" ? "secret-events" : Base64(Secret), shown, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("requirepass")]
    [InlineData("limited default user")]
    public async Task Editing_a_Redis_key_needs_the_rights_of_a_Redis_client(string name)
    {
        (string keyspace, _, string administrator, string limited) = Protections[name];
        string body =
            $$"""{"keyspace":"{{keyspace}}","key64":"{{Base64("secret-edited")}}","action":"create","type":"set"}""";
        foreach (string? login in (string?[])[null, limited, "default:wrong"])
        {
            (HttpStatusCode status, _) = await server.DashboardAsync(ClusterRoot, "keys/edit", body, login);
            Assert.Equal(HttpStatusCode.Forbidden, status);
        }

        Assert.Equal(
            HttpStatusCode.OK, (await server.DashboardAsync(ClusterRoot, "keys/edit", body, administrator)).Status);
    }

    [Fact]
    public async Task Traces_name_no_key_of_a_keyspace_with_users_of_its_own()
    {
        server.Run("root:of-team", "kv", "put", "traced-in-team", "v", "--keyspace", "team").Succeeded();
        using var redis = new RedisClient(server.Port("cache"));
        Assert.Equal(("OK", "OK"), (redis.Do("AUTH of-cache"), redis.Do("SET traced-in-cache v")));
        await Eventually.HoldsAsync(async () =>
        {
            server.Run(ClusterRoot, "kv", "put", "traced-in-default", "v").Succeeded();
            string state = (await server.DashboardAsync(ClusterRoot, "state", body: null)).Body;
            Assert.Contains(Base64("traced-in-default"), state, StringComparison.Ordinal);
            Assert.DoesNotContain(Base64("traced-in-team"), state, StringComparison.Ordinal);
            Assert.DoesNotContain(Base64("traced-in-cache"), state, StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("cluster users", true)]
    [InlineData("etcd users", false)]
    [InlineData("requirepass", false)]
    [InlineData("requirepass, sharded", false)]
    public async Task The_console_names_no_contended_key_of_a_keyspace_with_its_own_users(string name, bool isShown)
    {
        (string keyspace, string kind, string administrator, _) = Protections[name];
        string key = $"contended-{keyspace}";
        string condition =
            kind == "etcd" ? $$"""{"key":"{{key}}","value":"1"}""" : $$"""{"read":["GET","{{key}}"],"equals":1}""";
        string[] login = administrator.Split(':');

        // The console does not count a transaction that only reads.
        string write = kind == "etcd" ? $"""["delete","{key}"]""" : $"""["DEL","{key}"]""";
        string body = $$"""
            {"parts":[{"keyspace":"{{keyspace}}","user":"{{login[0]}}","password":"{{login[1]}}",
              "if":[{{condition}}],"then":[{{write}}]}]}
            """;
        string page = "";
        await Eventually.HoldsAsync(async () =>
        {
            using var content = new StringContent(body);
            using HttpResponseMessage answer =
                await server.Http.PostAsync(new Uri($"{server.Endpoint}/v1/transactions"), content);
            Assert.Equal(HttpStatusCode.Conflict, answer.StatusCode);
            page = (await server.DashboardAsync(ClusterRoot, "transactions", body: null)).Body;
            Assert.Contains($"\"keyspace\":\"{keyspace}\",\"locked\"", page, StringComparison.Ordinal);
        });
        Assert.Equal(isShown, page.Contains(Base64(key), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("cluster users")]
    [InlineData("etcd users")]
    [InlineData("requirepass")]
    [InlineData("limited default user")]
    public void A_change_topic_needs_the_administrator_and_a_right_to_its_source(string name)
    {
        (string keyspace, string kind, string administrator, string limited) = Protections[name];
        string[] publish = ["keyspace", "update", keyspace, "--changes", "on"];
        if (keyspace != "default")
        {
            Assert.Contains("--keyspace-user", server.Run(ClusterRoot, publish).Error, StringComparison.Ordinal);
            Assert.Matches(Refusal(), server.Run(ClusterRoot, [.. publish, "--keyspace-user", limited]).Error);
            publish = [.. publish, "--keyspace-user", administrator];
        }

        server.Run(ClusterRoot, publish).Succeeded();
        if (kind == "redis")
        {
            using var redis = new RedisClient(server.Port(keyspace));
            Assert.Equal("OK", redis.Do(["AUTH", .. administrator.Split(':')]));
            Assert.Equal("OK", redis.Do($"SET secret-{keyspace} {Secret}"));
        }

        string topic = "changes." + keyspace;
        Assert.Contains(
            "authorization failed", Consume("kafka", topic, null).Error, StringComparison.OrdinalIgnoreCase);
        Assert.False(HasSecret(Consume("events", topic, "app:pw").Output));
        Assert.Contains(
            "authorization failed", Consume("events", topic, "root:of-events").Error,
            StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Status_pages_show_no_value()
    {
        foreach (string page in (string[])["/metrics", "/health", "/readyz?verbose", "/livez?verbose", "/version"])
        {
            foreach (Protection protection in Protections.Values)
            {
                var url = new Uri($"{server.Endpoint}/keyspaces/{protection.Keyspace}{page}");
                using HttpResponseMessage answer =
                    await server.Http.GetAsync(url, TestContext.Current.CancellationToken);
                Assert.False(HasSecret(await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)));
            }
        }
    }

    // Each member lacks a replica of the keyspace, or of default, or of a shard: so every kind of forwarding happens.
    [Fact]
    public async Task Members_without_a_replica_enforce_the_password_too()
    {
        int[] ports = ServerProcess.FreePorts(6);
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-access-").FullName,
            i => ["--keyspace-listen", $"one=redis://127.0.0.1:{ports[i]},many=redis://127.0.0.1:{ports[3 + i]}"]);
        cluster.StartAll();
        foreach ((string keyspace, string groups, int first) in new[] { ("one", "1", 0), ("many", "4", 3) })
        {
            string[] create = ["keyspace", "create", keyspace, "--kind", "redis", "--copies", "1", "--groups", groups];
            create = [.. create, "--maxmemory", "2mb"];
            await Eventually.HoldsAsync(() =>
            {
                Tool.Quorate([.. create, "--endpoints", cluster.Endpoints]);
                using var redis = new RedisClient(ports[first]);
                redis.Do("AUTH pw"); // An earlier attempt may have set it.
                Assert.Equal("[maxmemory 2097152]", redis.Do("CONFIG GET maxmemory"));
                Assert.Equal(("OK", "OK"), (redis.Do($"SET k {Secret}"), redis.Do("CONFIG SET requirepass pw")));
            });
            for (int i = 0; i < 3; i++)
            {
                string[] at = ["--endpoints", cluster.Servers[i].Endpoint.OriginalString];
                string[] login = ["--user", "default:pw"];
                string file = Path.Combine(cluster.DataDirectory, $"{keyspace}{i}.db");
                string[] save = ["snapshot", "save", file, "--keyspace", keyspace, .. at];
                string[] publish = ["keyspace", "update", keyspace, "--changes", "on", .. at];
                int port = ports[first + i];
                await Eventually.HoldsAsync(() =>
                {
                    File.Delete(file);
                    using var redis = new RedisClient(port);
                    Assert.StartsWith("-NOAUTH", redis.Do("GET k"), StringComparison.Ordinal);
                    Assert.Contains("Redis password", Tool.Quorate(save).Error, StringComparison.Ordinal);
                    Tool.Quorate([.. save, .. login]).Succeeded();
                    Assert.Contains(Secret, File.ReadAllText(file), StringComparison.Ordinal);
                    if (groups != "1") { return; }
                    Assert.Contains("--keyspace-user", Tool.Quorate(publish).Error, StringComparison.Ordinal);
                    Tool.Quorate([.. publish, .. login]).Succeeded();
                });
            }
        }
    }

    private static string NameOf(string path) => path[(path.LastIndexOf('.') + 1)..];

    private static bool HasSecret(string answer) =>
        answer.Contains(Secret, StringComparison.Ordinal) || answer.Contains(Base64(Secret), StringComparison.Ordinal);

    [GeneratedRegex(
        "user name is empty|permission denied|invalid auth token|authentication failed|keyspace: use its"
        + "|default keyspace")]
    private static partial Regex Refusal();

    private async Task<(string Who, string? Token)[]> OutsiderTokensAsync(Protection protection) =>
    [
        ("anonymous", null),
        ("wrong password", "Basic " + Base64("ops:wrong")),
        ("limited", await server.TokenAsync(protection.Keyspace, protection.Limited)
            ?? "Basic " + Base64(protection.Limited)),
        ("root of another keyspace", protection.Keyspace == "default"
            ? await server.TokenAsync("team", "root:of-team")
            : await server.TokenAsync("default", ClusterRoot)),
    ];

    private Tool.Result Consume(string keyspace, string topic, string? login)
    {
        string[] sasl = login?.Split(':') is [var name, var password]
            ? ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=SCRAM-SHA-256",
                "-X", $"sasl.username={name}", "-X", $"sasl.password={password}"]
            : [];
        return Tool.Run(
            Tool.Find("kcat"), ["-b", server.Address(keyspace), .. sasl, "-C", "-t", topic, "-e"]);
    }
}
