using Quorate.Fixtures;
using Quorate.Kv;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Safety;

/// <summary>The commands and the metrics of whole servers agree about one verdict.</summary>
[Trait("Category", "Long")]
public sealed class SafetyServerTests : IAsyncDisposable
{
    private const int Objects = 6;

    private static readonly string[] Members = ["a", "b", "c"];

    private readonly HostedServers _servers = new();

    [Fact]
    public async Task Nothing_reports_success_while_a_replaced_member_lacks_its_fragments()
    {
        HostedServer[] running = await Task.WhenAll(Members.Select(member => StartAsync(member)));
        await Eventually.TrueAsync(async () =>
            (await RunAsync("keyspace create s3 --kind s3 --erasure 2+1")).Code == 0
            || (await RunAsync("s3 status")).Code == 0);
        using var client = new KindConnection(_servers.Port("a s3"));
        await Eventually.TrueAsync(() => client.TryAsync(
            static async open => (await open.CallAsync("PUT /photos")).Status is 200 or 409, false));
        for (int i = 0; i < Objects; i++) { await client.SucceedAsync($"PUT /photos/{i}", new byte[1_100_000]); }
        await Eventually.HoldsAsync(() => ExpectAsync("cluster status", 0, "safe: 1 member can fail"));

        await running[2].StopAsync();
        Directory.Delete(_servers.DirectoryOf("c"), recursive: true);
        await ExpectAsync("member replace c --no-wait", 0, "added in its place");
        await ExpectAsync("cluster status", 10, "is still a learner");

        // At this rate, each fragment takes a second.
        using var http = new HttpClient();
        var metrics = new Uri($"{_servers.ClientUrl("a")}/metrics");
        await Eventually.TrueAsync(() => ShowsAsync("quorate_safe 0"));
        await StartAsync("c", (SettingKeys.MoveBytesPerSecond, "1MiB"));
        await Task.WhenAll(
            HasAllFilesAfterAsync(ExpectAsync("member replace c", 0, "promoted")),
            HasAllFilesAfterAsync(Eventually.HoldsAsync(() => ExpectAsync("cluster status", 0, "fully replicated"))),
            HasAllFilesAfterAsync(Eventually.HoldsAsync(() => ExpectAsync("health --cluster", 0, "healthy"))),
            HasAllFilesAfterAsync(Eventually.TrueAsync(() => ShowsAsync("quorate_safe 1"))));
        await running[1].StopAsync();

        // Until the leader misses b, it refuses the address, which is in use.
        string add = $"member add d --learner --peer-urls {_servers.PeerUrl("a")}";
        await Eventually.HoldsAsync(() => ExpectAsync(add, 3, "no member was added"));

        // The cluster refuses this if an object needs the member. The command must not wait for a spare member.
        await ExpectAsync("member remove b", 0, "not safe: a, c must keep running");
        for (int i = 0; i < Objects; i++) { await client.SucceedAsync($"GET /photos/{i}", []); }

        async Task<bool> ShowsAsync(string sample) =>
            (await http.GetStringAsync(metrics, TestContext.Current.CancellationToken)).Split('\n').Contains(sample);

        async Task HasAllFilesAfterAsync(Task success)
        {
            await success;
            IEnumerable<string> files = Directory.GetDirectories(Path.Combine(_servers.DirectoryOf("c"), "shards"))
                .Select(static shard => Path.Combine(shard, "chunks")).Where(Directory.Exists)
                .SelectMany(Directory.GetFiles);
            Assert.InRange(files.Count(), Objects, int.MaxValue);
        }
    }

    [Fact]
    public async Task Health_of_the_cluster_follows_the_verdict_without_a_login()
    {
        await _servers.Start("a", _servers.Founders("a")).ReadyAsync();
        await Eventually.HoldsAsync(() => ExpectAsync("cluster status", 0, "safe"));
        await ExpectAsync("user add root:pw", 0, "");
        await ExpectAsync("user grant-role root root", 0, "");
        await ExpectAsync("auth enable", 0, "");
        await Eventually.HoldsAsync(() => ExpectAsync("health --cluster --format json", 0, "\"safe\":true"));

        // A learner that has never started is no endpoint, so only the verdict knows of it.
        await ExpectAsync($"member add b --learner --peer-urls {_servers.PeerUrl("b")} --user root:pw", 0, "");
        await Eventually.HoldsAsync(() => ExpectAsync("health --cluster", 10, "the data is not safe"));
    }

