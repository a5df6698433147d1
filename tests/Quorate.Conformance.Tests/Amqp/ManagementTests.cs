using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Cli;
using RabbitMQ.Client;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>One member with an AMQP port and a dashboard. The commands run in this process.</summary>
public sealed class ManagedQueues : IDisposable
{
    private readonly int[] _ports = ServerProcess.FreePorts(2);
    private readonly ClusterProcesses _cluster;

    public ManagedQueues()
    {
        _cluster = new(
            1, "start", Directory.CreateTempSubdirectory("quorate-queues-").FullName, "--admin-actions",
            "--amqp-listen", $"127.0.0.1:{_ports[0]}", "--listen-admin-urls", $"http://127.0.0.1:{_ports[1]}",
            "--bcrypt-cost", "4");
        try
        {
            _cluster.StartAll();
            Eventually.True(() => Tool.Quorate("queue", "list", "--endpoints", _cluster.Endpoints).ExitCode == 0);
        }
        catch
        {
            _cluster.Dispose();
            throw;
        }
    }

    public void Dispose() => _cluster.Dispose();

    internal Task<IConnection> ConnectAsync(string virtualHost, string user = "guest") =>
        new ConnectionFactory { Uri = new($"amqp://{user}:pw@127.0.0.1:{_ports[0]}"), VirtualHost = virtualHost }
            .CreateConnectionAsync();

    /// <summary>Runs a command line, whose words are separated by spaces.</summary>
    internal async Task<Tool.Result> RunAsync(string line)
    {
        (StringWriter output, StringWriter error) = (new(), new());
        int code = await CommandLine.RunAsync(
            [.. line.Split(' '), "--endpoints", _cluster.Endpoints, "--timeout", "120"], output, error);
        return new(code, output.ToString(), error.ToString());
    }

    internal async Task<JsonNode> JsonAsync(string line) =>
        JsonNode.Parse((await RunAsync($"{line} --format json")).Succeeded())!;

    internal async Task<string> MetricsAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        return await http.GetStringAsync(new Uri(_cluster.Servers[0].Endpoint, "/metrics"));
    }

    /// <summary>Writes a file, with ' for ", and returns its path.</summary>
    internal string Save(string json)
    {
        string path = Path.Combine(_cluster.DataDirectory, $"{Guid.NewGuid():N}.json");
        File.WriteAllText(path, json.Replace('\'', '"'));
        return path;
    }

    /// <summary>Calls the management API. Like NServiceBus, it sends its login only after a challenge.</summary>
    internal async Task<(HttpStatusCode Status, JsonNode? Body)> ApiAsync(
        string method, string path, string? body = null, string login = "guest:guest")
    {
        string[] user = login.Split(':');
        using var http = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, Credentials = new NetworkCredential(user[0], user[1]) });
        using var request = new HttpRequestMessage(new(method), $"http://127.0.0.1:{_ports[0]}/api/{path}");
        return await SendAsync(http, request, body);
    }

    /// <summary>Calls a route of the dashboard in the session of a user of the cluster.</summary>
    internal async Task<(HttpStatusCode Status, JsonNode? Body)> ConsoleAsync(string user, string route, string body)
    {
        string origin = $"http://127.0.0.1:{_ports[1]}";
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("Origin", origin);
        http.DefaultRequestHeaders.Add("X-Quorate", "1");
        using var login = new HttpRequestMessage(HttpMethod.Post, $"{origin}/api/login");
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(http, login, $"{{'name':'{user}','password':'pw'}}")).Status);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{origin}/api/queues/{route}");
        return await SendAsync(http, request, body);
    }

    private static async Task<(HttpStatusCode Status, JsonNode? Body)> SendAsync(
        HttpClient http, HttpRequestMessage request, string? body)
    {
        request.Content =
            body is null ? null : new StringContent(body.Replace('\'', '"'), Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        return (response.StatusCode, text.Length == 0 ? null : JsonNode.Parse(text));
    }
}

