using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Metrics;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Events;

namespace Quorate.S3.Door.Notifications;

/// <summary>Empties the outboxes of the indexes that this member leads. See DESIGN.md. Thread-safe.</summary>
internal sealed class NotificationRelay(
    INodeClient node, DoorScheduler scheduler, IEventRelay targets, S3Limits limits, INodeLog log)
{
    // The limit is for each target keyspace, because only a keyspace without a leader is slow to answer.
    private const int MaxSendersOfKeyspace = 32;
    private const string Deleted = "The keyspace was deleted while these events were waiting.";

    // A leader counts the waiting events in every pass, so an older count is that of a former leader.
    private static readonly TimeSpan MaxAgeOfCount = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ShardId, Pending> _pending = [];
    private long _sent;
    private long _dropped;
    private long _failures;

    public INodeClient Node => node;

    public DoorScheduler Scheduler => scheduler;

    public IEventRelay Targets => targets;

    public S3Limits Limits => limits;

    public INodeLog Log => log;

    public PolicyCache Policies { get; } = new();

    public LeaderJobs Jobs => field ??= new(node, scheduler, "s3-notifications", Select, _ => [new Job(this)]);

    /// <summary>Returns each target's oldest outbox. A restore or a recovery begins another one.</summary>
    public static List<Outbox> Sendable(List<Outbox> outboxes) =>
        [.. outboxes.OrderBy(static one => one.First).DistinctBy(static one => one.Key.Target)];

    /// <summary>Works until it is cancelled.</summary>
    public Task RunAsync(CancellationToken stop) => Jobs.RunAsync(TimeSpan.FromSeconds(1), stop);

    /// <summary>True while this member leads an index.</summary>
    public bool Leads(ShardId index) => node.StatusOf(index)?.Role == Role.Leader;

    /// <summary>Runs a query on this member's replica. Returns null if that has no state.</summary>
    public List<T>? Read<T>(ShardId index, Func<IReadView, List<T>> query)
    {
        ValueTask<ReadResult> read = node.ReadAsync(index, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        return view is null ? null : query(view);
    }

    /// <summary>Adds to the counters.</summary>
    public void Count(long sent = 0, long dropped = 0, long failures = 0)
    {
        Interlocked.Add(ref _sent, sent);
        Interlocked.Add(ref _dropped, dropped);
        Interlocked.Add(ref _failures, failures);
    }

    /// <summary>Writes the metrics. Only its leader reports an index, so sums over members are right.</summary>
    public void WriteMetrics(MetricsText page, string? only)
    {
        (string Name, Pending Pending)[] keyspaces =
        [
            .. from map in node.Keyspaces.All
               where map.Machine == S3Kind.Machine.Id && (only is null || map.Name == only)
               select (map.Name, Leads(map.Shard) ? _pending.GetValueOrDefault(map.Shard) : default),
        ];
        if (keyspaces.Length == 0) { return; }
        long now = node.AgreedTime.ToUnixTimeMilliseconds();
        Gauge("quorate_s3_events_pending", "Events that wait for their queue or topic.", static one => one.Count);
        Gauge(
            "quorate_s3_events_oldest_seconds", "Age of the oldest event that waits.",
            one => one.Count == 0 ? 0 : Math.Max(0, now - one.Since) / 1000);
        page.One("quorate_s3_events_sent_total", "counter", "Events that have arrived.", Volatile.Read(ref _sent));
        page.One(
            "quorate_s3_events_dropped_total", "counter", "Events that expired before their destination took them.",
            Volatile.Read(ref _dropped));
        page.One(
            "quorate_s3_event_failures_total", "counter", "Failed attempts to send events.",
            Volatile.Read(ref _failures));

        void Gauge(string name, string help, Func<Pending, long> read)
        {
            page.Begin(name, "gauge", help);
            foreach ((string keyspace, Pending pending) in keyspaces)
            {
                page.Sample(name, read(pending), ("keyspace", keyspace));
            }
        }
    }

    // An index that a restore is filling sends nothing.
    private ShardId[] Select(KeyspaceList list)
    {
        ShardId[] indexes = [.. from map in list.All where map.Machine == S3Kind.Machine.Id select map.Shard];
        foreach (ShardId gone in _pending.Keys.Except(indexes))
        {
            if (_pending.TryRemove(gone, out Pending last) && last.Count > 0
                && scheduler.GetElapsedTime(last.CountedAt) < MaxAgeOfCount)
            {
                log.Write(
                    LogSeverity.Error, "s3-events-dropped",
                    [new("keyspace", last.Keyspace), new("events", last.Count), new("reason", Deleted)]);
            }
        }

        return indexes;
    }

    private readonly record struct Pending(string Keyspace, long Count, long Since, long CountedAt);

    // It waits for no sender, so one target delays no other.
    private sealed class Job(NotificationRelay relay) : IShardJob
    {
        private Dictionary<OutboxKey, OutboxSender> _senders = [];

        public Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
        {
            if (relay.Read(shard, Outbox.All) is not { } outboxes) { return Task.FromResult(false); }
            relay._pending[shard] = outboxes.Count == 0
                ? default
                : new Pending(
                    map.Name, outboxes.Sum(static one => one.Count), outboxes.Min(static one => one.Since),
                    relay.Scheduler.GetTimestamp());
            outboxes = Sendable(outboxes);
            _senders = outboxes.ToDictionary(
                static one => one.Key, one => _senders.GetValueOrDefault(one.Key) ?? new(relay, map));
            foreach (IGrouping<string, Outbox> ofKeyspace in outboxes.GroupBy(static one => one.Key.Target.Keyspace))
            {
                int room = MaxSendersOfKeyspace - ofKeyspace.Count(one => !_senders[one.Key].Running.IsCompleted);
                foreach (Outbox outbox in
                    ofKeyspace.Where(one => _senders[one.Key].IsDue).OrderBy(one => _senders[one.Key].RanAt).Take(room))
                {
                    OutboxSender sender = _senders[outbox.Key];
                    sender.Running = relay.Jobs.GuardAsync(shard, () => sender.RunAsync(outbox, stop), stop);
                }
            }

            return Task.FromResult(outboxes.Count == 0);
        }
    }
}
