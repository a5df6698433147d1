// The engine's readers run on any thread. This file contains the System.Threading primitives that the readers need. The
// primitives only protect shared data and start no threads, so the engine is deterministic when a single thread drives
// it.
#pragma warning disable RS0030 // Reference counts, short-lived locks and publication of memtable nodes to readers.
namespace Quorate.Storage.Engine;

/// <summary>A thread-safe reference count that starts at one. The last release frees the object.</summary>
internal abstract class RefCounted
{
    private int _references = 1;

    public void Acquire()
    {
        int count = Interlocked.Increment(ref _references);
        Core.Invariant.Holds(count > 1, $"{GetType().Name} is used after it was freed");
    }

    public void Release()
    {
        int count = Interlocked.Decrement(ref _references);
        Core.Invariant.Holds(count >= 0, $"{GetType().Name} is released more often than acquired");
        if (count == 0) { Free(); }
    }

    // The caller must ensure that no other thread can acquire a reference while the caller relies on the result.
    public bool HasRefCount(int expected) => Volatile.Read(ref _references) == expected;

    // Runs on the thread that released the last reference.
    protected abstract void Free();

    // Resets the count of a pooled object to one. No other thread may be able to reach the object.
    protected void ResetRefCount()
    {
        Core.Invariant.Holds(_references == 0, $"{GetType().Name} is renewed while it has {_references} references");
        _references = 1;
    }
}

/// <summary>A lock that is held for the duration of a using block.</summary>
internal readonly ref struct LockScope : IDisposable
{
    private readonly object _gate;

    private LockScope(object gate) => _gate = gate;

    public static LockScope Enter(object gate)
    {
        Monitor.Enter(gate);
        return new LockScope(gate);
    }

    public void Dispose() => Monitor.Exit(_gate);
}

/// <summary>Volatile accesses. A thread that reads a published value also sees everything written before it.</summary>
internal static unsafe class VolatileAccess
{
    public static byte* Read(nint* slot) => (byte*)Volatile.Read(ref *slot);

    public static void Write(nint* slot, byte* value) => Volatile.Write(ref *slot, (nint)value);

    public static byte* Read(ref nint slot) => (byte*)Volatile.Read(ref slot);

    public static void Write(ref nint slot, byte* value) => Volatile.Write(ref slot, (nint)value);

    public static int Read(int* count) => Volatile.Read(ref *count);

    public static void Write(int* count, int value) => Volatile.Write(ref *count, value);
}
