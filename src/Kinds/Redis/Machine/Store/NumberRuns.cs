using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The numbers under which a list's elements have their rows: runs without gaps, in order. What is taken out of the middle leaves a gap, so that nothing else has to move.
/// Stored: the first number varint | for each gap: elements since the one before varuint, width varuint.
/// </summary>
internal sealed class NumberRuns
{
    /// <summary>Most runs. Our own choice: they are in the key's record, which is written anew with each change, and to join the shortest moves at most 1/64 of the list.</summary>
    public const int Most = 64;

    private readonly List<(long Begin, long End)> _runs = new(1);

    private NumberRuns()
    {
    }

    /// <summary>How many runs there are.</summary>
    public int Count => _runs.Count;

    /// <summary>The first number of all.</summary>
    public long Begin => _runs[0].Begin;

    /// <summary>The number behind the last of all.</summary>
    public long End => _runs[^1].End;

    /// <summary>The first number of a run, and the one behind its last.</summary>
    public (long Begin, long End) this[int run] => _runs[run];

    /// <summary>A single run, from 0 on.</summary>
    public static NumberRuns Of(long count)
    {
        var runs = new NumberRuns();
        runs._runs.Add((0, count));
        return runs;
    }

    /// <summary>Reads them.</summary>
    /// <param name="body">What <see cref="Write"/> wrote.</param>
    /// <param name="count">Elements in all.</param>
    public static NumberRuns Read(ReadOnlySpan<byte> body, long count)
    {
        var runs = new NumberRuns();
        var reader = new ByteReader(body);
        long begin = reader.VarInt();
        while (reader.Remaining > 0)
        {
            long length = (long)reader.VarUInt();
            runs._runs.Add((begin, begin + length));
            begin += length + (long)reader.VarUInt();
            count -= length;
        }

        Invariant.Holds(!reader.Failed && count > 0, $"a list's record has {body.Length} bytes, and {count} elements are left for its last run");
        runs._runs.Add((begin, begin + count));
        return runs;
    }

    /// <summary>Writes them.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Begin);
        for (int i = 1; i < _runs.Count; i++)
        {
            to.VarUInt((ulong)(_runs[i - 1].End - _runs[i - 1].Begin));
            to.VarUInt((ulong)(_runs[i].Begin - _runs[i - 1].End));
        }
    }

    /// <summary>Where an element is: in which run, under which number. Behind the last element: the end of the last run.</summary>
    public (int Run, long Number) Find(long position)
    {
        int run = 0;
        for (; run < _runs.Count - 1 && position >= _runs[run].End - _runs[run].Begin; run++) { position -= _runs[run].End - _runs[run].Begin; }
        return (run, _runs[run].Begin + position);
    }

    /// <summary>Gives a run other numbers. If it meets a neighbour, both become one.</summary>
    public void Set(int run, long begin, long end)
    {
        _runs[run] = (begin, end);
        if (run + 1 < _runs.Count && _runs[run + 1].Begin == end) { Join(run); }
        if (run > 0 && _runs[run - 1].End == begin) { Join(run - 1); }
    }

    /// <summary>Takes numbers out of a run, but not all.</summary>
    public void Cut(int run, long from, long to)
    {
        (long begin, long end) = _runs[run];
        _runs[run] = from > begin ? (begin, from) : (to, end);
        if (from > begin && to < end) { _runs.Insert(run + 1, (to, end)); }
    }

    /// <summary>Drops a run.</summary>
    public void Drop(int run) => _runs.RemoveAt(run);

    /// <summary>Drops all that is not between two numbers.</summary>
    public void Keep(long begin, long end)
    {
        while (_runs[0].End <= begin) { _runs.RemoveAt(0); }
        while (_runs[^1].Begin >= end) { _runs.RemoveAt(_runs.Count - 1); }
        _runs[0] = (begin, _runs[0].End);
        _runs[^1] = (_runs[^1].Begin, end);
    }

    /// <summary>The run with the fewest elements.</summary>
    public int Shortest()
    {
        int shortest = 0;
        for (int i = 1; i < _runs.Count; i++)
        {
            if (_runs[i].End - _runs[i].Begin < _runs[shortest].End - _runs[shortest].Begin) { shortest = i; }
        }

        return shortest;
    }

    private void Join(int run)
    {
        _runs[run] = (_runs[run].Begin, _runs[run + 1].End);
        _runs.RemoveAt(run + 1);
    }
}
