using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Recovery;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary><c>quorate recover</c> and <c>--force-new-cluster</c> against whole servers.</summary>
[Trait("Category", "Long")]
[ExpectsErrors("takeover-in-doubt")]
public sealed class RecoverTests : IAsyncDisposable
{
    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly (SettingKey, string) Force = (SettingKeys.ForceNewCluster, "true");

    private readonly HostedServers _servers = new();
    private readonly Dictionary<string, HostedServer> _running = [];

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task A_restarted_survivor_recovers_only_the_confirmed_plan_and_old_members_stay_refused()
    {
        await StartAsync(Names);
        await RunAsync("a", "kv put key kept");
        await Eventually.HoldsAsync(() => RunAsync("a", "keyspace update default --weight 42"));
        await RunAsync("a", "user add root:pw");
        await RunAsync("a", "user grant-role root root");
        await RunAsync("a", "auth enable");
        Assert.Contains("nothing to recover", await RunAsync("a", "recover --user root:pw"), StringComparison.Ordinal);
        await AssertLiveMemberIsNotGivenUpAsync();

        await StopAsync(Names);
        Start("a");
        string code = "";
        await Eventually.HoldsAsync(async () =>
        {
            string json = (await RunAsync("a", "recover --dry-run -f json --user root:pw")).Split('\n')[0];
            JsonNode plan = JsonNode.Parse(json)!;
            Assert.Equal(["b", "c"], plan["givenUp"]!.AsArray().Select(static member => (string)member!["name"]!));
            code = (string)plan["code"]!;
        });
        await RunAsync("a", $"recover --confirm {code}", ExitCode.Usage);
        await RunAsync("a", "recover --confirm 00000000 --user root:pw", ExitCode.Precondition);
        await RunAsync("a", $"recover --confirm {code} --allow-partial --user root:pw", ExitCode.Usage);
        foreach (string change in (string[])["drain", "replace"])
        {
            string refusal = await RunAsync("a", $"member {change} b --user root:pw", ExitCode.Precondition);
            Assert.Contains("quorate recover", refusal, StringComparison.Ordinal);
        }

        // The timeout interrupts the first run after one step.
        await RunAsync("a", $"recover --confirm {code} --user root:pw --timeout 0.000001", ExitCode.OutcomeUnknown);
        await RunAsync("a", $"recover --confirm {code} --user root:pw");
        Assert.Equal("key\nkept\n", await RunAsync("a", "kv get key --user root:pw"));
        Assert.EndsWith(" 42\n", await RunAsync("a", "keyspace list --user root:pw"), StringComparison.Ordinal);

        // b hears it at its start. c runs first, and hears it when a is back.
        await Start("b").RefusedAsync("was given up");
        await StopAsync("a");
        await Start("b").RefusedAsync("was given up");
        HostedServer c = Start("c");
        await Eventually.TrueAsync(() => c.Node is not null);
        await StartAsync("a");
        await c.RefusedAsync("was given up");
    }

