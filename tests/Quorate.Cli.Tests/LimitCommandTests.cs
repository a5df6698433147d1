using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Sets, shows, backs up and restores the limits of keyspaces.</summary>
[Trait("Category", "Long")]
public sealed class LimitCommandTests : IAsyncDisposable
{
    private readonly HostedServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Theory]
    [InlineData("update a --weight 0", "--weight is '0'; it must be from 1 to 100.")]
    [InlineData("create a --weight 101", "--weight is '101'; it must be from 1 to 100.")]
    [InlineData("update a --max-connections -1", "--max-connections is '-1'; it must be 0 (no limit) or more.")]
    [InlineData("update a --max-requests-per-second -1", "--max-requests-per-second is '-1'")]
    [InlineData("update a --max-bytes-per-second 2TB", "--max-bytes-per-second is '2TB'")]
    public async Task A_value_out_of_range_is_refused_without_a_call(string line, string error) =>
        Assert.Contains(error, await RunAsync("a", $"keyspace {line}", ExitCode.Usage), StringComparison.Ordinal);

    [Fact]
    public async Task Limits_are_set_shown_and_restored()
    {
        await StartAsync("a");
        await RunAsync("a", "keyspace create team --max-connections 50 --max-bytes-per-second 64MB");
        Assert.EndsWith(
            """{"connections":0,"requests_per_second":900,"bytes_per_second":"67108864","weight":3}}""" + "\n",
            (await RunAsync("a", "keyspace update team --max-connections 0 --max-requests-per-second 900 --weight 3 "
                + "--format json")).Replace(" ", "", StringComparison.Ordinal),
            StringComparison.Ordinal);
        await RunAsync("a", "keyspace update default --weight 50");
        await RunAsync("a", "keyspace update other --weight 50", ExitCode.Precondition);
        using (RpcClient client = _servers.Client("a"))
        {
            var bad = new KeyspaceCreateRequest { Name = "bad", Limits = new() { Weight = 0 } };
            RpcFailure refusal = await Assert.ThrowsAsync<RpcFailure>(
                async () => await client.CallAsync(Rpcs.KeyspaceCreate, bad, Eventually.Deadline));
            Assert.Contains("weight must be from 1 to 100", refusal.Message, StringComparison.Ordinal);
        }

        const string Listed = @" WEIGHT\ndefault .* - +- +- +50\nteam .* - +900 +64 MiB +3\n$";
        Assert.Matches(Listed, await RunAsync("a", "keyspace list"));
        JsonNode status = JsonNode.Parse(await RunAsync("a", "keyspace status --keyspace team --format json"))!;
        Assert.Equal(900, (int)status[0]!["keyspaces"]![0]!["limits"]!["requestsPerSecond"]!);

        (string backup, string snapshot) = (_servers.DirectoryOf("backup"), _servers.DirectoryOf("team.db"));
        await RunAsync("a", $"backup --all --to {backup}");
        await RunAsync("a", $"snapshot save {snapshot} --keyspace team");
        await RunAsync("a", $"restore {snapshot} --as copy");
        Assert.Matches(@"\ncopy .* - +900 +64 MiB +3\n", await RunAsync("a", "keyspace list"));

        await StartAsync("online");
        await RunAsync("online", $"restore {backup}");
        Assert.Matches(Listed, await RunAsync("online", "keyspace list"));

        await RunAsync(
            null,
            $"restore {backup} --data-dir {_servers.DirectoryOf("offline")} --name offline "
            + $"--initial-cluster offline={_servers.PeerUrl("offline")} "
            + $"--initial-advertise-peer-urls {_servers.PeerUrl("offline")}");
        await StartAsync("offline");
        Assert.Matches(Listed, await RunAsync("offline", "keyspace list"));
    }

    [Fact]
    public async Task Metrics_show_the_usage_the_limits_and_the_throttling()
    {
        await StartAsync("a");
        await RunAsync("a", "keyspace create team --max-bytes-per-second 1000 --weight 3");
        using var http = new HttpClient();
        CancellationToken stop = TestContext.Current.CancellationToken;
        await RunAsync("a", "keyspace create idle");

        // The first write leaves a debt of 100 s, so the second one waits until the limit is lifted.
        await RunAsync("a", $"kv put a {new string('x', 100_000)} --keyspace team");
        Task<string> waiting = RunAsync("a", "kv put b 1 --keyspace team");
        await Eventually.HoldsAsync(async () => Assert.Matches(
            """quorate_keyspace_throttled_total\{keyspace="team",resource="bytes"\} [1-9]""", await ReadAsync("")));
        string page = await ReadAsync("");
        Assert.Matches("""quorate_keyspace_received_bytes_total\{keyspace="team"\} 1\d{5}\n""", page);
        Assert.Matches("""quorate_keyspace_connections\{keyspace="team"\} [1-9]""", page);
        Assert.Matches("""quorate_keyspace_limit\{keyspace="team",resource="bytes"\} 1000\n""", page);
        Assert.Matches("""quorate_keyspace_weight\{keyspace="team"\} 3\n""", page);
        Assert.DoesNotContain("keyspace=\"team\"", await ReadAsync("/keyspaces/idle"), StringComparison.Ordinal);

        await RunAsync("a", "keyspace update team --max-bytes-per-second 0");
        Assert.Equal("OK\n", await waiting);

        Task<string> ReadAsync(string path) =>
            http.GetStringAsync(new Uri($"{_servers.ClientUrl("a")}{path}/metrics"), stop);
    }

    private async Task StartAsync(string member)
    {
        HostedServer server = await _servers.Start(member).ReadyAsync();
        await Eventually.TrueAsync(() => server.Node!.Level >= FeatureLevel.KeyspaceLimits);
    }

    // Returns the errors of a command that is expected to fail.
    private async Task<string> RunAsync(string? member, string line, ExitCode expected = ExitCode.Ok)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter();
        string target = member is null ? "" : $" --endpoints {_servers.Port(member)}";
        if (member is not null && line.Split(' ')[0] is "keyspace" or "kv") { target += " --timeout 2m"; }
        int code = await CommandLine.RunAsync((line + target).Split(' '), output, error);
        Assert.True(code == (int)expected, $"'{line}' returned {code}: {error}");
        return (expected == ExitCode.Ok ? output : error).ToString();
    }
}
