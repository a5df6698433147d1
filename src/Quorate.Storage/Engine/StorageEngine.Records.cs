namespace Quorate.Storage.Engine;

// Sizes the record cache (the row cache), whose memory comes out of the block cache's budget. The counts are its
// lookups, the misses that a larger cache would have avoided, and the records that were added after a miss.
public sealed partial class StorageEngine
{
    private const int MinLookups = 1000; // Lookups between two decisions about the size.
    private const int LookupsPerMiss = 64; // The cache grows above one avoidable miss in this many lookups.
    // Calls of TuneRecordCache without a decision, after which the cache is freed.
    private const int MaxIdleCalls = 1000;

    private RecordCache? _recordCache; // Written under _gate.
    private (int Lookups, int Avoidable, int Added) _counts; // Since the last decision.
    private int _idleCalls; // Calls of TuneRecordCache since the last decision.

    /// <summary>
    /// Grows the record cache if it is too small, and frees it if it is unused. The thread that owns the engine calls
    /// it several times a second.
    /// </summary>
    /// <param name="minBytes">
    /// The size of a cache to create regardless of demand, so that short simulated runs use one too.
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

        bool isTooSmall = _recordCache is null || _counts.Avoidable > _counts.Lookups / LookupsPerMiss;
        bool mostLookupsMiss = _counts.Added > _counts.Lookups / 2;
        (_counts, _idleCalls) = (default, 0);
        if (!isTooSmall) { return; }

        // A new cache starts empty, so if most lookups miss, it grows fourfold instead of doubling twice.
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
    // cannot spare that much.
    internal bool ResizeRecordCache(long bytes)
    {
        if (!_context.Cache.TryLend(_recordCache?.Bytes ?? 0, bytes)) { return false; }
        RecordCache? records = bytes == 0 ? null : new(bytes, _sequence);
        using (LockScope.Enter(_gate)) { _recordCache = records; }
        return true;
    }
}