/// <summary>The management API, the import of definitions and <c>quorate queue</c>.</summary>
[Trait("Category", "Long")]
public sealed class ManagementTests(ManagedQueues server) : IClassFixture<ManagedQueues>
{
    // The export of one virtual host, with a policy that sends the dead letters of orders to orders.dead.
    private const string Shop = """
        {'metadata':{'default_queue_type':'quorum'},'users':[{'name':'ann'}],
         'policies':[{'name':'dlx','pattern':'^orders$','definition':{'dead-letter-exchange':'dead'}}],
         'exchanges':[{'name':'events','type':'topic'},{'name':'dead','type':'fanout'}],
         'queues':[{'name':'orders','arguments':{'x-queue-type':'quorum'}},{'name':'orders.dead'}],
         'bindings':[{'source':'events','destination':'orders','destination_type':'queue','routing_key':'order.*'},
                     {'source':'dead','destination':'orders.dead','destination_type':'queue'}]}
        """;

    [Fact]
    public async Task The_calls_of_NServiceBus_and_MassTransit_are_answered()
    {
        JsonNode overview = (await server.ApiAsync("GET", "overview")).Body!;
        Assert.Equal(("4.2.0", false), ((string)overview["rabbitmq_version"]!, (bool)overview["disable_stats"]!));
        Assert.Contains(
            (await server.ApiAsync("GET", "feature-flags")).Body!.AsArray(),
            flag => (string)flag!["name"]! == "stream_queue" && (string)flag["state"]! == "enabled");
        Assert.Equal(HttpStatusCode.Created, (await server.ApiAsync("PUT", "vhosts/a%2Fb", "{}")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await server.ApiAsync("PUT", "vhosts/a%2Fb", "{}")).Status);
        await using IConnection connection = await server.ConnectAsync("a/b");
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.ExchangeDeclareAsync("Shop:Ordered", "fanout");
        await channel.QueueDeclareAsync(
            "in/out", true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
        await channel.BasicPublishAsync("", "in/out", "1"u8.ToArray());

        JsonNode queue = (await server.ApiAsync("GET", "queues/a%2Fb/in%2Fout")).Body!;
        Assert.Equal(
            "quorum 1 1 {}",
            $"{queue["type"]} {queue["messages"]} {queue["messages_ready"]} {queue["effective_policy_definition"]}");
        Assert.Equal(20, (int)queue["delivery_limit"]!);

        // MassTransit's harness deletes what these calls list, except for the built-in exchanges.
        string[] exchanges = await NamesAsync("exchanges/a%2Fb");
        Assert.Contains("amq.topic", exchanges);
        await channel.ExchangeDeleteAsync(
            Assert.Single(exchanges, name => name != "" && !name.StartsWith("amq.", StringComparison.Ordinal)));
        await channel.QueueDeleteAsync(Assert.Single(await NamesAsync("queues/a%2Fb")));
        Assert.Empty(await NamesAsync("queues/a%2Fb"));
        Assert.Equal(HttpStatusCode.NotFound, (await server.ApiAsync("GET", "queues/a%2Fb/in%2Fout")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await server.ApiAsync("GET", "queues/none")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await server.ApiAsync("PUT", "policies/%2F/p", "{}")).Status);
    }

    [Fact]
    public async Task The_commands_and_the_metrics_show_held_and_delayed_messages()
    {
        const string Create = "queue create slow --argument x-max-length=9";
        Assert.True((bool)(await server.JsonAsync(Create))["created"]!);
        Assert.False((bool)(await server.JsonAsync(Create))["created"]!);
        Assert.Equal(3, (await server.RunAsync("queue create slow")).ExitCode);
        Assert.Equal(2, (await server.RunAsync("queue create slow --argument max-length=9")).ExitCode);
        await using IConnection connection = await server.ConnectAsync("/");
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.ExchangeDeclareAsync(
            "slower", "x-delayed-message", arguments: new Dictionary<string, object?> { ["x-delayed-type"] = "topic" });
        var later = new BasicProperties { Headers = new Dictionary<string, object?> { ["x-delay"] = 3_600_000 } };
        await channel.BasicPublishAsync("slower", "", false, later, "later"u8.ToArray());
        await channel.BasicPublishAsync("", "slow", "held"u8.ToArray());
        await channel.BasicGetAsync("slow", autoAck: false);
        await channel.BasicPublishAsync("", "slow", false, new BasicProperties { Expiration = "0" }, "x"u8.ToArray());

        Assert.Matches(
            @"(?s)slow +0 +1 +0 +0 +0 +- +\d+s.*slower +1",
            (await server.RunAsync("queue list --find slow")).Succeeded());
        Assert.Matches("4 B +held", (await server.RunAsync("queue peek slow --unacknowledged")).Succeeded());
        string metrics = await server.MetricsAsync();
        Assert.Matches("""quorate_queue_messages_delayed\{.*exchange="slower".*\} 1\n""", metrics);
        Assert.Matches("""quorate_queue_messages_dropped_total\{.*queue="slow".*\} 1\n""", metrics);
        Assert.Matches("""quorate_queue_unacknowledged_age_seconds\{.*queue="slow".*\} [0.]*[1-9]""", metrics);
    }

    [Theory]
    [InlineData("alarms", HttpStatusCode.OK)]
    [InlineData("node-is-quorum-critical", HttpStatusCode.OK)]
    [InlineData("protocol-listener/amqp", HttpStatusCode.OK)]
    [InlineData("protocol-listener/amqp,mqtt", HttpStatusCode.ServiceUnavailable)]
    [InlineData("port-listener/1", HttpStatusCode.ServiceUnavailable)]
    public async Task Health_checks_describe_the_member(string check, HttpStatusCode expected) =>
        Assert.Equal(expected, (await server.ApiAsync("GET", $"health/checks/{check}")).Status);

    [Fact]
    public async Task An_imported_policy_makes_dead_letters_which_can_be_peeked_redriven_and_purged()
    {
        string report = (await server.RunAsync($"queue import {server.Save(Shop)} --vhost shop")).Succeeded();
        Assert.Matches(@"(?s)queues +2 +0.*policy 'dlx'.*Not imported: Users.*user 'ann'", report);
        await using IConnection connection = await server.ConnectAsync("shop");
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true));

