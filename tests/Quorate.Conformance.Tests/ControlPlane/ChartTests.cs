using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Xunit;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>The tasks of docs/operations/kubernetes.md. After each, all three protocols must have all data.</summary>
[Trait("Category", "Long")]
public sealed class ChartTests : IAsyncLifetime
{
    private const string Namespace = ChartRelease.Namespace;

    private readonly ChartRelease _release = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Kubelet Kubelet => _release.Kubelet;

    public async ValueTask InitializeAsync() => await _release.StartAsync();

    public ValueTask DisposeAsync() => _release.DisposeAsync();

    [Fact]
    public async Task It_grows_and_shrinks_with_replicas()
    {
        await _release.InstallAsync();
        await _release.WriteAndCheckAsync();
        await OpenMetricsAndDashboardAsync();
        string[] first = await PodIdsAsync();
        await _release.UpgradeAsync("replicas=5");
        Dictionary<string, string> five = await _release.MembersAsync(5);
        Assert.Equal(first, (await PodIdsAsync())[..3]); // No pod was restarted.

        // The only replica of a keyspace is on a pod that will be deleted.
        string single = await CreateKeyspaceOnAsync(five["orders-3"], five["orders-4"]);
        await _release.DoAsync($"quorate kv put lonely survivor --keyspace {single}");
        await _release.DoAsync("quorate keyspace create triple --replicas 3");
        await _release.WriteAndCheckAsync();
        await _release.UpgradeAsync("replicas=3");
        Dictionary<string, string> three = await _release.MembersAsync(3);
        Assert.All(three, member => Assert.Equal(five[member.Key], member.Value));
        await _release.WriteAndCheckAsync();

        int line = Kubelet.Log.Count;
        Assert.NotEqual(0, (await _release.HelmAsync("upgrade", "--reuse-values", "--set", "replicas=1")).ExitCode);
        await _release.WaitForLogAsync("orders-shrink", "the keyspace triple has a replication factor of 3", line);
        await _release.RollBackAsync(3);
        Assert.Equal(first, await PodIdsAsync());
        Assert.Equal(three, await _release.MembersAsync(3));

        await _release.DoAsync("quorate keyspace update triple --replicas 1");
        await _release.UpgradeAsync("replicas=1");
        await _release.MembersAsync(1);
        await _release.WriteAndCheckAsync();

        line = Kubelet.Log.Count;
        await _release.UpgradeAsync("replicas=3");
        await _release.WaitForLogAsync("orders-2", "directory-set-aside", line);
        Assert.Equal(five["orders-0"], Assert.Single((await _release.MembersAsync(3)).Values.Intersect(five.Values)));
        await _release.WriteAndCheckAsync();
        Assert.Contains("survivor", await _release.DoAsync($"quorate kv get lonely --keyspace {single}"));
    }

    [Fact]
    public async Task Restarts_remove_nobody_and_lost_volumes_are_replaced_only_with_a_quorum()
    {
        await _release.InstallAsync();
        await _release.WriteAndCheckAsync();
        Dictionary<string, string> members = await _release.MembersAsync(3);
        string[] pods = await PodIdsAsync();
        await _release.UpgradeAsync("environment.QUORATE_METRICS=extensive");
        Assert.Empty(pods.Intersect(await PodIdsAsync()));
        await Eventually.TrueAsync(() => TryEvictAsync("orders-1"));
        Assert.False(await TryEvictAsync("orders-2")); // The disruption budget protects the quorum.
        await _release.WaitForPodsAsync();
        await _release.UpgradeAsync("replicas=0");
        Tool.Result refused = await _release.HelmAsync("upgrade", "--reuse-values", "--set", "replicas=1");
        Assert.Contains("The cluster has 3 members, but no pods", refused.Error);
        await _release.UpgradeAsync("replicas=3");
        Assert.Equal(members, await _release.MembersAsync(3));
        await _release.WriteAndCheckAsync();

        // A shrink without a quorum deletes no pod. Pod 0 then loses its volume, and must not found a cluster of one.
        Kubelet.Down["orders-1"] = Kubelet.Down["orders-2"] = true;
        int line = Kubelet.Log.Count;
        refused = await _release.HelmAsync("upgrade", "--reuse-values", "--set", "replicas=1", "--timeout=30s");
        Assert.NotEqual(0, refused.ExitCode);
        await _release.WaitForLogAsync("orders-shrink", "waiting for the cluster", line);
        await _release.LoseVolumesAsync("orders-0");
        await _release.WaitForLogAsync("orders-0", "no new cluster is founded", line);

        // The way back needs no quorum. The replacement does, and one more member is not enough.
        await _release.RollBackAsync(4);
        Kubelet.Down.TryRemove("orders-1", out _);
        await _release.WaitForLogAsync("orders-0", "has no quorum", Kubelet.Log.Count);
        Assert.DoesNotContain(await _release.PodsAsync(), ChartRelease.IsReady);
        Kubelet.Down.Clear();
        await _release.WaitForPodsAsync();
        Assert.Equal("orders-0", Assert.Single((await _release.MembersAsync(3)).Except(members)).Key);
        await _release.WriteAndCheckAsync();

        // A member that is down when it is removed learns of that only when its pod returns.
        Kubelet.Down["orders-1"] = true;
        await _release.UpgradeAsync("replicas=1");
        await _release.WriteAndCheckAsync();
        Kubelet.Down.Clear();
        await _release.UpgradeAsync("replicas=3");
        Assert.Empty((await _release.MembersAsync(3)).Intersect(members));
        await _release.WriteAndCheckAsync();
    }

