using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>INFO: the lines that tools and libraries read.</summary>
internal static class ServerInfo
{
    private static readonly string RunId = Convert.ToHexStringLower(System.Security.Cryptography.RandomNumberGenerator.GetBytes(20));

    /// <summary>Answers INFO.</summary>
    public static async ValueTask WriteAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        var asked = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (int i = 1; i < words.Count; i++) { asked.Add(Encoding.Latin1.GetString(words[i])); }
        bool isAll = asked.Count == 0 || asked.Contains("all") || asked.Contains("default") || asked.Contains("everything");
        var text = new StringBuilder();
        ClusterFigures? figures = null;
        foreach ((string name, Func<RedisSession, ClusterFigures, ValueTask<string>> lines) in Sections)
        {
            if (session.IsSentinel ? name is not ("Server" or "CPU" or "Sentinel") : name == "Sentinel") { continue; }
            bool isRare = name is "Commandstats" or "Latencystats"; // These are not among the default sections.
            bool isWanted = asked.Contains(name) || (isRare ? asked.Contains("all") || asked.Contains("everything") : isAll);
            if (!isWanted) { continue; }
            if (name is "Clients" or "Stats" or "Commandstats" or "Errorstats" or "Latencystats")
            {
                figures ??= await ClusterFigures.GatherAsync(session, words).ConfigureAwait(false);
            }

            if (text.Length > 0) { text.Append("\r\n"); }
            text.Append("# ").Append(name).Append("\r\n");
            text.Append(await lines(session, figures ?? new()).ConfigureAwait(false));
        }

