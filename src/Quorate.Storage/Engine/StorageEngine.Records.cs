namespace Quorate.Storage.Engine;

// Sizes the record cache, whose memory comes out of the block cache's budget.
public sealed partial class StorageEngine
{
    private const int LeastLooks = 1000; // Lookups between two decisions about the size.
    private const int WorthIt = 64;      // The cache grows if more than one lookup in this many was an avoidable miss.
    private const int MostIdle = 1000;   // Calls of Adapt without a decision, after which the cache is freed.

    private RecordCache? _records; // Changed under the gate.
    private (int Looks, int Regrets, int Added) _asked; // Since the last decision.
    private int _idle; // Calls of Adapt since the last decision.

    /// <summary>
    /// Grows the record cache if it is too small, and frees it if it is unused. The owner calls it several times a
    /// second.
    /// </summary>
    /// <param name="least">
    /// The size of a cache to create regardless of demand, so that short simulated runs use one too.
    /// </param>
    public void Adapt(long least = 0)
    {
        if (_records is null && least > 0) { KeepRecords(least); }
        (int looks, int regrets, int added) = _records?.TakeCounts() ?? (_readers.Looks, 0, 0);
        _readers.Looks = 0;
        _asked = (_asked.Looks + looks, _asked.Regrets + regrets, _asked.Added + added);
        if (_asked.Looks < LeastLooks)
        {
            if (++_idle >= MostIdle) { ForgetRecords(); }
            return;
        }

        bool isTooSmall = _records is null || _asked.Regrets > _asked.Looks / WorthIt;
        bool missesMost = _asked.Added > _asked.Looks / 2;
        (_asked, _idle) = (default, 0);
        if (!isTooSmall) { return; }

        // A new cache starts empty, so a size that would still be too small is skipped.
        if (_records is null) { KeepRecords(RecordCache.LeastBytes); }
        else if (!missesMost || !KeepRecords(_records.Bytes * 4)) { KeepRecords(_records.Bytes * 2); }
    }

    private void ForgetRecords()
    {
        (_asked, _idle) = (default, 0);
        if (_records is not null) { KeepRecords(0); }
    }

    // Replaces the record cache. The size is 0 or a power of two of at least 16 KiB. Returns false if the block cache
    // cannot spare that much.
    internal bool KeepRecords(long bytes)
    {
        if (!_context.Cache.TryLend(_records?.Bytes ?? 0, bytes)) { return false; }
        RecordCache? records = bytes == 0 ? null : new(bytes, _sequence);
        using (Exclusive.Enter(_gate)) { _records = records; }
        return true;
    }
}
