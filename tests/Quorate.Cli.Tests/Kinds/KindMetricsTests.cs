using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>The supplied scrape, the dashboard and the status describe the keyspaces of every kind.</summary>
public sealed class KindMetricsTests
{
    private const int ValueBytes = 100_000;
    private const int Values = 12;

    // Each of these series describes one etcd keyspace.
    private static readonly string[] OfOneKeyspace = ["etcd_server_", "etcd_mvcc_", "etcd_debugging_", "grpc_server_"];

    [Fact]
    public void The_dashboard_has_a_row_for_each_kind_and_no_panel_of_one_keyspace()
    {
        string text = File.ReadAllText(Repository.Path("deploy", "grafana", "quorate.json"));
        string[] rows =
        [
            .. JsonNode.Parse(text)!["panels"]!.AsArray().Where(static panel => (string?)panel!["type"] == "row")
                .Select(static row => (string)row!["title"]!),
        ];
        foreach (string name in KindSample.All.Select(static kind => kind.Name).Append("transactions"))
        {
            Assert.Contains(rows, row => row.StartsWith(name, StringComparison.OrdinalIgnoreCase));
        }

        Assert.All(OfOneKeyspace, prefix => Assert.DoesNotContain(prefix, text, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task The_figures_of_a_member_cover_every_kind()
    {
        await using var cluster = new KindCluster(KindSample.All, "a")
        {
            Settings = [(SettingKeys.MemTableBytes, "1048576")],
            Shards = 2,
        };
        await cluster.CreateAsync();
        await Task.WhenAll(KindSample.All.Select(kind => FillAsync(cluster, kind)));
        using RpcClient admin = cluster.Admin("a");
        double flushed = 0;
        await Eventually.HoldsAsync(async () =>
        {
            string page = await cluster.MetricsAsync("a");
            KeyspaceListResponse list =
                await admin.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest(), Eventually.Deadline);
            foreach (string kind in KindSample.All.Select(static kind => kind.Name))
            {
                string labels = $"{{keyspace=\"{kind}\",kind=\"{kind}\"}}";
                long size = list.Keyspaces.Single(one => one.Name == kind).DbSize;
                Assert.InRange(size, Values * ValueBytes / 2, long.MaxValue);
                Assert.Equal(size, ValueOf(page, $"quorate_keyspace_size_bytes{labels}"));
                Assert.InRange(ValueOf(page, $"quorate_keyspace_stored_bytes{labels}"), size, 3 * size);
                Assert.Equal(1 << 30, ValueOf(page, $"quorate_keyspace_quota_bytes{labels}"));
                int shards = cluster.NodeOf("a").Keyspaces.Find(kind)!.AllShards.Count();
                Assert.Equal(shards, ValueOf(page, $"quorate_keyspace_replicas{labels}"));
                Assert.Equal(shards, ValueOf(page, $"quorate_keyspace_leader_changes_total{labels}"));
                Assert.Contains(
                    $"quorate_request_duration_seconds_count{{door=\"{kind}\",keyspace=\"{kind}\",", page,
                    StringComparison.Ordinal);
            }

            ShardStatus[] replicas = [.. cluster.NodeOf("a").Statuses];
            flushed = ValueOf(page, "quorate_flushed_bytes_total");
            Assert.InRange(flushed, Values * ValueBytes, long.MaxValue);
            Assert.Equal(replicas.Sum(static one => one.FlushedBytes), flushed);
            Assert.Equal(replicas.Sum(static one => one.CompactedBytes), ValueOf(page, "quorate_merged_bytes_total"));
            Assert.Equal(
                replicas.Sum(static one => one.CompactionDebtBytes), ValueOf(page, "quorate_merge_debt_bytes"));
            JsonNode status = JsonNode.Parse(await cluster.RunAsync("status --format json"))![0]!;
            Assert.InRange((long)status["memberSize"]!, list.Keyspaces.Sum(static one => one.DbSize), long.MaxValue);
        });

        await CheckOwnPagesAsync(cluster);

        // AMQP refuses no write at the quota. It blocks the connection instead.
        await Task.WhenAll(
            KindSample.All.Where(static kind => kind.Name != "amqp").Select(kind => CountsRefusalAsync(cluster, kind)));
        await cluster.RunAsync([.. KindSample.All.Select(static kind => $"keyspace delete {kind.Name} --yes")]);
        string after = await cluster.MetricsAsync("a");
        Assert.InRange(ValueOf(after, "quorate_flushed_bytes_total"), flushed, long.MaxValue);
        Assert.Single(Samples(after, "quorate_keyspace_stored_bytes{"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_member_without_a_replica_of_default_has_a_leader_and_knows_the_size()
    {
        string[] members = ["a", "b"];
        await using var cluster = new KindCluster([], members);
        await cluster.CreateAsync();
        await Eventually.HoldsAsync(() => cluster.RunAsync("kv put a 1", "keyspace update default --replicas 1"));
        await Eventually.HoldsAsync(async () =>
        {
            string other = Assert.Single(members, one => cluster.NodeOf(one).StatusOf(ShardId.First) is null);
            string page = await cluster.MetricsAsync(other);
            Assert.Equal(1, ValueOf(page, "etcd_server_has_leader"));
            Assert.NotEqual(0, ValueOf(page, "quorate_keyspace_size_bytes{keyspace=\"default\",kind=\"etcd\"}"));
            JsonNode health = JsonNode.Parse(await cluster.RunAsync("health --cluster --format json"))!;
            Assert.Equal([0, 0], health["endpoints"]!.AsArray().Select(static one => (int)one!["lag"]!));
        });
    }

    // A tenant's page has its own keyspace and no other.
    private static async Task CheckOwnPagesAsync(KindCluster cluster)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        foreach (KindSample kind in KindSample.All)
        {
            string page = await http.GetStringAsync(new Uri($"{cluster.ClientUrl("a")}/keyspaces/{kind.Name}/metrics"));
            string size = Assert.Single(Samples(page, "quorate_keyspace_size_bytes{"));
            Assert.StartsWith($"keyspace=\"{kind.Name}\"", size, StringComparison.Ordinal);
        }
    }

    private static async Task CountsRefusalAsync(KindCluster cluster, KindSample kind)
    {
        await cluster.SetQuotaAsync(kind, ValueBytes);
        using KindConnection client = cluster.Connect(kind, "a");
        await Eventually.TrueAsync(async () => await Ledger.SendAsync(kind, client, "0:") is not [Answer.Done]);
        await Eventually.HoldsAsync(async () => Assert.Contains(
            Samples(await cluster.MetricsAsync("a"), $"quorate_requests_total{{door=\"{kind.Name}\","),
            static sample => !sample.Contains("outcome=\"ok\"", StringComparison.Ordinal)));
    }

    private static async Task FillAsync(KindCluster cluster, KindSample kind)
    {
        await cluster.SetQuotaAsync(kind, 1 << 30);
        using KindConnection client = cluster.Connect(kind, "a");
        await new Ledger(kind).BeginAsync(client);
        byte[] noise = new byte[ValueBytes * 3 / 4];
        for (int i = 1; i <= Values; i++)
        {
            new Random(i).NextBytes(noise);
            string value = $"{i}:{Convert.ToBase64String(noise)}";
            await Eventually.TrueAsync(async () => await Ledger.SendAsync(kind, client, value) is [Answer.Done]);
        }
    }

    private static IEnumerable<string> Samples(string page, string prefix) => page.Split('\n')
        .Where(line => line.StartsWith(prefix, StringComparison.Ordinal)).Select(line => line[prefix.Length..]);

    private static double ValueOf(string page, string series) =>
        double.Parse(Assert.Single(Samples(page, series + " ")), CultureInfo.InvariantCulture);
}
