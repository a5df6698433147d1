using System.Globalization;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Node.Loop;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc.Metrics;

/// <summary>
/// The page <c>/metrics</c>: under etcd's names what means the same here, so that dashboards and alerts written for etcd go on;
/// what etcd measures and this server does not have (bbolt's commits, Go's memory) is left out. To add one: a line here.
/// </summary>
internal sealed class MetricsPage
{
    private const int FinerBounds = 5; // Below 5 ms, where etcd's begin.

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(200);

    private readonly RpcService _service;
    private readonly RpcServerOptions _options;
    private readonly DoorMeters _meters;
    private readonly ReplicaMetrics _replicas = new();
    private readonly StoreMetrics _stores;

    public MetricsPage(RpcService service, RpcServerOptions options, DoorMeters meters)
    {
        _service = service;
        _options = options;
        _meters = meters;
        _stores = new(options);
    }

    /// <summary>Makes the page, with what its reader may see.</summary>
    public async Task<string> RenderAsync(UserRights reader)
    {
        var page = new MetricsText { MayNameDataOf = reader.ReadsAll, Shows = reader.Monitors };
        if (_options.Keyspace == KeyspaceRules.DefaultName)
        {
            SafetyMetrics.Write(
                page, _options.Node, await _service.Admin.SafetyAsync(SafetyMetrics.Wait).ConfigureAwait(false));
        }

        NodeCounters? counters = _options.Counters?.Invoke();

        // A busy loop is not waited for. The page then lacks the series that need its report.
        Task<PlacementReport?> asking = _options.Node.PlacementsAsync().AsTask();
        PlacementReport? report = asking.Wait(Patience) ? asking.Result : null;
        WriteServer(page);
        if (_options.Keyspace == KeyspaceRules.DefaultName) { WritePlacements(page, report); }
        if (_options.Keyspace == KeyspaceRules.DefaultName) { BackupMetrics.Write(page, _options.Node); }
        WriteStore(page, counters);
        _replicas.Write(page, _options.Node, _options.Keyspace == KeyspaceRules.DefaultName ? null : _options.Shard);
        _stores.Write(page, report);
        if (counters is not null) { WriteNode(page, counters); }
        WriteCalls(page);
        DoorMetrics.Write(page, _options.Doors, _options.Keyspace == KeyspaceRules.DefaultName ? null : _options.Keyspace);
        KeyspaceMetrics.Write(page, _options.Node, _options.Keyspace);
        SecurityMetrics.Write(page, _options);
        ProcessMetrics.Write(page);
        return page.ToString();
    }

    private void WriteServer(MetricsText page)
    {
        ShardStatus? status = _options.Node.StatusOf(_options.Shard);

        // A member that forwards the keyspace's requests answers for the cluster's metadata, as its status does.
        ShardStatus? followed =
            _service.Served.IsWithOthers(_options.Shard) ? _options.Node.StatusOf(_options.Node.ClusterShard) : status;
        page.One(
            "etcd_server_has_leader", "gauge", "Whether or not a leader exists. 1 is existence, 0 is not.",
            followed is { Leader.IsNone: false } ? 1 : 0);
        page.One("etcd_server_is_leader", "gauge", "Whether or not this member is a leader. 1 if is, 0 otherwise.", status is { Role: Role.Leader } ? 1 : 0);
        page.One("etcd_server_is_learner", "gauge", "Whether or not this member is a learner. 1 if is, 0 otherwise.", status is { IsLearner: true } ? 1 : 0);
        page.One(
            "etcd_server_leader_changes_seen_total", "counter",
            "Leader changes seen since startup.", status?.LeaderChanges ?? 0);
        page.One("etcd_server_proposals_committed_total", "gauge", "Index of the last entry that is committed.", status?.Commit.Value ?? 0);
        page.One("etcd_server_proposals_applied_total", "gauge", "Index of the last entry that is applied.", status?.Applied.Value ?? 0);
        page.One("etcd_server_proposals_pending", "gauge", "Pending writes from clients of this member.",
            _service.Served.PendingProposals);
        page.One("etcd_server_proposals_failed_total", "counter",
            "Writes that this member rejected or whose outcome is unknown.",
            _service.Served.FailedProposals);
        page.One(
            "etcd_server_id", "gauge", "The member's id, in hexadecimal.", 1,
            ("server_id", _options.Node.Node.Value.ToString("x", CultureInfo.InvariantCulture)));
        page.One("etcd_server_version", "gauge", "The version of etcd whose API is served.", 1, ("server_version", EtcdVersion.Server));
        page.One("etcd_cluster_version", "gauge", "The version of etcd that all members serve.", 1, ("cluster_version", EtcdVersion.Cluster));
        WriteHealth(page);
        HealthMetrics.Write(page, _options.Node, _options.Keyspace, _options.Shard);
    }

