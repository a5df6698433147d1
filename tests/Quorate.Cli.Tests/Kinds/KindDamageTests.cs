using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>A single member with a damaged value keeps serving, and its other data can be rescued.</summary>
[Trait("Category", "Slow")]
[ExpectsErrors("storage-damaged", "etcd-rpc-failed", "state-unreadable")]
public sealed class KindDamageTests
{
    private const int FirstValueOffset = 32; // After the header of a value file and the prefix of its first value.

    [Fact]
    public async Task A_backup_and_an_export_skip_and_name_a_damaged_value_of_every_kind()
    {
        KindSample[] kinds = [.. KindSample.All];
        await using var cluster = new KindCluster(kinds, "a");
        await CreateAsync(cluster);
        await Task.WhenAll(kinds.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            using KindConnection client = cluster.Connect(kind, "a");
            await ledger.BeginAsync(client);
            await ledger.WriteAsync(client, size: 20_000);
            await ledger.WriteAsync(client);
            await cluster.RunAsync($"defrag --keyspace {kind.Name}");
        }));
        await ValueFiles.WaitUntilFlushedAsync(cluster.PathOf("a"), shards: kinds.Length);
        await cluster.StopAsync("a");
        foreach (string file in ValueFiles.In(cluster.PathOf("a"))) { Flip(file, FirstValueOffset); }

        string[] export = ["backup", "export", cluster.PathOf("a"), "--to", cluster.PathOf("exported")];
        AssertRefused(await RunAsync(export));
        AssertListed(await RunAsync([.. export, "--skip-damaged"]));
        await cluster.StartAsync(["a"], hasKindPorts: false);
        AssertRefused(await cluster.TryRunAsync($"backup --all --to {cluster.PathOf("rescue")}"));
        AssertListed(await cluster.TryRunAsync($"backup --all --skip-damaged --to {cluster.PathOf("rescue")}"));

        await using var restored = new KindCluster(kinds, "r");
        await restored.CreateAsync();
        Assert.Contains(
            "is incomplete", await restored.RunAsync($"restore {cluster.PathOf("rescue")}"), StringComparison.Ordinal);
        await Task.WhenAll(kinds.Select(kind => Eventually.HoldsAsync(async () =>
        {
            using KindConnection client = restored.Connect(kind, "r");
            Assert.Equal([Answer.Done], await Ledger.SendAsync(kind, client, "later"));
            string[] values = [.. (await kind.ReadAsync(client))!.Where(static one => one != "").Distinct()];
            Assert.Equal(kind.Name == "redis" ? ["later"] : ["0:vvvvvvvv", "2:vvvvvvvv", "later"], values.Order());
        })));

        void AssertListed((int Code, string Output) result)
        {
            Assert.True(result.Code == 12, result.Output);
            Assert.Contains("is INCOMPLETE", result.Output, StringComparison.Ordinal);
            Assert.DoesNotContain("internal row", result.Output, StringComparison.Ordinal);
            Assert.All(kinds, kind => Assert.Equal(1, Regex.Count(result.Output, $"keyspace {kind.Name} was skipped")));
        }
    }

    // Each defragmentation leaves a small value file, and a later compaction gathers their values.
    [Fact]
    public async Task A_single_member_outlasts_a_compaction_that_meets_a_damaged_value()
    {
        await using var cluster = new KindCluster([], "a");
        await CreateAsync(cluster);
        string large = new('v', 2000);
        await cluster.RunAsync("kv put precious old", $"kv put precious {large}", "defrag");
        await ValueFiles.WaitUntilFlushedAsync(cluster.PathOf("a"), shards: 1);
        await cluster.StopAsync("a");
        foreach (string file in ValueFiles.In(cluster.PathOf("a"))) { Flip(file, FirstValueOffset); }
        await cluster.StartAsync(["a"]);
        await Eventually.HoldsAsync(async () =>
        {
            await cluster.RunAsync($"kv put other {large}", "defrag");
            Assert.Contains(cluster.Log, static line => line.Contains("storage-damaged", StringComparison.Ordinal));
        });

        Assert.Contains(large, await cluster.RunAsync("kv get other"), StringComparison.Ordinal);
        (int Code, string Output) refusal = await cluster.TryRunAsync($"snapshot save {cluster.PathOf("one.db")}");
        AssertRefused(refusal);
        Assert.Contains("key \"precious\"", refusal.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_export_ends_before_a_logged_write_that_needs_a_damaged_value()
    {
        await using var cluster = new KindCluster([], "a");
        await CreateAsync(cluster);
        await cluster.RunAsync($"kv put precious {new string('v', 2000)}", "defrag");
        await ValueFiles.WaitUntilFlushedAsync(cluster.PathOf("a"), shards: 1);
        await cluster.RunAsync("kv put before 1", "kv put precious new --prev-kv");
        await cluster.StopAsync("a");
        foreach (string file in ValueFiles.In(cluster.PathOf("a"))) { Flip(file, FirstValueOffset); }

        (int code, string output) =
            await RunAsync(["backup", "export", cluster.PathOf("a"), "--skip-damaged", "--to", cluster.PathOf("out")]);
        Assert.True(code == 12, output);
        Assert.Contains("after log entry", output, StringComparison.Ordinal);
    }

    // A new cluster writes no value files until it has raised its feature level.
    private static async Task CreateAsync(KindCluster cluster)
    {
        await cluster.CreateAsync();
        await Eventually.TrueAsync(() => cluster.NodeOf("a").Level == FeatureLevel.Newest);
    }

    private static void AssertRefused((int Code, string Output) result)
    {
        Assert.True(result.Code == 12, result.Output);
        Assert.Matches("cannot be read.*--skip-damaged", result.Output);
    }

    private static void Flip(string file, int offset)
    {
        byte[] bytes = File.ReadAllBytes(file);
        bytes[offset] ^= 1;
        File.WriteAllBytes(file, bytes);
    }

    private static async Task<(int Code, string Output)> RunAsync(string[] arguments)
    {
        using var output = new StringWriter();
        return (await CommandLine.RunAsync(arguments, output, output), output.ToString());
    }
}
