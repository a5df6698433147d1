using System.Collections.Concurrent;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The last record that was decoded for each shard. Its users must not change it. Thread-safe.</summary>
public sealed class ShardHeads
{
    private readonly ConcurrentDictionary<ShardId, (byte[] Record, StateHead Head)> _heads = [];

    /// <summary>Returns the record that a view of a shard has; null if it has none.</summary>
    internal StateHead? Of(ShardId shard, IStoreReader view)
    {
        if (!view.TryGet(StoreRows.Head, out ReadOnlySpan<byte> record)) { return null; }
        if (!_heads.TryGetValue(shard, out (byte[] Record, StateHead Head) last) || !record.SequenceEqual(last.Record))
        {
            _heads[shard] = last = (record.ToArray(), StateHead.Read(record));
        }

        return last.Head;
    }
}
