namespace Quorate.Node;

/// <summary>
/// Forces a garbage collection before the heap reaches its hard limit, if that limit is at most 1 GiB. Thread-safe.
/// </summary>
/// <remarks>
/// The .NET garbage collector retains free regions, which count against the limit and can each hold only small or only
/// large objects. Even the last collection before an OutOfMemoryException releases only some of these regions. A tiny
/// allocation can therefore fail, and crash the member, while most of the heap is free. An aggressive collection
/// releases all free regions.
/// </remarks>
internal static class HeapReserve
{
    // Collecting a larger heap might pause the process for so long that the other members start an election.
    private const long MaxLimit = 1L << 30;

    // The minimum headroom. Requests, flushes and compactions of large values can allocate this much between two
    // checks. Each iteration of an event loop calls CollectIfNeeded.
    private const long MinHeadroomBytes = 32L << 20;

    private static long _nextCheck = long.MaxValue; // The total of allocated bytes at which the next check is due.
    private static long _committedAfterGc; // The committed bytes after the last forced collection.

    /// <summary>Enables the checks. Only a dedicated server process calls this method.</summary>
    public static void Enable() => Volatile.Write(ref _nextCheck, 0);

    /// <summary>
    /// Forces a collection if the committed memory is too close to the heap limit. Most calls only compare two numbers.
    /// </summary>
    public static void CollectIfNeeded()
    {
        long checkAt = Volatile.Read(ref _nextCheck);
        if (checkAt == long.MaxValue || GC.GetTotalAllocatedBytes() < checkAt) { return; }
        if (Interlocked.CompareExchange(ref _nextCheck, long.MaxValue, checkAt) != checkAt) { return; }
        GCMemoryInfo lastGc = GC.GetGCMemoryInfo();
        long limit = lastGc.TotalAvailableMemoryBytes;
        if (limit > MaxLimit) { return; }

        // The runtime reports the committed memory only as of the last collection.
        long growth = GC.GetTotalMemory(forceFullCollection: false) - (lastGc.HeapSizeBytes - lastGc.FragmentedBytes);

        // The headroom is at most half of the memory that the last forced collection left free. Otherwise a nearly full
        // heap would be collected at every check.
        long headroom = Math.Min(Math.Max(limit / 10, MinHeadroomBytes), (limit - _committedAfterGc) / 2);
        if (lastGc.TotalCommittedBytes + growth > limit - headroom)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            _committedAfterGc = GC.GetGCMemoryInfo().TotalCommittedBytes;
        }

        Volatile.Write(ref _nextCheck, GC.GetTotalAllocatedBytes() + (limit / 64));
    }
}
