using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Traces;
using Quorate.Node;
using Quorate.Node.Tls;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc;

/// <summary>What the etcd API is served from, and its limits on requests.</summary>
public record RpcServiceOptions : MemberServices
{
    /// <summary>The shard that holds the keyspace.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The keyspace's name. Default: that of the keyspace that every cluster has.</summary>
    public string Keyspace { get; init; } = KeyspaceRules.DefaultName;

    /// <summary>Where clients reach this keyspace on this member by a port of its own. Default: empty, there is none.</summary>
    public ImmutableArray<string> KeyspaceUrls { get; init; } = [];

    /// <summary>The version of the program, for <c>quorate status</c>. Default: none.</summary>
    public string QuorateVersion { get; init; } = "";

    /// <summary>
    /// Bytes that this member's data may take. What would let it grow beyond raises the alarm NOSPACE and is refused. Default: 0, no quota
    /// (etcd: 2 GiB): here no store is too large for memory.
    /// </summary>
    public long QuotaBytes { get; init; }

    /// <summary>Time after which an idle watch that asked for it is told so. Default: 10 min, as etcd's --watch-progress-notify-interval.</summary>
    public TimeSpan WatchProgressInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>What a watching stream that is not read may keep in memory before its watches read the store instead. Default: 4 MiB.</summary>
    public long MaxWatchQueueBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The certificates whose expiry the metrics report. Default: none.</summary>
    public ImmutableArray<CertificateReloader> Certificates { get; init; } = [];

    /// <summary>Says what is wrong with these options, in the operator's words. Empty if nothing is.</summary>
    public virtual IEnumerable<string> Problems()
    {
        if (Shard.Value == 0) { yield return "etcd.shard is 0; a shard's id is 1 or more."; }
        if (MaxRequestBytes is < 1024 or > 64 * 1024 * 1024)
        {
            yield return $"etcd.maxRequestBytes is {MaxRequestBytes}; it must be from 1024 to 67108864 (64 MiB).";
        }

        if (QuotaBytes < 0) { yield return $"etcd.quotaBytes is {QuotaBytes}; the minimum is 0 (no quota)."; }
        if (ElectionTimeout <= TimeSpan.Zero || ElectionTimeout > TimeSpan.FromHours(1))
        {
            yield return $"etcd.electionTimeout is {ElectionTimeout}; it must be more than 0 and at most 1 hour.";
        }

        if (WatchProgressInterval < TimeSpan.FromMilliseconds(100) || WatchProgressInterval > TimeSpan.FromDays(1))
        {
            yield return $"etcd.watchProgressInterval is {WatchProgressInterval}; it must be from 100 ms to 1 day.";
        }

        if (MaxWatchQueueBytes is < 1024 or > 1024 * 1024 * 1024)
        {
            yield return $"etcd.maxWatchQueueBytes is {MaxWatchQueueBytes}; it must be from 1024 to 1073741824 (1 GiB).";
        }

        foreach (string problem in Auth.Problems()) { yield return problem; }
        if (MaxTxnOps is < 1 or > 10_000)
        {
            yield return $"etcd.maxTxnOps is {MaxTxnOps}; it must be from 1 to 10000.";
        }
    }
}

/// <summary>Where the etcd API listens, and its limits on connections. Read once, when the server starts.</summary>
public sealed record RpcServerOptions : RpcServiceOptions
{
    /// <summary>
    /// Where it listens; at least one port must be for clients. Those take gRPC and HTTP/1.1 alike, unless there are ports for <see cref="PortRole.Http"/>: then they take gRPC
    /// alone. One with a keyspace serves it to clients that know nothing of keyspaces.
    /// </summary>
    public required ImmutableArray<DoorPort> Ports { get; init; }

    /// <summary>Host names that unencrypted HTTP requests may use; empty or with <c>*</c>: any. As etcd's --host-whitelist.</summary>
    public ImmutableArray<string> HostWhitelist { get; init; } = [];

    /// <summary>Origins that browsers may call from; empty or with <c>*</c>: any. As etcd's --cors.</summary>
    public ImmutableArray<string> Cors { get; init; } = [];

    /// <summary>What the node counts, for the metrics; null: they are without it.</summary>
    public Func<NodeCounters>? Counters { get; init; }

    /// <summary>Gets calls that took long or were refused; the node's one for all doors.</summary>
    public SlowRequests Slow { get; init; } = new();

    /// <summary>Metrics tell how long each RPC takes. Default: false, as etcd's --metrics basic.</summary>
    public bool MeasuresCalls { get; init; }

    /// <summary>Time for which history is kept; zero: for ever. As etcd's --auto-compaction-retention, mode periodic.</summary>
    public TimeSpan RetentionTime { get; init; }

    /// <summary>Revisions that are kept; 0: all. As etcd's --auto-compaction-retention, mode revision.</summary>
    public long RetentionRevisions { get; init; }

    /// <summary>True if history is compacted by itself.</summary>
    public bool HasRetention => RetentionTime > TimeSpan.Zero || RetentionRevisions > 0;

    /// <summary>Silence after which a client is asked whether it is there; zero: never. Default: 1 min. As etcd's --grpc-keepalive-interval.</summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Time for its answer. Default: 20 s, as etcd's --grpc-keepalive-timeout.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Most requests in flight on one connection. Default: 1,000; gRPC clients hold the rest back themselves.</summary>
    public int MaxStreamsPerConnection { get; init; } = 1_000;

    /// <inheritdoc/>
    public override IEnumerable<string> Problems()
    {
        foreach (string problem in base.Problems()) { yield return problem; }
        if (Ports.All(static port => port is not { Role: PortRole.Clients, Keyspace: null })) { yield return "etcd.ports has none for clients; at least one is needed."; }
        foreach (DoorPort port in Ports.Where(static port => port.Keyspace is { } keyspace && !KeyspaceRules.IsName(keyspace)))
        {
            yield return $"etcd.ports has '{port.Keyspace}', which is no keyspace's name.";
        }

        if (MaxStreamsPerConnection < 1)
        {
            yield return $"etcd.maxStreamsPerConnection is {MaxStreamsPerConnection}; the minimum is 1.";
        }

        if ((KeepAliveInterval != TimeSpan.Zero && KeepAliveInterval < TimeSpan.FromSeconds(1)) || KeepAliveTimeout < TimeSpan.FromSeconds(1))
        {
            yield return $"etcd.keepAlive is {KeepAliveInterval} and {KeepAliveTimeout}; the minimum is 1 s.";
        }

        if (RetentionTime < TimeSpan.Zero || RetentionRevisions < 0 || (RetentionTime > TimeSpan.Zero && RetentionRevisions > 0))
        {
            yield return $"etcd.retention is {RetentionTime} and {RetentionRevisions}; at most one of them may be more than 0.";
        }
    }
}