    [Fact]
    public async Task Two_lost_volumes_are_replaced_among_five_and_need_a_recovery_among_three()
    {
        await _release.InstallAsync("replicas=5");
        await _release.WriteAndCheckAsync();
        Dictionary<string, string> members = await _release.MembersAsync(5);
        await _release.LoseVolumesAsync("orders-0", "orders-1");
        await _release.WaitForPodsAsync();
        Assert.Equal(3, (await _release.MembersAsync(5)).Intersect(members).Count());
        await _release.WriteAndCheckAsync();

        // Pod 1 cannot join while pod 4 is down, and the shrink needs pod 1.
        int line = Kubelet.Log.Count;
        Kubelet.Down["orders-4"] = true;
        await _release.LoseVolumesAsync("orders-1");
        await _release.WaitForLogAsync("orders-1", "unhealthy cluster", line);
        await _release.UpgradeAsync("replicas=3");
        members = await _release.MembersAsync(3);
        await _release.WriteAndCheckAsync();

        line = Kubelet.Log.Count;
        Kubelet.Down["orders-0"] = Kubelet.Down["orders-1"] = true;
        await _release.LoseVolumesAsync("orders-0", "orders-1");
        await _release.WaitForLogAsync("orders-0", "exit code", line);
        await _release.WaitForLogAsync("orders-1", "exit code", line);
        Kubelet.Down.Clear();
        await _release.WaitForLogAsync("orders-0", "has no quorum", line);
        await _release.WaitForLogAsync("orders-1", "has no quorum", line);
        string plan = (await _release.ExecAsync("orders-2", "quorate recover --dry-run")).Succeeded();
        string code = Regex.Match(plan, @"--yes (\w+)").Groups[1].Value;
        (await _release.ExecAsync("orders-2", $"quorate recover --yes {code}")).Succeeded();
        await _release.WaitForPodsAsync();
        Assert.Equal("orders-2", Assert.Single((await _release.MembersAsync(3)).Intersect(members)).Key);
        await _release.WriteAndCheckAsync();
    }

    [Fact]
    public async Task A_secure_release_keeps_its_keys()
    {
        await _release.InstallAsync("replicas=1", "secure=true");
        Dictionary<string, string> first = await SecretsAsync();
        await File.WriteAllTextAsync(Path.Combine(_release.Certificates, "ca.crt"), first["orders-secure-tls/ca.crt"]);
        _release.Password = first["orders-secure-root/password"];
        await _release.WriteAndCheckAsync();
        await _release.UpgradeAsync("replicas=3");
        Assert.Contains("Add --set secure=true", (await _release.HelmAsync("upgrade", "--set", "replicas=3")).Error);
        await _release.UpgradeAsync("replicas=1");
        (await _release.HelmAsync("uninstall", "--wait")).Succeeded();
        await _release.InstallAsync("replicas=1", "secure=true");
        Assert.Equal(first, await SecretsAsync());
        await _release.WriteAndCheckAsync();

        async Task<Dictionary<string, string>> SecretsAsync() => (
            from secret in (await _release.Core.ListNamespacedSecretAsync(ChartRelease.Namespace)).Items
            where secret.Immutable == true
            from entry in secret.Data
            select ($"{secret.Metadata.Name}/{entry.Key}", Encoding.UTF8.GetString(entry.Value))).ToDictionary();
    }

