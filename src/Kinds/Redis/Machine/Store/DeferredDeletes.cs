using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Hides rows from readers, and deletes them only at the commit. A large deletion can thus be undone without a copy of
/// the deleted values.
/// </summary>
/// <param name="store">Holds the rows.</param>
internal sealed class DeferredDeletes(IStoreReader store) : IStoreReader
{
    private SortedSet<RowRange>? _hidden; // The ranges do not overlap.

    /// <summary>The smallest key that is greater than a key.</summary>
    public static byte[] After(ReadOnlySpan<byte> key) => [.. key, 0];

    /// <summary>Hides the rows in [lower, upper), which must not be an empty range.</summary>
    public void Hide(byte[] lower, byte[] upper)
    {
        _hidden ??= [];
        var range = new RowRange(lower, upper);
        while (_hidden.TryGetValue(range, out RowRange other))
        {
            _hidden.Remove(other);
            range = new(
                IsBefore(other.Lower, range.Lower) ? other.Lower : range.Lower,
                IsBefore(other.Upper, range.Upper) ? range.Upper : other.Upper);
        }

        _hidden.Add(range);
    }

    /// <summary>Stops hiding a row, because it has been written again.</summary>
    public void Reveal(ReadOnlySpan<byte> key)
    {
        if (RangeOf(key) is not { } range) { return; }
        _hidden!.Remove(range);
        if (IsBefore(range.Lower, key)) { _hidden.Add(new(range.Lower, key.ToArray())); }
        byte[] next = After(key);
        if (IsBefore(next, range.Upper)) { _hidden.Add(new(next, range.Upper)); }
    }

    /// <summary>Deletes the hidden rows.</summary>
    public void Commit(IStoreWriter writer)
    {
        if (_hidden is null) { return; }
        foreach ((byte[] lower, byte[] upper) in _hidden)
        {
            if (upper.AsSpan().SequenceEqual(After(lower))) { writer.Delete(lower); }
            else if (HasRows(lower, upper)) { writer.DeleteRange(lower, upper); }
        }
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = default;
        return RangeOf(key) is null && store.TryGet(key, out value);
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        while (store.TryGetFirst(prefix, from, out key, out value))
        {
            if (RangeOf(key) is not { } range) { return true; }
            from = range.Upper;
            if (!from.StartsWith(prefix)) { break; }
        }

        return false;
    }

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        _hidden is null ? store.OpenCursor(lower, upper) : new Cursor(store.OpenCursor(lower, upper), this);

    private static bool IsBefore(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b) => a.SequenceCompareTo(b) < 0;

    private RowRange? RangeOf(ReadOnlySpan<byte> key) =>
        _hidden is not null && _hidden.TryGetValue(new(key.ToArray(), After(key)), out RowRange range) ? range : null;

    // Writes leave many empty gaps between them, and every range tombstone slows down later reads.
    private bool HasRows(byte[] lower, byte[] upper)
    {
        using ICursor cursor = store.OpenCursor(lower, upper);
        return cursor.SeekFirst();
    }

    // Ranges that overlap compare as equal, so a lookup finds one that overlaps.
    private readonly record struct RowRange(byte[] Lower, byte[] Upper) : IComparable<RowRange>
    {
        public int CompareTo(RowRange other) =>
            !IsBefore(other.Lower, Upper) ? -1 : !IsBefore(Lower, other.Upper) ? 1 : 0;
    }

    private sealed class Cursor(ICursor rows, DeferredDeletes deletes) : ICursor
    {
        public bool IsValid => rows.IsValid;

        public ReadOnlySpan<byte> Key => rows.Key;

        public ReadOnlySpan<byte> Value => rows.Value;

        public bool SeekFirst() => SkipForward(rows.SeekFirst());

        public bool SeekLast() => SkipBackward(rows.SeekLast());

        public bool Seek(ReadOnlySpan<byte> key) => SkipForward(rows.Seek(key));

        public bool SeekBefore(ReadOnlySpan<byte> key) => SkipBackward(rows.SeekBefore(key));

        public bool Next() => SkipForward(rows.Next());

        public bool Previous() => SkipBackward(rows.Previous());

        public void Dispose() => rows.Dispose();

        private bool SkipForward(bool isValid)
        {
            while (isValid && deletes.RangeOf(rows.Key) is { } range) { isValid = rows.Seek(range.Upper); }
            return isValid;
        }

        private bool SkipBackward(bool isValid)
        {
            while (isValid && deletes.RangeOf(rows.Key) is { } range) { isValid = rows.SeekBefore(range.Lower); }
            return isValid;
        }
    }
}
