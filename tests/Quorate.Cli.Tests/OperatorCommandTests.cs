using Quorate.Client.Calls;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Commands against one server, which is addressed by its port alone.</summary>
[Trait("Category", "Long")]
public sealed class OperatorCommandTests : IAsyncDisposable
{
    private readonly HostedServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task A_ttl_attaches_the_key_to_a_new_lease()
    {
        await _servers.Start("a").ReadyAsync();
        Assert.Equal("OK\n", await RunAsync("kv put session alice --ttl 1h"));
        string lease = (await RunAsync("lease list")).Split('\n')[1];
        Assert.Matches(@"TTL\(3600s\), .* keys\(\[session\]\)", await RunAsync($"lease timetolive {lease} --keys"));
        Assert.EndsWith("TTL(600s)\n", await RunAsync("lease grant 10m"), StringComparison.Ordinal);
        await RunAsync($"kv put session bob --ttl 1h --lease {lease}", ExitCode.Usage);
        await RunAsync("kv put session bob --ttl 0", ExitCode.Usage);
    }

    [Fact]
    public async Task Tables_show_the_replication_factor_and_the_members_of_a_shard()
    {
        await _servers.Start("a").ReadyAsync();

        // The cluster refuses a replication factor until it has raised its feature level.
        await Eventually.HoldsAsync(() => RunAsync("keyspace update default --replicas 1"));
        await RunAsync("keyspace create team --quota-bytes 1GB");
        Assert.Matches(@" REPLICAS\ndefault .* 1\nteam +\d+ +1 GiB .* all\n$", await RunAsync("keyspace list"));
        Assert.Matches(@" MEMBERS\n1 +default .* a\n$", await RunAsync("shard show 1"));
        Assert.Matches(@"^NAME .*\nteam .*\n$", await RunAsync("keyspace status --keyspace team"));
        await RunAsync("keyspace status --keyspace other", ExitCode.Precondition);
    }

    [Fact]
    public async Task Alarms_are_listed_and_disarmed_and_defrag_reaches_each_member()
    {
        await _servers.Start("a").ReadyAsync();
        using RpcClient client = _servers.Client("a");
        var raise = new AlarmRequest
        {
            Action = AlarmRequest.Types.AlarmAction.Activate,
            MemberID = 7,
            Alarm = AlarmType.Nospace,
        };
        await client.CallAsync(Rpcs.Alarm, raise, Eventually.Deadline);
        Assert.Equal("memberID:7 alarm:NOSPACE \n", await RunAsync("alarm list"));
        Assert.Equal($"Started defragmenting {_servers.ClientUrl("a")}\n", await RunAsync("defrag --cluster"));
        Assert.Equal("memberID:7 alarm:NOSPACE \n", await RunAsync("alarm disarm"));
        Assert.Empty(await RunAsync("alarm list"));
        await RunAsync("defrag --keyspace other", ExitCode.Precondition);
    }

    [Fact]
    public async Task Other_kinds_of_keyspaces_are_not_mistaken_for_etcd()
    {
        await _servers.Start("a").ReadyAsync();
        Assert.Matches($@" {BuildInfo.Version} +\d", await RunAsync("status"));
        await Eventually.HoldsAsync(() => RunAsync("keyspace create amqp --kind AMQP --quota-bytes 1"));
        Assert.StartsWith(
            "amqp is ", await RunAsync("kv get a --keyspace amqp", ExitCode.Precondition), StringComparison.Ordinal);

        // A new keyspace has no leader until its first election ends.
        await Eventually.HoldsAsync(() => RunAsync("member move-leader a --keyspace amqp"));
        await RunAsync("member move-leader a --keyspace other", ExitCode.Precondition);
        await Eventually.HoldsAsync(async () => Assert.StartsWith(
            "The keyspace has reached its quota",
            await RunAsync($"queue vhost create {Guid.NewGuid():N}", ExitCode.Failed), StringComparison.Ordinal));
    }

    // Returns the errors of a command that is expected to fail.
    private async Task<string> RunAsync(string line, ExitCode expected = ExitCode.Ok)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter();
        string[] args = [.. line.Split(' '), "--endpoints", $"{_servers.Port("a")}", "--timeout", "1m"];
        int code = await CommandLine.RunAsync(args, output, error);
        Assert.True(code == (int)expected, $"'{line}' returned {code}: {error}");
        return (expected == ExitCode.Ok ? output : error).ToString();
    }
}
