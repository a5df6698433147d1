using System.IO.Compression;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Seeding;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Cli.Tests.Seeding;

/// <summary>The manual's seed file on real servers.</summary>
public sealed class SeedTests : IAsyncDisposable
{
    private const string Unchanged = "Nothing to change.\n";

    private readonly HostedServers _servers = new();
    private readonly HttpClient _http = new();
    private readonly byte[] _large = [.. Enumerable.Range(0, 300_000).Select(static i => (byte)(i % 251))];
    private readonly string _file;
    private string[] _access;

    public SeedTests()
    {
        (_file, _access) = (_servers.DirectoryOf("seed.yaml"), ["--endpoints", _servers.ClientUrl("a")]);
        File.WriteAllText(_file, File.ReadAllText(Repository.Path("docs", "seed.md")).Split("```")[1]["yaml".Length..]);
        File.WriteAllText(_servers.DirectoryOf("app.password"), "hunter2\r\n");
        Directory.CreateDirectory(_servers.DirectoryOf("assets/a b"));
        File.WriteAllText(_servers.DirectoryOf("assets/index.html"), "hello");
        File.WriteAllBytes(_servers.DirectoryOf("assets/a b/ü+%.bin"), _large);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Apply_follows_its_plan_and_then_changes_only_what_is_safe()
    {
        NodeRuntime node = (await Start("a", Listen("s3")).ReadyAsync()).Node!;
        string plan = await ApplyAsync(ExitCode.Ok, "--dry-run");
        Assert.Equal(["s3"], node.Keyspaces.All.Select(static one => one.Name));
        Assert.DoesNotMatch("hunter2|only-for-tests", plan);
        Assert.Equal(plan.Split('\n')[..^2], (await ApplyAsync()).Split('\n')[..^2]);
        Assert.Equal(_large, await _http.GetByteArrayAsync(Url("s3", "assets/a%20b/%C3%BC%2B%25.bin"), Stop));
        using HttpResponseMessage page = await _http.GetAsync(Url("s3", "assets/index.html"), Stop);
        Assert.Equal("text/html", page.Content.Headers.ContentType!.MediaType);
        string before = await VersionsAsync();
        Assert.Equal(Unchanged, await ApplyAsync());

        Edit(("mode: test", "mode: x"), ("status: open", "status: x"), ("ada: 1.5", "ada: 2"), ("pack, ship", "a, b"));
        await File.WriteAllTextAsync(_servers.DirectoryOf("assets/index.html"), "HELLO", Stop);
        Edit(("Timeout: 60", "Timeout: 61"), ("read,write", "read"), ("{retention", "{segment.ms: 99999, retention"));
        Edit(("{kind: [order]}", "{a: {b: [c]}}, FilterPolicyScope: MessageBody"));
        Assert.Contains("VisibilityTimeout is 60 in the cluster and 61", await ApplyAsync(), StringComparison.Ordinal);
        Assert.Matches($@"\A(.* keep .*\n){{5}}{Unchanged}", await ApplyAsync());

        Edit(("3600000", "1000"), ("type: topic", "type: direct"), ("NEW_IMAGE", "KEYS_ONLY"), ("mode:", "new:"));
        Assert.Matches(
            @"line \d+: topic clicks.*could delete data.*\n.*table orders.*\n.*exchange shop.*\nNothing was changed",
            await ApplyAsync(ExitCode.Precondition));
        Assert.Equal(before, await VersionsAsync());

        async Task<string> VersionsAsync() => await _http.GetStringAsync(Url("s3", "assets?versions"), Stop)
            + await RunAsync("kv get config/ --prefix --format json");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Three_members_seed_a_locked_cluster_once_and_a_restart_undoes_nothing()
    {
        // With one replica, the applying member must reach some keyspaces through another member.
        string[] kinds = ["s3", "dynamodb", "amqp", "kafka", "redis"];
        IEnumerable<string> single = kinds.Select(static kind => $"\n  - {{name: {kind}, kind: {kind}, replicas: 1}}");
        Edit(("keyspaces:", $"keyspaces:{string.Concat(single)}\n  - {{name: team, etcd: {{keys: {{a: b}}}}}}"));
        using var authority = new TestAuthority();
        authority.Issue("server", hosts: ["127.0.0.1"]);
        _access = ["--endpoints", Secure("a"), "--cacert", authority.CaFile, "--user", "root:hunter2"];
        string[] names = ["a", "b", "c"];
        HostedServer[] members = await Task.WhenAll(names.Select(StartAsync));
        Assert.Equal(Unchanged, await ApplyAsync());

        await RunAsync("user delete app");
        await RunAsync("kv put config/mode mine");
        await RunAsync("kv delete a --keyspace team");
        await RunAsync("keyspace delete cache --yes");
        await members[0].StopAsync();
        Edit(("- uploads", "- later"), ("roles: [shop]", "roles: [shop, root]"), ("warm:", "cold:"));
        Assert.Contains("seed-skipped", (await StartAsync("a")).Log, StringComparison.Ordinal);
        Edit(("[shop, root]", "[shop]"));
        string plan = await ApplyAsync();
        Assert.All(
            ["create user app", "keep   key config/mode", "create key a\n", "create keyspace cache"],
            line => Assert.Contains(line, plan, StringComparison.Ordinal));
        Assert.DoesNotContain("later", plan, StringComparison.Ordinal);

        _access[^1] = "app:hunter2";
        Assert.Contains("permission denied", await ApplyAsync(ExitCode.Failed), StringComparison.Ordinal);

        string Secure(string name) => $"https://127.0.0.1:{_servers.Port(name)}";

        Task<HostedServer> StartAsync(string name) => Start(
            name, _servers.Founders(names), (SettingKeys.Seed, _file), (SettingKeys.ListenClientUrls, Secure(name)),
            (TlsSettingKeys.Client.CertFile, authority.CertFile("server")),
            (TlsSettingKeys.Client.KeyFile, authority.KeyFile("server")),
            (SettingKeys.InitialRootPasswordFile, _servers.DirectoryOf("app.password"))).ReadyAsync();
    }

    [Fact]
    public async Task The_further_settings_are_applied_and_outlast_a_reset()
    {
        string manual = await File.ReadAllTextAsync(Repository.Path("docs", "seed.md"), Stop);
        await File.WriteAllTextAsync(_file, manual.Split("```")[3]["yaml".Length..], Stop);
        await Start("a", Listen("s3"), (SettingKeys.Seed, _file), (SettingKeys.AllowReset, "true")).ReadyAsync();
        Assert.Equal(Unchanged, await ApplyAsync());
        (await _http.DeleteAsync(Url("s3", "photos?cors"), Stop)).EnsureSuccessStatusCode().Dispose();
        Assert.Contains("create cors setting", await ApplyAsync(ExitCode.Ok, "--dry-run"), StringComparison.Ordinal);

        await RunAsync("reset");
        Assert.Equal(Unchanged, await ApplyAsync());
        string rules = await _http.GetStringAsync(Url("s3", "photos?notification"), Stop);
        Assert.Contains("arn:aws:sqs:eu-west-1:000000000000:arrivals", rules, StringComparison.Ordinal);
        string health = await _http.GetStringAsync(Url("s3", "_localstack/health"), Stop);
        Assert.Equal("running", $"{JsonNode.Parse(health)!["services"]!["s3"]}");
    }

    [Fact]
    public async Task Each_form_of_an_item_file_gives_the_same_item()
    {
        const string Typed = """{"id":{"S":"07"},"price":{"N":"0.5"},"stock":{"N":"31"},"sold":{"BOOL":true}}""";
        Dictionary<string, string> files = new()
        {
            ["plain.yaml"] = "- {id: '07', price: +.5, stock: 0x1F, sold: True}",
            ["lines.jsonl"] = """{"id":"07","price":5e-1,"stock":31,"sold":true}""" + "\n\n",
            ["scan.json"] = $$"""{"Items":[],"Count":0} {"Items":[{{Typed}}],"Count":1}""",
            ["batch.json"] = $$"""{"live":[{"PutRequest":{"Item":{{Typed}} } }]}""",
            ["sheet.csv"] = "Prices\r\nid; price; stock (N); sold; note\r\n\r\n07; 0.5; \"31\"; TRUE;\r\n",
            ["export/AWSDynamoDB/1/manifest-files.json"] = """{"itemCount":1}""",
        };
        Directory.CreateDirectory(_servers.DirectoryOf("export/AWSDynamoDB/1/data"));
        foreach ((string name, string text) in files)
        {
            await File.WriteAllTextAsync(_servers.DirectoryOf(name), text, Stop);
        }

        await using (FileStream file = File.Create(_servers.DirectoryOf("export/AWSDynamoDB/1/data/a.json.gz")))
        await using (var packed = new GZipStream(file, CompressionMode.Compress))
        {
            await packed.WriteAsync(Encoding.UTF8.GetBytes($$"""{"Item":{{Typed}} }"""), Stop);
        }

        string[] tables = [.. files.Keys.Select(static name => name.Split('/')[0])];
        await File.WriteAllTextAsync(_file, SeedOf(static name => name), Stop);
        await Start("a", (SettingKeys.Seed, _file)).ReadyAsync();
        await File.WriteAllTextAsync(_file, SeedOf(static _ => $"[{Typed}]"), Stop);
        Assert.Equal(Unchanged, await ApplyAsync());

        string SeedOf(Func<string, string> items) => "dynamodb:\n tables:" + string.Concat(
            tables.Select(name => $"\n - {{name: {name}, partitionKey: id, items: {items(name)}}}"));
    }

    [Fact]
    public async Task The_stream_commands_reach_their_cluster_through_its_client_port()
    {
        await File.WriteAllTextAsync(_file, "kafka: {topics: [kept, orders]}", Stop);
        await Start("a").ReadyAsync();
        Assert.Contains(
            "no Kafka keyspace", await RunAsync("stream list", ExitCode.Precondition), StringComparison.Ordinal);
        await ApplyAsync();
        await RunAsync("stream delete orders --yes");
        Assert.Matches(@"\A[^\n]*\nkept [^\n]*\n\z", await RunAsync("stream list"));
    }

    [Fact]
    public async Task Apply_does_not_end_versioning()
    {
        await File.WriteAllTextAsync(_file, "s3: {buckets: [{name: abc, versioning: true}]}", Stop);
        await Start("a", (SettingKeys.Seed, _file)).ReadyAsync();
        Edit(("true", "false"));
        Assert.Contains("could delete data", await ApplyAsync(ExitCode.Precondition), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restart_takes_back_an_edit_but_an_outdated_file_does_not()
    {
        await File.WriteAllTextAsync(_file, "roles: [{name: r, grants: [{keyspace: redis, rights: read}]}]", Stop);
        string old = _servers.DirectoryOf("old.yaml");
        File.Copy(_file, old);
        HostedServer[] members = await Task.WhenAll(StartAsync(0), StartAsync(1));
        Edit(("read", "'read,write'"));
        await RestartAsync(0);
        await RestartAsync(1);
        Edit(("'read,write'", "read"));
        await RestartAsync(0);

        async Task RestartAsync(int member)
        {
            await members[member].StopAsync();
            members[member] = await StartAsync(member);
            Assert.Equal(Unchanged, await ApplyAsync());
        }

        Task<HostedServer> StartAsync(int member) =>
            Start(member == 0 ? "a" : "b", _servers.Founders("a", "b"), (SettingKeys.Seed, member == 0 ? _file : old))
                .ReadyAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task One_member_without_the_flag_prevents_a_reset_and_keeps_nobody_from_starting()
    {
        await File.WriteAllTextAsync(_file, "keyspaces: [{name: r, kind: redis, shards: 3, replicas: 1}]", Stop);
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => Start(
            name, _servers.Founders(names), (SettingKeys.Seed, _file),
            (SettingKeys.AllowReset, name == "c" ? "false" : "true")).ReadyAsync()));
        await RunAsync("kv put key kept");
        for (int i = 0; i < 12; i++)
        {
            _access[^1] = _servers.ClientUrl(names[i % 3]);
            Assert.Contains("--allow-reset", await RunAsync("reset", ExitCode.Precondition), StringComparison.Ordinal);
        }

        Assert.Contains("kept", await RunAsync("kv get key"), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_keyspace_that_has_grown_is_reset_and_loses_replicas_only_then()
    {
        await File.WriteAllTextAsync(_file, "keyspaces: [{name: r, kind: redis, shards: 1, replicas: 1}]", Stop);
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => Start(
            name, _servers.Founders(names), (SettingKeys.Seed, _file), (SettingKeys.AllowReset, "true")).ReadyAsync()));
        await RunAsync("keyspace update r --shards 2 --replicas 3");
        string refusal = await RunAsync($"apply {_file}", ExitCode.Precondition);
        Assert.Contains("replicas is 3 in the cluster and 1 in the file", refusal, StringComparison.Ordinal);
        await RunAsync("reset");
        Assert.Matches(@"\nr .* redis +- +2 +1 ", await RunAsync("keyspace list"));

        await RunAsync("keyspace update r --quota-bytes 1GiB");
        Edit(("replicas: 1", "replicas: 3"));
        await ApplyAsync();
        Assert.Matches(@"\nr .* 1 GiB .* redis +- +2 +3 ", await RunAsync("keyspace list"));
    }

    [Fact]
    public async Task The_plan_is_printed_as_JSON()
    {
        await Start("a").ReadyAsync();
        await File.WriteAllTextAsync(_file, "keyspaces: [{name: r, kind: redis}]", Stop);
        Assert.Equal(
            """{"dryRun":true,"changes":1,"plan":"""
            + """[{"keyspace":"default","action":"create","type":"keyspace","name":"r"}]}""",
            (await ApplyAsync(ExitCode.Ok, "--dry-run", "--format", "json")).TrimEnd());
    }

    [Fact]
    public async Task The_root_of_the_cluster_does_not_pass_for_the_root_of_a_keyspace()
    {
        await Start("a").ReadyAsync();
        (string Kind, string Text)[] seeds =
        [
            ("s3", "s3: {buckets: [abc]}"), ("dynamodb", "dynamodb: {tables: [{name: abc, partitionKey: a}]}"),
            ("kafka", "kafka: {topics: [a]}"), ("amqp", "amqp: {queues: [a]}"), ("amqp", "sqs: {queues: [a]}"),
        ];
        foreach (string name in seeds.Select(static one => one.Kind).Distinct().Append("default"))
        {
            if (name != "default") { await RunAsync($"keyspace create {name} --kind {name}"); }
            await RunAsync($"user create root:{name} --keyspace {name}");
            await RunAsync($"user grant-role root root --keyspace {name}");
            await RunAsync($"auth enable --keyspace {name}");
        }

        _access = [.. _access, "--user", "root:default"];
        await RunAsync("auth lock");
        foreach ((_, string text) in seeds)
        {
            await File.WriteAllTextAsync(_file, text, Stop);
            Assert.Contains("auth trust", await ApplyAsync(ExitCode.Precondition), StringComparison.Ordinal);
        }
    }

    [Fact]
    [ExpectsErrors("start-failed")]
    [Trait("Category", "Slow")]
    public async Task A_member_is_not_ready_until_it_has_finished_what_another_member_began()
    {
        (SettingKey, string)[] flags = [Listen("s3"), Listen("dynamodb"), Listen("amqp"), (SettingKeys.Seed, _file)];
        HostedServer server = await Start("a", flags[..^1]).ReadyAsync();
        (await _http.PutAsync(Url("s3", "assets"), null, Stop)).EnsureSuccessStatusCode().Dispose();
        var other = new NodeId(12345);
        await server.Node!.ProposeAsync(ShardId.Cluster, SeedBook.Command(other, []), Stop);
        await server.StopAsync();

        server = Start("a", flags);
        await Eventually.TrueAsync(() => server.Node?.NotReadyReason == MemberSeed.Objection);
        await ExpectHealthAsync(HttpStatusCode.ServiceUnavailable);
        await server.Node!.ProposeAsync(ShardId.Cluster, SeedBook.Command(other, [], releases: true), Stop);
        await server.ReadyAsync();
        await ExpectHealthAsync(HttpStatusCode.OK);
        Assert.Equal(Unchanged, await ApplyAsync());

        await server.StopAsync();
        Edit(("partitions: 3", "partitions: 2"));
        await Start("a", flags).RefusedAsync("partitions is 3 in the cluster");

        async Task ExpectHealthAsync(HttpStatusCode status)
        {
            Uri[] checks =
            [
                Url("a", "readyz"), Url("a", "health"), Url("s3", "minio/health/ready"), Url("dynamodb", ""),
                Url("amqp", "api/health/checks/ready-to-serve-clients"),
            ];
            foreach (Uri check in checks)
            {
                using HttpResponseMessage response = await _http.GetAsync(check, Stop);
                Assert.Equal((check, status), (check, response.StatusCode));
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _servers.DisposeAsync();
    }

    private HostedServer Start(string name, params (SettingKey, string)[] flags) =>
        _servers.Start(name, [(SettingKeys.BcryptCost, "4"), .. flags]);

    private (SettingKey, string) Listen(string kind) =>
        (SettingKeys.KindListens[kind], $"127.0.0.1:{_servers.Port(kind)}");

    private Uri Url(string place, string path) => new($"{_servers.ClientUrl(place)}/{path}");

    private void Edit(params (string Old, string New)[] changes) => File.WriteAllText(_file, changes.Aggregate(
        File.ReadAllText(_file), static (text, one) => text.Replace(one.Old, one.New, StringComparison.Ordinal)));

    private Task<string> ApplyAsync(ExitCode code = ExitCode.Ok, params string[] more) =>
        RunAsync("apply", code, [_file, .. more]);

    private async Task<string> RunAsync(string command, ExitCode code = ExitCode.Ok, params string[] more)
    {
        using var output = new StringWriter { NewLine = "\n" };
        string[] arguments = [.. command.Split(' '), .. more, .. _access, "--timeout", "100"];
        int ended = await CommandLine.RunAsync(arguments, output, output);
        Assert.True(ended == (int)code, $"'{command}' ended with {ended}:\n{output}");
        return output.ToString();
    }
}
