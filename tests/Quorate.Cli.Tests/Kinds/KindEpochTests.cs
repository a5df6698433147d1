using Quorate.Backup;
using Quorate.Cli.Tests.Etcd;
using Quorate.Cli.Tests.Redis;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>After a restore or a recovery, an identifier names what it named before, or nothing.</summary>
[Trait("Category", "Long")]
public sealed class KindEpochTests
{
    private static readonly KindSample[] Kinds = [.. KindSample.All];
    private static readonly string[] Three = ["a", "b", "c"];
    private static readonly TimeSpan Time = Eventually.Deadline;

    private readonly List<Issued> _issued = [];
    private IdSample[] _samples = [.. IdSample.All];

    [Fact]
    public void Every_kind_has_a_sample_of_its_identifiers() =>
        Assert.All(Kinds, static kind => Assert.Contains(IdSample.All, sample => sample.Kinds[0] == kind.Name));

    // With one replica of each shard, most members must ask another one for a partition's leader epoch.
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task Two_restores_of_one_backup_into_a_running_cluster_reuse_no_identifier(int shards)
    {
        KindSample[] kinds = [.. Kinds.Where(kind => shards == 0 || kind.HasSlots)];
        _samples = [.. _samples.Where(one => shards == 0 || (one.Kinds is [var only] && kinds.Any(Named(only))))];
        string[] members = shards == 0 ? ["a"] : Three;
        await using var cluster = new KindCluster(kinds, members) { Shards = shards };
        await cluster.CreateAsync();
        await PublishChangesAsync(cluster);
        await WriteAsync(cluster, "a", "kept", count: 1);
        string[] dumps = await SaveAsync(cluster, kinds);
        await WriteAsync(cluster, "a", "lost", count: 2);
        foreach (string history in (string[])["second", "third"])
        {
            await Task.WhenAll(kinds.Zip(dumps, async (kind, dump) =>
            {
                await Eventually.HoldsAsync(async () =>
                {
                    await cluster.TryRunAsync($"keyspace delete {kind.Name} --yes"); // Its outcome may be unknown.
                    Assert.Null(cluster.NodeOf("a").Keyspaces.Find(kind.Name));
                });
                await RestoreAsync(
                    cluster, dump, new(kind.Name) { Replicas = 1, Changes = ChangeSources.Contains(kind.Name) });
            }));
            await WriteAsync(cluster, "a", history, count: 4);
            foreach (string member in members) { await CheckAsync(cluster, member, "kept", history); }
        }
    }

    // The second backup is of a restored keyspace, so it has the traces of an epoch.
    [Fact]
    public async Task Restores_into_data_directories_reuse_no_identifier()
    {
        await using var first = new KindCluster(Kinds, "a");
        await first.CreateAsync();
        await PublishChangesAsync(first);
        await WriteAsync(first, "a", "kept", count: 1);
        string[] dumps = await SaveAsync(first, Kinds);
        await WriteAsync(first, "a", "lost", count: 2);
        await first.StopAsync("a");

        await using KindCluster second = await StartFromAsync(dumps);
        await CheckAsync(second, "a", "kept");
        await WriteAsync(second, "a", "second", count: 3);
        await CheckAsync(second, "a", "kept", "second");
        await second.StopAsync("a");

        await using KindCluster third = await StartFromAsync(dumps);
        await WriteAsync(third, "a", "third", count: 4);
        dumps = await SaveAsync(third, Kinds);
        await WriteAsync(third, "a", "late", count: 1);
        await CheckAsync(third, "a", "kept", "third", "late");
        await third.StopAsync("a");

        await using KindCluster fourth = await StartFromAsync(dumps);
        await WriteAsync(fourth, "a", "fourth", count: 2);
        await CheckAsync(fourth, "a", "kept", "third", "fourth");
    }

    [Fact]
    public async Task A_recovery_that_loses_writes_reuses_no_identifier()
    {
        await using var cluster = new KindCluster(Kinds, Three);
        await cluster.CreateAsync();
        await PublishChangesAsync(cluster);
        await WriteAsync(cluster, "a", "kept", count: 1);
        await Task.WhenAll(Kinds.Select(kind => cluster.EqualHashAsync(kind)));
        await cluster.StopAsync("a");
        await WriteAsync(cluster, "b", "lost", count: 3);
        await Task.WhenAll(cluster.StopAsync("b"), cluster.StopAsync("c"));

        cluster.Settings = [(SettingKeys.ForceNewCluster, "true")];
        await cluster.StartAsync(["a"]);
        await WriteAsync(cluster, "a", "new", count: 6);
        await CheckAsync(cluster, "a", "kept", "new");
    }

