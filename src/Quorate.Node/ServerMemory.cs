using Quorate.Storage.Engine;

namespace Quorate.Node;

/// <summary>Limits the managed heap to a share of the container's memory. It is set once for the process.</summary>
/// <remarks>
/// By default, the runtime allows the heap three quarters of that memory, and lets garbage grow to that size. Table
/// blocks and memtables lie outside the heap, and the kernel kills a process that exceeds its container's limit. The
/// heap is therefore limited to the memory that remains after them, which makes the runtime collect garbage earlier.
/// </remarks>
internal static class ServerMemory
{
    private const long OverheadBytes = 56L * 1024 * 1024; // Code, stacks, buffers, and the allocator's free lists.

    private static long _trimAbove = long.MaxValue;

    /// <summary>The memory that the runtime may use, read before <see cref="Prepare"/> lowers it.</summary>
    public static long Available { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// True if <see cref="Prepare"/> has set a heap limit, and the process uses more than three quarters of its
    /// container's memory.
    /// </summary>
    public static bool IsLow => _trimAbove != long.MaxValue && Environment.WorkingSet > _trimAbove;

    /// <summary>The maximum bytes of one peer's frames that wait for the event loops.</summary>
    public static int PeerFrameBudget => (int)Math.Clamp(Available / 32, 64 * 1024 * 1024, 256 * 1024 * 1024);

    /// <summary>Bytes for all memtables: an eighth of the memory, and at least what one busy shard needs.</summary>
    public static long MemTableBudget(EngineOptions engine) =>
        Math.Max(Available / 8, (engine.MaxWaitingMemTables + 1L) * engine.MemTableBytes);

    /// <summary>Sets the heap limit, if the process runs in a container that needs one.</summary>
    /// <param name="offHeapBytes">The maximum bytes that are allocated outside the heap.</param>
    public static void Prepare(long offHeapBytes)
    {
        HeapReserve.Enable();
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        long total = memory.HighMemoryLoadThresholdBytes / 9 * 10; // The threshold is nine tenths of the total memory.
        if (HeapBytes(total, memory.TotalAvailableMemoryBytes, offHeapBytes) is not { } heap) { return; }
        _trimAbove = total / 4 * 3;
        if (Platform.UsesLinuxCalls) { Files.Libc.KeepHeapSmall(); }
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

    /// <summary>Returns the heap limit; null to keep the one that the runtime chose or was configured with.</summary>
    /// <param name="total">The memory of the container or the machine.</param>
    /// <param name="currentLimit">The current heap limit. Outside a container, it is all of the memory.</param>
    /// <param name="offHeapBytes">The maximum bytes that are allocated outside the heap.</param>
    public static long? HeapBytes(long total, long currentLimit, long offHeapBytes)
    {
        long remaining = Math.Max(total / 2, total - offHeapBytes - OverheadBytes);
        return currentLimit < total / 10 * 9 && remaining < currentLimit ? remaining : null;
    }
}
