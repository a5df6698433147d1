using Quorate.Storage.Engine;

namespace Quorate.Node;

/// <summary>How much of a container's memory managed objects may have. Set once for the process.</summary>
/// <remarks>
/// By itself the runtime takes three quarters of it, and lets garbage grow to that. Blocks of tables and memtables lie beside its heap, and the system ends a process that has
/// more than its container: so the heap gets what they leave, and garbage is collected before that.
/// </remarks>
internal static class ServerMemory
{
    private const long Others = 56L * 1024 * 1024; // Code, stacks, buffers, and what an allocator keeps for later.

    private static long _trimAbove = long.MaxValue;

    /// <summary>The memory that the runtime may use, read before <see cref="Prepare"/> lowers it.</summary>
    public static long Available { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>True if the process uses more than three quarters of its container's memory.</summary>
    public static bool IsShort => _trimAbove != long.MaxValue && Environment.WorkingSet > _trimAbove;

    /// <summary>Bytes for the frames of one peer that wait for a loop.</summary>
    public static int ForFramesOfPeer => (int)Math.Clamp(Available / 32, 64 * 1024 * 1024, 256 * 1024 * 1024);

    /// <summary>Bytes for all memtables: an eighth of the memory, and at least what one busy shard needs.</summary>
    public static long ForMemTables(EngineOptions engine) =>
        Math.Max(Available / 8, (engine.MaxWaitingMemTables + 1L) * engine.MemTableBytes);

    /// <summary>Sets the limit, if there is a container that needs one.</summary>
    /// <param name="beside">Bytes that may lie beside the heap, at most.</param>
    public static void Prepare(long beside)
    {
        HeapReserve.Enable();
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        long whole = memory.HighMemoryLoadThresholdBytes / 9 * 10; // The threshold is nine tenths of what there is.
        if (HeapBytes(whole, memory.TotalAvailableMemoryBytes, beside) is not { } heap) { return; }
        _trimAbove = whole / 4 * 3;
        if (Platform.UsesLinuxCalls) { Files.Libc.KeepHeapSmall(); }
        AppContext.SetData("GCHeapHardLimit", (ulong)heap);
        try
        {
            GC.RefreshMemoryLimit();
        }
        catch (InvalidOperationException)
        {
            // The heap has more already.
        }
    }

    /// <summary>What the heap may have; null: what the runtime has chosen, or was told.</summary>
    /// <param name="whole">Memory of the container or the machine.</param>
    /// <param name="allowed">What the heap may have by now; without a container, all.</param>
    /// <param name="beside">Bytes that may lie beside it.</param>
    public static long? HeapBytes(long whole, long allowed, long beside)
    {
        long left = Math.Max(whole / 2, whole - beside - Others);
        return allowed < whole / 10 * 9 && left < allowed ? left : null;
    }
}