    [Fact]
    public async Task A_watch_that_waits_for_a_lost_revision_is_canceled_when_the_epoch_begins()
    {
        await using var old = new KindCluster([], "a");
        await old.CreateAsync();
        string snapshot = old.PathOf("default.dump");
        await old.RunAsync("kv put k kept", $"snapshot save {snapshot}");

        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        using RpcClient client = cluster.Admin("a");
        await using RpcStream<WatchRequest, WatchResponse> lost = await EtcdIds.WatchAsync(client, start: 4);
        await using RpcStream<WatchRequest, WatchResponse> kept = await EtcdIds.WatchAsync(client, start: 3);
        await RestoreAsync(cluster, snapshot, new("default"));
        WatchResponse canceled = (await lost.ReadAsync().WaitAsync(Time))!;
        Assert.True(canceled.Canceled);

        await cluster.RunAsync("kv put k new");
        WatchResponse next = (await kept.ReadAsync().WaitAsync(Time))!;
        Assert.Equal(canceled.CompactRevision, Assert.Single(next.Events).Kv.ModRevision);
    }

    [Fact]
    public void An_epoch_follows_the_age_of_the_last_one_whatever_the_wall_clock_says()
    {
        const long Now = 1_800_000_000_000, Day = 86_400_000;
        HistoryEpoch epoch = default(HistoryEpoch).Next(Now, clock: 5 * Day);
        Assert.Equal(Now + Day, epoch.Next(Now + Day, clock: 6 * Day).Milliseconds);
        Assert.InRange(epoch.Next(Now - Day, clock: 6 * Day).Milliseconds, Now + (Day / 2), Now + Day);
    }

    // The first restore happens a day later than the others, by the clock.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clock_that_is_behind_the_backup_is_refused_or_else_overtaken(bool isOffline)
    {
        await using var ahead = new KindCluster([], "a") { Machine = new() { Clock = new DayAhead() } };
        await ahead.CreateAsync();
        (string first, string second) = (ahead.PathOf("first.dump"), ahead.PathOf("second.dump"));
        await ahead.RunAsync($"snapshot save {first}", $"restore {first} --as team", "kv put k v --keyspace team");
        await ahead.RunAsync($"snapshot save {second} --keyspace team");
        long known = DumpFile.Verify(second).Header.Revision;
        Assert.True(known > DateTimeOffset.UtcNow.AddHours(23).ToUnixTimeMilliseconds() * 1000);

        await using var cluster = new KindCluster([], "a");
        string[] source = ["--keyspace-from", $"team={second}"];
        if (isOffline)
        {
            using var output = new StringWriter();
            string[] restore = ["restore", "--data-dir", cluster.PathOf("a"), .. source];
            AssertRefused((await CommandLine.RunAsync(restore, output, output), output.ToString()));
            await cluster.RestoreAsync([], [.. source, "--ignore-clock"]);
            await cluster.StartAsync(["a"]);
        }
        else
        {
            await cluster.CreateAsync();
            AssertRefused(await cluster.TryRunAsync($"restore {second}"));
            await cluster.RunAsync($"restore {second} --ignore-clock");
        }

        string third = cluster.PathOf("third.dump");
        await cluster.RunAsync("kv put k new --keyspace team", $"snapshot save {third} --keyspace team");
        Assert.InRange(DumpFile.Verify(third).Header.Revision, known + 1000, long.MaxValue);

        static void AssertRefused((int Code, string Output) result)
        {
            Assert.Contains("is earlier than the backup", result.Output, StringComparison.Ordinal);
            Assert.Equal((int)ExitCode.Precondition, result.Code);
        }
    }

    // A key's version comes from the log, and a restored keyspace has a new log.
    [Fact]
    public async Task Redis_notices_a_change_by_an_entry_with_the_index_of_the_restored_version()
    {
        KindSample redis = Kinds.Single(Named("redis"));
        await using var cluster = new KindCluster([redis], "a");
        await cluster.CreateAsync();
        Dictionary<ulong, string> keys = [];
        using (KindConnection writer = cluster.Connect(redis, "a"))
        {
            await new Ledger(redis).BeginAsync(writer);
            while (keys.Count < 60)
            {
                Assert.Equal("+OK", await RedisIds.CallAsync(writer, "SET", $"k{keys.Count}", "old"));
                keys[await AppliedAsync()] = $"k{keys.Count}";
            }
        }

        string dump = (await SaveAsync(cluster, [redis]))[0];
        await cluster.RunAsync("keyspace delete redis --yes");
        await RestoreAsync(cluster, dump, new("redis"));
        using KindConnection client = cluster.Connect(redis, "a");
        string? key = null;

        // The door closes connections until it serves the restored keyspace.
        await Eventually.TrueAsync(async () =>
            await client.TryAsync(static open => RedisIds.CallAsync(open, "SET", "other", "x"), ifClosed: "") == "+OK"
            && keys.TryGetValue(await AppliedAsync() + 1, out key));
        string[] replies = [];
        foreach (string command in (string[])[$"WATCH {key}", $"SET {key} new", "MULTI", "SET other y", "EXEC"])
        {
            replies = [.. replies, await RedisIds.CallAsync(client, command.Split(' '))];
        }

        Assert.Equal(["+OK", "+OK", "+OK", "+QUEUED", "*-1"], replies);

        async Task<ulong> AppliedAsync()
        {
            NodeRuntime node = cluster.NodeOf("a");
            ShardId shard = node.Keyspaces.Find("redis")!.Shard;
            using IReadView view = (await node.ReadAsync(shard, ReadLevel.Local)).View!;
            return view.AppliedIndex.Value;
        }
    }

