using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Verbs;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The dashboard's Kafka routes and the <c>quorate stream</c> commands against whole servers.</summary>
[Trait("Category", "Long")]
public sealed class StreamConsoleTests : IAsyncDisposable
{
    private readonly HostedServers _servers = new();
    private readonly HttpClient _http = new(new HttpClientHandler { UseProxy = false });

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _servers.DisposeAsync();
    }

    [Fact]
    public async Task The_page_works_on_a_member_without_a_replica_or_a_Kafka_port()
    {
        string[] names = ["a", "b"];
        HostedServer[] members = [.. names.Select(name => Start(name, _servers.Founders(names), Actions))];
        await Task.WhenAll(members.Select(static member => member.ReadyAsync()));
        string away = "";
        await Eventually.HoldsAsync(async () =>
        {
            await AdminAsync("keyspace create events --kind kafka --copies 1");
            away = Assert.Single(names.Where((_, i) =>
                members[i].Node!.Keyspaces.Find("events") is { } found && !members[i].Node!.CanServe(found.Shard)));
            Assert.Equal(HttpStatusCode.OK, (await PostAsync(away, "streams", "")).Status);
        });

        const string Orders = ""","topic":"orders","group":"billing","position":"latest","value64":"aGk=" """;
        foreach (string action in (string[])["create-topic", "produce", "reset-offsets"])
        {
            Assert.NotNull((await PostAsync(away, $"streams/{action}", Orders)).Body["done"]);
        }

        Assert.Equal(HttpStatusCode.Conflict, (await PostAsync(away, "streams/create-topic", Orders)).Status);
        Assert.Equal(1, (int)(await PostAsync(away, "streams", Orders)).Body["group"]!["places"]![0]!["offset"]!);
        foreach (string command in (string[])["user add root:pw", "user grant-role root root", "auth enable"])
        {
            Assert.Equal(0, (await AdminAsync($"{command} --keyspace events")).Code);
        }

        foreach (string? login in (string?[])[null, "root:wrong"])
        {
            (HttpStatusCode status, JsonNode refusal) = await PostAsync(away, "streams/messages", Orders, login);
            Assert.Equal((HttpStatusCode.Forbidden, "keyspace"), (status, (string?)refusal["login"]));
        }

        JsonNode read = (await PostAsync(away, "streams/messages", Orders, "root:pw")).Body;
        Assert.Equal("aGk=", (string)read["messages"]![0]!["value64"]!);
        Assert.NotNull((await PostAsync(away, "streams/delete-topic", Orders, "root:pw")).Body["done"]);
        Assert.Equal(HttpStatusCode.NotFound, (await PostAsync(away, "streams/messages", Orders, "root:pw")).Status);
    }

    [Fact]
    public async Task A_read_only_dashboard_shows_a_change_topic_and_changes_nothing()
    {
        await StartWithKeyspaceAsync();
        foreach (string command in (string[])["keyspace update default --changes on", "kv put a 1", "kv put b 2"])
        {
            Assert.Equal(0, (await AdminAsync(command)).Code);
        }

        JsonNode topic = (await PostAsync("a", "streams", "")).Body["topics"]![0]!;
        Assert.Equal(("changes.default", 3), ((string)topic["name"]!, (int)topic["records"]!));
        JsonNode read = (await PostAsync("a", "streams/messages", ""","topic":"changes.default" """)).Body;
        Assert.Equal(["Yg==", "YQ=="], read["messages"]!.AsArray().Select(static one => (string)one!["key64"]!));
        foreach (string action in (string[])["create-topic", "produce", "reset-offsets", "delete-topic"])
        {
            JsonNode refusal = (await PostAsync("a", $"streams/{action}", ""","topic":"orders" """)).Body;
            Assert.Contains("--admin-actions", (string)refusal["error"]!, StringComparison.Ordinal);
        }

        // With users in the cluster, the token alone is not a user with the role root.
        foreach (string command in (string[])["user add root:pw", "user grant-role root root", "auth enable"])
        {
            Assert.Equal(0, (await AdminAsync(command)).Code);
        }

        string error = (string)(await PostAsync("a", "streams", "")).Body["error"]!;
        Assert.Contains("role root", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_create_describe_reset_and_delete()
    {
        await StartWithKeyspaceAsync();
        const string Create = "create orders --partitions 2 --retention 2d --retention-bytes 1GB";
        Assert.Equal((0, "topic orders created\n"), await StreamAsync($"{Create} --config max.message.bytes=500"));
        Assert.Equal((3, "topic orders: the topic already exists\n"), await StreamAsync(Create));
        Assert.EndsWith(
            "\nmax.message.bytes=500\nretention.bytes=1073741824\nretention.ms=172800000\n",
            (await StreamAsync("describe orders")).Text, StringComparison.Ordinal);
        await ExpectAsync("describe orders --all", 0, "cleanup.policy=delete (default)");
        await ExpectAsync("create other --config colour=red", 1, "colour");
        await ExpectAsync("create other --retention 5", 2, "--retention is '5'");
        await ExpectAsync("create other --config retention.ms=7d", 1, "must be a whole number, at least -1");
        await ExpectAsync("reset-offsets biling --topic orders --to-earliest", 0, "group biling does not exist");

        Assert.True(AddressText.TryParse("", KafkaPort, new(KafkaDoorKind.Scheme), out ServerUrl? url, out _));
        using var client = new StreamClient([url], new(), user: null, Eventually.Deadline);
        long hourAgo = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();
        List<StreamRecord> records =
            [new(null, null) { Time = 0 }, new(null, null) { Time = 86_400_000 }, new(null, null) { Time = hourAgo }];
        await new StreamProducer(client, "orders")
            .WriteAsync(new Dictionary<int, List<StreamRecord>> { [0] = records }, default);
        (string Flag, int Offset)[] resets =
        [
            ("--to-latest", 3), ("--to-current", 3),
            ("--to-earliest", 0), ("--to-datetime 1970-01-02T01:00:00+01:00", 1),
            ("--by-duration 2h", 2), ("--to-offset 9", 3),
        ];
        foreach ((string flag, int offset) in resets)
        {
            await ExpectAsync($"reset-offsets billing --topic orders --partition 0 {flag} --execute", 0, "NEW-OFFSET");
            Assert.Equal(offset, Assert.Single(await client.CommittedAsync("billing", null, default)).Value);
        }

        await ExpectAsync("reset-offsets billing --to-earliest", 0, "Nothing was changed");
        string known = (await StreamAsync("reset-offsets billing --topic orders --to-earliest")).Text;
        Assert.StartsWith("TOPIC", known, StringComparison.Ordinal); // No warning precedes the table.
        await ExpectAsync("reset-offsets billing --to-earliest --to-latest --execute", 2, "exactly one");

        // The server refuses a reset that was planned before a member joined, too.
        OffsetReset planned =
            await OffsetReset.PlanAsync(client, "billing", null, null, StreamPosition.Earliest, default);
        StreamTopic topic = await client.TopicAsync("orders", makes: false, default);
        var member = new GroupMember(client, "billing", topic, TopicCalls.End);
        await Eventually.HoldsAsync(async () =>
        {
            await member.ReadAsync(TimeSpan.Zero, default);
            await ExpectAsync("reset-offsets billing --to-earliest", 3, "has active members");
        });
        StreamException refusal = await Assert.ThrowsAsync<StreamException>(() => planned.CommitAsync(client, default));
        Assert.Contains("has active members", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(3, (await client.CommittedAsync("billing", null, default))[new("orders", 0)]);

        await ExpectAsync("delete orders", 2, "--yes");
        Assert.Equal((0, "topic orders deleted\n"), await StreamAsync("delete orders --yes"));
        await ExpectAsync("delete orders --yes", 3, "no such topic");
    }

    [Fact]
    public async Task Commands_reach_any_Kafka_keyspace_through_the_client_port()
    {
        await StartWithKeyspaceAsync();
        string port = $"--endpoints {new Uri(_servers.ClientUrl("a")).Port} --timeout 30";
        Assert.Equal((0, "topic a created\n"), await RunAsync($"stream create a --keyspace events {port}"));
        await ExpectAsync("describe a", 0, "PARTITION");
        (int code, string text) = await RunAsync($"stream list {port}");
        Assert.True(code == 3 && text.Contains("no Kafka keyspace named kafka", StringComparison.Ordinal), text);
        Assert.Equal(0, (await AdminAsync("keyspace create kafka --kind kafka")).Code);
        await Eventually.HoldsAsync(async () => Assert.Equal(0, (await RunAsync($"stream list {port}")).Code));
        Assert.Equal(3, (await RunAsync($"stream describe a {port}")).Code);
        Assert.Equal(2, (await RunAsync($"stream list --keyspace events -e kafka://127.0.0.1:{KafkaPort}")).Code);
    }

    [Fact]
    public async Task The_state_counts_dead_letters_transactions_and_JSON_requests()
    {
        await StartWithKeyspaceAsync();
        await ExpectAsync("create a.dead-letters", 0, "created");
        const string Get = "{'keyspace':'default','then':[['get','k']]}";
        (string Part, HttpStatusCode Status)[] transactions =
        [
            ("{'keyspace':'events','then':[['produce','a.dead-letters','k','x']]}", HttpStatusCode.OK),
            (Get, HttpStatusCode.OK), (Get, HttpStatusCode.OK),
            (Get.Replace("default", "nowhere", StringComparison.Ordinal), HttpStatusCode.NotFound),
            ("{'keyspace':'default','then':[['hop']]}", HttpStatusCode.BadRequest),
        ];
        foreach ((int id, (string part, HttpStatusCode status)) in transactions.Index())
        {
            await Eventually.HoldsAsync(async () =>
                Assert.Equal(status, await SendAsync("v1/transactions", $"{{'id':'{id}','parts':[{part}]}}")));
        }

        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync("v3/kv/put", "{}"));
        string token = await File.ReadAllTextAsync(Path.Combine(_servers.DirectoryOf("a"), "admin-token"));
        using var console = new HttpClient(new HttpClientHandler { UseProxy = false });
        console.DefaultRequestHeaders.Add("Authorization", $"Bearer {token.Trim()}");
        await Eventually.HoldsAsync(async () =>
        {
            JsonNode state =
                JsonNode.Parse(await console.GetStringAsync($"{_servers.ClientUrl("a admin")}/api/state"))!;
            Assert.Equal(
                "the keyspace events holds 1 dead letter",
                (string?)state["attention"]?["dead-letters-events"]?["text"]);
            Assert.Equal(
                [2, 2, 1, 1],
                ((string[])["read", "refused", "missing", "invalid"])
                    .Select(name => (int?)state["transactions"]?["totals"]![name]));
            Assert.Contains("keyspace-not-found", state["slow"]!.ToJsonString(), StringComparison.Ordinal);
        });
        string metrics = await _http.GetStringAsync($"{_servers.ClientUrl("a")}/metrics");
        Assert.Contains("call=\"/v1/transactions\",outcome=\"refused\"} 2\n", metrics, StringComparison.Ordinal);
        Assert.Contains("call=\"/v3/kv/put\",outcome=\"refused\"} 1\n", metrics, StringComparison.Ordinal);

        async Task<HttpStatusCode> SendAsync(string path, string json)
        {
            using var body = new StringContent(json.Replace('\'', '"'));
            using HttpResponseMessage response = await _http.PostAsync($"{_servers.ClientUrl("a")}/{path}", body);
            return response.StatusCode;
        }
    }

    private static (SettingKey, string) Actions => (SettingKeys.AdminActions, "true");

    private string KafkaPort => $"{_servers.Port("kafka")}";

    private static async Task<(int Code, string Text)> RunAsync(string line)
    {
        using var text = new StringWriter { NewLine = "\n" };
        return (await CommandLine.RunAsync(line.Split(' '), text, text), text.ToString());
    }

    private HostedServer Start(string name, params (SettingKey, string)[] more) => _servers.Start(
        name,
        [(SettingKeys.ListenAdminUrls, _servers.ClientUrl($"{name} admin")), (SettingKeys.BcryptCost, "4"), .. more]);

    private async Task StartWithKeyspaceAsync()
    {
        await Start("a", (SettingKeys.KeyspaceListen, $"events=kafka://127.0.0.1:{KafkaPort}")).ReadyAsync();
        await Eventually.HoldsAsync(async () =>
        {
            await AdminAsync("keyspace create events --kind kafka");
            Assert.Equal(0, (await StreamAsync("groups")).Code);
        });
    }

    private Task<(int Code, string Text)> AdminAsync(string line) =>
        RunAsync($"{line} --endpoints {_servers.ClientUrl("a")} --timeout 30");

    private Task<(int Code, string Text)> StreamAsync(string line) =>
        RunAsync($"stream {line} --endpoints {KafkaPort} --timeout 30");

    private async Task ExpectAsync(string line, int code, string part)
    {
        (int Code, string Text) result = await StreamAsync(line);
        Assert.True(result.Code == code && result.Text.Contains(part, StringComparison.Ordinal), $"{line}: {result}");
    }

    private async Task<(HttpStatusCode Status, JsonNode Body)> PostAsync(
        string member, string route, string fields, string? login = null)
    {
        string origin = _servers.ClientUrl($"{member} admin");
        string token = await File.ReadAllTextAsync(Path.Combine(_servers.DirectoryOf(member), "admin-token"));
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{origin}/api/{route}");
        request.Content = new StringContent($"{{\"keyspace\":\"events\"{fields}}}", Encoding.UTF8, "application/json");
        request.Headers.Add("Authorization", $"Bearer {token.Trim()}");
        request.Headers.Add("Origin", origin);
        request.Headers.Add("X-Quorate", "1");
        request.Headers.Add("X-Quorate-Login", Convert.ToBase64String(Encoding.UTF8.GetBytes(login ?? "")));
        using HttpResponseMessage response = await _http.SendAsync(request);
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
    }
}