    private void WritePlacements(MetricsText page, PlacementReport? report)
    {
        if (_options.Node.StandbyLag is { } lag)
        {
            page.One(
                "quorate_standby_lag_seconds", "gauge",
                "This standby member has applied all writes that are older than this.",
                lag == TimeSpan.MaxValue ? double.PositiveInfinity : lag.TotalSeconds);
        }

        if (report is null) { return; }
        PlacedGroup[] groups = [.. report.Groups()];
        PlacedGroup[] here = [.. groups.Where(group => group.Shard.DesiredOn(_options.Node.Node) is not null)];
        int led = report.Nodes.FirstOrDefault(member => member.Node == _options.Node.Node)?.Load?.Shards.Count(static held => held.IsLeader) ?? 0;
        page.Begin("quorate_groups", "gauge", "Shards that are assigned to this member, by its role.");
        page.Sample("quorate_groups", led, ("role", "leader"));
        page.Sample("quorate_groups", Math.Max(0, here.Length - led), ("role", "follower"));
        page.One(
            "quorate_groups_asleep", "gauge",
            "Idle shards on this member, which use no processor time.", report.SleepingReplicas);
        page.One(
            "quorate_shards_under_replicated", "gauge",
            "Shards with fewer reachable replicas than their replication factor.",
            groups.Count(static group => group.IsUnderReplicated));
        page.One(
            "quorate_shards_without_majority", "gauge",
            "Shards that are unavailable because they have lost quorum.",
            groups.Count(static group => group.IsUnavailable));
        page.One(
            "quorate_replicas_without_label", "gauge",
            "Replicas on members that lack the label of their keyspace.",
            groups.Sum(static group => group.WithoutLabel.Length));
        page.One(
            "quorate_moves_running", "gauge",
            "Shards with a replica move in progress.", groups.Count(static group => group.IsMoving));
        page.One(
            "quorate_move_bytes_total", "counter",
            "Bytes that this member has sent to create new replicas.", report.MovedBytes);
        page.Begin(
            "quorate_automatic_splits_total", "counter",
            "Automatic splits that this member has begun as the leader of the cluster, by reason.");
        page.Sample("quorate_automatic_splits_total", report.AutomaticSplits.BySize, ("reason", "size"));
        page.Sample("quorate_automatic_splits_total", report.AutomaticSplits.ByLoad, ("reason", "load"));
        page.One(
            "quorate_map_version", "gauge",
            "Log index of the last placement change that this member knows. All members converge on the same value.",
            report.Version.Value);
    }

    private void WriteHealth(MetricsText page)
    {
        IReadOnlyList<(string Page, string Check, long Passed, long Failed, bool Last)> all = _meters.Health.All;
        page.One("etcd_server_health_success", "counter", "Successful checks by /health.", all.Where(c => c.Page == "health").Sum(c => c.Passed));
        page.One("etcd_server_health_failures", "counter", "Failed checks by /health.", all.Where(c => c.Page == "health").Sum(c => c.Failed));
        page.Begin("etcd_server_healthcheck", "gauge", "The last result of each check of /livez and /readyz.");
        foreach ((string type, string name, long _, long _, bool last) in all.Where(c => c.Page != "health"))
        {
            page.Sample("etcd_server_healthcheck", last ? 1 : 0, ("name", name), ("type", type));
        }

        page.Begin("etcd_server_healthchecks_total", "counter", "Checks of /livez and /readyz.");
        foreach ((string type, string name, long passed, long failed, bool _) in all.Where(c => c.Page != "health"))
        {
            page.Sample("etcd_server_healthchecks_total", passed, ("name", name), ("status", "success"), ("type", type));
            page.Sample("etcd_server_healthchecks_total", failed, ("name", name), ("status", "error"), ("type", type));
        }
    }

