using System.Text;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What a restore into a running cluster promises for every kind of keyspace.</summary>
[Trait("Category", "Long")]
public sealed class KindRestoreTests
{
    private static readonly KindSample[] Kinds = [.. KindSample.All];
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly TimeSpan Time = Eventually.Deadline;

    // The large value travels in pieces. Member c passes the batches on for each shard that it does not get.
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task A_restored_keyspace_has_the_state_of_its_dump_and_serves(int shards)
    {
        KindSample[] kinds = [.. Kinds.Where(kind => shards == 0 || kind.HasSlots)];
        await using var cluster = new KindCluster(kinds, Three) { Shards = shards };
        await cluster.CreateAsync();
        await Task.WhenAll(kinds.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            using (KindConnection writer = cluster.Connect(kind, "a"))
            {
                await ledger.BeginAsync(writer);
                await ledger.WriteAsync(writer, size: 600_000);
            }

            if (shards > 0) { await SplitAsync(cluster, kind.Name, shards); }
            (string file, uint hash, string address) = ("", 0, Convert.ToHexString(kind.AddressRows));
            bool IsAddress(string row) => address.Length > 0 && row.StartsWith(address, StringComparison.Ordinal);
            await Eventually.HoldsAsync(async () =>
            {
                (file, hash) = await cluster.DumpAsync(kind);
                if (address.Length > 0) { Assert.Contains(RowsOf(file), IsAddress); } // Doors advertise on a timer.
            });
            RestorePlan plan = PlanOf(file);
            CliException taken = await Assert.ThrowsAsync<CliException>(
                () => RestoreAsync(cluster, "a", plan, new(kind.Name)));
            Assert.Equal(ExitCode.Precondition, taken.Code);

            // No door writes to the copy, because it has no port.
            string copy = $"{kind.Name}-copy";
            var limits = new KeyspaceLimits(1000, 1_000_000, 1L << 36, Weight: 20);
            await RestoreAsync(cluster, "b", plan, new(copy) { QuotaBytes = 1 << 30, Source = 5, Limits = limits });
            uint copied = await cluster.EqualHashAsync(copy);
            if (address.Length == 0 && kind.KeepsHash) { Assert.Equal(hash, copied); }
            else
            {
                // The source's addresses and volumes would lead the clients of the copy to the source.
                await cluster.RunAsync($"snapshot save {cluster.PathOf(copy)}.db --keyspace {copy}");
                bool IsKept(string row) =>
                    shards == 0 || !kind.ResyncedRows.Any(start => row.StartsWith(start, StringComparison.Ordinal));
                Assert.Equal(
                    RowsOf(file).Where(row => !IsAddress(row)).Where(IsKept),
                    kind.WithoutMark(RowsOf($"{cluster.PathOf(copy)}.db")).Where(IsKept));
            }

            KeyspaceInfo listed = (await ListAsync(cluster, copy))!;
            Assert.Equal((1 << 30, 5UL, false), (listed.QuotaBytes, listed.RestoredFrom, listed.Restoring));
            Assert.Equal(limits, LimitMessages.Read(listed.Limits));
            Assert.Equal(
                (await ListAsync(cluster, kind.Name))!.Parts.Select(static part => part.LastSlot),
                listed.Parts.Select(static part => part.LastSlot));

            await DeleteAsync(cluster, kind.Name);
            await RestoreAsync(cluster, "c", plan, new(kind.Name) { Replicas = 1 });
            Assert.Equal(1, (await ListAsync(cluster, kind.Name))!.Copies);
            foreach (string member in Three)
            {
                using KindConnection client = cluster.Connect(kind, member);
                await ledger.CheckAsync(client);
                await ledger.WriteAsync(client);
            }
        }));
    }

    [Fact]
    public async Task A_backup_with_newer_records_waits_for_their_feature_level()
    {
        KindSample redis = Kinds.Single(static kind => kind.Name == "redis");
        await using var cluster = new KindCluster([redis], "a");
        await cluster.CreateAsync();
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.Redis8Commands);
        using KindConnection writer = cluster.Connect(redis, "a");
        await new Ledger(redis).BeginAsync(writer);
        await RestoreAtAsync(FeatureLevel.Redis8Commands - 1, "plain");
        foreach (string command in (string[])["JSON.SET k $ 1", "BF.RESERVE k 0.1 9", "ACL SETUSER u (+@json ~k)"])
        {
            await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.Redis8Commands);
            await writer.SendAsync(Encoding.ASCII.GetBytes($"{command}\r\n"));
            Assert.Equal("+OK", await writer.ReadLineAsync());
            CliException refusal =
                await Assert.ThrowsAsync<CliException>(() => RestoreAtAsync(FeatureLevel.Redis8Commands - 1, "copy"));
            Assert.Contains("needs feature level 17", refusal.Message, StringComparison.Ordinal);
            Assert.Null(await ListAsync(cluster, "copy"));
            await writer.SendAsync([.. "DEL k\r\n"u8]);
            await writer.ReadLineAsync();
        }

        await RestoreAtAsync(FeatureLevel.Redis8Commands, "copy");

        // From this level on, deadlines are dates, which an earlier release would misread.
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.AgreedTime);
        await writer.SendAsync([.. "SET k v EX 1000\r\n"u8]);
        Assert.Equal("+OK", await writer.ReadLineAsync());
        CliException tooOld =
            await Assert.ThrowsAsync<CliException>(() => RestoreAtAsync(FeatureLevel.Redis8Commands, "dated"));
        Assert.Contains("needs feature level 18", tooOld.Message, StringComparison.Ordinal);
        await RestoreAtAsync(FeatureLevel.AgreedTime, "dated");

        async Task RestoreAtAsync(int level, string name)
        {
            (string file, _) = await cluster.DumpAsync(redis);
            await cluster.NodeOf("a").CallAsync(core => core.Level = level);
            await RestoreAsync(cluster, "a", PlanOf(file), new(name));
        }
    }

    [Fact]
    public async Task A_cluster_that_would_reuse_identifiers_is_restored_only_on_request()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        string file = cluster.PathOf("default.dump");
        await cluster.RunAsync("kv put k v", $"snapshot save {file}");

        // The first entry of the cluster's own shard would raise the level again.
        await Eventually.TrueAsync(async () => await cluster.NodeOf("a").PlacementsAsync() is not null);
        await cluster.NodeOf("a").CallAsync(static core => core.Level = FeatureLevel.HistoryEpochs - 1);
        (int code, string output) = await cluster.TryRunAsync($"restore {file} --keyspace default --as copy");
        Assert.Equal((3, true), (code, output.Contains("--allow-id-reuse", StringComparison.Ordinal)));
        await cluster.RunAsync($"restore {file} --keyspace default --as copy --allow-id-reuse");
    }

    [Fact]
    public async Task An_unfinished_restore_is_never_served_and_can_be_repeated_or_deleted()
    {
        await using var cluster = new KindCluster(Kinds, "a");
        await cluster.CreateAsync();
        using RpcClient admin = cluster.Admin("a");
        await Task.WhenAll(Kinds.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            using (KindConnection writer = cluster.Connect(kind, "a"))
            {
                await ledger.BeginAsync(writer);
                await ledger.WriteAsync(writer, size: 600_000);
            }

            (string file, _) = await cluster.DumpAsync(kind);
            RestorePlan plan = PlanOf(file);
            await DeleteAsync(cluster, kind.Name);

            // The file loses its end after it was verified.
            string cut = cluster.PathOf($"{kind.Name}.cut");
            await File.WriteAllBytesAsync(cut, (await File.ReadAllBytesAsync(file))[..^1024]);
            RestorePlan damaged = (DumpRestorePlan)plan with { Files = [() => DumpFile.Open(cut, skipHash: true)] };
            await Assert.ThrowsAsync<CorruptFileException>(() => RestoreAsync(cluster, "a", damaged, new(kind.Name)));
            Assert.Null(await ListAsync(cluster, kind.Name));

            var begin = new RestoreBeginRequest { Name = kind.Name, Kind = kind.Name, Id = 2 };
            await admin.CallAsync(Rpcs.RestoreBegin, begin, Time);
            Assert.Matches($"{kind.Name} .* restoring ", await cluster.RunAsync("keyspace list"));
            using (KindConnection early = cluster.Connect(kind, "a"))
            {
                Assert.NotEqual([Answer.Done], await Ledger.SendAsync(kind, early, "early"));
                Assert.Null(await early.TryAsync(kind.ReadAsync, null));
            }

            await DeleteAsync(cluster, kind.Name);
            Assert.Null(await ListAsync(cluster, kind.Name));
            await admin.CallAsync(Rpcs.RestoreBegin, begin, Time);
            await RestoreAsync(cluster, "a", plan, new(kind.Name));
            RpcFailure overtaken = await Assert.ThrowsAsync<RpcFailure>(
                () => admin.CallAsync(Rpcs.RestoreWrite, new RestoreWriteRequest { Name = kind.Name, Id = 2 }, Time));
            Assert.Contains("another restore", overtaken.Message, StringComparison.Ordinal);
            using KindConnection client = cluster.Connect(kind, "a");
            await ledger.CheckAsync(client);
        }));
    }

    // The backup vanishes when its first keyspace is finished, so the second one is canceled and the others wait.
    [Fact]
    public async Task An_interrupted_restore_of_a_cluster_serves_no_empty_keyspace()
    {
        await using var old = new KindCluster(Kinds, "a");
        await old.CreateAsync();
        Ledger[] ledgers = await Task.WhenAll(Kinds.Select(kind => KindChecks.WriteSmallAndLargeAsync(old, kind)));
        string place = old.PathOf("backups");
        await old.RunAsync("kv put k old", $"backup --all --full --to {place}");
        await using var cluster = new KindCluster(Kinds, "r");
        await cluster.CreateAsync();

        using var output = new FirstLineWriter(() => Directory.Move(place, place + ".away"));
        string[] restore = ["restore", place, "--endpoints", cluster.ClientUrl("r")];
        Assert.NotEqual(0, await CommandLine.RunAsync(restore, output, TextWriter.Null));
        Directory.Move(place + ".away", place);

        await cluster.StartAsync(["r"]);
        string list = await cluster.RunAsync("keyspace list");
        Assert.Equal(Kinds.Length, list.Split(" restoring ").Length - 1); // One is finished, and default is not.
        foreach (string command in (string[])["kv get k", "kv get k --prefix", "kv put k new"])
        {
            Assert.Contains("is being restored", (await cluster.TryRunAsync(command)).Output, StringComparison.Ordinal);
        }

        await Eventually.HoldsAsync(async () =>
            Assert.Matches("default refuses clients", (await cluster.TryRunAsync("cluster status")).Output));
        await cluster.RunAsync("health", $"restore {place}");
        Assert.Contains("old", await cluster.RunAsync("kv get k"), StringComparison.Ordinal);
        await Task.WhenAll(Kinds.Zip(ledgers, async (kind, ledger) =>
        {
            using KindConnection client = cluster.Connect(kind, "r");
            await ledger.CheckAsync(client);
        }));
    }

    // The new cluster is locked from the start, and its doors have written to its unused keyspaces.
    [Fact]
    public async Task A_new_cluster_gets_its_keyspaces_and_then_the_users_of_default()
    {
        Dictionary<KindSample, Ledger> ledgers = Kinds.ToDictionary(static one => one, static one => new Ledger(one));
        await using var old = new KindCluster(Kinds, "a");
        await old.CreateAsync();
        (string File, uint Hash)[] dumps = await Task.WhenAll(Kinds.Select(async kind =>
        {
            using KindConnection client = old.Connect(kind, "a");
            await ledgers[kind].BeginAsync(client);
            return await old.DumpAsync(kind);
        }));
        string snapshot = old.PathOf("default.dump");
        await old.RunAsync(
            "kv put k old", "user add root:old", "user grant-role root root", "auth lock",
            $"snapshot save {snapshot} --user root:old");

        await using var cluster = new KindCluster(Kinds, "r");
        await cluster.CreateAsync();
        await cluster.RunAsync("user add root:new", "user grant-role root root", "auth lock");
        var (temporary, restored) = (new UserLogin("root", "new"), new UserLogin("root", "old"));
        await Assert.ThrowsAsync<CliException>(() => RestoreAsync(cluster, "r", PlanOf(snapshot), new("default")));
        await Task.WhenAll(Kinds.Zip(dumps, (kind, dump) =>
            RestoreAsync(cluster, "r", PlanOf(dump.File), new(kind.Name), temporary)));

        using RpcClient admin = cluster.Admin("r", user: temporary);
        var begin = new RestoreBeginRequest { Name = "default", Kind = "etcd", Id = 2 };
        await admin.CallAsync(Rpcs.RestoreBegin, begin, Time);
        Assert.Matches("default .* restoring ", await cluster.RunAsync("keyspace list --user root:new"));
        Assert.Contains(
            "is being restored", (await cluster.TryRunAsync("kv put k new --user root:new")).Output,
            StringComparison.Ordinal);
        await cluster.RunAsync("keyspace delete default --yes --user root:new");
        var target = new RestoreTarget("default") { BumpRevision = 100, MarkCompacted = true };
        Assert.Equal(new(1, 102, false), await RestoreAsync(cluster, "r", PlanOf(snapshot), target, temporary));

        await Assert.ThrowsAsync<RpcFailure>(
            () => admin.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest(), Time));
        Assert.Contains("old", await cluster.RunAsync("kv get k --user root:old"), StringComparison.Ordinal);
        foreach (KindSample kind in Kinds)
        {
            using KindConnection anonymous = cluster.Connect(kind, "r");
            Assert.Null(await anonymous.TryAsync(kind.ReadAsync, null));
            await Eventually.HoldsAsync(async () =>
            {
                using KindConnection client = cluster.Connect(kind, "r");
                Assert.True(await kind.LoginAsync(client, restored));
                await ledgers[kind].CheckAsync(client);
            });
        }
    }

    /// <summary>The rows of a dump. Each chunk counts with its bytes, but not with its place in a volume.</summary>
    internal static IEnumerable<string> RowsOf(string path)
    {
        using var file = DumpFile.Open(path);
        IChunkLayout? layout = DoorTable.Kinds.Catalog.Find(file.Dump.Header.Machine)!.Dumps.Chunks;
        while (file.Dump.MoveNext())
        {
            (byte[] key, byte[] value) = (file.Dump.Key.ToArray(), file.Dump.Value.ToArray());
            if (layout?.ChunksOf(key, value) is [_, ..] chunks)
            {
                foreach (ExternalChunk chunk in chunks) { file.Dump.ReadChunk(chunk, new byte[chunk.Length]); }
                value = layout.Relocate(key, value, chunks.Select(one => one with { Volume = default, Number = 0 }));
            }

            yield return $"{Convert.ToHexString(key)} {Crc32C.Compute(value)}";
        }
    }

    private static RestorePlan PlanOf(string file) =>
        RestorePlan.Of(file, keyspace: "", revision: 0, skipHash: false, DoorTable.Kinds.Catalog);

    private static async Task<RestoreResult> RestoreAsync(
        KindCluster cluster, string member, RestorePlan plan, RestoreTarget target, UserLogin? user = null)
    {
        using RpcClient client = cluster.Admin(member, user: user);
        return await LiveRestore.RunAsync(client, plan, target, Time, progress: null, CancellationToken.None);
    }

    private static async Task<KeyspaceInfo?> ListAsync(KindCluster cluster, string name)
    {
        using RpcClient client = cluster.Admin("a");
        var request = new KeyspaceListRequest { Name = name };
        return (await client.CallAsync(Rpcs.KeyspaceList, request, Time)).Keyspaces.SingleOrDefault();
    }

    // An election may leave the outcome unknown.
    private static Task DeleteAsync(KindCluster cluster, string name) => Eventually.HoldsAsync(async () =>
    {
        if (await ListAsync(cluster, name) is not null) { await cluster.RunAsync($"keyspace delete {name} --yes"); }
    });

    // Afterwards the slots are not spread evenly.
    private static Task SplitAsync(KindCluster cluster, string name, int shards) => Eventually.HoldsAsync(async () =>
    {
        KeyspaceInfo keyspace = (await ListAsync(cluster, name))!;
        using RpcClient client = cluster.Admin("a");
        if (keyspace.Parts.Count == shards)
        {
            await client.CallAsync(Rpcs.ShardSplit, new ShardSplitRequest { Shard = keyspace.Shard }, Time);
        }

        Assert.Equal(shards + 1, keyspace.Groups);
    });

    private sealed class FirstLineWriter(Action first) : StringWriter
    {
        public override void WriteLine(string? value)
        {
            if (GetStringBuilder().Length == 0) { first(); }
            base.WriteLine(value);
        }
    }
}