    [Fact]
    public async Task A_backup_whose_first_endpoint_is_a_learner_is_as_of_one_moment()
    {
        await _servers.Start("a", _servers.Founders("a")).ReadyAsync();
        await Eventually.HoldsAsync(() => ExpectAsync("keyspace create orders", 0, ""));
        await Eventually.HoldsAsync(
            () => ExpectAsync($"member add b --learner --peer-urls {_servers.PeerUrl("b")}", 0, ""));
        await _servers.Start("b", _servers.Founders("a", "b"), (SettingKeys.InitialClusterState, "existing"))
            .ReadyAsync();

        using var output = new StringWriter();
        string endpoints = $"{_servers.ClientUrl("b")},{_servers.ClientUrl("a")}";
        string[] backup = ["backup", "--all", "--to", _servers.DirectoryOf("backups"), "--endpoints", endpoints];
        Assert.True(await CommandLine.RunAsync(backup, output, output) == 0, output.ToString());
        Assert.Contains("2 keyspaces as of one moment", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [ExpectsErrors("scrub-found", "replica-damaged")]
    public async Task A_single_member_is_not_safe_once_its_scrub_has_found_a_corrupt_value()
    {
        HostedServer server = await _servers.Start("a", _servers.Founders("a")).ReadyAsync();
        await Eventually.HoldsAsync(() => ExpectAsync("keyspace create orders", 0, ""));
        await ExpectAsync($"kv put key {new string('x', 20_000)} --keyspace orders", 0, "");
        await ExpectAsync("defrag --keyspace orders", 0, "");
        await ValueFiles.WaitUntilFlushedAsync(_servers.DirectoryOf("a"), shards: 1);
        await Eventually.HoldsAsync(() => ExpectAsync("cluster status", 0, "safe: a must keep running"));
        await server.StopAsync();
        FlipValues();

        server = await _servers.Start("a").ReadyAsync();
        await Eventually.HoldsAsync(ExpectCorruptionAsync);

        // The member remembers its finding even without a scrub in the background, until the file is intact again.
        await server.StopAsync();
        server = await _servers.Start("a", (SettingKeys.ScrubBytesPerSecond, "0")).ReadyAsync();
        await Eventually.HoldsAsync(ExpectCorruptionAsync);
        await server.StopAsync();
        FlipValues();
        await _servers.Start("a", (SettingKeys.ScrubBytesPerSecond, "0")).ReadyAsync();
        await Eventually.HoldsAsync(() => ExpectAsync("cluster status", 0, "safe: a must keep running"));

        Task ExpectCorruptionAsync() =>
            ExpectAsync("cluster status", 10, "critical: data is corrupt in 1 shard (orders)");

        void FlipValues()
        {
            foreach (string path in ValueFiles.In(_servers.DirectoryOf("a")))
            {
                byte[] bytes = File.ReadAllBytes(path);
                bytes[bytes.Length / 2] ^= 1;
                File.WriteAllBytes(path, bytes);
            }
        }
    }

    // Without a login, health learns neither the cluster nor the leader of an endpoint.
    [Fact]
    public async Task Endpoints_that_serve_with_different_voters_are_unhealthy()
    {
        await Task.WhenAll(Members[..2].Select(one => _servers.Start(one, _servers.Founders(one)).ReadyAsync()));
        Assert.Equal(["ok", "ok"], await HealthAsync("a", "a"));
        Assert.Equal([DividedCluster.Problem, DividedCluster.Problem], await HealthAsync("a", "b"));

        async Task<IEnumerable<string>> HealthAsync(params string[] members) => (await EndpointStatus.AskAllAsync(
            members.Select(one =>
                Task.FromResult(new EndpointStatus(new(_servers.ClientUrl(one)), null, "ok", 1, true))),
            new(null, null, null), Eventually.Deadline, TestContext.Current.CancellationToken))
            .Select(static endpoint => endpoint.Health);
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private Task<HostedServer> StartAsync(string member, params (SettingKey, string)[] more) => _servers.Start(
        member,
        [
            _servers.Founders(Members), (SettingKeys.ElectionTimeout, "2000"),
            (SettingKeys.KeyspaceListen, $"s3=s3://127.0.0.1:{_servers.Port($"{member} s3")}"), .. more,
        ]).ReadyAsync();

    private async Task ExpectAsync(string command, int code, string text)
    {
        (int actual, string output) = await RunAsync(command);
        Assert.True(actual == code && output.Contains(text, StringComparison.Ordinal), $"{actual}: {output}");
    }

    private async Task<(int Code, string Output)> RunAsync(string command)
    {
        using var output = new StringWriter();
        string[] arguments = [.. command.Split(' '), "--endpoints", _servers.ClientUrl("a"), "--timeout", "120"];
        return (await CommandLine.RunAsync(arguments, output, output), output.ToString());
    }
}
