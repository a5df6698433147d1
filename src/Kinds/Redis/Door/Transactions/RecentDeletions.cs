using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// The last keys that one replica has deleted, for reads across slots. The replica's loop writes, and any thread reads.
/// </summary>
internal sealed class RecentDeletions
{
    private const int Capacity = 512;

    private volatile (ulong Hash, ulong Entry)[]? _ring;
    private long _count;
    private ulong _unknownUpTo;

    /// <inheritdoc cref="Machine.IChangeListener.Deleted"/>
    public void Add(ulong hash, LogIndex entry)
    {
        (_ring ??= new (ulong, ulong)[Capacity])[_count % Capacity] = (hash, entry.Value);
        Interlocked.Increment(ref _count);
    }

    /// <inheritdoc cref="Machine.IChangeListener.DeletedAny"/>
    public void AddAny(LogIndex entry) => Volatile.Write(ref _unknownUpTo, entry.Value);

    /// <inheritdoc cref="Machine.DeletionTest"/>
    public bool MayHaveDeleted(ulong hash, LogIndex entry)
    {
        if (Volatile.Read(ref _unknownUpTo) > entry.Value) { return true; }
        long next = Volatile.Read(ref _count);
        while (--next >= 0)
        {
            ref (ulong Hash, ulong Entry) place = ref _ring![next % Capacity];
            (ulong deleted, ulong deletedIn) = (Volatile.Read(ref place.Hash), Volatile.Read(ref place.Entry));
            if (Volatile.Read(ref _count) - next >= Capacity) { return true; } // The loop has reused this place.
            if (deletedIn <= entry.Value) { return false; }
            if (deleted == hash) { return true; }
        }

        return false;
    }
}