    private IEnumerable<string> ChangeSources =>
        _samples.Where(static one => one.Kinds.Length > 1).Select(static one => one.Kinds[0]);

    private static Func<KindSample, bool> Named(string name) => kind => kind.Name == name;

    private static Task<string[]> SaveAsync(KindCluster cluster, KindSample[] kinds) =>
        Task.WhenAll(kinds.Select(async kind =>
        {
            string file = cluster.PathOf($"{kind.Name}.dump");
            await Eventually.HoldsAsync(() => cluster.RunAsync($"snapshot save {file} --keyspace {kind.Name}"));
            return file;
        }));

    private static async Task RestoreAsync(KindCluster cluster, string file, RestoreTarget target)
    {
        using RpcClient client = cluster.Admin("a");
        RestorePlan plan = RestorePlan.Of(file, keyspace: "", revision: 0, skipHash: false, DoorTable.Kinds.Catalog);
        await LiveRestore.RunAsync(client, plan, target, Time, progress: null, CancellationToken.None);
    }

    // Only a server that is not ready yet fails such a request, so it is repeated on new connections.
    private static async Task<T> AskAsync<T>(
        KindCluster cluster, string member, Func<Func<string, KindConnection>, Task<T>> ask)
    {
        T result = default!;
        await Eventually.HoldsAsync(async () =>
        {
            Dictionary<string, KindConnection> open = [];
            try
            {
                result = await ask(name => open.GetValueOrDefault(name)
                    ?? (open[name] = cluster.Connect(Kinds.Single(Named(name)), member)));
            }
            catch (IOException closed)
            {
                Assert.Fail(closed.Message);
            }
            finally
            {
                foreach (KindConnection connection in open.Values) { connection.Dispose(); }
            }
        });
        return result;
    }

    private async Task<KindCluster> StartFromAsync(string[] dumps)
    {
        var cluster = new KindCluster(Kinds, "a");
        await cluster.RestoreAsync(dumps);
        await cluster.StartAsync(["a"]);
        await PublishChangesAsync(cluster);
        return cluster;
    }

    private Task PublishChangesAsync(KindCluster cluster) => Task.WhenAll(ChangeSources.Select(
        name => Eventually.HoldsAsync(() => cluster.RunAsync($"keyspace update {name} --changes on"))));

    // Samples of one keyspace must not write at once, because they look at its last change.
    private async Task WriteAsync(KindCluster cluster, string member, string history, int count)
    {
        await Task.WhenAll(_samples.GroupBy(static sample => sample.Kinds[0]).Select(async samples =>
        {
            foreach (IdSample sample in samples)
            {
                foreach (string value in Enumerable.Range(0, count).Select(i => $"{history}{i}"))
                {
                    string[] ids = await AskAsync(cluster, member, to => sample.WriteAsync(to, value));
                    lock (_issued) { _issued.Add(new(sample, history, value, ids)); }
                }
            }
        }));
        Assert.Distinct(_issued.SelectMany(static one => one.Ids.Select(id => $"{one.Sample}: {id}")));
    }

    private Task CheckAsync(KindCluster cluster, string member, params string[] surviving) =>
        Task.WhenAll(_issued.GroupBy(static one => one.Sample).Select(async ofSample =>
        {
            foreach ((IdSample sample, string history, string value, string[] ids) in ofSample)
            {
                string? found = await AskAsync(cluster, member, to => sample.FindAsync(to, ids[0]));
                Assert.True(
                    found == (surviving.Contains(history) ? value : null),
                    $"{sample}: {ids[0]} named '{value}', and now names '{found}'.");
            }
        }));

    private sealed class DayAhead : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(1);
    }

    private sealed record Issued(IdSample Sample, string History, string Value, string[] Ids);
}
