using System.Net;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

// What every kind promises about the reset of a test cluster.
public sealed partial class KindContractTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_reset_removes_data_users_the_lock_and_added_keyspaces(bool isSpreadOut)
    {
        await using var cluster = new KindCluster(KindSample.All, isSpreadOut ? ["a", "b", "c"] : ["a"])
        {
            IsSteady = true,
        };
        AllowReset(cluster, kind => !isSpreadOut ? "" : kind.HasSlots ? ", shards: 3" : ", replicas: 1");
        await PrepareUserAsync(cluster);
        using RpcClient root = cluster.Admin("a", user: new("root", "first"));
        using RpcClient anyone = cluster.Admin("a");
        ShardId[] shards = [.. cluster.NodeOf("a").Keyspaces.All.Select(static one => one.Shard)];
        await root.CallAsync(Rpcs.KeyspaceCreate, new() { Name = "added" }, Eventually.Deadline);
        await root.CallAsync(Rpcs.KeyspaceUpdate, new() { Name = "redis", QuotaBytes = 1 << 20 }, Eventually.Deadline);
        await Assert.ThrowsAsync<RpcFailure>(() => ResetAsync(anyone));

        await ResetAsync(root);
        Assert.Empty((await anyone.CallAsync(Rpcs.UserList, new(), Eventually.Deadline)).Users);
        Assert.Equal(shards, cluster.NodeOf("a").Keyspaces.All.Select(static one => one.Shard));
        Assert.All(cluster.NodeOf("a").Keyspaces.All, static one => Assert.Equal(0, one.QuotaBytes));
        await Task.WhenAll(KindSample.All.Select(async kind =>
        {
            using KindConnection client = cluster.Connect(kind, "a");
            await ExpectEmptyAndWriteAsync(kind, client);
        }));
    }

    [Fact]
    public Task Resets_keep_connections_and_leave_no_rows_behind() => ResetRepeatedlyAsync(times: 5);

    [Fact]
    [Trait("Category", "Long")]
    public Task A_thousand_resets_leave_no_rows_behind() => ResetRepeatedlyAsync(times: 1000);

    [Fact]
    public async Task A_cluster_that_starts_locked_stays_locked_and_keeps_its_sessions()
    {
        await using var cluster = new KindCluster(KindSample.All, "a");
        AllowReset(cluster, static _ => "");
        await File.WriteAllTextAsync(cluster.PathOf("password"), "first-secret", TestContext.Current.CancellationToken);
        cluster.Settings = [.. cluster.Settings, (SettingKeys.InitialRootPasswordFile, cluster.PathOf("password"))];
        await cluster.StartAsync(["a"]);
        var login = new UserLogin("root", "first-secret");
        using RpcClient root = cluster.Admin("a", user: login);
        using KindConnection client = cluster.Connect(Sample("redis"), "a");
        Assert.True(await Sample("redis").LoginAsync(client, login));
        await root.CallAsync(Rpcs.UserAdd, new() { Name = "added", Password = "first" }, Eventually.Deadline);

        await ResetAsync(root);
        Assert.True(cluster.NodeOf("a").Keyspaces.IsLocked);
        Assert.Equal(["root"], (await root.CallAsync(Rpcs.UserList, new(), Eventually.Deadline)).Users);
        Assert.Equal([Answer.Done], await Ledger.SendAsync(Sample("redis"), client, "value"));
    }

    [Fact]
    public async Task A_reset_needs_the_flag_on_most_members_is_audited_and_refuses_web_pages()
    {
        await using var cluster = new KindCluster([], "a", "b");
        await cluster.CreateAsync();
        using RpcClient admin = cluster.Admin("a");
        await ExpectRefusalAsync();
        cluster.Settings = [(SettingKeys.AllowReset, "true"), (SettingKeys.AuditLog, cluster.PathOf("audit"))];
        await cluster.StartAsync(["a"]);
        await ExpectRefusalAsync();
        cluster.Settings = [(SettingKeys.AllowReset, "true")];
        await cluster.StartAsync(["b"]);

        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync("POST", "/v3/cluster/reset", "http://localhost:3000"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync("OPTIONS", "/resetpb.Cluster/Reset", "null"));
        Assert.Equal(HttpStatusCode.MethodNotAllowed, await SendAsync("GET", "/v3/cluster/reset"));
        await Eventually.TrueAsync(async () => await SendAsync("POST", "/v3/cluster/reset") == HttpStatusCode.OK);
        await cluster.StopAsync("a");
        string audit = await File.ReadAllTextAsync(cluster.PathOf("audit"), TestContext.Current.CancellationToken);
        Assert.Matches("cluster-reset.*\"denied\"", audit);
        Assert.Matches("cluster-reset.*\"ok\"", audit);

        Task ExpectRefusalAsync() => Eventually.HoldsAsync(async () => Assert.Contains(
            "not started for tests", (await Assert.ThrowsAsync<RpcFailure>(() => ResetAsync(admin))).Message));

        async Task<HttpStatusCode> SendAsync(string method, string path, string? origin = null)
        {
            using var http = new HttpClient();
            using var request = new HttpRequestMessage(new(method), cluster.ClientUrl("a") + path);
            if (origin is not null) { request.Headers.Add("Origin", origin); }
            using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            return response.StatusCode;
        }
    }

    private static async Task ResetRepeatedlyAsync(int times)
    {
        await using var cluster = new KindCluster(KindSample.All, "a");
        AllowReset(cluster, static _ => "");
        await cluster.CreateAsync();
        using RpcClient admin = cluster.Admin("a");
        Dictionary<KindSample, KindConnection> clients =
            KindSample.All.ToDictionary(static kind => kind, kind => cluster.Connect(kind, "a"));
        List<string> first = [];
        for (int i = 0; i < times; i++)
        {
            await Task.WhenAll(clients.Select(static one => ExpectEmptyAndWriteAsync(one.Key, one.Value)));
            await ResetAsync(admin);
            if (i == 1) { first = await CountAsync(); }
        }

        Assert.Equal(first, await CountAsync());
        foreach (KindConnection client in clients.Values) { client.Dispose(); }

        // etcd keeps a bounded history, and the stamps of S3 come with its hourly upkeep.
        async Task<List<string>> CountAsync()
        {
            List<string> counts = [];
            foreach ((KindSample kind, KindConnection client) in clients.Where(static one => one.Key.Name != "etcd"))
            {
                var shard = new ShardId(await cluster.ShardOfAsync(kind));
                using IReadView view = (await cluster.NodeOf("a").ReadAsync(shard, ReadLevel.Linearizable)).View!;
                using ICursor rows = view.OpenCursor([1], []);
                int count = 0;
                for (bool has = rows.SeekFirst(); has; has = rows.Next())
                {
                    if (rows.Key is not [3, (byte)'M']) { count++; }
                }

                counts.Add($"{kind.Name}: {count} rows, {client.Connects} connections");
            }

            return counts;
        }
    }

    private static void AllowReset(KindCluster cluster, Func<KindSample, string> shapeOf)
    {
        IEnumerable<string> keyspaces =
            KindSample.All.Select(kind => $"{{ name: {kind.Name}, kind: {kind.Name}{shapeOf(kind)} }}");
        File.WriteAllText(cluster.PathOf("seed.yaml"), $"keyspaces: [{string.Join(", ", keyspaces)}]");
        cluster.Settings = [(SettingKeys.AllowReset, "true"), (SettingKeys.Seed, cluster.PathOf("seed.yaml"))];
    }

    private static async Task ResetAsync(RpcClient admin) =>
        await admin.CallAsync(Rpcs.ClusterReset, new(), Eventually.Deadline);

    private static async Task ExpectEmptyAndWriteAsync(KindSample kind, KindConnection client)
    {
        await Eventually.TrueAsync(() => kind.PrepareAsync(client), $"a {kind.Name} list");
        var ledger = new Ledger(kind);
        await ledger.CheckAsync(client);
        await ledger.WriteAsync(client);
        await ledger.CheckAsync(client);
    }
}
