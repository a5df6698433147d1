namespace Quorate.Node;

/// <summary>Collects garbage before the heap reaches a small limit. Any thread may call it.</summary>
/// <remarks>
/// The collector keeps free regions, which count against the limit and suit either small or large objects. Even its
/// last collection before a refusal releases only some of them. At the limit it can therefore refuse a tiny object
/// while most of the heap is free, which ends the member. An aggressive collection releases all of them.
/// </remarks>
internal static class HeapReserve
{
    // The collection of a larger heap might last until the other members hold an election.
    private const long MaxLimit = 1L << 30;

    // Requests, flushes and compactions of large values allocate this much between two turns of a loop.
    private const long MinReserve = 32L << 20;

    private static long _nextCheck = long.MaxValue; // The total of allocated bytes at which the next check is due.
    private static long _committed; // The committed bytes after the last collection that this class ran.

    /// <summary>Begins to watch the heap. Only a process that does nothing but serve calls it.</summary>
    public static void Enable() => Volatile.Write(ref _nextCheck, 0);

    /// <summary>Keeps a part of the heap uncommitted. Most calls only compare two numbers.</summary>
    public static void Keep()
    {
        long due = Volatile.Read(ref _nextCheck);
        if (due == long.MaxValue || GC.GetTotalAllocatedBytes() < due) { return; }
        if (Interlocked.CompareExchange(ref _nextCheck, long.MaxValue, due) != due) { return; }
        GCMemoryInfo last = GC.GetGCMemoryInfo();
        long limit = last.TotalAvailableMemoryBytes;
        if (limit > MaxLimit) { return; }

        // The runtime reports the committed memory only as of the last collection.
        long growth = GC.GetTotalMemory(forceFullCollection: false) - (last.HeapSizeBytes - last.FragmentedBytes);

        // The reserve is at most half of what was left free, or a full heap would be collected again and again.
        long reserve = Math.Min(Math.Max(limit / 10, MinReserve), (limit - _committed) / 2);
        if (last.TotalCommittedBytes + growth > limit - reserve)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _committed = GC.GetGCMemoryInfo().TotalCommittedBytes;
        }

        Volatile.Write(ref _nextCheck, GC.GetTotalAllocatedBytes() + (limit / 64));
    }
}
