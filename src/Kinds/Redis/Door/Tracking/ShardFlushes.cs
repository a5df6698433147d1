using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>Joins the flushes of a keyspace's shards into one invalidation for tracking clients. Thread-safe.</summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class ShardFlushes(RedisKeyspace keyspace)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250); // For a shard that lags or has failed.

    private readonly Lock _gate = new();
    private HashSet<ShardId>? _awaited;

    /// <summary>Notes that a shard has flushed a database.</summary>
    public void Note(ShardId shard)
    {
        if (!keyspace.Tracking.HasAny) { return; }
        lock (_gate)
        {
            bool isFirst = _awaited is null;
            HashSet<ShardId> awaited = _awaited ??= [.. keyspace.Sharded?.Shards.Where(IsReported) ?? []];
            awaited.Remove(shard);
            if (awaited.Count == 0) { End(); }
            else if (isFirst) { _ = EndLaterAsync(awaited); }
        }
    }

    private bool IsReported(ShardId shard) => keyspace.RemoteChanges.HasAll || !keyspace.IsRemote(shard);

    private async Task EndLaterAsync(HashSet<ShardId> awaited)
    {
        await keyspace.Scheduler.DelayAsync(MaxWait).ConfigureAwait(false);
        lock (_gate)
        {
            if (_awaited == awaited) { End(); }
        }
    }

    private void End()
    {
        _awaited = null;
        keyspace.Delivery.InvalidateAll();
    }
}
