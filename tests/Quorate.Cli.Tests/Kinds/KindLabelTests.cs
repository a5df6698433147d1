using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What a tie to a label promises for every kind of keyspace.</summary>
[Trait("Category", "Long")]
public sealed class KindLabelTests
{
    [Fact]
    public async Task A_tied_keyspace_follows_its_label_through_moves_drains_and_restores()
    {
        KindSample[] kinds = [.. KindSample.All];
        await using var cluster = new KindCluster(kinds, "a", "b");
        await cluster.CreateAsync();
        Ledger[] ledgers = [.. kinds.Select(static kind => new Ledger(kind))];
        await Task.WhenAll(kinds.Zip(ledgers, async (kind, ledger) =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await ledger.BeginAsync(client);
            await ledger.WriteAsync(client, size: kind.HasVolumes ? 600_000 : 1_000);
        }));

        await RestartAsync(cluster, labels: "fast");
        foreach (KindSample kind in kinds)
        {
            await Eventually.HoldsAsync(
                () => cluster.RunAsync($"keyspace update {kind.Name} --label fast --replicas 1"));
        }

        await IsOnlyOnBAsync(cluster, [.. kinds.Select(static kind => kind.Name)]);
        await Task.WhenAll(kinds.Zip(ledgers, async (kind, ledger) =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await ledger.CheckAsync(client);
        }));
        Assert.Matches(" b .* fast", await cluster.RunAsync("member list"));
        await IsRefusedAsync(cluster, "keyspace create new --label slow --replicas 1", "label slow, but none has it");
        await IsRefusedAsync(cluster, "member drain b", "with the label fast, but none would remain");
        await IsRefusedAsync(cluster, "member remove b", "with the label fast, but none would remain");

        string backups = cluster.PathOf("backups");
        await cluster.RunAsync($"backup --all --to {backups}");
        string restore = $"restore {backups} --keyspace {kinds.First(static kind => kind.HasVolumes).Name} --as";
        await cluster.RunAsync($"{restore} tied");
        await IsOnlyOnBAsync(cluster, ["tied"]);

        string[] offline = ["restore", backups, "--data-dir", cluster.PathOf("restored")];
        using var output = new StringWriter();
        Assert.Equal(3, await CommandLine.RunAsync(offline, output, output));
        Assert.Contains("is tied to the label fast", output.ToString(), StringComparison.Ordinal);
        Assert.Equal(0, await CommandLine.RunAsync([.. offline, "--no-label"], output, output));
        Assert.Contains("--replicas 1 --label fast'", output.ToString(), StringComparison.Ordinal);

        // The replicas stay, because no other member has the label.
        await RestartAsync(cluster, labels: "");
        await Eventually.HoldsAsync(async () =>
        {
            Assert.Contains("no label fast on b", await cluster.RunAsync("cluster status"), StringComparison.Ordinal);
            Assert.Matches("\nquorate_replicas_without_label [1-9]", await cluster.MetricsAsync("a"));
        });
        await IsRefusedAsync(cluster, $"{restore} untied", "add --no-label");
        await cluster.RunAsync($"{restore} untied --no-label");
        NodeRuntime node = cluster.NodeOf("a");
        Assert.Empty(node.PlacementMap!.LabelOf(node.Keyspaces.Find("untied")!));
    }

    [Fact]
    public async Task A_locked_cluster_lists_labels_only_for_root()
    {
        await using var cluster = new KindCluster([RightsCluster.Sample("redis")], "a");
        cluster.Settings = [(SettingKeys.Labels, "fast")];
        await cluster.CreateAsync();
        await cluster.RunAsync("user add root:pw", "user grant-role root root", "user add app:pw", "auth lock");
        await Eventually.HoldsAsync(async () => Assert.Contains(
            "fast", await cluster.RunAsync("member list --user root:pw"), StringComparison.Ordinal));
        Assert.DoesNotContain("fast", await cluster.RunAsync("member list"), StringComparison.Ordinal);
        Assert.DoesNotContain("fast", await cluster.RunAsync("member list --user app:pw"), StringComparison.Ordinal);
    }

    private static Task RestartAsync(KindCluster cluster, string labels)
    {
        cluster.Settings = [(SettingKeys.Labels, labels)];
        return cluster.StartAsync(["b"]);
    }

    private static Task IsOnlyOnBAsync(KindCluster cluster, string[] names) => Eventually.HoldsAsync(() =>
    {
        NodeRuntime node = cluster.NodeOf("a");
        foreach (ShardId shard in names.SelectMany(name => node.Keyspaces.Find(name)!.AllShards))
        {
            ShardPlacements placed = node.PlacementMap!.Find(shard)!;
            Assert.Equal(("fast", cluster.NodeOf("b").Node), (placed.Label, Assert.Single(placed.Members).Node));
        }

        return Task.CompletedTask;
    });

    private static async Task IsRefusedAsync(KindCluster cluster, string command, string reason)
    {
        (int code, string output) = await cluster.TryRunAsync(command);
        Assert.Contains(reason, output, StringComparison.Ordinal);
        Assert.Equal(3, code);
    }
}