    private void WriteStore(MetricsText page, NodeCounters? counters)
    {
        ShardStatus? status = _options.Node.StatusOf(_options.Shard);
        long bytes = status?.DiskBytes ?? 0;
        page.One("etcd_mvcc_db_total_size_in_bytes", "gauge", "Size of the keyspace on disk, in bytes.", bytes);
        page.One(
            "etcd_mvcc_db_total_size_in_use_in_bytes", "gauge",
            "Size of the keyspace on disk without the garbage in value files, in bytes.",
            bytes - (status?.DeadBytes ?? 0));
        OperationCounts done = status?.Operations ?? default;
        page.One("etcd_mvcc_put_total", "counter", "Keys written, by clients of all members.", done.Puts);
        page.One("etcd_mvcc_delete_total", "counter", "Deletions, by clients of all members.", done.Deletes);
        page.One(
            "etcd_mvcc_txn_total", "counter",
            "Write transactions with more than one operation, by clients of all members.", done.Transactions);
        page.One(
            "etcd_mvcc_range_total", "counter", "Reads by clients of this member, and reads in write transactions.",
            done.Ranges + _meters.Of("/etcdserverpb.KV/Range").Handled(GrpcStatus.OK));
        if (_service.Served.MaxBytes(counters?.FreeBytes ?? -1) is { } most)
        {
            page.One(
                "etcd_server_quota_backend_bytes", "gauge",
                "Maximum size of the keyspace on disk: its quota, or the available space.", most);
        }

        if (_service.Keys?.Revisions() is { } revisions)
        {
            page.One("etcd_debugging_mvcc_current_revision", "gauge", "The current revision of this member.", revisions.Current);
            page.One("etcd_debugging_mvcc_compact_revision", "gauge", "The revision of the last compaction; -1 without one.", revisions.Compacted);
        }

        (int all, int synced) = _service.Keys?.WatcherCounts ?? default;
        page.One("etcd_debugging_mvcc_watcher_total", "gauge", "Active watchers.", all);
        page.One(
            "etcd_debugging_mvcc_slow_watcher_total", "gauge",
            "Watchers that are behind the current revision.", all - synced);
        page.One(
            "etcd_debugging_mvcc_watch_stream_total", "gauge", "Open watch streams.",
            _meters.Of("/etcdserverpb.Watch/Watch").Open);
    }

    private void WriteNode(MetricsText page, NodeCounters counters)
    {
        page.Begin(
            "etcd_disk_wal_fsync_duration_seconds", "histogram",
            "Latency of a write and fsync of the write-ahead log (WAL).");
        Latency(page, "etcd_disk_wal_fsync_duration_seconds", counters.Syncs);
        page.One("etcd_disk_wal_write_bytes_total", "counter", "Bytes written to the log.", counters.Syncs.Bytes);

        string local = _options.Node.Node.Value.ToString("x", CultureInfo.InvariantCulture);
        Peers(page, counters, "etcd_network_active_peers", "gauge", "Whether the peer is connected.",
            (peer, id) => (peer.IsConnected ? 1 : 0, [("Local", local), ("Remote", id)]));
        Peers(page, counters, "etcd_network_peer_sent_bytes_total", "counter", "Bytes sent to the peer.", (peer, id) => (peer.SentBytes, [("To", id)]));
        Peers(page, counters, "etcd_network_peer_received_bytes_total", "counter", "Bytes received from the peer.",
            (peer, id) => (peer.ReceivedBytes, [("From", id)]));
        Peers(page, counters, "etcd_network_peer_sent_failures_total", "counter", "Messages to the peer that were dropped.",
            (peer, id) => (peer.DroppedFrames, [("To", id)]));
        page.Begin(
            "etcd_network_peer_round_trip_time_seconds", "histogram",
            "Round-trip time to the peer, sampled at each scrape.");
        foreach (PeerCounters peer in counters.Peers)
        {
            if (peer.RoundTrips is { } trips) { Latency(page, "etcd_network_peer_round_trip_time_seconds", trips, ("To", peer.Peer.Value.ToString("x", CultureInfo.InvariantCulture))); }
        }

        Peers(
            page, counters, "quorate_peer_queued_bytes", "gauge",
            "Bytes queued for sending to the peer.", (peer, id) => (peer.QueuedBytes, [("To", id)]));

        page.One(
            "quorate_log_sync_queue_bytes", "gauge",
            "Bytes queued for the thread that fsyncs the log.", counters.SyncQueueBytes);
        page.One(
            "quorate_inbox_requests", "gauge", "Requests queued for the member's loops.", counters.InboxRequests);
        page.One("quorate_jobs_waiting", "gauge", "Flushes, compactions and snapshots that wait for a thread.", counters.JobsWaiting);
        page.One(
            "quorate_jobs_running", "gauge", "Flushes, compactions and snapshots in progress.", counters.JobsRunning);
        page.One(
            "quorate_skipped_ticks_total", "counter",
            "Ticks of 10 ms that were missed because the process was not running.", counters.SkippedTicks);
        if (counters.CompactionRate != long.MaxValue)
        {
            page.One(
                "quorate_merge_limit_bytes", "gauge",
                "Rate limit of LSM compactions, in bytes per second. Absent if there is no limit.",
                counters.CompactionRate);
        }

        page.One(
            "quorate_merge_wait_seconds_total", "counter",
            "Time that LSM compactions have paused in favor of requests.", counters.CompactionWaitTime.TotalSeconds);
        LoopMetrics.Write(page, counters);
        if (counters.FreeBytes >= 0)
        {
            page.One(
                "quorate_disk_free_bytes", "gauge",
                "Free space on the disk of the data directory.", counters.FreeBytes);
        }

        if (counters.FreeInodes >= 0)
        {
            page.One(
                "quorate_disk_free_inodes", "gauge",
                "Free inodes on the disk of the data directory. Absent if they are unlimited.", counters.FreeInodes);
        }

        page.One(
            "quorate_disk_nearly_full", "gauge",
            "1 while writes are refused because the disk is nearly full.", counters.DiskNearlyFull ? 1 : 0);
        string? master = _options.Node.MasterKeyId;
        page.One(
            "quorate_encryption_at_rest", "gauge",
            "1 if this member encrypts its data directory. The label is the id of its current master key.",
            master is null ? 0 : 1, ("master_key", master ?? ""));
    }

