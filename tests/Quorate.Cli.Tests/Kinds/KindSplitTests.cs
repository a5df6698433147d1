using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>Every kind that can be sharded splits its shards, by itself and on request.</summary>
[Trait("Category", "Long")]
public sealed class KindSplitTests
{
    private const int Places = 32;

    private static readonly KindSample[] Kinds = [.. KindSample.All.Where(static kind => kind.HasSlots)];

    [Fact]
    public async Task A_large_shard_is_split_and_goes_on_serving()
    {
        await using var cluster = new KindCluster(Kinds, "a") { Shards = 2 };
        await cluster.CreateAsync();
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            Keyspace Find() => cluster.NodeOf("a").Keyspaces.Find(kind.Name)!;
            var ledger = new Ledger(kind);
            using KindConnection client = cluster.Connect(kind, "a");
            await ledger.BeginAsync(client);
            await FillAsync(size: 90_000);
            Assert.Equal((SplitPolicy.Standard, 2), (Find().AutoSplit, Find().Groups.Length));

            await cluster.RunAsync($"keyspace update {kind.Name} --split-bytes 1MB");
            await Eventually.TrueAsync(
                () => Find() is { Groups.Length: > 2, ActiveSplit: null }, $"a {kind.Name} split");
            await FillAsync(size: 10);
            await ledger.WriteAsync(client);
            await ledger.CheckAsync(client);

            async Task FillAsync(int size)
            {
                foreach (int place in Enumerable.Range(0, Places))
                {
                    await Eventually.TrueAsync(() => kind.WriteElsewhereAsync(client, place, new string('v', size)));
                }
            }
        }));
        Assert.Contains(cluster.Log, static line => line.Contains("automatic-split", StringComparison.Ordinal));
        Assert.Matches("\nquorate_automatic_splits_total{reason=\"size\"} [1-9]", await cluster.MetricsAsync("a"));
    }

    [Fact]
    public async Task An_unsharded_keyspace_grows_while_its_connections_write()
    {
        string[] members = ["a", "b", "c"];
        await using var cluster = new KindCluster(Kinds, members);
        await cluster.CreateAsync(replicas: 1);
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            string holder = await cluster.OnlyHolderAsync(kind);
            var ledger = new Ledger(kind);
            using KindConnection direct = cluster.Connect(kind, holder);
            using KindConnection forwarded = cluster.Connect(kind, members.First(member => member != holder));
            await ledger.BeginAsync(direct);
            await GrowAsync("--shards 2", 2);
            await GrowAsync("--shards 4 --replicas 3", 4);
            await ledger.CheckAsync(direct);

            // A backup that has listed one shard would lack the others.
            var first = new ShardId(await cluster.ShardOfAsync(kind));
            using IReadView view = (await cluster.AskAsync(holder, core => core.OpenLocalView(first)))!;
            MachineKind machine = DoorTable.Kinds.Catalog.Find(kind.Name)!;
            Assert.Equal(
                RpcErrors.KeyspaceGroupsChange,
                GroupDump.Describe(cluster.NodeOf(holder), view, first, machine, group: default, since: 0).Error);

            async Task GrowAsync(string options, int shards)
            {
                Task growth = cluster.RunAsync($"keyspace update {kind.Name} {options}");
                while (!growth.IsCompleted)
                {
                    await ledger.WriteAsync(direct);

                    // This client follows no redirection, and a sharded Kafka keyspace forwards no records.
                    if (kind.Name != "kafka") { await ledger.WriteAsync(forwarded); }
                    await RealTime.PassAsync(TimeSpan.FromMilliseconds(50));
                }

                await growth;
                Assert.Equal(shards, cluster.NodeOf(holder).Keyspaces.Find(kind.Name)!.Groups.Length);
            }
        }));
    }

    [Fact]
    public async Task A_keyspace_that_cannot_grow_is_refused_with_the_reason()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        const string Create = "keyspace create --kind redis";
        await cluster.RunAsync(
            $"{Create} three --shards 3", $"{Create} cache --maxmemory 9mb", $"{Create} one",
            "keyspace update one --changes on");
        await IsRefusedAsync("default --shards 2", "etcd keyspaces cannot be sharded");
        await IsRefusedAsync("none --shards 2", "not found");
        await IsRefusedAsync("three --shards 2", "cannot be merged");
        await IsRefusedAsync("three --shards 1025", "from 1 to 1024");
        await IsRefusedAsync("cache --shards 2", "a cache cannot be split");
        await IsRefusedAsync("one --shards 2", "--changes off");
        foreach (string name in (string[])["default", "cache"])
        {
            await cluster.RunAsync($"keyspace update {name} --changes on");
            await IsRefusedAsync($"{name} --shards 2 --changes off", "cannot be");
            Assert.Contains(name, cluster.NodeOf("a").Keyspaces.CdcKeyspaces.AsEnumerable());
        }

        Assert.Matches(
            "Note: In a sharded keyspace",
            await cluster.RunAsync("keyspace update one --shards 2 --changes off --auto-split off"));
        Assert.True(cluster.NodeOf("a").Keyspaces.Find("one") is { Groups.Length: 2, AutoSplit.IsEnabled: false });
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.FifthRelease - 1);
        await IsRefusedAsync("three --shards 4", "not all members");

        async Task IsRefusedAsync(string options, string reason)
        {
            (int code, string output) = await cluster.TryRunAsync($"keyspace update {options}");
            Assert.True(code != 0 && output.Contains(reason, StringComparison.Ordinal), $"{options}: {code} {output}");
        }
    }

    [Fact]
    public async Task The_thresholds_are_set_shown_and_restored()
    {
        KindSample redis = Kinds.Single(static kind => kind.Name == "redis");
        await using var cluster = new KindCluster([redis], "a") { Shards = 2 };
        await cluster.CreateAsync();
        const string Create = "keyspace create --kind redis";
        await cluster.RunAsync(
            "keyspace update redis --split-bytes 3GB", "keyspace update redis --split-bytes-per-second 0",
            $"{Create} off --shards 2 --auto-split off", $"{Create} cache --shards 2 --maxmemory 9mb", $"{Create} one");
        await IsRefusedAsync("keyspace update one --auto-split on", "add --shards");
        await IsRefusedAsync("keyspace update cache --auto-split on", "cache");
        await IsRefusedAsync("keyspace update none --auto-split on", "not found");
        await IsRefusedAsync("keyspace update redis --split-bytes 512", "at least 1MB");
        await IsRefusedAsync("keyspace update redis --split-bytes 1GB --auto-split off", "cannot be used with");

        string backups = cluster.PathOf("backups");
        await cluster.RunAsync(
            $"backup --all --to {backups}", $"restore {backups} --keyspace redis --as copy",
            $"restore {backups} --keyspace off --as off-copy", "keyspace update off --auto-split on");
        (string dump, _) = await cluster.DumpAsync(redis);
        await cluster.RunAsync("keyspace update redis --auto-split off");
        Assert.Matches(
            @"(?m)AUTO-SPLIT\s+default .* -\s+cache .* -\s+copy .* 3 GiB\s+off .* 2 GiB or 4 MiB/s\s+off-copy .* -\s+"
            + @"one .* -\s+redis .* -\s*$",
            await cluster.RunAsync("keyspace list"));

        await using var restored = new KindCluster([redis], "r");
        await restored.RestoreAsync([dump]);
        await restored.StartAsync(["r"]);
        Assert.Matches(@"redis .* 3 GiB\s*$", await restored.RunAsync("keyspace list"));

        async Task IsRefusedAsync(string command, string reason)
        {
            (int code, string output) = await cluster.TryRunAsync(command);
            Assert.True(code != 0 && output.Contains(reason, StringComparison.Ordinal), $"{command}: {code} {output}");
        }
    }

    [Fact]
    public async Task A_keyspace_from_before_the_feature_level_does_not_split()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await Eventually.TrueAsync(async () => await cluster.NodeOf("a").PlacementsAsync() is not null);
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.AutomaticSplits - 1);
        const string Create = "keyspace create old --kind redis --shards 2";
        Assert.Contains(
            "not all members", (await cluster.TryRunAsync($"{Create} --auto-split on")).Output,
            StringComparison.Ordinal);
        await cluster.RunAsync(Create);
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.Newest);
        Assert.False(cluster.NodeOf("a").Keyspaces.Find("old")!.AutoSplit.IsEnabled);
    }
}
