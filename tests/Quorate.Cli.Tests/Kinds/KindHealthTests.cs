using Quorate.Admin.Dashboard.Reports;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.StateMachines;
using Xunit;
using static Quorate.Fixtures.KindChecks;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>What every kind of keyspace promises about quotas and health.</summary>
[ExpectsErrors("disk-nearly-full")]
public sealed class KindHealthTests
{
    private static readonly string[] Three = ["a", "b", "c"];

    // Each keyspace has one replica, so two of the three members forward the requests.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Every_member_refuses_writes_over_the_quota_until_it_is_raised()
    {
        await using var cluster = new KindCluster(KindSample.All, Three);
        await cluster.CreateAsync(replicas: 1);
        await Task.WhenAll(KindSample.All.Select(async kind =>
        {
            var ledger = new Ledger(kind);
            using KindConnection first = cluster.Connect(kind, "a");
            await ledger.BeginAsync(first);
            string holder = await cluster.OnlyHolderAsync(kind);
            await cluster.SetQuotaAsync(kind, 1);
            await Eventually.TrueAsync(async () =>
            {
                await ledger.AppendAsync(first, 10); // An alarm is raised only by a write.

                // The command alone could also fail because a busy member answers late.
                return await HealthAsync(cluster, holder, "--keyspace", kind.Name) is (10, _)
                    && Failing(await cluster.MetricsAsync(holder)).Contains(
                        $"keyspace=\"{kind.Name}\"", StringComparison.Ordinal);
            });
            foreach (string member in Three)
            {
                using KindConnection client = cluster.Connect(kind, member);
                await Eventually.TrueAsync(async () => (await ledger.AppendAsync(client, 10))[0] == NoSpace(kind));
                await ledger.CheckAsync(client);
            }

            // The keyspace is unhealthy at every member, and the members are not.
            string page = $"/keyspaces/{kind.Name}/health";
            await Task.WhenAll(Three.Select(member => Eventually.HoldsAsync(async () =>
            {
                Assert.Matches("^503 .*(quota|NOSPACE)", await GetAsync(cluster, member, page));
                Assert.StartsWith("200", await GetAsync(cluster, member, $"{page}?exclude=NOSPACE"));
                (int code, string output) = await HealthAsync(cluster, member, "--keyspace", kind.Name);
                Assert.Equal(10, code);
                Assert.Matches("quota|NOSPACE", output);
            })));
            Assert.Contains(
                $"keyspace=\"{kind.Name}\"}} 1",
                Failing(await GetAsync(cluster, holder, $"/keyspaces/{kind.Name}/metrics")));
            await AlertAsync(cluster, kind.Name, holder);
            await Eventually.TrueAsync(async () => await HealthAsync(cluster, holder) is (0, _));

            await cluster.SetQuotaAsync(kind, 1 << 30);
            await Eventually.HoldsAsync(async () =>
            {
                if (HasAlarm(kind))
                {
                    await DisarmAsync(cluster, kind);
                }

                Assert.Equal([Answer.Done], await ledger.AppendAsync(first, 10));
                foreach (string member in Three)
                {
                    Assert.Equal(0, (await HealthAsync(cluster, member, "--keyspace", kind.Name)).Code);
                }
            });
            await ledger.CheckAsync(first);
        }));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_full_available_keyspace_fires_the_alert()
    {
        KindSample kind = KindSample.All.Single(static one => one.Name == "dynamodb");
        await using var cluster = new KindCluster([kind], Three);
        await cluster.StartAsync(Three);
        await Eventually.HoldsAsync(
            () => cluster.RunAsync($"keyspace create {kind.Name} --kind {kind.Name} --sites 3"));
        using KindConnection client = cluster.Connect(kind, "a");
        var ledger = new Ledger(kind);
        await ledger.BeginAsync(client);
        await cluster.SetQuotaAsync(kind, 1);
        await Eventually.TrueAsync(async () => await ledger.AppendAsync(client, 10) is [Answer.Refused]);
        await AlertAsync(cluster, kind.Name, "a");
    }

    [Fact]
    [ExpectsErrors("fatal")]
    public async Task No_kind_acknowledges_a_write_after_the_data_directory_was_moved()
    {
        Assert.SkipWhen(Platform.IsWindows, "Windows does not rename a directory with open files");
        await using var cluster = new KindCluster(KindSample.All, "a");
        await cluster.CreateAsync();
        KindConnection[] clients = [.. KindSample.All.Select(kind => cluster.Connect(kind, "a"))];
        await Task.WhenAll(KindSample.All.Zip(clients, static (kind, client) => new Ledger(kind).BeginAsync(client)));
        Directory.Move(cluster.PathOf("a"), cluster.PathOf("moved"));
        Answer[][] answers = await Task.WhenAll(
            KindSample.All.Zip(clients, static (kind, client) => Ledger.SendAsync(kind, client, "1:v")));
        Array.ForEach(clients, static client => client.Dispose());
        Assert.DoesNotContain(Answer.Done, answers.SelectMany(static one => one));
        Assert.Equal(12, (await cluster.NodeOf("a").Fatal.WaitAsync(Eventually.Deadline)).ExitCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_full_disk_fails_health_but_not_liveness_and_data_can_be_deleted(bool lacksInodes)
    {
        long free = 1L << 40;
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Machine = new()
            {
                Space = () => lacksInodes
                    ? new(1L << 40, 1L << 40) { TotalInodes = 1L << 40, FreeInodes = Volatile.Read(ref free) }
                    : new DiskSpace(1L << 40, Volatile.Read(ref free)),
            },
        };
        await cluster.CreateAsync();
        await ForEachKindAsync(cluster, static (kind, client) => new Ledger(kind).BeginAsync(client));
        await AgreeAsync(cluster, failing: null);
        Volatile.Write(ref free, 1000);
        await Eventually.HoldsAsync(async () => Assert.StartsWith("503", await GetAsync(cluster, "a", "/readyz")));
        Assert.StartsWith("200", await GetAsync(cluster, "a", "/health")); // No write was refused yet.
        await ForEachKindAsync(cluster, static (kind, client) =>
            Eventually.TrueAsync(async () => (await Ledger.SendAsync(kind, client, "1:v"))[0] == NoSpace(kind)));
        await AgreeAsync(cluster, "disk_space");
        Assert.StartsWith("200", await GetAsync(cluster, "a", "/health?exclude=NOSPACE"));
        await ForEachKindAsync(cluster, static (kind, client) => kind.DeleteAsync(client));
        Volatile.Write(ref free, 1L << 40);
        await AgreeAsync(cluster, failing: null);
    }

    // The write may block the thread that serves all sockets, and the pages must answer nevertheless.
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_stalled_disk_fails_health_but_not_liveness()
    {
        using var answers = new ManualResetEventSlim(initialState: true);
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Machine = new()
            {
                Files = path => new SlowFileSystem(
                    new RealFileSystem(path), () => answers.Wait(Eventually.Deadline) ? 0 : 1),
            },
        };
        await cluster.CreateAsync();
        await ForEachKindAsync(cluster, static (kind, client) => new Ledger(kind).BeginAsync(client));
        answers.Reset();
        Task writes = ForEachKindAsync(cluster, static (kind, client) => Ledger.SendAsync(kind, client, "1:v"));
        try { await AgreeAsync(cluster, "disk_sync"); }
        finally { answers.Set(); }
        await writes;
        Assert.Contains(cluster.Log, static line => line.StartsWith("disk-stalled", StringComparison.Ordinal));
        await AgreeAsync(cluster, failing: null);
    }

    [Fact]
    [ExpectsErrors("task-failed")]
    public async Task Health_needs_no_login_and_shows_a_background_task_that_fails()
    {
        await using var cluster = new KindCluster(KindSample.All, "a");
        await cluster.CreateAsync();
        await ForEachKindAsync(cluster, async (kind, client) =>
        {
            await new Ledger(kind).BeginAsync(client);
            await kind.RequireLoginAsync(client, user => cluster.Admin("a", kind, user), isRequired: true);
        });
        KindSample etcd = KindSample.All.Single(static kind => kind.Name == Catalog.KeyValue.Name);
        using KindConnection unused = cluster.Connect(etcd, "a");
        await etcd.RequireLoginAsync(unused, user => cluster.Admin("a", kind: null, user), isRequired: true);
        await AgreeAsync(cluster, failing: null);

        using var stop = new CancellationTokenSource();
        Task task = cluster.NodeOf("a").Supervisor.RunAsync("test", static () => throw new IOException(), stop.Token);
        await AgreeAsync(cluster, "background_tasks");
        Assert.Contains("background_tasks", (await HealthAsync(cluster, "a")).Output);
        Assert.Contains("test has failed", (await HealthAsync(cluster, "a", "--user", "root:secret")).Output);
        Assert.Contains("quorate_background_task_failures_total{task=\"test\"}", await cluster.MetricsAsync("a"));
        await stop.CancelAsync();
        await task;
    }

    // Waits until the command, the pages, the metric of the alerts and the dashboard report the same.
    private static Task AgreeAsync(KindCluster cluster, string? failing) => Eventually.HoldsAsync(async () =>
    {
        (string status, int code) = failing is null ? ("200", 0) : ("503", 10);
        string metrics = Failing(await cluster.MetricsAsync("a"));
        Assert.Equal(failing is null ? "" : $"{{check=\"{failing}\",keyspace=\"\"}} 1", metrics);
        Assert.StartsWith("200", await GetAsync(cluster, "a", "/livez"));
        Assert.StartsWith("200", await GetAsync(cluster, "a", "/health?serializable=true"));
        Assert.StartsWith(status, await GetAsync(cluster, "a", "/health"));
        Assert.StartsWith(status, await GetAsync(cluster, "a", "/readyz"));
        Assert.StartsWith("200", await GetAsync(cluster, "a", $"/readyz?exclude={failing}"));
        Assert.Equal(code, (await HealthAsync(cluster, "a")).Code);
        foreach (KindSample kind in KindSample.All)
        {
            Assert.StartsWith(status, await GetAsync(cluster, "a", $"/keyspaces/{kind.Name}/health"));
            Assert.Equal(code, (await HealthAsync(cluster, "a", "--keyspace", kind.Name)).Code);
        }

        NodeRuntime node = cluster.NodeOf("a");
        var report = new NodeReport(node, node.Counters, new EventLog(NoLog.Instance), "1");
        await using var dashboard = new ReportCollector(
            static () => [new ReportedNode("a", null)], (_, question) => report.Answer(question.Span), TimeSpan.Zero);
        await dashboard.AskAsync();
        Assert.Equal(failing is null ? "good" : "bad", (string?)dashboard.Scene("a")["summary"]!["level"]);
    });

    private static bool HasAlarm(KindSample kind) => DoorTable.Kinds.Catalog.Find(kind.Name)!.Create().HasQuotaAlarm;

    // etcd itself may apply a put that it answers with NOSPACE, so its clients cannot take that for a refusal.
    private static Answer NoSpace(KindSample kind) => HasAlarm(kind) ? Answer.Unknown : Answer.Refused;

    private static Task ForEachKindAsync(KindCluster cluster, Func<KindSample, KindConnection, Task> check) =>
        Task.WhenAll(KindSample.All.Select(async kind =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await check(kind, client);
        }));

    private static async Task<string> GetAsync(KindCluster cluster, string member, string path)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        using HttpResponseMessage answer = await http.GetAsync(new Uri(cluster.ClientUrl(member) + path));
        return $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
    }

    private static async Task<(int Code, string Output)> HealthAsync(
        KindCluster cluster, string member, params string[] more)
    {
        using var output = new StringWriter();
        int code = await CommandLine.RunAsync(
            ["health", "--endpoints", cluster.ClientUrl(member), .. more], output, output);
        return (code, output.ToString());
    }

    private static async Task DisarmAsync(KindCluster cluster, KindSample kind)
    {
        using RpcClient admin = cluster.Admin("a", kind);
        foreach (AlarmMember alarm in (await admin.CallAsync(Rpcs.Alarm, new(), Eventually.Deadline)).Alarms)
        {
            var request = new AlarmRequest { MemberID = alarm.MemberID, Alarm = alarm.Alarm };
            request.Action = AlarmRequest.Types.AlarmAction.Deactivate;
            await admin.CallAsync(Rpcs.Alarm, request, Eventually.Deadline);
        }
    }
}
