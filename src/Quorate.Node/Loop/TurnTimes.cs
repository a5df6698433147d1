using System.Diagnostics;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/*
 * Provides the timings of slow requests (RequestTimes) at almost no cost to fast requests. It reads the clock once per
 * iteration (turn) of an event loop, and once for all requests that complete together. Each instance belongs to one
 * event loop.
 */
internal sealed class TurnTimes
{
    private readonly Dictionary<ShardId, EntryTimes> _shards = [];
    // The cached timestamp of the requests that complete together, or 0 if the clock has not been read for them yet.
    private long _completedAt;

    public long TurnStart { get; private set; }

    // True if fast requests get timings too, which tracing requires. May be set from any thread.
    public bool RecordsAllRequests { get; set; }

    public void BeginTurn() => (TurnStart, _completedAt) = (Stopwatch.GetTimestamp(), 0);

    // Requests that complete after a shard has made new state visible get a new timestamp.
    public void Published() => _completedAt = 0;

    public void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit)
    {
        if (!_shards.TryGetValue(shard, out EntryTimes? times)) { _shards[shard] = times = new EntryTimes(); }
        times.RecordProgress(TurnStart, last, durable, commit);
    }

    public void Applied(ShardId shard, LogIndex index)
    {
        if (_shards.TryGetValue(shard, out EntryTimes? times)) { times.Applied(CompletionTimestamp, index); }
    }

    // Returns the timestamps of an entry. The first call for a shard enlarges the number of entries whose timestamps
    // are retained.
    public EntryTimestamps TimestampsOf(ShardId shard, LogIndex entry)
    {
        if (!_shards.TryGetValue(shard, out EntryTimes? times)) { return default; }
        times.GrowForQueries();
        EntryTimes.Stamps stamps = times.StampsOf(entry);
        return new(stamps.Appended, stamps.Synced, stamps.Committed, stamps.Applied);
    }

    // Drops the timestamps of a shard whose replica was removed from this node.
    public void Forget(ShardId shard) => _shards.Remove(shard);

    // Returns null if the request succeeded quickly and tracing is off.
    public RequestTimes? TimesOf(
        ShardId shard, LogIndex entry, RequestOutcome outcome, long submitted, long dequeued) =>
        CompletionTimestamp - submitted < RequestTimes.SlowThresholdTicks && outcome == RequestOutcome.Done
            && !RecordsAllRequests
            ? null
            : BuildTimes(shard, entry, outcome, submitted, dequeued);

    private long CompletionTimestamp => _completedAt == 0 ? _completedAt = Stopwatch.GetTimestamp() : _completedAt;

    private RequestTimes BuildTimes(
        ShardId shard, LogIndex entry, RequestOutcome outcome, long submitted, long dequeued)
    {
        long done = Math.Max(_completedAt, submitted);
        dequeued = dequeued == 0 ? done : Math.Clamp(dequeued, submitted, done);
        if (outcome == RequestOutcome.NoLeader) { return new(entry, submitted, dequeued, done, done, done, done); }
        EntryTimes.Stamps stamps = _shards.GetValueOrDefault(shard)?.StampsOf(entry) ?? default;
        long appended = Math.Clamp(stamps.Appended, dequeued, done);
        long committed = stamps.Committed == 0 ? done : Math.Clamp(stamps.Committed, appended, done);
        // If a quorum committed the entry before the local fsync ended, the request did not wait for that fsync.
        long synced = stamps.Synced > 0 && stamps.Synced <= committed ? Math.Max(stamps.Synced, appended) : appended;
        return new(entry, submitted, dequeued, appended, synced, committed, done);
    }
}
