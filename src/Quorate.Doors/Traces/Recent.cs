namespace Quorate.Doors.Traces;

/// <summary>The last things of a kind, numbered from 1 on. Any thread.</summary>
/// <param name="most">How many are kept.</param>
public sealed class Recent<T>(int most)
{
    private readonly Lock _gate = new();
    private readonly T[] _ring = new T[most];
    private long _last;

    /// <summary>Adds one; the oldest makes room.</summary>
    public void Add(T item)
    {
        lock (_gate) { _ring[++_last % most] = item; }
    }

    /// <summary>Those that came after the one of a number, oldest first; all if it is 0.</summary>
    public IReadOnlyList<(long Number, T Item)> After(long number)
    {
        lock (_gate)
        {
            long first = Math.Max(Math.Clamp(number, 0, _last), _last - most) + 1;
            var items = new List<(long, T)>((int)(_last - first + 1));
            for (long i = first; i <= _last; i++) { items.Add((i, _ring[i % most])); }
            return items;
        }
    }
}
