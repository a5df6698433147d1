using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>
/// The store of a part that runs outside the log. It notes whether a row that the part looks for was written after an
/// entry, even if the row is absent or has its old value again.
/// </summary>
/// <param name="view">The shard. The caller owns it.</param>
/// <param name="maxBytes">How much may be read.</param>
public sealed class WatchedView(IReadView view, long maxBytes) : IStoreWriter
{
    private const int RowBytes = 64;

    private long _bytes;

    /// <summary>The entry; null while reads are not watched.</summary>
    public LogIndex? After { get; set; }

    /// <summary>True if a watched row may have been written.</summary>
    public bool HasChanged { get; private set; }

    private bool IsWatching => After is { } entry && entry != view.AppliedIndex && !HasChanged;

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Delete(key);

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => Delete(lower);

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key) => throw new ReadStoppedException(ReadEnd.NeedsLog);

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool isThere = view.TryGet(key, out value);
        Note(key, key, value.Length);
        return isThere;
    }

    /// <inheritdoc/>
    public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool isThere = view.TryGetHead(key, out head);
        Note(key, key, head.Bytes.Length);
        return isThere;
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool isThere = view.TryGetFirst(prefix, from, out key, out value);
        if (isThere) { Note(from, key, value.Length); }
        else { NoteMiss(prefix, from); }
        return isThere;
    }

    /// <inheritdoc/>
    public bool TryGetFirstHead(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool isThere = view.TryGetFirstHead(prefix, from, out key, out head);
        if (isThere) { Note(from, key, head.Bytes.Length); }
        else { NoteMiss(prefix, from); }
        return isThere;
    }

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        Watch(lower, upper);
        return new Cursor(this, view.OpenCursor(lower, upper));
    }

    private void Note(ReadOnlySpan<byte> first, ReadOnlySpan<byte> last, int bytes)
    {
        Count(RowBytes + bytes);
        if (IsWatching) { Watch(first, [.. last, 0]); }
    }

    private void NoteMiss(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from)
    {
        Count(RowBytes);
        if (!IsWatching) { return; }
        byte[] end = prefix.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length > 0) { end[^1]++; }
        Watch(from, end);
    }

    private void Watch(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (IsWatching) { HasChanged = view.MayHaveWritten(After!.Value, lower, upper); }
    }

    private void Count(int bytes)
    {
        _bytes += bytes;
        if (_bytes > maxBytes) { throw new ReadStoppedException(ReadEnd.TooLong); }
    }

    private sealed class Cursor(WatchedView owner, ICursor inner) : ICursor
    {
        public bool IsValid => inner.IsValid;

        public ReadOnlySpan<byte> Key => inner.Key;

        public ReadOnlySpan<byte> Value => inner.Value;

        public ValueHead Head => inner.Head;

        public bool SeekFirst() => Moved(inner.SeekFirst());

        public bool SeekLast() => Moved(inner.SeekLast());

        public bool Seek(ReadOnlySpan<byte> key) => Moved(inner.Seek(key));

        public bool SeekBefore(ReadOnlySpan<byte> key) => Moved(inner.SeekBefore(key));

        public bool Next() => Moved(inner.Next());

        public bool Previous() => Moved(inner.Previous());

        public void Dispose() => inner.Dispose();

        private bool Moved(bool isValid)
        {
            owner.Count(RowBytes + (isValid ? inner.Key.Length + inner.Head.Length : 0));
            return isValid;
        }
    }
}

/// <summary>Stops a part that runs outside the log. Its machine must not be used again.</summary>
/// <param name="end">Why it stops.</param>
public sealed class ReadStoppedException(ReadEnd end) : Exception
{
    /// <summary>Why it stops.</summary>
    public ReadEnd End => end;
}
