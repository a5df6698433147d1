using Xunit;

namespace Quorate.Conformance.Tests.Sites;

/// <summary>An available keyspace on three processes loses members, disks, or the whole cluster.</summary>
[Trait("Category", "Long")]
[ExpectsErrors("site-damaged", "replica-damaged")]
public sealed class SiteDisasterTests : IDisposable
{
    private static readonly string[] All = ["n0", "n1", "n2"];

    private readonly SiteCluster _cluster = new();

    private string Backups => Path.Combine(_cluster.Processes.DataDirectory, "backups");

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task The_last_member_serves_after_a_restart_and_can_be_recovered()
    {
        string[] sites = await FillAsync("--sites 3");
        _cluster.Run("keyspace update carts --write 1 --accept-write-loss --timeout 60").Succeeded();
        _cluster.Servers[2].Kill();
        await Eventually.HoldsAsync(() => Assert.Contains("site replace", _cluster.Run("member remove n2").Error));
        _cluster.Servers[1].Kill();
        _cluster.Servers[0].Kill();
        int from = _cluster.Servers[0].Log.Length;
        _cluster.Servers[0].Start();
        _cluster.Servers[0].WaitForLog("keyspace-urls", from);
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("b"));
        await _cluster.ExpectAsync("a", "b");

        string plan = _cluster.Run("recover --dry-run").Succeeded();
        Assert.All(sites[1..], lost => Assert.Matches($"carts +{lost} .*writes that reached no surviving site", plan));
        Assert.Contains("serve again", _cluster.Run($"recover --confirm {plan.Trim().Split(' ')[^1]}").Succeeded());
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("c", sites: "all"));
        await _cluster.ExpectAsync("a", "b", "c");
    }

    [Fact]
    public async Task A_site_with_corrupt_files_is_refilled_under_a_new_number()
    {
        string site = (await FillAsync("--sites 3"))[0];
        _cluster.Servers[0].Stop();
        string shard = Path.Combine(_cluster.Processes.DataDirectoryOf(0), "shards", site);
        foreach (string file in Directory.GetDirectories(shard).SelectMany(Directory.GetFiles))
        {
            await File.WriteAllTextAsync(file, new string('x', 100));
        }

        _cluster.Processes.StartAll();
        await Eventually.HoldsAsync(async () => Assert.DoesNotContain(site, await _cluster.ReadySitesAsync(All)));
        await CheckAsync(_cluster);
    }

    [Fact]
    public async Task A_member_on_an_old_copy_of_its_disk_catches_up()
    {
        await FillAsync("--sites 3");
        string directory = _cluster.Processes.DataDirectoryOf(0);
        _cluster.Servers[0].Stop();
        Tool.Run("/bin/cp", ["-a", directory, Backups]).Succeeded();
        _cluster.Processes.StartAll();
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("b", sites: "all"));
        await _cluster.Clients[0].DeleteAsync("a");
        await _cluster.ExpectAsync("b");
        _cluster.Servers[0].Stop();
        Directory.Delete(directory, recursive: true);
        Directory.Move(Backups, directory);
        _cluster.Processes.StartAll();
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("c"));
        await _cluster.ExpectAsync("b", "c");
    }

    [Theory]
    [InlineData("--sites 3", "--all")]
    [InlineData("--regions r0,r1,r2 --replicas 1", "--together")]
    public async Task A_backup_is_restored_into_a_running_cluster(string layout, string mode)
    {
        await FillAsync(layout);
        if (mode == "--all") { _cluster.Servers[2].Stop(); } // With W = 2, the other sites have all writes.
        _cluster.Run($"backup {mode} --to {Backups}").Succeeded();
        using var restored = new SiteCluster();
        restored.Processes.StartAll();
        Assert.Contains("3 sites", restored.Run($"restore {Backups}").Succeeded());
        await CheckAsync(restored);
    }

    [Theory]
    [InlineData("--sites 3")]
    [InlineData("--regions r0,r1,r2 --replicas 1")]
    public async Task The_export_of_one_member_is_restored_offline(string layout)
    {
        await FillAsync(layout);
        foreach (ServerProcess server in _cluster.Servers) { server.Kill(); }
        Tool.Quorate("backup", "export", _cluster.Processes.DataDirectoryOf(1), "--to", Backups).Succeeded();
        using var restored = new SiteCluster();
        foreach (ServerProcess server in restored.Servers)
        {
            IEnumerable<string> identity = server.Arguments.Skip(1).Chunk(2)
                .Where(static flag => flag[0] is "--name" or "--data-dir" or "--initial-cluster"
                    or "--initial-cluster-token" or "--initial-advertise-peer-urls")
                .SelectMany(static flag => flag);
            Tool.Quorate(["restore", Backups, .. identity]).Succeeded();
        }

        restored.Processes.StartAll();
        restored.Run("keyspace update carts --replicas 1 --timeout 60").Succeeded();
        await CheckAsync(restored);
    }

    private static async Task CheckAsync(SiteCluster cluster)
    {
        await cluster.ReadySitesAsync(All);
        await cluster.ExpectAsync("a");
        await Eventually.HoldsAsync(() => cluster.Clients[0].PutAsync("b"));
        await Eventually.HoldsAsync(() => cluster.Clients[2].DeleteAsync("a"));
        await cluster.ExpectAsync("b");
    }

    private async Task<string[]> FillAsync(string layout)
    {
        _cluster.Processes.StartAll();
        _cluster.Run($"keyspace create carts --kind dynamodb {layout} --timeout 60").Succeeded();
        await _cluster.Clients[0].CreateTableAsync();
        await Eventually.HoldsAsync(() => _cluster.Clients[0].PutAsync("a", sites: "all"));
        return await _cluster.ReadySitesAsync(All);
    }
}
