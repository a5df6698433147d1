using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Keeps a keyspace's readers between their uses, about one for each thread. A reader takes 3 kB, which is too much to
/// keep for each connection, and too much to allocate for each request. Thread-safe.
/// </summary>
internal sealed class SpareReaders
{
    private const int Slots = 16;
    private const int Stride = 8; // Each slot has a cache line of its own.

    private StructureReader?[]? _readers;

    private ref StructureReader? Slot =>
        ref (_readers ??= new StructureReader?[Slots * Stride])[Environment.CurrentManagedThreadId % Slots * Stride];

    /// <summary>Returns a reader that the caller must reopen, or null if there is none.</summary>
    public StructureReader? Take() => Interlocked.Exchange(ref Slot, null);

    /// <summary>Keeps a reader that the caller no longer uses.</summary>
    public void Return(StructureReader reader)
    {
        reader.Room = null;
        Volatile.Write(ref Slot, reader);
    }
}
