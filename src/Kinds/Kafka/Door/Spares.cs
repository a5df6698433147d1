using System.Collections.Concurrent;

namespace Quorate.Kafka.Door;

/// <summary>
/// Large buffers that nobody uses now, shared by all connections: batches and answers have a mebibyte, and to clear and collect as much for each request costs more than to fill it.
/// Few are kept, so many clients that are idle hold no memory.
/// </summary>
internal sealed class Spares<T>
    where T : class
{
    private const int Most = 16;

    private readonly ConcurrentBag<T> _kept = [];

    /// <summary>One of them; null if there is none.</summary>
    public T? Take() => _kept.TryTake(out T? spare) ? spare : null;

    /// <summary>Nobody uses it any more.</summary>
    public void Add(T spare)
    {
        if (_kept.Count < Most) { _kept.Add(spare); }
    }
}
