using Quorate.Backup;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>A backup costs what has changed, for every shape of every kind.</summary>
[Trait("Category", "Long")]
public sealed class KindBackupTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Later_backups_copy_only_the_changes_across_splits_and_leaders_and_restore_alone()
    {
        string place = "";
        await using var cluster = new ShapeCluster("a", "b", "c", "d")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://backups")],
            BackupStore = _ => new DirectoryBackupStore(place),
        };
        using var store = new DirectoryBackupStore(place = cluster.PathOf("backups"));
        await cluster.CreateAsync();
        await cluster.ForEachAsync("a", static async (_, ledger, client) =>
        {
            for (int i = 0; i < 6; i++) { await ledger.WriteAsync(client, size: 20_000); }
        });
        await cluster.ConvergeAsync();
        await cluster.RunAsync($"backup --together --incremental --to {place}");
        await cluster.ServesAsync("a");
        await cluster.RunAsync($"backup --together --to {place}");
        await AssertCheapAsync();

        NodeRuntime node = cluster.NodeOf("d");
        foreach (Keyspace keyspace in node.Keyspaces.All.Where(static one => one.AutoSplit != default))
        {
            foreach (KeyspaceGroup group in keyspace.Groups)
            {
                await Eventually.HoldsAsync(() => cluster.RunAsync($"shard split {group.Shard.Value} --timeout 120"));
            }
        }

        NodeRuntime[] others = [.. cluster.Members.Select(cluster.NodeOf).Where(one => one != node)];
        await Task.WhenAll(node.Keyspaces.All.Select(static one => one.Shard).Where(node.CanServe)
            .Select(shard => node.LeadAsync(shard, others)));
        await cluster.ServesAsync("d");
        await cluster.RunAsync("backup schedule set --to s3://backups --every 24h");
        await Eventually.TrueAsync(
            async () => await BackupShelf.ListAsync(store, Stop) is [_, _, .., { IsComplete: true }], "a backup");
        await AssertCheapAsync();

        foreach (StoredBackup old in (await BackupShelf.ListAsync(store, Stop)).SkipLast(1))
        {
            Directory.Delete(Path.Combine(place, old.Id), recursive: true);
        }

        await ChunkPruning.RunAsync(store, Stop);
        Assert.Equal(0, await CommandLine.RunAsync(["backup", "verify", place], TextWriter.Null, TextWriter.Null));
        await cluster.LoseAsync(cluster.Members);
        await using var restored = new ShapeCluster("r") { Ledgers = cluster.Ledgers };
        await restored.StartAsync();
        await restored.RunAsync($"restore {place} --replicas 1");
        await restored.ServesAsync("r");
        await restored.RunAsync($"backup --all --full --to {place}");
        Assert.Equal(BackupManifest.DumpFormat, (await NewestAsync()).Format);

        async Task<BackupManifest> NewestAsync() =>
            await BackupShelf.ReadAsync(store, (await BackupShelf.ListAsync(store, Stop))[^1].Id, Stop);

        async Task AssertCheapAsync() => Assert.All(
            (await NewestAsync()).Keyspaces.Where(static one => one.Settings.Name != "default"),
            static one => Assert.InRange(one.CopiedBytes, 1, one.Rows?.Bytes / 10 ?? 0));
    }
}
