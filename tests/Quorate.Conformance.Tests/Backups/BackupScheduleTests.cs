using System.Diagnostics;
using System.Globalization;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.Backups;

/// <summary>The backup schedule with real members and a real MinIO.</summary>
[Trait("Category", "Long")]
public sealed class BackupScheduleTests
{
    private const string Allowed = "s3://backups/quorate";
    private const string Place = Allowed + "/prod";
    private const string Root = "root:of-cluster";

    [Fact]
    [ExpectsErrors("backup-failed")]
    public async Task Scheduled_backups_survive_a_killed_member_are_pruned_and_restore_a_cluster()
    {
        using RealMinio minio = await RealMinio.StartAsync();
        using var proxy = new CuttingProxy(minio.Port);
        using ClusterProcesses cluster = NewCluster(3);
        cluster.StartAll();
        string[] all = ["--endpoints", cluster.Endpoints];
        string[] set = ["backup", "schedule", "set", "--every", "1h", "--keep", "2", "--to"];
        Tool.Quorate(["keyspace", "create", "team", "--replicas", "1", .. all]).Succeeded();
        Tool.Quorate(["keyspace", "create", "cache", "--kind", "redis", "--shards", "2", .. all]).Succeeded();
        Tool.Quorate(["kv", "put", "plan", "first", "--keyspace", "team", .. all]).Succeeded();
        minio.Quorate(["backup", "--all", "--to", Place, .. all]).Succeeded();
        string manual = Assert.Single(await BackupsAsync(minio)).Id;

        // An anonymous client of an open cluster cannot choose where the members write.
        Assert.Contains("with --backup-locations", Refused([.. set, Place, .. all]), StringComparison.Ordinal);

        // Only the members without a replica of "team" take backups, and they know no password of it.
        ServerProcess holder = await cluster.LeaderOfAsync("team");
        ServerProcess[] takers = [.. cluster.Servers.Remove(holder)];
        foreach (ServerProcess server in takers)
        {
            server.Stop();
            AllowBackups(server, minio, proxy.Endpoint);
            ServerProcess.StartAll([server]);
        }

        RequireLogin("of-team", ["--keyspace", "team", .. all]);
        RequireLogin("of-cluster", all);
        string[] root = ["--endpoints", string.Join(',', takers.Select(static one => one.Endpoint)), "--user", Root];
        Eventually.True(() => Tool.Quorate(["backup", "schedule", "show", .. root]).ExitCode == 3, "root's login");
        Assert.Contains("may not write to", Refused([.. set, Allowed + "2", .. root]), StringComparison.Ordinal);
        Tool.Quorate([.. set, Place, .. root]).Succeeded();
        using var client = new RpcClient([holder.Endpoint], user: new("root", "of-cluster"));
        await Eventually.HoldsAsync(async () => Assert.NotNull((await ShowAsync(client)).LastSuccess));
        string first = (await ShowAsync(client)).LastSuccess.Id;
        Assert.Contains("is complete", Tool.Quorate(["backup", "schedule", "run", .. root]).Succeeded());
        string second = (await ShowAsync(client)).LastSuccess.Id;

        // A member dies with a part of its backup in the bucket.
        Tool.Quorate(["kv", "put", "plan", "last", "--keyspace", "team", "--user", "root:of-team", .. all]).Succeeded();
        proxy.HoldAnswersFromNextPut();
        await client.CallAsync(Rpcs.ScheduleRun, new(), Eventually.Deadline);
        await Eventually.TrueAsync(async () => (await BackupsAsync(minio)).Any(static backup => !backup.IsComplete));
        ScheduledBackup lost = (await ShowAsync(client)).Running;
        await client.CallAsync(Rpcs.ScheduleRun, new(), Eventually.Deadline); // Saves the wait for the back-off.
        takers.Single(server => server.Name == lost.Member).Kill();
        Assert.Equal([(manual, true), (first, true), (second, true), (lost.Id, false)], await BackupsAsync(minio));
        proxy.Cut();

        ScheduleResponse schedule = new();
        await Eventually.HoldsAsync(async () =>
        {
            schedule = await ShowAsync(client);
            Assert.True(schedule.LastSuccess.Attempt > lost.Attempt);
            Assert.Equal([(manual, true), (second, true), (schedule.LastSuccess.Id, true)], await BackupsAsync(minio));
        });
        Assert.NotEqual(lost.Member, schedule.LastSuccess.Member);
        Assert.Equal((lost.Id, lost.Member), (schedule.LastFailure.Id, schedule.LastFailure.Member));
        using var http = new HttpClient();
        string seconds = (schedule.LastSuccess.UnixMs / 1e3).ToString("R", CultureInfo.InvariantCulture);
        Assert.Contains(
            $"quorate_backup_last_success_timestamp_seconds {seconds}\n",
            await http.GetStringAsync(new Uri(holder.Endpoint, "/metrics"), TestContext.Current.CancellationToken));
        Assert.All(cluster.Servers, static server => Assert.DoesNotContain(RealMinio.SecretKey, server.Log));
        minio.Quorate("backup", "verify", Place).Succeeded();
        foreach (ServerProcess server in cluster.Servers.Where(static server => server.IsRunning)) { server.Kill(); }

        // The restored cluster has no schedule, and a new one leaves the old cluster's backups alone.
        using ClusterProcesses restored = NewCluster(1);
        AllowBackups(restored.Servers[0], minio, minio.Endpoint);
        restored.StartAll();
        minio.Quorate("restore", Place, "--endpoints", restored.Endpoints).Succeeded();
        string[] team = ["--keyspace", "team", "--user", "root:of-team", "--endpoints", restored.Endpoints];
        Assert.Equal("plan\nlast\n", Tool.Quorate(["kv", "get", "plan", .. team]).Succeeded());
        root = ["--endpoints", restored.Endpoints, "--user", Root];
        Assert.Contains("no backup schedule", Refused(["backup", "schedule", "run", .. root]));
        (string, bool)[] old = await BackupsAsync(minio);
        Tool.Quorate(["backup", "schedule", "set", "--every", "1s", "--keep", "1", "--to", Place, .. root]).Succeeded();
        restored.Servers[0].WaitForLog("backup-deleted");
        Tool.Quorate(["backup", "schedule", "clear", .. root]).Succeeded();
        Assert.Equal(old, (await BackupsAsync(minio))[..old.Length]);
    }