        // The application declares its queue as it always has, without the policy's argument or the default type.
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        foreach (string body in (string[])["one\u001b[2J", "two", "three"])
        {
            await channel.BasicPublishAsync("events", "order.new", Encoding.UTF8.GetBytes(body));
            await channel.BasicRejectAsync((await channel.BasicGetAsync("orders", false))!.DeliveryTag, false);
        }

        await channel.BasicPublishAsync("", "orders.dead", new byte[] { 0xFF });
        Assert.Matches(
            @"shop +orders +0 +0 +0 +0 .*\s+shop +orders.dead +4 +0 +0 +3",
            (await server.RunAsync("queue list --vhost shop")).Succeeded());
        Assert.Matches(@"orders\.dead +4", (await server.RunAsync("queue describe orders --vhost shop")).Succeeded());
        Assert.Matches(
            @"(?s)orders \(rejected\) +7 B +one\.\[2J.*two.*three.*0xff",
            (await server.RunAsync("queue peek orders.dead --vhost shop")).Succeeded());

        Assert.Matches(
            "'orders.dead', which has 3", (await server.RunAsync("queue redrive orders --vhost shop")).Error);
        const string Redrive = "queue redrive orders.dead --vhost shop";
        Assert.Equal("""{"moved":1,"skipped":0}""", (await server.JsonAsync($"{Redrive} --count 1")).ToJsonString());
        Assert.Equal("""{"moved":2,"skipped":1}""", (await server.JsonAsync(Redrive)).ToJsonString());
        BasicGetResult first = (await channel.BasicGetAsync("orders", false))!;
        Assert.Equal(("one\u001b[2J", "order.new"), (Encoding.UTF8.GetString(first.Body.Span), first.RoutingKey));
        Assert.Equal(2, (await server.RunAsync("queue purge orders --vhost shop")).ExitCode);
        Assert.Equal(2, (int)(await server.JsonAsync("queue purge orders --vhost shop --yes"))["purged"]!);
        Assert.Equal(3, (await server.RunAsync("queue peek orders")).ExitCode);
        const string Delete = "queue delete orders.dead --vhost shop";
        Assert.Equal(2, (await server.RunAsync(Delete)).ExitCode);
        Assert.Equal(3, (await server.RunAsync($"{Delete} --if-empty --yes")).ExitCode);
        Assert.Equal(1, (int)(await server.JsonAsync($"{Delete} --if-unused --yes"))["ready"]!);
        Assert.Equal(3, (await server.RunAsync($"{Delete} --yes")).ExitCode);
    }

    // Each redriven message expires again at once, and returns behind the others.
    [Fact]
    public async Task A_redrive_of_several_steps_moves_each_message_once()
    {
        await using IConnection connection = await server.ConnectAsync("/");
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("expired", true, false, false);
        await channel.QueueDeclareAsync("brief", true, false, false, new Dictionary<string, object?>
        {
            ["x-message-ttl"] = 0,
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "expired",
        });
        for (int i = 0; i < 1100; i++) { await channel.BasicPublishAsync("", "brief", BitConverter.GetBytes(i)); }
        await Eventually.TrueAsync(async () => await channel.MessageCountAsync("expired") == 1100);

        Assert.Equal(1100, (int)(await server.JsonAsync("queue redrive expired"))["moved"]!);

        await Eventually.TrueAsync(async () => await channel.MessageCountAsync("expired") == 1100);
        JsonArray messages = (await server.JsonAsync("queue peek expired --count 2000"))["messages"]!.AsArray();
        Assert.Equal(1100, messages.DistinctBy(message => (string)message!["body64"]!).Count());
        Assert.All(messages, message => Assert.Equal(2, (int)message!["death"]!["count"]!));
    }

    [Fact]
    public async Task A_file_with_an_error_changes_nothing_and_a_second_import_is_harmless()
    {
        foreach ((string right, string wrong, string error) in ((string, string, string)[])
        [
            ("'destination':'orders.dead'", "'destination':'typo'", "no queue 'typo'"),
            ("'x-queue-type':'quorum'", "'x-message-ttl':-1", "invalid arg 'x-message-ttl'"),
            ("'dead-letter-exchange':'dead'", "'expires':0", "'expires': {value_zero,0}"),
            ("'fanout'", "'fan'", "unknown exchange type 'fan'"),
            ("{'name':'orders.dead'}", "{'name':'orders.dead'},{'name':'orders','durable':false}", "inequivalent"),
        ])
        {
            (HttpStatusCode status, JsonNode? refusal) = await server.ApiAsync(
                "POST", "definitions/twice", Shop.Replace(right, wrong, StringComparison.Ordinal));
            Assert.Equal(HttpStatusCode.BadRequest, status);
            Assert.Contains(error, (string)refusal!["reason"]!, StringComparison.Ordinal);
        }

        (await server.RunAsync($"queue import {server.Save(Shop)} --vhost twice --dry-run")).Succeeded();
        Assert.DoesNotContain("twice", await NamesAsync("vhosts"));

        const string All = """{"vhosts":1,"exchanges":2,"queues":2,"bindings":2}""";
        Assert.Equal(All, (await server.ApiAsync("POST", "definitions/twice", Shop)).Body!["created"]!.ToJsonString());
        Assert.Equal(All, (await server.ApiAsync("POST", "definitions/twice", Shop)).Body!["existing"]!.ToJsonString());
        string other = server.Save("{'queues':[{'name':'new'},{'name':'orders','durable':false}]}");
        Tool.Result conflict = await server.RunAsync($"queue import {other} --vhost twice");
        Assert.Equal(3, conflict.ExitCode);
        Assert.Contains("inequivalent arg 'durable'", conflict.Error, StringComparison.Ordinal);

        string export = (await server.RunAsync("queue export --vhost twice")).Succeeded();
        (await server.RunAsync("queue vhost delete twice --yes")).Succeeded();
        Assert.DoesNotMatch("twice", (await server.RunAsync("queue vhost list")).Succeeded());
        Assert.Equal(All, (await server.JsonAsync($"queue import {server.Save(export)}"))["created"]!.ToJsonString());
        Assert.Equal(export, (await server.RunAsync("queue export --vhost twice")).Succeeded());
    }

    [Fact]
    public async Task Ten_thousand_queues_are_imported_and_listed()
    {
        string[] names = [.. Enumerable.Range(0, 10_000).Select(i => $"billing.invoices.tenant-{i:d5}")];
        string queues = string.Join(',', names.Select(name => $"{{'name':'{name}','durable':true,'arguments':{{}}}}"));
        string bindings = string.Join(',', names.Select(name =>
            $"{{'source':'amq.direct','destination':'{name}','destination_type':'queue','routing_key':'{name}'}}"));
        string file = server.Save($"{{'queues':[{queues}],'bindings':[{bindings}]}}");

        JsonNode report = await server.JsonAsync($"queue import {file} --vhost many");

        Assert.Equal(10_000, (int)report["created"]!["bindings"]!);
        JsonArray listed = (await server.JsonAsync("queue list --vhost many"))["queues"]!.AsArray();
        Assert.Equal(names, listed.Select(queue => (string)queue!["name"]!));
        Assert.Equal(names, await NamesAsync("queues/many"));
        JsonNode page = (await server.ApiAsync("GET", "queues/many?page=1&use_regex=true&name=-0001.%24")).Body!;
        Assert.Equal("10 10 10000", $"{page["item_count"]} {page["filtered_count"]} {page["total_count"]}");
        Assert.Equal(10_000, (await server.JsonAsync("queue export --vhost many"))["bindings"]!.AsArray().Count);
        (await server.RunAsync("queue vhost delete many --yes")).Succeeded();
    }

    [Fact]
    public async Task The_API_the_commands_and_the_console_respect_grants()
    {
        using var locked = new ManagedQueues();
        string[] lines =
        [
            $"queue import {locked.Save("{'queues':[{'name':'mine'},{'name':'theirs'}]}")} --vhost shop",
            "queue vhost add other", "user add root:pw", "user grant-role root root", "user add reader:pw",
            "user add writer:pw", "role add r", "role add w", "user grant-role reader r", "user grant-role writer w",
            "role grant-keyspace r read amqp --prefix shop/mine",
            "role grant-keyspace w readwrite amqp --prefix shop/mine",
            "auth enable", "auth lock --user root:pw",
        ];
        foreach (string line in lines) { (await locked.RunAsync(line)).Succeeded(); }
        await Eventually.TrueAsync(async () =>
            (await locked.ApiAsync("GET", "overview", login: "writer:pw")).Status == HttpStatusCode.OK
            && (await locked.ApiAsync("GET", "overview")).Status == HttpStatusCode.Unauthorized);

        Assert.Equal(HttpStatusCode.Unauthorized, (await locked.ApiAsync("GET", "queues", login: "root:no")).Status);
        JsonNode?[] lists =
        [
            (await locked.ApiAsync("GET", "queues", login: "reader:pw")).Body,
            (await locked.ApiAsync("GET", "definitions", login: "reader:pw")).Body!["queues"],
            (await locked.JsonAsync("queue list --user reader:pw"))["queues"],
            (await locked.ConsoleAsync("reader", "list", "{'keyspace':'amqp'}")).Body!["queues"],
        ];
        Assert.All(lists, list => Assert.Equal("mine", (string)Assert.Single(list!.AsArray())!["name"]!));
        JsonNode hosts = (await locked.JsonAsync("queue vhost list --user reader:pw"))["vhosts"]!;
        Assert.Equal("shop", (string)Assert.Single(hosts.AsArray())!["name"]!);

        foreach ((string user, string call, string queue, bool isAllowed) in ((string, string, string, bool)[])
        [
            ("reader", "peek", "mine", true), ("reader", "peek", "theirs", false), ("reader", "peek", "none", false),
            ("reader", "purge", "mine", false), ("writer", "redrive", "theirs", false),
            ("writer", "purge", "mine", true), ("writer", "redrive", "mine", true),
            ("writer", "purge", "theirs", false), ("root", "purge", "theirs", true),
        ])
        {
            string body = $"{{'keyspace':'amqp','vhost':'shop','queue':'{queue}'}}";
            Assert.Equal(
                isAllowed ? HttpStatusCode.OK : HttpStatusCode.Forbidden,
                (await locked.ConsoleAsync(user, call, body)).Status);
            string line = $"queue {call} {queue} --vhost shop --user {user}:pw" + (call == "purge" ? " --yes" : "");
            Assert.Equal(isAllowed ? 0 : 1, (await locked.RunAsync(line)).ExitCode);
        }

        await CheckApiRightsAsync(locked);
        Assert.Equal(HttpStatusCode.Forbidden, (await locked.ApiAsync("PUT", "vhosts/x", "{}", "writer:pw")).Status);
        Assert.Equal(
            HttpStatusCode.Forbidden, (await locked.ApiAsync("POST", "definitions/shop", Shop, "writer:pw")).Status);
        Assert.Equal(1, (await locked.RunAsync("queue vhost delete shop --yes --user writer:pw")).ExitCode);
        string file = locked.Save(Shop);
        Assert.Equal(1, (await locked.RunAsync($"queue import {file} --vhost shop --user writer:pw")).ExitCode);
        (await locked.RunAsync("queue vhost delete shop --yes --user root:pw")).Succeeded();
    }

    private static async Task CheckApiRightsAsync(ManagedQueues locked)
    {
        const string Get = "{'ackmode':'ack_requeue_true'}";
        const string Publish = "POST exchanges/shop/amq.default/publish";
        const string Message = "{'payload':'','payload_encoding':'string','routing_key':";
        await using IConnection connection = await locked.ConnectAsync("shop", "writer");
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.BasicConsumeAsync("mine", true, new AsyncDefaultBasicConsumer(channel));
        string name = (string)(await locked.ApiAsync("GET", "connections", login: "writer:pw")).Body![0]!["name"]!;
        foreach ((string user, string call, string? body, int status) in ((string, string, string?, int)[])
        [
            ("reader", "POST queues/shop/mine/get", Get, 200), ("reader", "POST queues/shop/theirs/get", Get, 403),
            ("reader", "PUT queues/shop/mine2", "{}", 403), ("writer", "PUT queues/shop/mine2", "{}", 201),
            ("reader", "DELETE queues/shop/mine2", null, 403), ("writer", "DELETE queues/shop/mine2", null, 204),
            ("reader", Publish, Message + "'mine'}", 403), ("writer", Publish, Message + "'mine'}", 200),
            ("writer", Publish, Message + "'theirs'}", 403), ("writer", "GET exchanges/shop/none", null, 403),
            ("writer", Publish, Message + "'mine','properties':{'user_id':'root'}}", 400),
            ("writer", "POST bindings/shop/e/amq.topic/q/mine", "{}", 403),
            ("root", "POST bindings/shop/e/amq.topic/q/mine", "{}", 201),
            ("reader", "GET aliveness-test/shop", null, 200), ("reader", "GET aliveness-test/other", null, 403),
            ("writer", "GET nodes", null, 403), ("root", "GET nodes", null, 200),
            ("nobody", "GET health/checks/alarms", null, 401),
            ("reader", $"DELETE connections/{Uri.EscapeDataString(name)}", null, 404),
            ("reader", "DELETE connections/username/writer", null, 403),
        ])
        {
            string[] words = call.Split(' ');
            int got = (int)(await locked.ApiAsync(words[0], words[1], body, $"{user}:pw")).Status;
            Assert.Equal((user, call, status), (user, call, got));
        }

        foreach ((string path, int own, int all) in
            ((string, int, int)[])[("connections", 0, 1), ("consumers", 0, 1), ("bindings", 1, 3)])
        {
            Assert.Equal(own, (await locked.ApiAsync("GET", path, login: "reader:pw")).Body!.AsArray().Count);
            Assert.Equal(all, (await locked.ApiAsync("GET", path, login: "root:pw")).Body!.AsArray().Count);
        }

        Assert.Empty((await locked.ConsoleAsync("reader", "exchanges", "{}")).Body!["bindings"]!.AsArray());
        Assert.Equal(
            HttpStatusCode.Forbidden,
            (await locked.ConsoleAsync("reader", "peek-held", "{'vhost':'shop','queue':'theirs'}")).Status);
    }

    private async Task<string[]> NamesAsync(string path) =>
        [.. (await server.ApiAsync("GET", path)).Body!.AsArray().Select(one => (string)one!["name"]!)];
}