    private static void Latency(MetricsText page, string name, LatencySummary times, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        double[] bounds = [.. Enumerable.Range(0, times.Buckets.Count - 1).Select(static i => Math.ScaleB(1, i + 4) / 1e6)];
        page.Histogram(name, bounds, [.. times.Buckets], times.Total.TotalSeconds, labels);
    }

    private static void Peers(
        MetricsText page, NodeCounters counters, string name, string type, string help,
        Func<PeerCounters, string, (double Value, (string Name, string Value)[] Labels)> sample)
    {
        if (counters.Peers.Count == 0) { return; }
        page.Begin(name, type, help);
        foreach (PeerCounters peer in counters.Peers)
        {
            (double value, (string Name, string Value)[] labels) = sample(peer, peer.Peer.Value.ToString("x", CultureInfo.InvariantCulture));
            page.Sample(name, value, labels);
        }
    }

    private void WriteCalls(MetricsText page)
    {
        page.One("etcd_network_client_grpc_received_bytes_total", "counter", "Bytes of messages from clients over gRPC.", _meters.ReceivedBytes);
        page.One("etcd_network_client_grpc_sent_bytes_total", "counter", "Bytes of messages to clients over gRPC.", _meters.SentBytes);
        RpcMeter[] rpcs = [.. _meters.All.OrderBy(r => r.Service, StringComparer.Ordinal).ThenBy(r => r.Method, StringComparer.Ordinal)];
        Calls("grpc_server_started_total", "RPCs started.", rpc => rpc.StartedCount);
        Calls("grpc_server_msg_received_total", "Messages received.", rpc => rpc.Received);
        Calls("grpc_server_msg_sent_total", "Messages sent.", rpc => rpc.Sent);

        // etcd's word for clients that do not tell their version; here it is not looked at.
        page.Begin("etcd_server_client_requests_total", "counter", "RPCs started, by type.");
        foreach (IGrouping<string, RpcMeter> kind in rpcs.GroupBy(static rpc => rpc.Type == "unary" ? "unary" : "stream"))
        {
            page.Sample("etcd_server_client_requests_total", kind.Sum(static rpc => rpc.StartedCount), ("client_api_version", "unknown"), ("type", kind.Key));
        }

        page.Begin("grpc_server_handled_total", "counter", "RPCs completed, by status code.");
        foreach (RpcMeter rpc in rpcs)
        {
            foreach (GrpcStatus status in Enum.GetValues<GrpcStatus>())
            {
                page.Sample("grpc_server_handled_total", rpc.Handled(status), [("grpc_code", status.ToString()), .. Labels(rpc)]);
            }
        }

        if (!_options.MeasuresCalls) { return; }
        page.Begin("grpc_server_handling_seconds", "histogram", "RPC latency.");
        foreach (RpcMeter rpc in rpcs)
        {
            (long[] counts, double sum) = rpc.Times;
            page.Histogram("grpc_server_handling_seconds", CallMeter.Bounds[FinerBounds..], [counts[..(FinerBounds + 1)].Sum(), .. counts[(FinerBounds + 1)..]], sum, Labels(rpc));
        }

        void Calls(string name, string help, Func<RpcMeter, long> value)
        {
            page.Begin(name, "counter", help);
            foreach (RpcMeter rpc in rpcs) { page.Sample(name, value(rpc), Labels(rpc)); }
        }
    }

    private static (string, string)[] Labels(RpcMeter rpc) => [("grpc_method", rpc.Method), ("grpc_service", rpc.Service), ("grpc_type", rpc.Type)];
}
