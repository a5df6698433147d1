using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/// <summary>
/// Limits the requests that wait in an event loop's queue (its inbox). The system shards (the cluster's metadata and
/// the keyspace <c>default</c>) have one budget, and all other shards share a second budget. The last quarter of the
/// second budget is a reserve. Each keyspace's use of the reserve is limited to a sixteenth of the whole second budget,
/// so that one keyspace cannot starve the other keyspaces.
/// </summary>
internal sealed class InboxLimits(int maxRequests, long maxBytes)
{
    private const int RequestOverheadBytes = 256; // The memory that a request takes in addition to its command.
    private const int ReserveParts = 16;

    private readonly Dictionary<ShardId, Usage> _reserveUsage = [];
    private Usage _system;
    private Usage _data;

    public (int Requests, long Bytes) Waiting => (_system.Requests + _data.Requests, _system.Bytes + _data.Bytes);

    /// <summary>
    /// Counts a request against its budget. Returns false, and counts nothing, if the request exceeds a limit.
    /// </summary>
    public bool TryAdd(ShardId shard, int commandBytes, Func<ShardId, ShardId> keyspaceOf)
    {
        long bytes = RequestOverheadBytes + (long)commandBytes;
        bool isSystem = ShardLoop.IsSystemShard(shard);
        ref Usage usage = ref isSystem ? ref _system : ref _data;
        if (!usage.Fits(bytes, maxRequests, maxBytes)) { return false; }
        if (!isSystem && !usage.Fits(bytes, maxRequests - (maxRequests / 4), maxBytes - (maxBytes / 4)))
        {
            ShardId keyspace = keyspaceOf(shard);
            Usage keyspaceUsage = _reserveUsage.GetValueOrDefault(keyspace);
            if (!keyspaceUsage.Fits(bytes, maxRequests / ReserveParts, maxBytes / ReserveParts)) { return false; }
            _reserveUsage[keyspace] = keyspaceUsage.With(bytes);
        }

        usage = usage.With(bytes);
        return true;
    }

    /// <summary>Resets the counts, after the loop has taken all requests.</summary>
    public void Clear()
    {
        (_system, _data) = (default, default);
        _reserveUsage.Clear();
    }

    private readonly record struct Usage(int Requests, long Bytes)
    {
        // The first request always fits, so that a command that is larger than the byte limit can still be admitted.
        public bool Fits(long bytes, int maxRequests, long maxBytes) =>
            Requests == 0 || (Requests < maxRequests && Bytes + bytes <= maxBytes);

        public Usage With(long bytes) => new(Requests + 1, Bytes + bytes);
    }
}
