using System.Globalization;
using System.Net;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>Cluster backups as of one moment on whole servers.</summary>
[Trait("Category", "Long")]
public sealed class BackupTogetherTests
{
    private const int Total = 1_000_000;
    private const int MaxRounds = 100_000;
    private const int Backups = 3;

    private static readonly KindSample[] Kinds = [.. KindSample.All];
    private static readonly string[] Three = ["a", "b", "c"];

    // Keyspaces have one replica, so most shards are on other members than the one that is called.
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task Restored_backups_have_a_constant_sum_and_no_gap(int shards)
    {
        KindSample[] kinds =
            [.. Kinds.Where(kind => shards == 0 || DoorTable.Kinds.Catalog.Find(kind.Name)!.Slots is not null)];
        await using var cluster = new KindCluster(kinds, Three) { Shards = shards };

        // The clients of a sharded keyspace may have to find the member that holds their shard, and these do not.
        await cluster.CreateAsync(replicas: shards == 0 ? 1 : 0);
        await Task.WhenAll(
            cluster.AddAsync("bank", "--replicas 1"), cluster.AddAsync("wide", "--kind redis --shards 4 --replicas 1"));
        KindConnection[] writers = [.. kinds.Select(kind => cluster.Connect(kind, "b"))];
        await Task.WhenAll(kinds.Zip(writers, static (kind, writer) => new Ledger(kind).BeginAsync(writer)));
        using var stop = new CancellationTokenSource();
        (int rounds, int transfers) = (0, 0);
        Task load = Task.WhenAll(WriteInTurnAsync(), TransferAsync());
        for (int i = 0; i < Backups; i++)
        {
            (int Rounds, int Transfers) before = (rounds, transfers);
            await Eventually.TrueAsync(
                () => Task.FromResult(load.IsCompleted || (rounds > before.Rounds && transfers > before.Transfers)),
                "more writes");
            string output = await cluster.RunAsync(
                $"backup {(i == 0 ? "--together" : "--all")} --to {cluster.PathOf($"backup{i}")}");
            Assert.Contains("keyspaces as of one moment", output, StringComparison.Ordinal);
        }

        await stop.CancelAsync();
        await load;
        foreach (KindConnection writer in writers) { writer.Dispose(); }
        foreach (string member in Three) { await cluster.AwaitMetricAsync(member, "quorate_backup_pinned_views 0"); }
        for (int i = 0; i < Backups; i++) { await CheckAsync(kinds, cluster.PathOf($"backup{i}")); }

        // Each write is sent after the previous one was acknowledged. S3's objects are large enough to be chunks.
        async Task WriteInTurnAsync()
        {
            for (; rounds < MaxRounds && !stop.IsCancellationRequested; rounds++)
            {
                foreach ((KindSample kind, KindConnection writer) in kinds.Zip(writers))
                {
                    string value = $"round{rounds}".PadRight(kind.HasVolumes ? 40_000 : 0);
                    await Eventually.TrueAsync(
                        async () => await Ledger.SendAsync(kind, writer, value) is [Answer.Done],
                        $"a {kind.Name} write");
                }
            }
        }

        async Task TransferAsync()
        {
            using var http = new HttpClient();
            for (int moved = 0; moved < MaxRounds && !stop.IsCancellationRequested; moved++)
            {
                HttpStatusCode status =
                    await cluster.CommitAsync(http, ("default", "money", Total - moved), ("bank", "money", moved));
                if (status == HttpStatusCode.OK) { transfers++; }
            }
        }
    }

