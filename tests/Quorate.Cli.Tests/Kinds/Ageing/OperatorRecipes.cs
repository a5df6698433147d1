using Quorate.Backup;
using Quorate.Node;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What the cluster does for its operator over time. Each recipe runs once.</summary>
internal static class OperatorRecipes
{
    [Recipe("etcd-plain", "operations/backup.md#schedule-backups")]
    public static async IAsyncEnumerable<Age> ScheduledBackups(RecipeClient client)
    {
        using var store = new DirectoryBackupStore(client.Cluster.PathOf("backups"));
        yield return Age.TenMinutes;
        await client.Cluster.RunAsync("backup schedule set --to s3://backups --every 40d --keep 1");
        yield return Age.EightDays;
        string first = await OnlyBackupAsync();
        yield return Age.Month;
        Assert.Equal(first, await OnlyBackupAsync());

        // No backup may become due within a skip: the agreed time follows a moment later, and would end its claim.
        await client.Cluster.RunAsync("backup schedule set --to s3://backups --every 30d --keep 1");
        await client.UntilAsync(async () => Assert.NotEqual(first, await OnlyBackupAsync()));
        await client.Cluster.RunAsync("backup schedule show");

        async Task<string> OnlyBackupAsync() =>
            Assert.Single(await BackupShelf.ListAsync(store, CancellationToken.None), static one => one.IsComplete).Id;
    }

    [Recipe("etcd-plain")]
    public static async IAsyncEnumerable<Age> CorruptionChecks(RecipeClient client)
    {
        yield return Age.EightDays;
        NodeRuntime node = client.Cluster.NodeOf("d");
        var before = node.Statuses.ToDictionary(static status => status.Shard);
        yield return Age.Month;
        await Eventually.HoldsAsync(() => Assert.All(node.Statuses.Where(one => before.ContainsKey(one.Shard)), now =>
        {
            Assert.True(now.Members.Length == 1 || now.Checks.Rounds > before[now.Shard].Checks.Rounds);
            Assert.Equal(0, now.Checks.Mismatches);
        }));
        await Eventually.TrueAsync(() =>
            node.Statuses.Sum(static one => one.ScrubbedBytes) > before.Values.Sum(static one => one.ScrubbedBytes));
    }
}
