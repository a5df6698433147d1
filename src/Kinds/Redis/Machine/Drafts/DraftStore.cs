using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The store of a <see cref="Draft"/>. It reads the rows of the shards, and keeps its own writes in memory above them.
/// </summary>
/// <param name="draft">Has the shards, and records the writes as effects.</param>
/// <param name="seed">The draft's seed.</param>
internal sealed class DraftStore(Draft draft, ulong seed) : IStoreWriter
{
    private const int RowOverhead = 200;

    private readonly IStoreReader _shards = new ShardRows(draft);
    private RowSet? _written;
    private DeferredDeletes? _hidden;

    private IStoreReader Below => _hidden ?? _shards;

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        draft.Take(key.Length + value.Length + RowOverhead);
        Write(key.ToArray(), ByteArrays.Copy(value));
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        draft.Take(key.Length + RowOverhead);
        Write(key.ToArray(), value: null);
    }

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (!Row.IsBefore(lower, upper)) { return; }
        draft.Take(lower.Length + upper.Length + RowOverhead);
        (byte[] from, byte[] to) = (lower.ToArray(), upper.ToArray());
        while (_written?.FirstFrom(from) is { } row && Row.IsBefore(row.Key, to)) { Remove(row); }
        (_hidden ??= new(_shards)).Hide(from, to);
        draft.RecordRange(from, to);
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (_written?.Find(key) is not { } row) { return Below.TryGet(key, out value); }
        value = row.Value;
        return row.Value is not null;
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        FindFirst(this, prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        _written is null
            ? Below.OpenCursor(lower, upper)
            : new Cursor(Below.OpenCursor(lower, upper), _written, lower.ToArray(), upper.ToArray());

    /// <summary>Shows the rows of the shards again. Only a void run may do this, because the effects stay.</summary>
    public void ForgetWrites() => (_written, _hidden) = (null, null);

    /// <summary>Does <see cref="IStoreReader.TryGetFirst"/> with a cursor.</summary>
    public static bool FindFirst(
        IStoreReader store, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
        out ReadOnlySpan<byte> value)
    {
        byte[] end = prefix.TrimEnd(byte.MaxValue).ToArray();
        end[^1]++;
        using ICursor cursor = store.OpenCursor(from, end);
        bool isThere = cursor.SeekFirst();
        key = isThere ? cursor.Key.ToArray() : default;
        value = isThere ? cursor.Value.ToArray() : default;
        return isThere;
    }

    private void Write(byte[] key, byte[]? value)
    {
        Row? before = (_written ??= new(seed)).Find(key);
        if (before is not null) { Remove(before); }
        _written.Add(new(key, value, draft.RecordRow(key, value, before)));
    }

    private void Remove(Row row)
    {
        _written!.Remove(row);
        if (row.Effect is null) { return; }
        row.Effect.Cancel();
        draft.Take(-(row.Key.Length + (row.Value?.Length ?? 0) + (RowOverhead / 2))); // The empty effect stays.
    }

    private sealed class ShardRows(Draft draft) : IStoreReader
    {
        public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
            draft.StoreOf(key).TryGet(key, out value);

        public bool TryGetFirst(
            ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key,
            out ReadOnlySpan<byte> value) => draft.StoreOf(from).TryGetFirst(prefix, from, out key, out value);

        public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
            draft.StoreOf(lower).OpenCursor(lower, upper);
    }

    // Merges the written rows with those below. Both stand on their next row in the direction of the last move.
    private sealed class Cursor(ICursor below, RowSet written, byte[] lower, byte[] upper) : ICursor
    {
        private Row? _own;
        private bool _hasBelow;
        private bool _isOnOwn;
        private bool _isForward;

        public bool IsValid => _isOnOwn || _hasBelow;

        public ReadOnlySpan<byte> Key => _isOnOwn ? _own!.Key : below.Key;

        public ReadOnlySpan<byte> Value => _isOnOwn ? _own!.Value : below.Value;

        public bool SeekFirst() => Seek(lower);

        public bool SeekLast() => SeekBefore(upper);

        public bool Seek(ReadOnlySpan<byte> key)
        {
            _own = Within(written.FirstFrom(Row.IsBefore(key, lower) ? lower : key));
            (_isForward, _hasBelow) = (true, below.Seek(key));
            return Choose();
        }

        public bool SeekBefore(ReadOnlySpan<byte> key)
        {
            _own = Within(written.LastBefore(Row.IsBefore(upper, key) ? upper : key));
            (_isForward, _hasBelow) = (false, below.SeekBefore(key));
            return Choose();
        }

        public bool Next() => _isForward ? Move() : Seek(DeferredDeletes.After(Key));

        public bool Previous() => _isForward ? SeekBefore(Key.ToArray()) : Move();

        public void Dispose() => below.Dispose();

        private Row? Within(Row? row) =>
            row is not null && !Row.IsBefore(row.Key, lower) && Row.IsBefore(row.Key, upper) ? row : null;

        private bool Move()
        {
            Step();
            return Choose();
        }

        private void Step()
        {
            if (_hasBelow && (!_isOnOwn || below.Key.SequenceEqual(_own!.Key)))
            {
                _hasBelow = _isForward ? below.Next() : below.Previous();
            }

            if (!_isOnOwn) { return; }
            byte[] key = _own!.Key;
            _own = Within(_isForward ? written.FirstFrom(DeferredDeletes.After(key)) : written.LastBefore(key));
        }

        private bool Choose()
        {
            while (true)
            {
                _isOnOwn = _own is not null && (!_hasBelow
                    || !(_isForward ? Row.IsBefore(below.Key, _own.Key) : Row.IsBefore(_own.Key, below.Key)));
                if (!_isOnOwn || _own!.Value is not null) { return IsValid; }
                Step();
            }
        }
    }
}
