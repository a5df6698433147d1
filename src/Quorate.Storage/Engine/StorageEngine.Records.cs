namespace Quorate.Storage.Engine;

// How much memory views get for single records: as much as pays, out of the budget of blocks.
public sealed partial class StorageEngine
{
    private const int LeastLooks = 1000; // By which it is judged.
    private const int WorthIt = 64;      // Twice the memory, if one look in so many would have found more.
    private const int MostIdle = 1000;   // Calls, until it is given back.

    private RecordCache? _records; // Changed under the gate.
    private (int Looks, int Regrets, int Added) _asked; // Since it was judged.
    private int _idle; // Calls since then.

    /// <summary>Gives readers more memory if they have lacked it since the last call, and takes back what nobody uses. On the owner's thread, some times a second.</summary>
    /// <param name="least">Bytes that they have whatever they ask for, so that simulated runs, which are short, try it too.</param>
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

    // A power of two, from 16 KiB on; 0: none. Returns false if the block cache cannot spare that much.
    internal bool KeepRecords(long bytes)
    {
        if (!_context.Cache.TryLend(_records?.Bytes ?? 0, bytes)) { return false; }
        RecordCache? records = bytes == 0 ? null : new(bytes, _sequence);
        using (Exclusive.Enter(_gate)) { _records = records; }
        return true;
    }
}
