namespace Quorate.Storage.Engine;

// Sizes the record cache (the row cache), whose memory is taken from the block cache's budget. The size depends on
// three counters: the lookups, the misses that a larger cache would have avoided, and the records that were added after
// a miss.
public sealed partial class StorageEngine
{
    private const int MinLookups = 1000; // The minimum number of lookups between two sizing decisions.

    // The cache grows if it has more than one avoidable miss per this many lookups.
    private const int LookupsPerAvoidableMiss = 64;
    // The cache is freed after this many calls of TuneRecordCache without a sizing decision.
    private const int MaxIdleCalls = 1000;

    private RecordCache? _recordCache; // Written under _gate.
    private (int Lookups, int Avoidable, int Added) _counts; // The counters since the last sizing decision.
    private int _idleCalls; // Calls of TuneRecordCache since the last decision.

    /// <summary>
    /// Grows the record cache if it is too small, and frees it if it is unused. The thread that owns the engine calls
    /// this method periodically.
    /// </summary>
    /// <param name="minBytes">
    /// If positive, a cache of this size is created regardless of demand, so that short simulation runs also exercise
    /// the cache.
    /// </param>
    public void TuneRecordCache(long minBytes = 0)
    {
        if (_recordCache is null && minBytes > 0) { ResizeRecordCache(minBytes); }
        (int lookups, int avoidable, int added) = _recordCache?.GetAndResetCounts() ?? (_readers.UncachedLookups, 0, 0);
        _readers.UncachedLookups = 0;
        _counts = (_counts.Lookups + lookups, _counts.Avoidable + avoidable, _counts.Added + added);
        if (_counts.Lookups < MinLookups)
        {
            if (++_idleCalls >= MaxIdleCalls) { FreeRecordCache(); }
            return;
        }

        bool isTooSmall = _recordCache is null || _counts.Avoidable > _counts.Lookups / LookupsPerAvoidableMiss;
        bool mostLookupsMiss = _counts.Added > _counts.Lookups / 2;
        (_counts, _idleCalls) = (default, 0);
        if (!isTooSmall) { return; }

        // A new cache starts empty, so if most lookups miss, the cache grows fourfold in one step instead of doubling
        // twice.
        if (_recordCache is null) { ResizeRecordCache(RecordCache.MinBytes); }
        else if (!mostLookupsMiss || !ResizeRecordCache(_recordCache.Bytes * 4))
        {
            ResizeRecordCache(_recordCache.Bytes * 2);
        }
    }

    private void FreeRecordCache()
    {
        (_counts, _idleCalls) = (default, 0);
        if (_recordCache is not null) { ResizeRecordCache(0); }
    }

    // Replaces the record cache. The size is 0 or a power of two of at least 16 KiB. Returns false if the block cache
    // cannot lend that much memory.
    internal bool ResizeRecordCache(long bytes)
    {
        if (!_context.Cache.TryLend(_recordCache?.Bytes ?? 0, bytes)) { return false; }
        RecordCache? records = bytes == 0 ? null : new(bytes, _sequence);
        using (LockScope.Enter(_gate)) { _recordCache = records; }
        return true;
    }
}