    [Fact]
    public async Task A_closed_gate_delays_pipelined_writes_keeps_their_order_and_opens_by_itself()
    {
        KindSample[] kinds = [.. Kinds.Where(static kind => kind.KeepsOrder)];
        await using var cluster = new KindCluster(kinds, Three);
        await cluster.CreateAsync();
        await Task.WhenAll(kinds.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            using KindConnection writer = cluster.Connect(kind, "b");
            await ledger.BeginAsync(writer);
            ShardId shard = cluster.ShardOf(kind.Name);
            await cluster.ApplyAsync(shard, new TransactionCommand.CloseGate(9, GateLevel.Write));
            (long until, _) = await ClocksAsync(cluster, shard);
            Assert.DoesNotContain(Answer.Refused, await ledger.AppendAsync(writer, 10, 100_000, 10, 10, 70_000, 10));
            await ledger.CheckAsync(writer);

            // The shard's clock tells that the writes waited, whatever the speed of this machine.
            Assert.InRange((await ClocksAsync(cluster, shard)).Now, until - 100, long.MaxValue);
        }));
    }

    [Fact]
    public async Task Each_keyspace_checks_its_own_login_and_views_end_with_their_call()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await Task.WhenAll(cluster.AddAsync("team"), cluster.AddAsync("other"));
        await cluster.RunAsync(
            "user add root:own --keyspace team", "user grant-role root root --keyspace team",
            "auth enable --keyspace team", "user add root:top", "user grant-role root root", "auth enable");
        string backup = $"backup --together --to {cluster.PathOf("place")}";
        Assert.NotEqual(0, (await cluster.TryRunAsync(backup)).Code);
        Assert.Contains(
            "--keyspace-user team=", (await cluster.TryRunAsync($"{backup} --user root:top")).Output,
            StringComparison.Ordinal);
        Assert.Equal(3, (await cluster.TryRunAsync($"{backup} --user root:top --only none")).Code);
        Assert.Contains(
            "2 keyspaces as of one moment",
            await cluster.RunAsync($"{backup} --user root:top --only team --keyspace-user team=root:own"),
            StringComparison.Ordinal);
        await cluster.AwaitMetricAsync("a", "quorate_backup_pinned_views 0");

        using (RpcClient root = cluster.Admin("a", user: new("root", "top")))
        {
            await using RpcStream<PinMomentRequest, PinMomentResponse> pin = root.OpenStream(Rpcs.PinMoment, 0);
            await pin.WriteAsync(new() { Keyspaces = { "default", "team" } });
            await pin.CompleteAsync();
            PinnedKeyspace team = (await pin.ReadAsync())!.Keyspaces.Single(static one => one.Name == "team");
            await using RpcStream<SnapshotRequest, SnapshotResponse> dump = root.OpenStream(Rpcs.Snapshot, 0);
            await dump.WriteAsync(new() { Pinned = team });
            await dump.CompleteAsync();
            await Assert.ThrowsAsync<RpcFailure>(dump.ReadAsync); // The call is to default, which is not that keyspace.
            await cluster.AwaitMetricAsync("a", "quorate_backup_pinned_views 2");
        }

        await cluster.AwaitMetricAsync("a", "quorate_backup_pinned_views 0");
    }

    private static async Task<(long GateOpens, long Now)> ClocksAsync(KindCluster cluster, ShardId shard)
    {
        ReadResult read = default;
        await Eventually.TrueAsync(
            async () => (read = await cluster.NodeOf("a").ReadAsync(shard, ReadLevel.Linearizable)).View is not null,
            "a view");
        using IReadView view = read.View!;
        return (TransactionHead.Read(view).Gates.FirstOrDefault().Until, ShardClock.Read(view));
    }

    private static async Task CheckAsync(KindSample[] kinds, string place)
    {
        foreach (string file in Directory.GetFiles(place, "*", SearchOption.AllDirectories)
            .Where(static file => Path.GetExtension(file) is ".dump" or BackupShelf.MapSuffix))
        {
            using DumpFile dump = PackedKeyspace.OpenFile(file);
            while (dump.Dump.MoveNext())
            {
                Assert.False(dump.Dump.Key is [10, ..], $"{file} has a row of tokens or transactions.");
            }
        }

        await using var cluster = new KindCluster(kinds, "r");
        await cluster.StartAsync(["r"]);
        await cluster.RunAsync($"restore {place} --replicas 1");
        Assert.Equal(Total, await MoneyAsync("default") + await MoneyAsync("bank"));
        Assert.StartsWith("No shard has", await cluster.RunAsync("transaction list"), StringComparison.Ordinal);
        var counts = new List<int>();
        foreach (KindSample kind in kinds)
        {
            using KindConnection reader = cluster.Connect(kind, "r");
            string[]? values = null;
            await Eventually.TrueAsync(
                async () => (values = await reader.TryAsync(kind.ReadAsync, null)) is not null, $"a {kind.Name} read");
            counts.Add(values!.Distinct().Count(static one => one.StartsWith("round", StringComparison.Ordinal)));
        }

        Assert.True(
            counts.SequenceEqual(counts.OrderDescending()) && counts[0] - counts[^1] <= 1 && counts[^1] > 0,
            $"The keyspaces have {string.Join(", ", counts)} rounds.");

        async Task<int> MoneyAsync(string keyspace) => int.Parse(
            (await cluster.RunAsync($"kv get money --keyspace {keyspace}")).Split('\n')[1],
            CultureInfo.InvariantCulture);
    }
}