    [Fact]
    public async Task A_member_without_default_serves_the_command_and_a_shard_without_replicas_can_start_empty()
    {
        await StartAsync(Names);
        await RunAsync("a", "keyspace update default --replicas 1");
        await RunAsync("a", "keyspace create one --replicas 1");
        string holder = "", lost = "", keyspace = "";
        await Eventually.HoldsAsync(async () =>
        {
            Assert.StartsWith("nothing to do", await RunAsync("a", "cluster plan"), StringComparison.Ordinal);
            string[][] rows = [.. (await RunAsync("a", "shard list")).Split('\n')[1..^1]
                .Select(static row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
            (holder, lost, keyspace) = (rows[0][^1], rows[1][^1], rows[1][1]);
            Assert.Contains(holder, Names); // A shard that still moves lists several members.
            Assert.Contains(lost, Names);
            if (holder == lost)
            {
                await RunAsync("a", $"shard move {rows[1][0]} --from {lost} --to {Names.First(name => name != lost)}");
            }

            Assert.NotEqual(holder, lost);
        });
        string other = Names.Except([holder, lost]).Single();
        await RunAsync(other, $"kv put key gone --keyspace {keyspace}");
        await StopAsync(lost);
        await Eventually.HoldsAsync(async () => Assert.Contains(
            $"no quorum for 1 shard ({keyspace})", await RunAsync(other, "cluster plan"), StringComparison.Ordinal));

        await RunAsync(other, $"recover --confirm {await CodeAsync(other, "")}", ExitCode.Unhealthy);
        await RunAsync(other, "recover --start-empty --confirm 00000000", ExitCode.Precondition);
        await RunAsync(other, $"recover --start-empty --confirm {await CodeAsync(other, " --start-empty")}");
        await Eventually.HoldsAsync(() => RunAsync(other, $"kv get key --keyspace {keyspace}", ExitCode.Precondition));
        await RunAsync(other, $"kv put key new --keyspace {keyspace}");
    }

    [Fact]
    public async Task Force_new_cluster_takes_effect_once()
    {
        await StartAsync(Names);
        await RunAsync("a", "kv put key kept");
        await StopAsync(Names);
        HostedServer a = await Start("a", Force).ReadyAsync();
        await Eventually.TrueAsync(() => File.Exists(Path.Combine(_servers.DirectoryOf("a"), "forced")));
        Assert.Contains("new-cluster-forced", a.Log, StringComparison.Ordinal);
        Assert.Equal("key\nkept\n", await RunAsync("a", "kv get key"));

        // The setting stays while the cluster grows, and a starts before the new member.
        (SettingKey, string) join = (SettingKeys.Join, _servers.ClientUrl("a"));
        _running["d"] = await _servers.Start("d", Force, join).ReadyAsync();
        await Eventually.TrueAsync(() => _running["d"].Node!.LostMembers.SetEquals(a.Node!.LostMembers));
        await StopAsync("d", "a");
        a = Start("a", Force);
        await Eventually.TrueAsync(() => a.Log.Contains("no-leader", StringComparison.Ordinal));
        HostedServer d = await _servers.Start("d", Force).ReadyAsync();
        Assert.All([a, d], static server => Assert.Contains("already set", server.Log, StringComparison.Ordinal));
        Assert.Empty(a.Node!.LostMembers.Intersect([d.Node!.Node]));
    }

    // Only one side runs at a time, as if the link were down. Each has restarted before they meet.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_given_up_member_stops_although_it_has_removed_or_given_up_the_survivor(bool isStandby)
    {
        await StartPairAsync(isStandby);
        await StopAsync("b");
        if (isStandby) { await Eventually.HoldsAsync(() => RunAsync("a", "member remove b")); }
        await StopAsync("a");
        await RecoverAloneAsync("b");
        await StopAsync("b");
        if (!isStandby)
        {
            await RecoverAloneAsync("a");
            await StopAsync("a");
        }

        HostedServer a = _running["a"] = await _servers.Start("a").ReadyAsync();
        await RunAsync("a", "kv put owner a");
        if (!isStandby)
        {
            await _servers.Start("b").RefusedAsync("only one may serve");
            await RunAsync("a", "kv put owner a");

            // Without the other side's address, it starts as it would while the link is down.
            File.Delete(Path.Combine(_servers.DirectoryOf("b"), "known-members"));
        }

        _running["b"] = await _servers.Start("b").ReadyAsync();
        await a.RefusedAsync("was given up");
        await RunAsync("b", "kv put owner b");
    }

    // A member that has no leader asks the others whether it was removed.
    [Fact]
    public async Task A_survivor_without_a_leader_ignores_its_removal_by_a_given_up_member()
    {
        (SettingKey, string) standby = (SettingKeys.Standby, "true");
        await StartPairAsync(isStandby: true);
        HostedServer c = _running["c"] = _servers.Start("c", (SettingKeys.Join, _servers.ClientUrl("a")), standby);
        await c.ReadyAsync();
        await Eventually.TrueAsync(() => c.Log.Contains("consistent", StringComparison.Ordinal));
        await RunAsync("a", "kv put owner a");
        await Eventually.HoldsAsync(() => RunAsync("b", "kv get owner --serializable"));
        await StopAsync("b", "c");
        await Eventually.HoldsAsync(() => RunAsync("a", "member remove b"));
        await Eventually.HoldsAsync(() => RunAsync("a", "member remove c"));
        await StopAsync("a");
        _running["c"] = _servers.Start("c");
        await RecoverAloneAsync("b");
        await StopAsync("b", "c");

        HostedServer a = _running["a"] = await _servers.Start("a").ReadyAsync();
        HostedServer b = Start("b", (SettingKeys.HeartbeatInterval, "20"), (SettingKeys.ElectionTimeout, "200"));
        await a.RefusedAsync("was given up");
        _running["c"] = await _servers.Start("c").ReadyAsync();
        await b.ReadyAsync();
        await RunAsync("b", "kv put owner b");
    }

    [Fact]
    public async Task A_removed_standby_member_deletes_its_shards_and_cannot_take_the_place_of_a_full_member()
    {
        await StartPairAsync(isStandby: true);
        string shard = Path.Combine(_servers.DirectoryOf("b"), "shards", "1");
        Assert.True(Directory.Exists(shard));
        await RunAsync("a", "member remove b");
        await Eventually.TrueAsync(() => !Directory.Exists(shard));

        await Eventually.HoldsAsync(() => RunAsync("a", $"member add c --learner --peer-urls {_servers.PeerUrl("c")}"));
        await Start("c", (SettingKeys.Join, _servers.ClientUrl("a")), (SettingKeys.Standby, "true"))
            .RefusedAsync("expects a full member");
    }

    [Fact]
    public async Task Standby_members_that_hold_different_shards_take_over_only_together()
    {
        await StartPairAsync(isStandby: true);
        _running["c"] = await _servers
            .Start("c", (SettingKeys.Join, _servers.ClientUrl("a")), (SettingKeys.Standby, "true")).ReadyAsync();
        string[] keyspaces = ["red", "green"];
        foreach (string keyspace in keyspaces)
        {
            await Eventually.HoldsAsync(() => RunAsync("a", $"keyspace create {keyspace} --replicas 1"));
            await RunAsync("a", $"kv put key kept --keyspace {keyspace}");
        }

        // While the first keyspace moves from b to c, each of them may also hold one replica.
        await Eventually.TrueAsync(
            () => HeldBy("b") is [var one] && HeldBy("c") is [var other] && one != other && IsSettled());
        await ReadAllAsync("");
        await Eventually.HoldsAsync(() => RunAsync("a", "cluster status"));
        await StopAsync("a");
        await ReadAllAsync(" --serializable");
        await StopAsync("c");
        await Eventually.HoldsAsync(async () => Assert.Contains(
            "Cannot take over: no surviving standby member holds",
            await RunAsync("b", "recover --dry-run", ExitCode.Precondition), StringComparison.Ordinal));
        Assert.Matches(
            "(?s)is partial: no surviving standby member.*use --allow-partial --yes",
            await RunAsync("b", "recover --dry-run --allow-partial"));

        await RecoverAloneAsync("c");
        await ReadAllAsync("");
        Assert.Equal((1, 1), (HeldBy("b").Length, HeldBy("c").Length));

        ShardId[] HeldBy(string member) =>
            [.. _running[member].Node!.Keyspaces.Shards.Where(_running[member].Node!.CanServe)];

        // Each shard has its voter and one standby replica, and no move is under way.
        bool IsSettled() => Names.Select(member => _running[member].Node!).All(static node => node.Keyspaces.Shards.All(
            shard => node.PlacementMap?.Find(shard) is { Desired.Length: 2 } placed
                && placed.Desired.SequenceEqual(placed.Members)));

        Task ReadAllAsync(string flags) => Task.WhenAll(
            from member in Names[1..]
            from keyspace in keyspaces
            select Eventually.HoldsAsync(async () => Assert.Contains(
                "kept", await RunAsync(member, $"kv get key --keyspace {keyspace}{flags}"), StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_survivor_that_was_down_while_another_joined_takes_part_in_one_plan_with_it()
    {
        await StartPairAsync(isStandby: true);
        await StopAsync("b");
        await RunAsync("a", "kv put key new");
        HostedServer c = _running["c"] =
            _servers.Start("c", (SettingKeys.Join, _servers.ClientUrl("a")), (SettingKeys.Standby, "true"));
        await c.ReadyAsync();
        await Eventually.TrueAsync(() => c.Log.Contains("consistent", StringComparison.Ordinal));
        await StopAsync("a");
        _running["b"] = _servers.Start("b");

        // b alone knows nothing of c, except that c calls it.
        await Eventually.HoldsAsync(async () => Assert.Contains(
            $"add {_servers.ClientUrl("c")} to the --endpoints",
            await RunAsync("b", "recover --dry-run", ExitCode.Precondition), StringComparison.Ordinal));

        string plan = await RunAsync("b,c", "recover --dry-run");
        Assert.StartsWith("Surviving members: b, c\n", plan, StringComparison.Ordinal);
        foreach (string endpoints in (string[])["c,b", "c", "b", "a,b,c"])
        {
            Assert.Equal(plan, await RunAsync(endpoints, "recover --dry-run"));
        }

        await RunAsync("b,c", $"recover --yes {plan.TrimEnd()[^8..]}");
        Assert.Equal("key\nnew\n", await RunAsync("b", "kv get key"));
    }

    // A standby member keeps the list of founders, as one of the first region does on the way back.
    private async Task StartPairAsync(bool isStandby)
    {
        _running["a"] = await _servers.Start("a").ReadyAsync();
        (SettingKey, string)[] role = isStandby ? [(SettingKeys.Standby, "true"), _servers.Founders(Names)] : [];
        HostedServer b = _running["b"] = _servers.Start("b", [(SettingKeys.Join, _servers.ClientUrl("a")), .. role]);
        await b.ReadyAsync();
        await Eventually.TrueAsync(() => (!isStandby || b.Log.Contains("consistent", StringComparison.Ordinal))
            && _running.Keys.All(name => File.Exists(Path.Combine(_servers.DirectoryOf(name), "known-members"))));
    }

    private async Task RecoverAloneAsync(string name)
    {
        _running[name] = _servers.Start(name);
        await Eventually.HoldsAsync(async () => await RunAsync(name, $"recover --yes {await CodeAsync(name, "")}"));
    }

    // A partition is simulated by a plan that gives up a member which runs.
    private async Task AssertLiveMemberIsNotGivenUpAsync()
    {
        using RpcClient client = _servers.Client("a");
        MemberListResponse list = await client.CallAsync(Rpcs.MemberList, new(), Eventually.Deadline);
        Member b = list.Members.Single(static member => member.Name == "b");
        var plan = new RecoveryPlanResponse
        {
            Header = list.Header,
            GivenUp = { new RecoveryMember { Id = b.ID, Name = b.Name, ClientUrls = { b.ClientURLs } } },
        };
        using var running = new RunningMembers([], new(null, null, null));
        CliException refusal = await Assert.ThrowsAsync<CliException>(() => running.RequireAllInAsync(plan, default));
        Assert.StartsWith("Member b still answers", refusal.Message, StringComparison.Ordinal);
    }

    private async Task<string> CodeAsync(string place, string options) =>
        (await RunAsync(place, $"recover --dry-run{options}")).TrimEnd()[^8..];

    private HostedServer Start(string name, params (SettingKey, string)[] more) =>
        _running[name] = _servers.Start(name, [_servers.Founders(Names), .. more]);

    private Task<HostedServer[]> StartAsync(params string[] names) =>
        Task.WhenAll(names.Select(name => Start(name).ReadyAsync()));

    private Task StopAsync(params string[] names) => Task.WhenAll(names.Select(name => _running[name].StopAsync()));

    // Returns the standard output, and then the standard error.
    private async Task<string> RunAsync(string places, string line, ExitCode expected = ExitCode.Ok)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter();
        string[] timeout = line.Contains("--timeout", StringComparison.Ordinal) ? [] : ["--timeout", "1m"];
        string[] names = places.Split(',');
        string endpoints = string.Join(',', names.Select(_servers.ClientUrl));
        string[] args = [.. line.Split(' '), "--endpoints", endpoints, .. timeout];
        int code = await CommandLine.RunAsync(args, output, error);
        Assert.True(code == (int)expected, $"'{line}' returned {code}: {output}{error}\n{_running[names[0]].Log}");
        return $"{output}{error}";
    }
}
