using System.Collections.Concurrent;
using Quorate.Doors.Common;

namespace Quorate.Kafka.Door;

/// <summary>
/// Large buffers that are not in use, shared by all connections. Clearing and collecting a mebibyte for each request
/// costs more than filling it. Few are kept, so idle clients hold no memory.
/// </summary>
internal sealed class Spares<T>
    where T : class
{
    private const int MaxCount = 16;

    private readonly ConcurrentBag<(T Spare, int Bytes)> _kept = [];
    private long _bytes;

    /// <summary>One of them; null if there is none.</summary>
    public T? Take()
    {
        if (!_kept.TryTake(out (T Spare, int Bytes) kept)) { return null; }
        Interlocked.Add(ref _bytes, -kept.Bytes);
        return kept.Spare;
    }

    /// <summary>Keeps a buffer, unless all of them would then exceed a sixteenth of the memory budget.</summary>
    public void Add(T spare, int bytes, RequestMemory memory)
    {
        if (_kept.Count >= MaxCount || Volatile.Read(ref _bytes) + bytes > memory.Bytes / 16) { return; }
        Interlocked.Add(ref _bytes, bytes);
        _kept.Add((spare, bytes));
    }
}
