using System.Text.RegularExpressions;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Node.Loop;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>What etcd's Grafana dashboard and alert rules ask for, as docs/operations/metrics.md lists it.</summary>
public sealed partial class DashboardTests
{
    // From the expressions of contrib/mixin (main), and of grafana.json and etcd3_alert.rules.yml of 3.4 and 3.5, with the labels that they select or sum by.
    private static readonly string[] Asked =
    [
        "etcd_server_has_leader", "etcd_server_leader_changes_seen_total", "etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total",
        "etcd_server_proposals_pending", "etcd_server_proposals_failed_total", "etcd_server_quota_backend_bytes",
        "grpc_server_started_total grpc_type grpc_service", "grpc_server_handled_total grpc_type grpc_service grpc_code grpc_method",
        "grpc_server_handling_seconds grpc_type grpc_method grpc_service le", "etcd_disk_wal_fsync_duration_seconds le", "etcd_disk_backend_commit_duration_seconds le",
        "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes", "etcd_network_client_grpc_received_bytes_total",
        "etcd_network_client_grpc_sent_bytes_total", "etcd_network_peer_received_bytes_total From", "etcd_network_peer_sent_bytes_total To",
        "etcd_network_peer_sent_failures_total To", "etcd_network_peer_round_trip_time_seconds To le", "process_resident_memory_bytes",
        "etcd_http_failed_total", "etcd_http_received_total", "etcd_http_successful_duration_seconds le",

        // Of etcd's metrics page; dashboards of others ask for them.
        "etcd_mvcc_put_total", "etcd_mvcc_delete_total", "etcd_mvcc_txn_total", "etcd_mvcc_range_total", "etcd_server_client_requests_total type client_api_version",
    ];

    // Goal: each series asked for is served, with its labels, or listed as not served; and the page of the docs lists them all.
    [Fact]
    public async Task Each_series_asked_for_is_served_or_listed()
    {
        await using EtcdDoor door = await EtcdDoor.Open(o => o with { MeasuresCalls = true, Counters = Counters });
        string page = await door.Get("/metrics");
        string[] docs = (await File.ReadAllTextAsync(Repository.Path("docs", "operations", "metrics.md"))).Split("## Not served");
        string[] served = [.. Listed(docs[0])];
        string[] absent = [.. Listed(docs[1])];

        Assert.Equal(Asked.Select(static series => series.Split(' ')[0]).Order(StringComparer.Ordinal), served.Concat(absent).Order(StringComparer.Ordinal));
        Assert.All(absent, name => Assert.DoesNotContain($"\n{name}", page, StringComparison.Ordinal));
        foreach (string[] series in Asked.Select(static series => series.Split(' ')).Where(series => served.Contains(series[0])))
        {
            string sample = page.Split('\n').First(line => line.StartsWith(series[0], StringComparison.Ordinal)); // Of a histogram, a bucket.
            Assert.All(series[1..], label => Assert.Matches($"[{{,]{label}=\"", sample));
        }
    }

    // Goal: the store's counts are those of etcd 3.4.23 after the same requests.
    [Fact]
    public async Task What_the_store_did_is_counted_as_in_etcd()
    {
        await using EtcdDoor door = await EtcdDoor.Open();
        await door.Put("a", "1");
        await door.Call(Rpcs.Range, EtcdDoor.NewRange("a"));
        await door.Call(Rpcs.DeleteRange, new DeleteRangeRequest { Key = EtcdDoor.NewRange("a").Key });
        await door.Put("b", "1");
        var txn = new TxnRequest();
        txn.Success.Add(new RequestOp { RequestPut = EtcdDoor.NewPut("c", "1") });
        txn.Success.Add(new RequestOp { RequestRange = EtcdDoor.NewRange("b") });
        await door.Call(Rpcs.Txn, txn);

        string[] expected =
        [
            "etcd_mvcc_put_total 3", "etcd_mvcc_range_total 2", "etcd_mvcc_delete_total 1", "etcd_mvcc_txn_total 1",
            "etcd_server_client_requests_total{client_api_version=\"unknown\",type=\"unary\"} 5",
        ];
        string page = await door.GetWith("/metrics", expected);
        Assert.All(expected, sample => Assert.Contains($"\n{sample}\n", page, StringComparison.Ordinal));
    }

    // Goal: the alert on space compares with what holds: the quota, or without one what the disk has room for.
    [Theory]
    [InlineData(0, 4096 + 1000)]
    [InlineData(77_777, 77_777)]
    public async Task The_quota_is_what_the_keyspace_may_take(long quota, long expected)
    {
        await using EtcdDoor door = await EtcdDoor.Open(o => o with { QuotaBytes = quota, Counters = Counters });
        Assert.Contains($"\netcd_server_quota_backend_bytes {expected}\n", await door.Get("/metrics"), StringComparison.Ordinal);
    }

    private static NodeCounters Counters()
    {
        var times = new LatencySummary(1, 0, TimeSpan.FromMilliseconds(1), default, default, [0, 1, 0]);
        var peer = new PeerCounters(new NodeId(0xB2), IsConnected: true, 0, 1, 1, 1, 1, 0, 1) { RoundTrips = times };
        return new NodeCounters(times, 0, 0, 0, 0, 0, 0, 0, 0, FreeBytes: 1000, DiskNearlyFull: false, long.MaxValue, default, [peer]);
    }

    // The names in the first column of its tables.
    private static IEnumerable<string> Listed(string text) => text.Split('\n').Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
        .SelectMany(static line => Name().Matches(line.Split('|')[1]).Select(static match => match.Groups[1].Value));

    [GeneratedRegex("`([a-z_]+)`")]
    private static partial Regex Name();
}
