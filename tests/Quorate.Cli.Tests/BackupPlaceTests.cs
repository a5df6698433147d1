using System.Security.Cryptography;
using Quorate.Backup;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>What the commands leave in a place of cluster backups, with a running member.</summary>
[Trait("Category", "Slow")]
public sealed class BackupPlaceTests
{
    [Fact]
    public async Task A_place_has_snapshot_files_until_a_command_or_a_schedule_makes_it_incremental()
    {
        string scheduled = "";
        await using var cluster = new KindCluster([], "a")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://backups")],
            BackupStore = _ => new DirectoryBackupStore(scheduled),
        };
        (scheduled, string place) = (cluster.PathOf("scheduled"), cluster.PathOf("place"));
        await cluster.CreateAsync();
        await cluster.RunAsync($"kv put large {RandomNumberGenerator.GetHexString(60_000)}");
        string backup = $"backup --all --to {place}";
        Assert.Contains("add --incremental", await cluster.RunAsync(backup), StringComparison.Ordinal);
        Assert.DoesNotContain("--incremental", await cluster.RunAsync(backup), StringComparison.Ordinal);
        await cluster.RunAsync($"{backup} --incremental", $"{backup} --full", backup);
        Assert.Equal([true, true, false, true, false], HaveDumps(place));
        DateTime written = DateTime.UtcNow.AddDays(-2);
        Array.ForEach(
            Directory.GetFiles(place, "*", SearchOption.AllDirectories),
            file => File.SetLastWriteTimeUtc(file, written));
        Assert.Contains($"as early as {written:yyyy-MM-dd}", await cluster.RunAsync(backup), StringComparison.Ordinal);

        // A copy that lacks the shared files is not listed as a backup.
        Assert.EndsWith(", incremental\n", (await RunOfflineAsync($"backup list {place}")).Output);
        Directory.Delete(Directory.GetDirectories(place, "*.packs", SearchOption.AllDirectories)[0], recursive: true);
        (int code, string listed) = await RunOfflineAsync($"backup list {place}");
        Assert.Equal((12, true), (code, listed.Contains("shared files are missing", StringComparison.Ordinal)));

        const string Set = "backup schedule set --to s3://backups --every 24h";
        await cluster.RunAsync(Set, "backup schedule run");
        Assert.DoesNotContain(false, HaveDumps(scheduled));
        await cluster.RunAsync($"{Set} --incremental", Set, "backup schedule run");
        Assert.False(HaveDumps(scheduled)[^1]);
    }

    [Fact]
    public async Task A_keyspace_that_an_option_names_must_exist()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        foreach (string option in (string[])["--only none", "--exclude none", "--keyspace-user none=root:secret"])
        {
            (int code, string output) = await cluster.TryRunAsync($"backup --all --to {cluster.PathOf("p")} {option}");
            Assert.Equal(3, code);
            Assert.Contains($"'none', which {option.Split(' ')[0]} names", output, StringComparison.Ordinal);
        }
    }

    private static bool[] HaveDumps(string place) =>
    [
        .. Directory.GetDirectories(place, "2*").Order(StringComparer.Ordinal)
            .Select(static folder => File.Exists(Path.Combine(folder, "keyspace-default.dump"))),
    ];

    private static async Task<(int Code, string Output)> RunOfflineAsync(string command)
    {
        using var output = new StringWriter();
        return (await CommandLine.RunAsync(command.Split(' '), output, output), $"{output}");
    }
}