    [Fact]
    public async Task A_locked_cluster_with_TLS_grows_replaces_and_shrinks()
    {
        string tls = _release.Certificates;
        Tool.Quorate("cert", "ca", "--dir", tls).Succeeded();
        string hosts = $"*.orders-members.shop.svc,{ChartRelease.Service}";
        Tool.Quorate("cert", "node", "tls", "--hosts", hosts, "--dir", tls).Succeeded();
        string[] files = ["ca.crt", "tls.crt", "tls.key"];
        await _release.CreateSecretAsync(
            "orders-tls", [.. files.Select(file => (file, File.ReadAllText(Path.Combine(tls, file))))]);
        await _release.CreateSecretAsync("orders-root", ("password", "s3cret"));
        await _release.CreateSecretAsync("orders-s3", ("AWS_ACCESS_KEY_ID", "dummy"));
        await _release.InstallAsync(
            "replicas=1", "tlsSecret=orders-tls", "rootSecret=orders-root", "environmentSecrets={orders-s3}");
        Assert.Equal("dummy\n", (await _release.ExecAsync("orders-0", "printenv AWS_ACCESS_KEY_ID")).Succeeded());
        (await _release.ExecAsync("orders-0", "quorate user add root", "s3cret\n")).Succeeded();
        (await _release.ExecAsync("orders-0", "quorate user grant-role root root")).Succeeded();
        (await _release.ExecAsync("orders-0", "quorate auth lock")).Succeeded();
        _release.Password = "s3cret";
        await _release.WriteAndCheckAsync();

        await _release.UpgradeAsync("replicas=3");
        Dictionary<string, string> members = await _release.MembersAsync(3);
        await _release.LoseVolumesAsync("orders-0");
        await _release.WaitForPodsAsync();
        Assert.Equal("orders-0", Assert.Single((await _release.MembersAsync(3)).Except(members)).Key);
        await _release.WriteAndCheckAsync();
        await _release.UpgradeAsync("replicas=1");
        await _release.MembersAsync(1);
        await _release.WriteAndCheckAsync();

        // The volumes and the recorded size outlive the release.
        await _release.UpgradeAsync("replicas=3");
        (await _release.HelmAsync("uninstall", "--wait")).Succeeded();
        Tool.Result refused = await _release.HelmAsync("install", "--set", "replicas=1");
        Assert.Contains("The cluster has 3 members, but no pods", refused.Error);
        await _release.InstallAsync("tlsSecret=orders-tls", "rootSecret=orders-root");
        await _release.WaitForPodsAsync();
        await _release.WriteAndCheckAsync();

        _release.Password = null;
        Assert.NotEqual(0, (await _release.TryAsync("quorate kv get order/ --prefix")).ExitCode);
        Assert.NotEqual(0, (await _release.TryAsync("redis-cli smembers orders")).ExitCode);
        Assert.DoesNotContain(Kubelet.Log, static line => line.Contains("s3cret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_release_of_the_former_chart_upgrades_and_then_grows()
    {
        Kubelet.Images["released"] = Release.Build(Release.Second);
        string archive = Path.Combine(_release.Directory, "released.tgz");
        string tree = $"{Release.Second}:deploy/helm/quorate";
        Tool.Run(Tool.Find("git"), ["-C", Sources.Directory, "archive", "--prefix=quorate/", "-o", archive, tree])
            .Succeeded();
        _release.Chart = archive;
        await _release.InstallAsync("image.tag=released", "redisPort=6379", "kafkaPort=9092");
        await _release.WriteAndCheckAsync();
        Dictionary<string, string> members = await _release.MembersAsync(3);

        _release.Chart = ChartRelease.CurrentChart;
        Tool.Result refused = await _release.HelmAsync("upgrade", "--reuse-values", "--set", "replicas=1");
        Assert.Contains("Upgrade the chart with --set replicas=3 first", refused.Error);
        await _release.UpgradeAsync("image.tag=current");
        Assert.Equal(members, await _release.MembersAsync(3));
        Assert.DoesNotContain("QUORATE_LISTEN_ADMIN_URLS", Kubelet.ContainerOf("orders-0").Environment);
        await _release.UpgradeAsync("replicas=4");
        await _release.LoseVolumesAsync("orders-0");
        await _release.WaitForPodsAsync();
        Assert.Equal(2, (await _release.MembersAsync(4)).Intersect(members).Count());
        await _release.WriteAndCheckAsync();
    }

    private async Task<string[]> PodIdsAsync() => [.. (await _release.PodsAsync()).Select(static pod => pod.Uid())];

    // The cluster chooses the member, so this creates keyspaces with one replica until one is on a given member.
    private async Task<string> CreateKeyspaceOnAsync(params string[] members)
    {
        for (int i = 0; ; i++)
        {
            Assert.InRange(i, 0, 10);
            await _release.DoAsync($"quorate keyspace create single{i} --replicas 1");
            string status = await _release.DoAsync($"quorate keyspace status --keyspace single{i} --format json");
            string holder = Regex.Match(status, @"""members"":\s*\[\s*""0*(\w+)""").Groups[1].Value;
            if (members.Contains(holder)) { return $"single{i}"; }
        }
    }

    private async Task<bool> TryEvictAsync(string pod)
    {
        try
        {
            var eviction = new V1Eviction { Metadata = new() { Name = pod } };
            await _release.Core.CreateNamespacedPodEvictionAsync(eviction, pod, Namespace, cancellationToken: Stop);
            return true;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.TooManyRequests)
        {
            return false;
        }
    }

    // "kubectl port-forward" makes the browser send the host localhost.
    private async Task OpenMetricsAndDashboardAsync()
    {
        string address = Kubelet.ContainerOf("orders-1").Address;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string metrics = await http.GetStringAsync(new Uri($"http://{address}:2381/metrics"), Stop);
        Assert.Contains("etcd_server_has_leader", metrics);
        string token = (await _release.ExecAsync("orders-1", "quorate inspect token /data/member")).Succeeded().Trim();
        http.DefaultRequestHeaders.Host = "localhost:2378";
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        using HttpResponseMessage live = await http.GetAsync(
            new Uri($"http://{address}:2378/api/live"), HttpCompletionOption.ResponseHeadersRead, Stop);
        live.EnsureSuccessStatusCode();
    }
}
