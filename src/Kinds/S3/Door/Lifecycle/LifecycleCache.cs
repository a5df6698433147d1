using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Lifecycle;

/// <summary>Keeps parsed rules by the revision of their bucket, so none is ever stale. Thread-safe.</summary>
internal sealed class LifecycleCache
{
    private const int MaxBytes = 4 * IndexLimits.ValueBytes;

    private readonly ConcurrentDictionary<(ShardId, BucketRef), LifecycleRules> _known = new();
    private int _bytes;

    /// <summary>Returns the rules of a bucket as of a request's view, or null.</summary>
    public LifecycleRules? Find(S3Exchange exchange, Bucket bucket)
    {
        if (!bucket.Has(BucketDocument.Lifecycle)) { return null; }
        if (_known.TryGetValue((exchange.Shard, bucket.Ref), out LifecycleRules? rules)) { return rules; }
        if (BucketQueries.Document(exchange.View, bucket, BucketDocument.Lifecycle) is not { } stored) { return null; }
        if (Interlocked.Add(ref _bytes, stored.Bytes.Length) > MaxBytes)
        {
            Volatile.Write(ref _bytes, 0);
            _known.Clear();
        }

        return _known[(exchange.Shard, bucket.Ref)] = new(stored, exchange.Keyspace.Limits.Day);
    }
}
