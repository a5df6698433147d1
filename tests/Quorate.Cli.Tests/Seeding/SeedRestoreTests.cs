using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Seeding;

/// <summary>After a restore, a seed brings back nothing that was deleted or changed before the backup.</summary>
[Trait("Category", "Slow")]
public sealed class SeedRestoreTests : IAsyncDisposable
{
    private const string Seed = """
        users: [{name: installer, password: first-day, roles: [root]}, {name: app, password: secret, roles: [shop]}]
        roles: [{name: shop}]
        keyspaces: [{name: gone}]
        """;

    private const string Keys = "\netcd: {keys: {deleted: x}}";

    private readonly HostedServers _servers = new();

    private string SeedFile => _servers.DirectoryOf("seed.yaml");

    private string Backups => _servers.DirectoryOf("backups");

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task A_cluster_backup_carries_the_record_through_any_number_of_restores()
    {
        await (await BeginAsync(Seed + Keys)).StopAsync();

        // What the file has gained since the backup is still applied.
        await File.WriteAllTextAsync(SeedFile, Seed + "\netcd: {keys: {deleted: x, added: y}}");
        await RestoreAsync(Backups, "b");
        HostedServer second = await StartAsync("b");
        await ExpectAsync("b", "added\ny\n");
        await second.StopAsync();

        string export = _servers.DirectoryOf("export");
        await RunAsync($"backup export {_servers.DirectoryOf("b")} --to {export}");
        HostedServer third = await _servers.Start("c").ReadyAsync();
        await RunAsync($"restore {export}", "c");
        await third.StopAsync();
        await StartAsync("c");
        await ExpectAsync("c", "added\ny\n");
    }

    [Fact]
    public async Task A_restore_replaces_the_users_that_the_new_cluster_has_seeded()
    {
        await (await BeginAsync(Seed)).StopAsync();
        HostedServer server = await StartAsync("b");
        Assert.Matches("--seed may have created here: gone", await RunAsync($"restore {Backups}", "b"));
        await RunAsync("keyspace delete gone --yes", "b");
        await server.StopAsync();
        await StartAsync("b");
        await ExpectAsync("b", keys: null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_the_record_only_later_entries_are_applied_to_restored_data(bool isOffline)
    {
        HostedServer server = await BeginAsync(Seed + Keys);
        string snapshot = _servers.DirectoryOf("default.db");
        await RunAsync($"snapshot save {snapshot}", "a");
        await server.StopAsync();
        if (isOffline) { await RestoreAsync(snapshot, "b"); }
        else
        {
            server = await _servers.Start("b").ReadyAsync();
            await RunAsync($"restore {snapshot} --keyspace default", "b");
            await server.StopAsync();
        }

        server = await StartAsync("b");
        Assert.Contains("seed-skipped", server.Log, StringComparison.Ordinal);
        await RunAsync("keyspace delete gone --yes", "b"); // The snapshot says nothing about other keyspaces.
        await server.StopAsync();
        await File.WriteAllTextAsync(SeedFile, Seed + "\netcd: {keys: {deleted: x, added: y}}");
        await StartAsync("b");
        await ExpectAsync("b", "added\ny\n");
    }

    private async Task<HostedServer> BeginAsync(string seed)
    {
        await File.WriteAllTextAsync(SeedFile, seed);
        HostedServer server = await StartAsync("a");
        if (seed.EndsWith(Keys, StringComparison.Ordinal)) { await RunAsync("kv delete deleted", "a"); }
        string[] commands =
        [
            "user delete installer", "user revoke-role app shop", "keyspace delete gone --yes",
            $"backup --all --to {Backups}",
        ];
        foreach (string command in commands) { await RunAsync(command, "a"); }
        return server;
    }

    private async Task ExpectAsync(string place, string? keys)
    {
        Assert.DoesNotMatch("installer|shop", await RunAsync("user list", place));
        Assert.Matches(@"(?s)\A(?!.*shop).*app", await RunAsync("user get app", place));
        Assert.DoesNotMatch("gone", await RunAsync("keyspace list", place));
        if (keys is not null) { Assert.Equal(keys, await RunAsync("kv get a z", place)); }
    }

    private Task<HostedServer> StartAsync(string place) =>
        _servers.Start(place, (SettingKeys.Seed, SeedFile)).ReadyAsync();

    private Task<string> RestoreAsync(string source, string place) => RunAsync(
        $"restore {source} --data-dir {_servers.DirectoryOf(place)} --name {place} --initial-cluster "
        + $"{place}={_servers.PeerUrl(place)} --initial-advertise-peer-urls {_servers.PeerUrl(place)}");

    private async Task<string> RunAsync(string command, string? place = null)
    {
        using var output = new StringWriter { NewLine = "\n" };
        string[] access = place is null ? [] : ["--endpoints", _servers.ClientUrl(place)];
        int ended = await CommandLine.RunAsync([.. command.Split(' '), .. access], output, output);
        Assert.True(ended == 0, $"'{command}' ended with {ended}:\n{output}");
        return output.ToString();
    }
}
