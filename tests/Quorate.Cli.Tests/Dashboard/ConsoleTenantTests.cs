using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Dashboard;

/// <summary>What the console of a real server shows to a user whose grants cover a part of the cluster.</summary>
[Trait("Category", "Long")]
public sealed partial class ConsoleTenantTests
{
    private static readonly KindSample[] Kinds = [.. KindSample.All];

    // Root gets a name of another tenant from each of them.
    private static readonly (string Route, string? Body)[] Reads =
    [
        ("state", null),
        ("live", null),
        ("security", null),
        ("keys/keyspaces", null),
        ("users/list", "{}"),
        ("streams", """{"keyspace":"kafka"}"""),
        ("objects/read", """{"keyspace":"s3"}"""),
        ("tables/read", """{"keyspace":"dynamodb","operation":"ListTables","request":{}}"""),
        ("access-keys/list", """{"keyspace":"s3","kind":"s3"}"""),
        ("queues/list", """{"keyspace":"amqp"}"""),
        ("queues/show", """{"keyspace":"amqp","vhost":"/","queue":"list"}"""),
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_route_names_another_tenant()
    {
        await using RightsCluster rights = await RightsCluster.StartAsync(Kinds);
        UserLogin user =
            await rights.AddUserAsync(Kinds.Select(kind => $"read {kind.Name} --prefix {kind.ListPrefix}"));
        string[] commands =
        [
            "keyspace create rival-events --kind kafka", "keyspace create rival-keys", "user add rival:secret",
            "user grant-role rival root", "keyspace create rival-cache --kind redis",
        ];
        await rights.Cluster.RunAsync([.. commands.Select(static command => command + RightsCluster.AsRoot)]);
        var rival = new UserLogin("rival", "secret");
        using KindConnection objects = await rights.LoginAsync(RightsCluster.Sample("s3"), rival);
        using KindConnection tables = await rights.LoginAsync(RightsCluster.Sample("dynamodb"), rival);
        using KindConnection queues = await rights.LoginAsync(RightsCluster.Sample("amqp"), rival);
        await objects.SucceedAsync("PUT /rival-bucket");
        await tables.DemandAsync("CreateTable", $"{{'TableName':'rival-table',{DynamoDbSample.Schema}}}");
        await queues.BeginAsync(
            SampleCalls.Encode(Method.QueueDeclare, SimFrames.Ticket, "rival-queue", (byte)2, new SimTable()),
            SampleCalls.Encode(Method.BasicConsume, SimFrames.Ticket, "list", "rival-tag", (byte)0, new SimTable()));
        await queues.ExpectAsync(Method.BasicConsumeOk);
        using HttpClient root = await LoginAsync(rights, RightsCluster.Root);
        await AskAsync(root, "streams/create-topic", """{"keyspace":"kafka","topic":"rival-topic","partitions":1}""");

        using HttpClient tenant = await LoginAsync(rights, user);
        foreach ((string route, string? body) in Reads)
        {
            await Eventually.HoldsAsync(async () =>
                Assert.Contains("rival", (await AskAsync(root, route, body)).Text, StringComparison.Ordinal));
            (HttpStatusCode status, string text) = await AskAsync(tenant, route, body);
            Assert.Equal((route, route is not ("security" or "users/list")), (route, status == HttpStatusCode.OK));
            Assert.DoesNotContain("rival", text, StringComparison.Ordinal);
        }

        await CheckTransactionsAsync(rights, root, tenant);
        JsonObject state = await StateAsync();
        Assert.Equal(["from", "summary", "attention", "nodes", "groups", "links", "can"], state.Select(one => one.Key));
        Assert.Equal(
            Kinds.Select(static kind => kind.Name).Append("default").Order(),
            state["groups"]!.AsObject().Select(static group => (string)group.Value!["keyspace"]!).Distinct().Order());
        Assert.Equal(await ProbeAsync("rival-keys"), await ProbeAsync("rival-events"));
        Assert.Equal(await ProbeAsync("rival-keys"), await ProbeAsync("missing"));
        Assert.Equal(await ProbeAsync("missing", "keys/show"), await ProbeAsync("rival-keys", "keys/show"));
        Assert.Equal(
            await ProbeAsync("missing", "keys/versions"), await ProbeAsync("rival-cache", "keys/versions", "aw=="));
        Assert.Equal(await ProbeAsync("missing", "keys/edit"), await ProbeAsync("rival-cache", "keys/edit", "aw=="));
        tenant.DefaultRequestHeaders.Add("X-Quorate-Login", Convert.ToBase64String("rival:wrong"u8));
        Assert.Equal(await ProbeAsync("missing"), await ProbeAsync("rival-keys"));
        Assert.Equal(await ProbeAsync("missing"), await ProbeAsync("rival-cache"));
        Assert.Equal(await ProbeAsync("missing", "keys/edit"), await ProbeAsync("rival-cache", "keys/edit", "aw=="));
        tenant.DefaultRequestHeaders.Remove("X-Quorate-Login");

        // A new grant applies to the open session, and to no other user's.
        using HttpClient other = await LoginAsync(rights, await rights.AddUserAsync());
        await rights.Cluster.RunAsync($"role grant-keyspace {user.Name} write rival-keys{RightsCluster.AsRoot}");
        Assert.Contains("rival-keys", (await StateAsync()).ToJsonString(), StringComparison.Ordinal);
        Assert.DoesNotMatch("rival|redis", (await AskAsync(other, "live", null)).Text);

        async Task<JsonObject> StateAsync() => JsonNode.Parse((await AskAsync(tenant, "state", null)).Text)!.AsObject();

        async Task<string> ProbeAsync(string name, string path = "keys/list", string key = "") =>
            $"{await AskAsync(tenant, path, $$"""{"keyspace":"{{name}}","key64":"{{key}}"}""")}"
                .Replace(name, "NAME", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_keys_page_lists_what_the_prefixes_of_a_user_cover()
    {
        await using var cluster = new KindCluster([RightsCluster.Sample("redis")], "a");
        string console = cluster.ClientUrl("console");
        cluster.Settings = [(SettingKeys.ListenAdminUrls, console), (SettingKeys.AdminActions, "true")];
        await cluster.StartAsync(["a"]);
        await cluster.RunAsync(
            "keyspace create redis --kind redis", "keyspace create own", "user add root:x", "user grant-role root root",
            "role add app", "user add tenant:x", "user grant-role tenant app",
            "role grant-keyspace app read * --prefix b", "role grant-keyspace app read * --prefix d", "auth lock");
        using HttpClient root = await LoginAsync(console, new("root", "x"));
        using HttpClient tenant = await LoginAsync(console, new("tenant", "x"));
        string[] keys = [.. "abcde".Select(static letter => Convert.ToBase64String([(byte)letter]))];
        foreach (string keyspace in (string[])["redis", "own"])
        {
            foreach (string key in keys)
            {
                await AskAsync(root, "keys/put", $$"""{"keyspace":"{{keyspace}}","key64":"{{key}}","value64":""}""");
            }

            string page = (await AskAsync(tenant, "keys/list", $$"""{"keyspace":"{{keyspace}}"}""")).Text;
            Assert.Equal([keys[1], keys[3]], keys.Where(key => page.Contains(key, StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task A_member_without_a_replica_accepts_a_correct_second_login()
    {
        KindSample redis = RightsCluster.Sample("redis");
        string[] members = ["a", "b"];
        await using var cluster = new KindCluster([redis], members);
        await Task.WhenAll(members.Select(member =>
        {
            cluster.Settings = [(SettingKeys.ListenAdminUrls, cluster.ClientUrl($"console {member}"))];
            return cluster.StartAsync([member]);
        }));
        await cluster.RunAsync(
            "keyspace create redis --kind redis --replicas 1", "keyspace create own --replicas 1",
            "user add root:own --keyspace own", "user grant-role root root --keyspace own",
            "user add app:own --keyspace own", "user grant-role app root --keyspace own", "auth enable --keyspace own");
        using (KindConnection client = cluster.Connect(redis, await cluster.OnlyHolderAsync(redis)))
        {
            await client.SendAsync("ACL SETUSER app on >own ~* +@read\r\nACL SETUSER default off\r\n"u8.ToArray());
            Assert.Equal(("+OK", "+OK"), (await client.ReadLineAsync(), await client.ReadLineAsync()));
        }

        await cluster.RunAsync("user add root:x", "user grant-role root root", "user add tenant:x", "auth enable");
        foreach (string keyspace in (string[])["redis", "own"])
        {
            await Eventually.HoldsAsync(async () => Assert.Equal("200 503", await StatusesAsync(keyspace, "app:own")));
            Assert.Equal("403 403", await StatusesAsync(keyspace, "app:wrong"));
        }

        async Task<string> StatusesAsync(string keyspace, string login)
        {
            List<int> statuses = [];
            foreach (string member in members)
            {
                using HttpClient http = await LoginAsync(cluster.ClientUrl($"console {member}"), new("tenant", "x"));
                string header = Convert.ToBase64String(Encoding.UTF8.GetBytes(login));
                http.DefaultRequestHeaders.Add("X-Quorate-Login", header);
                statuses.Add((int)(await AskAsync(http, "keys/list", $$"""{"keyspace":"{{keyspace}}"}""")).Status);
            }

            return string.Join(' ', statuses.Order());
        }
    }

    private static Task<HttpClient> LoginAsync(RightsCluster rights, UserLogin user) =>
        LoginAsync(rights.ConsoleUrl, user);

    private static async Task<HttpClient> LoginAsync(string console, UserLogin user)
    {
        var http = new HttpClient { BaseAddress = new($"{console}/api/"), Timeout = Eventually.Deadline };
        http.DefaultRequestHeaders.Add("Origin", console);
        http.DefaultRequestHeaders.Add("X-Quorate", "1");
        string login = $$"""{"name":"{{user.Name}}","password":"{{user.Password}}"}""";
        Assert.Equal(HttpStatusCode.OK, (await AskAsync(http, "login", login)).Status);
        return http;
    }

    // Of the live stream, it returns the first state.
    private static async Task<(HttpStatusCode Status, string Text)> AskAsync(
        HttpClient http, string route, string? body)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, route);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response =
            await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(Stop));
        var text = new StringBuilder();
        while (await reader.ReadLineAsync(Stop) is { } line && !(route == "live" && line.Length == 0))
        {
            text.Append(line);
        }

        return (response.StatusCode, text.ToString());
    }
}
