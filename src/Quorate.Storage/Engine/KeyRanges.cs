using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>A key range with an inclusive lower bound and an exclusive upper bound.</summary>
internal readonly record struct KeyRange(byte[] Lower, byte[] Upper);

/// <summary>An immutable, sorted list of key ranges that neither overlap nor touch.</summary>
internal sealed class KeyRanges
{
    public static readonly KeyRanges None = new([]);

    private readonly KeyRange[] _ranges;

    private KeyRanges(KeyRange[] ranges) => _ranges = ranges;

    public bool IsEmpty => _ranges.Length == 0;

    public int Count => _ranges.Length;

    public KeyRange this[int index] => _ranges[index];

    // The input is sorted by lower bound. Ranges that overlap or touch are merged.
    public static KeyRanges Join(IEnumerable<KeyRange> sorted) => MergeInPlace([.. sorted]);

    // Concatenates lists that are in key order, and merges the ranges that overlap or touch.
    public static KeyRanges Join(IEnumerable<KeyRanges> parts) => MergeInPlace([.. parts.SelectMany(static part => part._ranges)]);

    public KeyRanges Union(KeyRanges others)
    {
        if (IsEmpty || others.IsEmpty) { return IsEmpty ? others : this; }
        var sorted = new KeyRange[_ranges.Length + others._ranges.Length];
        for (int left = 0, right = 0; left + right < sorted.Length;)
        {
            bool takeLeft = right == others._ranges.Length
                || (left < _ranges.Length && _ranges[left].Lower.AsSpan().SequenceCompareTo(others._ranges[right].Lower) <= 0);
            sorted[left + right] = takeLeft ? _ranges[left] : others._ranges[right];
            if (takeLeft) { left++; }
            else { right++; }
        }

        return MergeInPlace(sorted);
    }

    // Returns the smallest single range that covers both these ranges and the given range.
    public KeyRanges BoundingRangeWith(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        bool extendsLower = IsEmpty || lower.SequenceCompareTo(_ranges[0].Lower) < 0;
        bool extendsUpper = IsEmpty || upper.SequenceCompareTo(_ranges[^1].Upper) > 0;
        return extendsLower || extendsUpper ? new([new(extendsLower ? lower.ToArray() : _ranges[0].Lower, extendsUpper ? upper.ToArray() : _ranges[^1].Upper)]) : this;
    }

    // Returns the index of the range that contains the key, or -1.
    public int Find(ReadOnlySpan<byte> key)
    {
        int index = FirstEndingAfter(key);
        return index < _ranges.Length && _ranges[index].Lower.AsSpan().SequenceCompareTo(key) <= 0 ? index : -1;
    }

    // Like Find(key), but faster for keys that arrive in order, because the caller keeps a hint between calls.
    public int Find(ReadOnlySpan<byte> key, ref int hint)
    {
        bool isHintValid = (hint == 0 || _ranges[hint - 1].Upper.AsSpan().SequenceCompareTo(key) <= 0) && (hint == _ranges.Length || key.SequenceCompareTo(_ranges[hint].Upper) < 0);
        if (!isHintValid) { hint = FirstEndingAfter(key); }
        return hint < _ranges.Length && _ranges[hint].Lower.AsSpan().SequenceCompareTo(key) <= 0 ? hint : -1;
    }

    public bool Contains(ReadOnlySpan<byte> key) => _ranges.Length > 0 && Find(key) >= 0;

    // True if these ranges cover the given range entirely.
    public bool Covers(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        int index = Find(lower);
        return index >= 0 && _ranges[index].Upper.AsSpan().SequenceCompareTo(upper) >= 0;
    }

    // True if a range contains a key with the prefix.
    public bool OverlapsPrefix(ReadOnlySpan<byte> prefix)
    {
        int index = IsEmpty ? 0 : FirstEndingAfter(prefix);
        return index < _ranges.Length && Compaction.StartsAtOrBefore(_ranges[index].Lower, prefix);
    }

    // True if any of these ranges overlaps the given range. An empty upper bound means no bound.
    public bool Overlaps(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        int index = IsEmpty ? 0 : FirstEndingAfter(lower);
        return index < _ranges.Length && (upper.IsEmpty || _ranges[index].Lower.AsSpan().SequenceCompareTo(upper) < 0);
    }

    // Returns the intersection with the given range. An empty upper bound means no bound.
    public KeyRanges Within(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (IsEmpty) { return this; }
        int first = FirstEndingAfter(lower);
        int end = first;
        while (end < _ranges.Length && (upper.IsEmpty || _ranges[end].Lower.AsSpan().SequenceCompareTo(upper) < 0)) { end++; }
        if (first == end) { return None; }
        KeyRange[] within = _ranges[first..end];
        if (within[0].Lower.AsSpan().SequenceCompareTo(lower) < 0) { within[0] = within[0] with { Lower = lower.ToArray() }; }
        if (!upper.IsEmpty && within[^1].Upper.AsSpan().SequenceCompareTo(upper) > 0) { within[^1] = within[^1] with { Upper = upper.ToArray() }; }
        return new(within);
    }

    // Returns the ranges that satisfy the predicate.
    public KeyRanges Where(Func<KeyRange, bool> predicate) => IsEmpty ? this : Join(_ranges.Where(predicate));

    public void Write(ByteWriter writer)
    {
        writer.VarUInt((ulong)_ranges.Length);
        foreach (KeyRange range in _ranges)
        {
            writer.Bytes(range.Lower);
            writer.Bytes(range.Upper);
        }
    }

    // Returns null unless the ranges are non-empty and sorted, and neither overlap nor touch.
    public static KeyRanges? TryRead(ref ByteReader reader)
    {
        var ranges = new KeyRange[reader.ReadCount(reader.Remaining / 2)];
        ReadOnlySpan<byte> end = default;
        for (int i = 0; i < ranges.Length; i++)
        {
            ranges[i] = new(reader.Bytes().ToArray(), reader.Bytes().ToArray());
            if (end.SequenceCompareTo(ranges[i].Lower) >= 0 || ranges[i].Lower.AsSpan().SequenceCompareTo(ranges[i].Upper) >= 0) { return null; }
            end = ranges[i].Upper;
        }

        return new(ranges);
    }

    // Takes ownership of the array, and merges in place.
    private static KeyRanges MergeInPlace(KeyRange[] sorted)
    {
        if (sorted.Length == 0) { return None; }
        int last = 0;
        for (int i = 1; i < sorted.Length; i++)
        {
            byte[] end = sorted[last].Upper;
            if (sorted[i].Lower.AsSpan().SequenceCompareTo(end) > 0) { sorted[++last] = sorted[i]; }
            else if (sorted[i].Upper.AsSpan().SequenceCompareTo(end) > 0) { sorted[last] = sorted[last] with { Upper = sorted[i].Upper }; }
        }

        return new(last + 1 < sorted.Length ? sorted[..(last + 1)] : sorted);
    }

    private int FirstEndingAfter(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = _ranges.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_ranges[middle].Upper.AsSpan().SequenceCompareTo(key) <= 0) { low = middle + 1; }
            else { high = middle; }
        }

        return low;
    }
}
