using System.Net;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Doors;

/// <summary>A starting member serves no client from a state that lacks the cluster's lock.</summary>
[Trait("Category", "Long")]
public sealed class LockAtStartTests
{
    private const string Get = "kv get greeting --serializable";

    // Two of four members elect no leader, so the returning member cannot catch up.
    [Fact]
    public async Task A_member_that_was_down_during_the_lock_learns_of_it_from_any_other()
    {
        await using var servers = new HostedServers();
        string[] names = ["a", "b", "c", "d"];
        HostedServer[] all = await Task.WhenAll(names.Select(name => Start(name).ReadyAsync()));
        await DoAsync(servers, "d", "kv put greeting hello", "user add root:secret", "user grant-role root root");
        await all[3].StopAsync();
        await Eventually.HoldsAsync(async () => Assert.Contains(
            "unreachable: d.", (await RunAsync(servers, "a", "auth lock --user root:secret", seconds: 120)).Output,
            StringComparison.Ordinal));
        await Task.WhenAll(all[1].StopAsync(), all[2].StopAsync());
        await Eventually.TrueAsync(() => all[0].Node!.Statuses.All(static status => status.Leader.IsNone));

        HostedServer late = Start("d");
        await Eventually.TrueAsync(() => late.Node is not null);
        Assert.NotEqual(0, (await RunAsync(servers, "d", Get, seconds: 2)).Code);
        using var http = new HttpClient();
        using HttpResponseMessage page = await http.GetAsync(new Uri($"{servers.ClientUrl("d pages")}/metrics"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, page.StatusCode);
        await Task.WhenAll(Start("b").ReadyAsync(), late.ReadyAsync());
        await Eventually.HoldsAsync(() => DoAsync(servers, "d", $"{Get} --user root:secret"));

        HostedServer Start(string name) => servers.Start(
            name, servers.Founders(names), (SettingKeys.BcryptCost, "4"),
            (SettingKeys.ListenMetricsUrls, servers.ClientUrl($"{name} pages")));
    }

    [Theory]
    [InlineData("auth status", "initial")]
    [InlineData("auth enable", "former")]
    public async Task The_initial_password_locks_once_and_keeps_only_a_protected_root(string before, string password)
    {
        await using var servers = new HostedServers();
        string file = servers.DirectoryOf("password");
        await File.WriteAllTextAsync(file, "initial\r\n");
        HostedServer server = await servers.Start("a", (SettingKeys.BcryptCost, "4")).ReadyAsync();
        await DoAsync(servers, "a", "user add root:former", "user grant-role root root", before);
        await RestartAsync();
        Assert.True(server.Node!.Keyspaces.IsLocked);
        await DoAsync(servers, "a", $"auth unlock --user root:{password}", $"auth disable --user root:{password}");
        await RestartAsync();
        await DoAsync(servers, "a", "kv put greeting hello");

        // A member that starts with the lock does not warn. The unlock's commit is stored only with a later entry.
        await DoAsync(servers, "a", "keyspace update default --weight 50");
        await RestartAsync();
        await DoAsync(servers, "a", "kv put greeting hello");
        Assert.Contains("an operator has unlocked the cluster", server.Log, StringComparison.Ordinal);

        async Task RestartAsync()
        {
            await server.StopAsync();
            server = await servers.Start(
                "a", (SettingKeys.BcryptCost, "4"), (SettingKeys.InitialRootPasswordFile, file)).ReadyAsync();
        }
    }

    [Fact]
    [ExpectsErrors("start-failed")]
    public async Task A_join_with_an_outdated_password_names_its_file()
    {
        await using var servers = new HostedServers();
        string file = servers.DirectoryOf("root.password");
        await File.WriteAllTextAsync(file, "current");
        await servers.Start("a", (SettingKeys.InitialRootPasswordFile, file)).ReadyAsync();
        (SettingKey, string)[] settings =
            [(SettingKeys.InitialRootPasswordFile, file), (SettingKeys.Join, servers.ClientUrl("a"))];
        await File.WriteAllTextAsync(file, "outdated");
        await servers.Start("b", settings).RefusedAsync($"password in {file}");
        await File.WriteAllTextAsync(file, "current");
        await servers.Start("b", settings).ReadyAsync();
    }

    // In both cases the cluster has the id of the backup, and no user but root.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_brings_back_users_only_if_the_cluster_has_started_empty_again(bool isLost)
    {
        const string AsRoot = " --user root:initial";
        await using var servers = new HostedServers();
        (string file, string backups) = (servers.DirectoryOf("password"), servers.DirectoryOf("backups"));
        await File.WriteAllTextAsync(file, "initial");
        (SettingKey, string)[] settings = [(SettingKeys.BcryptCost, "4"), (SettingKeys.InitialRootPasswordFile, file)];
        HostedServer server = await servers.Start("a", settings).ReadyAsync();
        await DoAsync(
            servers, "a", "user add app:secret" + AsRoot, $"backup --all --to {backups}{AsRoot}",
            "user delete app" + AsRoot);
        if (isLost)
        {
            await server.StopAsync();
            Directory.Delete(servers.DirectoryOf("a"), recursive: true);
            await servers.Start("a", settings).ReadyAsync();
        }

        await DoAsync(servers, "a", $"restore {backups}{AsRoot}");
        string users = (await RunAsync(servers, "a", "user list" + AsRoot, seconds: 120)).Output;
        Assert.Equal(isLost ? "app root " : "root ", users.ReplaceLineEndings(" "));
    }

    [Fact]
    public async Task A_cluster_that_was_rebuilt_from_data_directories_gets_no_credentials_again()
    {
        const string AsRoot = " --user root:secret";
        await using var servers = new HostedServers();
        (string backups, string peer) = (servers.DirectoryOf("backups"), $"http://127.0.0.1:{servers.Port("peer")}");
        await servers.Start("a", (SettingKeys.BcryptCost, "4")).ReadyAsync();
        await DoAsync(
            servers, "a", "user add root:secret", "user grant-role root root", "user add app:secret", "auth enable",
            $"backup --all --to {backups}{AsRoot}");
        string line = $"restore {backups} --data-dir {servers.DirectoryOf("b")} --name b --initial-cluster b={peer} "
            + $"--initial-advertise-peer-urls {peer}";
        Assert.Equal(0, await CommandLine.RunAsync(line.Split(' '), TextWriter.Null, TextWriter.Null));
        await servers.Start("b", (SettingKeys.ListenPeerUrls, peer)).ReadyAsync();
        await DoAsync(servers, "b", "user delete app" + AsRoot, $"restore {backups}{AsRoot}");
        Assert.Equal("root", (await RunAsync(servers, "b", "user list" + AsRoot, seconds: 120)).Output.Trim());
    }

    [Fact]
    public async Task A_data_directory_is_restored_for_a_member_whose_peers_use_TLS()
    {
        await using var servers = new HostedServers();
        (string backups, string peer) = (servers.DirectoryOf("backups"), $"https://127.0.0.1:{servers.Port("TLS")}");
        await servers.Start("a").ReadyAsync();
        await DoAsync(servers, "a", "kv put greeting hello", $"backup --all --to {backups}");
        using var output = new StringWriter();
        string line = $"restore {backups} --data-dir {servers.DirectoryOf("b")} --name b --initial-cluster b={peer} "
            + $"--initial-advertise-peer-urls {peer}";
        Assert.True(await CommandLine.RunAsync(line.Split(' '), output, output) == 0, $"{output}");
        await servers.Start("b", (SettingKeys.ListenPeerUrls, peer), (SettingKeys.PeerAutoTls, "true")).ReadyAsync();
        Assert.Contains("hello", (await RunAsync(servers, "b", Get, seconds: 120)).Output, StringComparison.Ordinal);
    }

    private static async Task DoAsync(HostedServers servers, string member, params string[] commands)
    {
        foreach (string command in commands)
        {
            (int code, string output) = await RunAsync(servers, member, command, seconds: 120);
            Assert.True(code == 0, $"{command}: {output}");
        }
    }

    private static async Task<(int Code, string Output)> RunAsync(
        HostedServers servers, string member, string command, int seconds)
    {
        using var output = new StringWriter();
        string[] words = [.. command.Split(' '), "--endpoints", servers.ClientUrl(member)];
        if (words[0] is not ("backup" or "restore")) { words = [.. words, "--timeout", $"{seconds}"]; }
        return (await CommandLine.RunAsync(words, output, output), output.ToString());
    }
}