    private static ClusterProcesses NewCluster(int members) =>
        new(members, "start", Directory.CreateTempSubdirectory("quorate-schedule-").FullName, "--bcrypt-cost", "4");

    private static void AllowBackups(ServerProcess server, RealMinio minio, string endpoint) => server.Launch = start =>
    {
        start.Environment["QUORATE_BACKUP_LOCATIONS"] = Allowed;
        return Process.Start(minio.Configure(start, endpoint))!;
    };

    private static void RequireLogin(string password, string[] connection)
    {
        Tool.Quorate(["user", "add", $"root:{password}", .. connection]).Succeeded();
        Tool.Quorate(["user", "grant-role", "root", "root", .. connection]).Succeeded();
        Tool.Quorate(["auth", "enable", .. connection]).Succeeded();
    }

    private static string Refused(string[] arguments)
    {
        Tool.Result result = Tool.Quorate(arguments);
        Assert.True(result.ExitCode == 3, $"{result}");
        return result.Error;
    }

    private static Task<ScheduleResponse> ShowAsync(RpcClient client) =>
        client.CallAsync(Rpcs.ScheduleShow, new(), Eventually.Deadline);

    private static async Task<(string Id, bool IsComplete)[]> BackupsAsync(RealMinio minio) =>
    [
        .. (await minio.KeysAsync()).Select(static key => key.Split('/')).GroupBy(static names => names[2])
            .Select(static files => (files.Key, files.Any(static names => names[3] == "manifest.json"))),
    ];
}
