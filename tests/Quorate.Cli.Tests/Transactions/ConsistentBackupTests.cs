using System.Net;
using System.Text.Json.Nodes;
using Quorate.Backup;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Settings;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Cli.Tests.Transactions;

/// <summary>Every backup has all acknowledged transactions and no half of one, or says that it may not.</summary>
[Trait("Category", "Long")]
public sealed class ConsistentBackupTests
{
    private const string Warning = "not as of one moment";
    private const string Schedule = "backup schedule set --to s3://backups --every 24h";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_committed_part_that_is_not_applied_yet_is_in_every_backup_and_export()
    {
        await using var cluster = new KindCluster([], "a");
        cluster.Settings = [(SettingKeys.AuditLog, cluster.PathOf("audit"))];
        await cluster.CreateAsync();
        await Task.WhenAll(cluster.AddAsync("bank"), cluster.AddAsync("files", "--kind s3"));
        await CommitWithoutSettleAsync(cluster, "early", driver: 1);
        await Task.WhenAll(
            cluster.RunAsync($"snapshot save {cluster.PathOf("snapshot")} --keyspace bank"),
            cluster.RunAsync($"backup --keyspace bank --to {cluster.PathOf("chain")}"),
            cluster.RunAsync($"backup --all --to {cluster.PathOf("all")}"));
        await Eventually.HoldsAsync(async () =>
        {
            string[] lines = (await File.ReadAllTextAsync(cluster.PathOf("audit"), Stop)).Split('\n')[..^1];
            string[] events = [.. lines.Select(static line => JsonNode.Parse(line)!)
                .Select(static line => $"{line["event"]} {line["outcome"]}")];
            Assert.Contains("backup-together ok", events);
            Assert.Contains("backup-chunks ok", events);
        });

        await cluster.ApplyAsync(
            cluster.ShardOf("bank"), new Prepare(new(2, 1), 1, ShardId.First, OperatedCluster.Put("undecided")));
        await CommitWithoutSettleAsync(cluster, "late", driver: 3);
        await cluster.StopAsync("a");
        string exported = await RunOfflineAsync($"backup export {cluster.PathOf("a")} --to {cluster.PathOf("export")}");
        Assert.Contains("3 keyspaces as of one moment", exported, StringComparison.Ordinal);

        await cluster.StartAsync(["a"]);
        await Task.WhenAll(((string[])["snapshot", "chain", "all", "export"]).Select(async source =>
        {
            await cluster.RunAsync($"restore {cluster.PathOf(source)} --keyspace bank --as {source}");
            Assert.Equal("early\nyes\n", await cluster.RunAsync($"kv get early --keyspace {source}"));
        }));
        Assert.Equal("late\nyes\n", await cluster.RunAsync("kv get late --keyspace export"));
        Assert.DoesNotContain(
            "yes", (await cluster.TryRunAsync("kv get undecided --keyspace export")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_without_a_moment_says_so_everywhere_or_is_refused()
    {
        string shelf = "";
        await using var cluster = new KindCluster([], "a")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://backups")],
            BackupStore = _ => new DirectoryBackupStore(shelf),
        };
        (shelf, string place) = (cluster.PathOf("scheduled"), cluster.PathOf("all"));
        await cluster.CreateAsync();
        await cluster.AddAsync("bank");

        // No member knows this coordinator, so the part stays.
        var attempt = new AttemptId(1, 1);
        await cluster.ApplyAsync(cluster.ShardOf("bank"), new Prepare(attempt, 1, new(999), OperatedCluster.Put("k")));
        await cluster.RunAsync(Schedule);
        string[] refused =
        [
            $"backup --all --to {cluster.PathOf("strict")}",
            $"backup --keyspace bank --to {cluster.PathOf("one")}",
            $"snapshot save {cluster.PathOf("snapshot")} --keyspace bank",
        ];
        Task<string> manual = cluster.RunAsync($"backup --all --allow-inconsistent --to {place}");
        (int Code, string Output)[] refusals = await Task.WhenAll(refused.Select(cluster.TryRunAsync));
        Assert.All(refusals, static one => Assert.Contains("does not end", one.Output, StringComparison.Ordinal));
        Assert.Equal([4, 1, 1], refusals.Select(static one => one.Code));
        AssertWarns(await manual);
        await cluster.AwaitMetricAsync("a", "quorate_backup_last_success_inconsistent 1");
        await cluster.AwaitMetricAsync("a", "quorate_backup_inconsistent_total 2");
        foreach (string command in (string[])["show", "run"])
        {
            (int status, string shown) = await cluster.TryRunAsync($"backup schedule {command}");
            Assert.Equal(10, status);
            AssertWarns(shown);
        }

        AssertWarns(await RunOfflineAsync($"backup list {shelf}"));
        AssertWarns(await RunOfflineAsync($"backup verify {place}"));
        AssertWarns(await cluster.RunAsync($"restore {place} --keyspace bank --as again"));

        await cluster.StopAsync("a");
        string exported = await RunOfflineAsync($"backup export {cluster.PathOf("a")} --to {cluster.PathOf("export")}");
        Assert.Contains(Warning, exported, StringComparison.Ordinal);
        Assert.Contains("Keyspace bank may lack its part of 1 ", exported, StringComparison.Ordinal);

        await cluster.StartAsync(["a"]);
        await cluster.ApplyAsync(cluster.ShardOf("bank"), new Settle([new(attempt, LogIndex.Zero)]));
        await cluster.AwaitMetricAsync("a", "quorate_backup_last_success_inconsistent 1");
        Assert.DoesNotContain(Warning, await cluster.RunAsync("backup schedule run"), StringComparison.Ordinal);
        await cluster.AwaitMetricAsync("a", "quorate_backup_last_success_inconsistent 0");

        static void AssertWarns(string output)
        {
            Assert.Contains(Warning, output, StringComparison.Ordinal);
            Assert.Contains("keyspace bank has a transaction that does not end", output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_scheduled_backup_keeps_its_moment_while_a_slow_store_lets_clients_write()
    {
        var store = new HeldStore();
        await using var cluster = new KindCluster([], "a", "b", "c")
        {
            Settings = [(SettingKeys.BackupLocations, "s3://backups")],
            BackupStore = _ => store,
        };
        store.Place = cluster.PathOf("scheduled");
        await cluster.CreateAsync();

        // Whichever member takes the backup, it must fetch some views from the others.
        string[] banks = ["bank0", "bank1", "bank2"];
        await Task.WhenAll(banks.Select(bank => cluster.AddAsync(bank, "--replicas 1")));
        using var http = new HttpClient();
        await PayAsync(1);
        await cluster.RunAsync(Schedule);
        await store.Reached.Task.WaitAsync(Eventually.Deadline, Stop);
        await PayAsync(2);
        store.Released.SetResult();
        await Eventually.TrueAsync(
            () => cluster.Log.Any(static line => line.StartsWith("backup-finished", StringComparison.Ordinal)));
        Assert.Contains(
            "4 keyspaces as of one moment", await RunOfflineAsync($"backup list {store.Place}"),
            StringComparison.Ordinal);
        await Task.WhenAll(banks.Select(async bank =>
        {
            await cluster.RunAsync($"restore {store.Place} --keyspace {bank} --as {bank}-copy");
            Assert.Equal("money\n1\n", await cluster.RunAsync($"kv get money --keyspace {bank}-copy"));
        }));

        // The other members could have committed more.
        await cluster.StopAsync("c");
        string exported = await RunOfflineAsync($"backup export {cluster.PathOf("c")} --to {cluster.PathOf("export")}");
        Assert.Contains(Warning, exported, StringComparison.Ordinal);
        Assert.Contains("may lack acknowledged writes", exported, StringComparison.Ordinal);

        Task PayAsync(int money) => Eventually.TrueAsync(
            async () => await cluster.CommitAsync(http, [.. banks.Select(bank => (bank, "money", money))])
                == HttpStatusCode.OK,
            "a commit");
    }

    [Fact]
    public async Task The_backup_of_one_sharded_keyspace_has_no_half_of_a_transaction()
    {
        await using var cluster = new KindCluster([], "a");
        await cluster.CreateAsync();
        await cluster.AddAsync("wide", "--kind redis --shards 4");
        using var http = new HttpClient();
        await Eventually.TrueAsync(async () => await SendAsync("wide", "INCR") is not null, "a commit");
        using var done = new CancellationTokenSource();
        Task load = IncrementAsync();
        for (int i = 0; i < 3; i++)
        {
            long before = 0;
            await Eventually.HoldsAsync(async () => before = Assert.Single((await SendAsync("wide", "INCR"))!));
            await cluster.RunAsync(
                $"backup --keyspace wide --to {cluster.PathOf($"copy{i}")}",
                $"restore {cluster.PathOf($"copy{i}")} --keyspace wide --as copy{i}");
            long[]? counts = null;
            await Eventually.TrueAsync(async () => (counts = await SendAsync($"copy{i}", "GET")) is not null, "a read");
            Assert.InRange(Assert.Single(counts!), before, long.MaxValue);
        }

        await done.CancelAsync();
        await load;

        async Task IncrementAsync()
        {
            for (int i = 0; i < 100_000 && !done.IsCancellationRequested; i++) { await SendAsync("wide", "INCR"); }
        }

        // Sends a command for keys of all shards in one transaction, and returns the different results.
        async Task<long[]?> SendAsync(string keyspace, string command)
        {
            string commands = string.Join(',', "abcd".Select(key => $"[\"{command}\",\"{key}\"]"));
            using var body = new StringContent(
                $$"""{"parts":[{"keyspace":"{{keyspace}}","then":[{{commands}}]}]}""", null, "application/json");
            using HttpResponseMessage response =
                await http.PostAsync(new Uri($"{cluster.ClientUrl("a")}/v1/transactions"), body, Stop);
            if (response.StatusCode != HttpStatusCode.OK) { return null; }
            JsonNode answer = JsonNode.Parse(await response.Content.ReadAsStringAsync(Stop))!;
            return
            [
                .. answer["parts"]![0]!["results"]!.AsArray()
                    .Select(static one => (long)JsonNode.Parse($"{one ?? 0}")!).Distinct(),
            ];
        }
    }

    // The driver dies after the commit, when it may have told its client. Recovery applies the part after 2 s.
    private static async Task CommitWithoutSettleAsync(KindCluster cluster, string key, ulong driver)
    {
        (var attempt, ShardId bank) = (new AttemptId(driver, 1), cluster.ShardOf("bank"));
        TransactionReply vote =
            await cluster.ApplyAsync(bank, new Prepare(attempt, 1, ShardId.First, OperatedCluster.Put(key)));
        await cluster.ApplyAsync(
            ShardId.First,
            new Decide(attempt, 1, OperatedCluster.Put(key)) { Participants = [new(bank, vote.PreparedIn)] });
    }

    private static async Task<string> RunOfflineAsync(string command)
    {
        using var output = new StringWriter();
        Assert.True(await Quorate.Cli.CommandLine.RunAsync(command.Split(' '), output, output) == 0, $"{output}");
        return $"{output}";
    }

    // A directory that takes no byte until the test releases it.
    private sealed class HeldStore : IBackupStore
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string Place { get; set; } = "";

        private DirectoryBackupStore Files => new(Place);

        public Task<IReadOnlyList<string>> ListAsync(CancellationToken stop) => Files.ListAsync(stop);

        public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop) =>
            Files.ListAsync(folder, stop);

        public Task<Stream> OpenAsync(string name, CancellationToken stop) => Files.OpenAsync(name, stop);

        public async Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop)
        {
            Reached.TrySetResult();
            await Released.Task.WaitAsync(stop);
            await Files.WriteAsync(name, write, stop);
        }

        public Task DeleteAsync(string name, CancellationToken stop) => Files.DeleteAsync(name, stop);

        public void Dispose()
        {
        }
    }
}
