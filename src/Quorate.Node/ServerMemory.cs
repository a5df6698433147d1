using Quorate.Storage.Engine;

namespace Quorate.Node;

/// <summary>Limits the managed heap to a share of the container's memory. The limit is set once per process.</summary>
/// <remarks>
/// By default, the runtime allows the heap to use three quarters of the container's memory, and lets garbage accumulate
/// up to that size. Table blocks and memtables are allocated outside the heap, and the kernel kills a process that
/// exceeds its container's limit. The heap is therefore limited to the memory that these off-heap allocations leave,
/// but to no less than half of the total. The lower limit makes the runtime collect garbage earlier.
/// </remarks>
internal static class ServerMemory
{
    private const long OverheadBytes = 56L * 1024 * 1024; // Code, stacks, buffers, and the allocator's free lists.

    private static long _lowMemoryThreshold = long.MaxValue;

    /// <summary>The memory that the runtime may use, read before <see cref="Prepare"/> lowers the heap limit.</summary>
    public static long Available { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// True if <see cref="Prepare"/> has set a heap limit, and the process uses more than three quarters of its
    /// container's memory.
    /// </summary>
    public static bool IsLow => _lowMemoryThreshold != long.MaxValue && Environment.WorkingSet > _lowMemoryThreshold;

    /// <summary>The maximum total size of one peer's frames that wait for the event loops.</summary>
    public static int PeerFrameBudget => (int)Math.Clamp(Available / 32, 64 * 1024 * 1024, 256 * 1024 * 1024);

    /// <summary>
    /// Returns the memory budget for all memtables: an eighth of the memory, and at least as much as one busy shard
    /// needs.
    /// </summary>
    public static long MemTableBudget(EngineOptions engine) =>
        Math.Max(Available / 8, (engine.MaxWaitingMemTables + 1L) * engine.MemTableBytes);

    /// <summary>Sets the heap limit, if the process runs in a container and the runtime's limit is too high.</summary>
    /// <param name="offHeapBytes">The maximum bytes that are allocated outside the heap.</param>
    public static void Prepare(long offHeapBytes)
    {
        HeapReserve.Enable();
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        long total = memory.HighMemoryLoadThresholdBytes / 9 * 10; // The threshold is nine tenths of the total memory.
        if (ComputeHeapLimit(total, memory.TotalAvailableMemoryBytes, offHeapBytes) is not { } heap) { return; }
        _lowMemoryThreshold = total / 4 * 3;
        if (Platform.UsesLinuxCalls) { Files.Libc.LimitMallocRetention(); }
        AppContext.SetData("GCHeapHardLimit", (ulong)heap);
        try
        {
            GC.RefreshMemoryLimit();
        }
        catch (InvalidOperationException)
        {
            // The heap is already larger than the new limit.
        }
    }

    /// <summary>Returns the new heap limit, or null to keep the runtime's default or configured limit.</summary>
    /// <param name="total">The memory of the container or the machine.</param>
    /// <param name="currentLimit">
    /// The current heap limit. Outside a container, the limit equals the total memory.
    /// </param>
    /// <param name="offHeapBytes">The maximum bytes that are allocated outside the heap.</param>
    public static long? ComputeHeapLimit(long total, long currentLimit, long offHeapBytes)
    {
        long remaining = Math.Max(total / 2, total - offHeapBytes - OverheadBytes);
        return currentLimit < total / 10 * 9 && remaining < currentLimit ? remaining : null;
    }
}
