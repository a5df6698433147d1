using System.Diagnostics;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/*
 * Provides the timings of slow requests (RequestTimes) at almost no cost to the others. It reads the clock once per
 * iteration (turn) of an event loop, and once for all requests that complete together. Only that loop uses it.
 */
internal sealed class TurnTimes
{
    private readonly Dictionary<ShardId, EntryTimes> _shards = [];
    // The cached timestamp of the requests that complete together; 0 if it has not been read yet.
    private long _done;

    public long Turn { get; private set; }

    // True if fast requests get timings too, as tracing needs. Any thread.
    public bool TimesAll { get; set; }

    public void BeginTurn() => (Turn, _done) = (Stopwatch.GetTimestamp(), 0);

    // Requests that complete after a shard has made new state visible get a new timestamp.
    public void Published() => _done = 0;

    public void Progressed(ShardId shard, LogIndex last, LogIndex durable, LogIndex commit)
    {
        if (!_shards.TryGetValue(shard, out EntryTimes? times)) { _shards[shard] = times = new EntryTimes(); }
        times.Note(Turn, last, durable, commit);
    }

    public void Applied(ShardId shard, LogIndex index)
    {
        if (_shards.TryGetValue(shard, out EntryTimes? times)) { times.Applied(Done, index); }
    }

    // Returns the timestamps of an entry. From the first call on, the shard remembers more of its entries.
    public EntryMoments MomentsOf(ShardId shard, LogIndex entry)
    {
        if (!_shards.TryGetValue(shard, out EntryTimes? times)) { return default; }
        times.Remember();
        EntryTimes.Stamps stamps = times.Of(entry);
        return new(stamps.Logged, stamps.Synced, stamps.Agreed, stamps.Applied);
    }

    // The shard's replica has left this node.
    public void Forget(ShardId shard) => _shards.Remove(shard);

    // Returns null if the request succeeded quickly and tracing is off.
    public RequestTimes? Of(ShardId shard, LogIndex entry, RequestOutcome outcome, long submitted, long taken) =>
        Done - submitted < RequestTimes.SlowTicks && outcome == RequestOutcome.Done && !TimesAll
            ? null
            : Make(shard, entry, outcome, submitted, taken);

    private long Done => _done == 0 ? _done = Stopwatch.GetTimestamp() : _done;

    private RequestTimes Make(ShardId shard, LogIndex entry, RequestOutcome outcome, long submitted, long taken)
    {
        long done = Math.Max(_done, submitted);
        taken = taken == 0 ? done : Math.Clamp(taken, submitted, done);
        if (outcome == RequestOutcome.NoLeader) { return new(entry, submitted, taken, done, done, done, done); }
        EntryTimes.Stamps stamps = _shards.GetValueOrDefault(shard)?.Of(entry) ?? default;
        long logged = Math.Clamp(stamps.Logged, taken, done);
        long agreed = stamps.Agreed == 0 ? done : Math.Clamp(stamps.Agreed, logged, done);
        // If a quorum committed the entry before the local fsync ended, the request did not wait for that fsync.
        long synced = stamps.Synced > 0 && stamps.Synced <= agreed ? Math.Max(stamps.Synced, logged) : logged;
        return new(entry, submitted, taken, logged, synced, agreed, done);
    }
}