        reply.Verbatim("txt"u8, Encoding.Latin1.GetBytes(text.ToString()));
    }

    private static readonly (string Name, Func<RedisSession, ClusterFigures, ValueTask<string>> Lines)[] Sections =
    [
        ("Server", static (session, _) => new(Lines(
            ("redis_version", RedisVersion.Current.ToString()),
            ("redis_mode", session.Mode), ("os", Environment.OSVersion.ToString()), ("arch_bits", "64"),
            ("process_id", Text(Environment.ProcessId)), ("run_id", RunId),
            ("tcp_port", session.LocalAddress[(session.LocalAddress.LastIndexOf(':') + 1)..]), ("uptime_in_seconds", Text(Uptime(session))), ("uptime_in_days", Text(Uptime(session) / 86400)),
            ("quorate_keyspace", session.Keyspace.Name)))),
        ("Clients", static (session, figures) => new(
            Sums(figures, "connected_clients", "blocked_clients", "tracking_clients", "pubsub_clients") +
            Sums(figures, "watching_clients", "total_blocking_keys") +
            Lines(("maxclients", Text(session.Keyspace.Clients.MaxClients))))),
        ("Memory", static (session, _) => MemoryAsync(session)),
        ("Persistence", static (session, _) => new(Lines(
            ("loading", "0"), ("async_loading", "0"), ("rdb_changes_since_last_save", "0"), ("rdb_bgsave_in_progress", "0"), ("rdb_last_save_time", Text(session.Keyspace.Scheduler.GetUtcNow().ToUnixTimeSeconds())), ("rdb_last_bgsave_status", "ok"),
            ("aof_enabled", "1"), ("aof_rewrite_in_progress", "0"), ("aof_last_write_status", "ok")))),
        ("Stats", StatsAsync),
        ("Replication", static (session, _) => ReplicationAsync(session)),
        ("CPU", static (_, _) => new(Lines(("used_cpu_user", Environment.CpuUsage.UserTime.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture)), ("used_cpu_sys", Environment.CpuUsage.PrivilegedTime.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture))))),
        ("Commandstats", static (_, figures) => new(CommandStats(figures))),
        ("Errorstats", static (_, figures) =>
            new(Lines([.. figures.Errors.Select(static error => (error.Key, "count=" + Text(error.Value)))]))),
        ("Latencystats", static (_, figures) => new(LatencyStats(figures))),
        ("Sentinel", static (session, _) => SentinelVerbs.InfoAsync(session.Sentinel)),
        ("Cluster", static (session, _) => new(Lines(("cluster_enabled", session.IsCluster ? "1" : "0")))),
        ("Keyspace", static (session, _) => KeyspaceAsync(session)),
    ];

    // Every replica sees keys expire and be evicted, so those two figures are not added up.
    private static async ValueTask<string> StatsAsync(RedisSession session, ClusterFigures figures)
    {
        RedisKeyspace keyspace = session.Keyspace;
        string channels = "";
        bool hasLeader = keyspace.TryFind(out ShardId shard, out _) &&
            keyspace.Node.StatusOf(shard) is { Leader.IsNone: false };
        if (hasLeader) { await keyspace.Subscriptions.ReadAsync(session, Count).ConfigureAwait(false); }
        if (channels.Length == 0) { Count(keyspace.Channels); }
        return Sums(figures, "total_connections_received", "total_commands_processed", "instantaneous_ops_per_sec") +
            Sums(figures, "total_net_input_bytes", "total_net_output_bytes", "rejected_connections") +
            Lines(
                ("expired_keys", Text(keyspace.Counters.Expired)),
                ("evicted_keys", Text(keyspace.Counters.Evicted))) +
            Sums(figures, "keyspace_hits", "keyspace_misses") + channels + Sums(figures, "total_error_replies") +
            Sums(figures, "tracking_total_keys", "tracking_total_items", "tracking_total_prefixes");

        void Count(ISubscriptions subscriptions) => channels = Lines(
            ("pubsub_channels", Text(subscriptions.Names(ChannelKind.Exact).Count)),
            ("pubsub_patterns", Text(subscriptions.Names(ChannelKind.Pattern).Count)),
            ("pubsubshard_channels", Text(subscriptions.Names(ChannelKind.Sharded).Count)));
    }

    private static string Sums(ClusterFigures figures, params string[] names) =>
        Lines([.. names.Select(name => (name, Text(figures[name])))]);

    private static string CommandStats(ClusterFigures figures)
    {
        var text = new StringBuilder();
        foreach (CommandSpec spec in CommandTable.WithSubcommands)
        {
            if (!figures.Commands.TryGetValue(spec, out CommandCount? count)) { continue; }
            double each = count.Calls == 0 ? 0 : (double)count.Microseconds / count.Calls;
            text.Append(CultureInfo.InvariantCulture, $"cmdstat_{spec.Name}:calls={count.Calls},usec={count.Microseconds},usec_per_call={each:F2},rejected_calls={count.Rejected},failed_calls={count.Failed}\r\n");
        }

        return text.ToString();
    }

    private static string LatencyStats(ClusterFigures figures) => string.Concat(
        figures.Commands.Values.Where(static count => count.Calls > 0).Select(static count => string.Create(
            CultureInfo.InvariantCulture,
            $"latency_percentiles_usec_{count.Call}:p50={count.Percentile(50):F3},p99={count.Percentile(99):F3}," +
            $"p99.9={count.Percentile(99.9):F3}\r\n")));

    private static long Uptime(RedisSession session) =>
        (session.Keyspace.Time.Milliseconds - session.Keyspace.Counters.StartedAt) / 1000;

    /// <summary>Answers MEMORY STATS.</summary>
    public static async ValueTask WriteMemoryAsync(RedisSession session, ReplyWriter reply)
    {
        long keys = (await LookAsync(session).ConfigureAwait(false)).ByDatabase.Sum(static database => database.Keys);
        (string Name, long Value)[] lines =
        [
            ("peak.allocated", Environment.WorkingSet), ("total.allocated", Environment.WorkingSet), ("startup.allocated", 0), ("clients.normal", 0), ("overhead.total", 0), ("keys.count", keys),
            ("keys.bytes-per-key", 0), ("dataset.bytes", session.Keyspace.Shards.Sum(shard => session.Keyspace.Node.StatusOf(shard)?.DiskBytes ?? 0)),
        ];
        reply.Map(lines.Length);
        foreach ((string name, long value) in lines)
        {
            reply.Bulk(name);
            reply.Integer(value);
        }
    }

    private static async ValueTask<string> MemoryAsync(RedisSession session)
    {
        int scripts = 0;
        MemoryLimit? limit = null;
        if (session.Keyspace.TryFind(out ShardId shard, out _) &&
            (await session.Keyspace.Node.ReadAsync(shard, ReadLevel.Linearizable, session.Stops)
                .ConfigureAwait(false)).View is { } view)
        {
            using (view)
            {
                scripts = new StructureReader(view, 0, unixTime: 0, seed: 0).Scripts;
                limit = MemoryLimit.Read(view);
            }
        }

        // Of a cache what counts is what it holds; else what the process has.
        long used = limit is null ? Environment.WorkingSet : session.Keyspace.Sharded is null ? limit.Used : (await LookAsync(session).ConfigureAwait(false)).Used;
        long peak = session.Keyspace.Counters.SampleMemory(used);
        return Memory(limit, used, peak) + Lines(("number_of_cached_scripts", Text(scripts)));
    }

    private static string Memory(MemoryLimit? limit, long used, long peak)
    {
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        return Lines(
            ("used_memory", Text(used)), ("used_memory_human", Human(used)),
            ("used_memory_rss", Text(Environment.WorkingSet)), ("used_memory_peak", Text(peak)),
            ("used_memory_peak_human", Human(peak)), ("total_system_memory", Text(memory.TotalAvailableMemoryBytes)),
            ("maxmemory", Text(limit?.Bytes ?? 0)), ("maxmemory_human", Human(limit?.Bytes ?? 0)), ("maxmemory_policy", MemoryLimit.NameOf(limit?.Policy ?? EvictionPolicy.NoEviction)), ("mem_fragmentation_ratio", "1.00"), ("mem_not_counted_for_evict", "0"), ("lazyfree_pending_objects", "0"), ("lazyfreed_objects", "0"));
    }

    // Each member takes writes, so to its clients it is a master without replicas. StackExchange.Redis would send no
    // writes to a replica. ioredis checks the role here, not with ROLE, and drops a replica that claims to be a master.
    private static async ValueTask<string> ReplicationAsync(RedisSession session)
    {
        bool checksRole = session.LibraryName.Split('(')[0] is "ioredis" or "iovalkey";
        bool isReplica = checksRole && await Sentinel.MasterOfAsync(session).ConfigureAwait(false) is not null;
        ShardStatus? status = session.Keyspace.TryFind(out ShardId shard, out _) ? session.Keyspace.Node.StatusOf(shard) : null;
        string offset = Text((long)(status?.Applied.Value ?? 0));
        return Lines(
            ("role", isReplica ? "slave" : "master"), ("connected_slaves", "0"), ("master_replid", RunId),
            ("master_repl_offset", offset),
            ("quorate_raft_role", status?.Role.ToString().ToLowerInvariant() ?? "none"));
    }

    private static async ValueTask<string> KeyspaceAsync(RedisSession session)
    {
        var text = new StringBuilder();
        ClusterMap? map = session.IsCluster ? await ClusterMap.ReadAsync(session).ConfigureAwait(false) : null;
        KeyspaceFigures figures = await LookAsync(session, map).ConfigureAwait(false);
        foreach ((int i, (long keys, long expiring)) in figures.ByDatabase.Index())
        {
            if (keys > 0) { text.Append(CultureInfo.InvariantCulture, $"db{i}:keys={keys},expires={expiring},avg_ttl=0\r\n"); }
        }

        return text.ToString();
    }

    private static async ValueTask<KeyspaceFigures> LookAsync(RedisSession session, ClusterMap? map = null)
    {
        RedisKeyspace keyspace = session.Keyspace;
        for (int attempt = 0; keyspace.TryFind(out ShardId first, out _); attempt++)
        {
            (var figures, Keyspace? sharded, bool wasSplit) = (new KeyspaceFigures(), keyspace.Sharded, false);
            var groups = sharded is null ? [new(first, default)] : map?.ListedShards(sharded) ?? sharded.Groups;
            foreach (Task<ReadOnlyMemory<byte>?> asked in groups.Select(group => CountAsync(session, group)).ToList())
            {
                if (await asked.ConfigureAwait(false) is not { } counted) { continue; }
                if (counted.IsEmpty) { wasSplit = true; }
                else { figures.Add(counted.Span); }
            }

            if (wasSplit && await keyspace.WaitForSplitAsync(sharded, attempt).ConfigureAwait(false)) { continue; }
            return figures;
        }

        return new();
    }

    // Returns null if the shard does not answer. Clients need the rest of INFO to connect.
    private static async Task<ReadOnlyMemory<byte>?> CountAsync(RedisSession session, KeyspaceGroup group)
    {
        // A client that has only closed its sending side still gets the figures of this member's shards.
        var client = session.Keyspace.ShardClient;
        CancellationToken stop = client.IsAway(group.Shard) ? session.Gone : default;
        var counted = await client
            .QueryAsync(group.Shard, new CountQuery(session.Keyspace, group.Slots.Last), stop: stop)
            .ConfigureAwait(false);
        if (counted.Failure is DiskException failure) { throw failure; }
        if (counted.IsDone) { return counted.Value; }
        return null;
    }

    private static string Lines(params ReadOnlySpan<(string Name, string Value)> lines)
    {
        var text = new StringBuilder();
        foreach ((string name, string value) in lines) { text.Append(name).Append(':').Append(value).Append("\r\n"); }
        return text.ToString();
    }

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    private static string Human(long bytes) => bytes < 1024 * 1024
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:F2}K")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0 / 1024.0:F2}M");
}
