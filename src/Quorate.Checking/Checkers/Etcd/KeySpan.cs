namespace Quorate.Checking.Checkers.Etcd;

/// <summary>A single key, or the range [<paramref name="Key"/>, <paramref name="End"/>).</summary>
/// <param name="Key">The single key, or the start of the range.</param>
/// <param name="End">
/// The exclusive end of the range. It is null for a single key, and "\0" for a range without an upper bound.
/// </param>
internal readonly record struct KeySpan(string Key, string? End)
{
    private const string Unbounded = "\0";

    /// <summary>True if the span is a single key.</summary>
    public bool IsSingle => End is null;

    /// <summary>True if the span includes the key.</summary>
    public bool Contains(string key) => End switch
    {
        null => key == Key,
        Unbounded => string.CompareOrdinal(key, Key) >= 0,
        _ => string.CompareOrdinal(key, Key) >= 0 && string.CompareOrdinal(key, End) < 0,
    };

    /// <summary>Returns the index range [From, To) of the keys that are in the span.</summary>
    /// <param name="keys">The keys to search, sorted by UTF-16 code unit, without duplicates.</param>
    public (int From, int To) IndexRangeIn(string[] keys)
    {
        int from = LowerBound(keys, Key);
        int to = End switch
        {
            null => from < keys.Length && keys[from] == Key ? from + 1 : from,
            Unbounded => keys.Length,
            _ => Math.Max(from, LowerBound(keys, End)),
        };
        return (from, to);
    }

    /// <inheritdoc/>
    public override string ToString() => End switch { null => Key, Unbounded => $"{Key}..", _ => $"{Key}..{End}" };

    private static int LowerBound(string[] keys, string key)
    {
        int found = Array.BinarySearch(keys, key, StringComparer.Ordinal);
        return found >= 0 ? found : ~found;
    }
}
