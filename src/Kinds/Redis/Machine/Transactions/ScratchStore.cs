using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The store of a <see cref="ScratchMachine"/>. It holds the rows of keys in memory. All other rows, such as scripts,
/// come from a view, and writes to those are dropped.
/// </summary>
/// <param name="shared">The first shard of the keyspace; null if no command needs its rows.</param>
internal sealed class ScratchStore(IStoreReader? shared) : IStoreWriter
{
    private const long MaxBytes = 16 * 1024 * 1024;

    private readonly ImmutableSortedSet<Row>.Builder _rows = ImmutableSortedSet.CreateBuilder(
        Comparer<Row>.Create(static (one, other) => one.Key.AsSpan().SequenceCompareTo(other.Key)));

    private long _bytes;

    /// <summary>Called with the row of each key that is looked up.</summary>
    public Action<ReadOnlySpan<byte>>? LooksUpKey { get; set; }

    /// <inheritdoc/>
    /// <exception cref="CommandLimitException">The store is full. It must not be used any more.</exception>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!IsOwn(key)) { return; }
        var row = new Row(key.ToArray(), value.ToArray());
        Remove(row);
        _rows.Add(row);
        _bytes += row.Key.Length + row.Value.Length;
        if (_bytes > MaxBytes) { throw new CommandLimitException("ERR the values are too large"); }
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key) => Remove(new(key.ToArray(), []));

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        int first = IndexOf(lower);
        for (int left = IndexOf(upper) - first; left > 0; left--) { Remove(_rows[first]); }
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        value = default;
        if (!IsOwn(key)) { return shared?.TryGet(key, out value) == true; }
        if (StoreRows.IsKey(key)) { LooksUpKey?.Invoke(key); }
        if (!_rows.TryGetValue(new(key.ToArray(), []), out Row row)) { return false; }
        value = row.Value;
        return true;
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        if (!IsOwn(prefix) && shared is not null) { return shared.TryGetFirst(prefix, from, out key, out value); }
        int index = IndexOf(from);
        bool isThere = index < _rows.Count && _rows[index].Key.AsSpan().StartsWith(prefix);
        key = isThere ? _rows[index].Key : default;
        value = isThere ? _rows[index].Value : default;
        return isThere;
    }

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        !IsOwn(lower) && shared is not null
            ? shared.OpenCursor(lower, upper)
            : new Cursor(this, IndexOf(lower), IndexOf(upper));

    private static bool IsOwn(ReadOnlySpan<byte> key) => key.StartsWith(StoreRows.Lower);

    private void Remove(Row row)
    {
        if (_rows.TryGetValue(row, out Row old) && _rows.Remove(old)) { _bytes -= old.Key.Length + old.Value.Length; }
    }

    // The position of the first row that is not before a key.
    private int IndexOf(ReadOnlySpan<byte> key) =>
        _rows.IndexOf(new(key.ToArray(), [])) is var index && index >= 0 ? index : ~index;

    private readonly record struct Row(byte[] Key, byte[] Value);

    private sealed class Cursor(ScratchStore store, int start, int end) : ICursor
    {
        private int _index = -1;

        public bool IsValid => _index >= start && _index < end;

        public ReadOnlySpan<byte> Key => store._rows[_index].Key;

        public ReadOnlySpan<byte> Value => store._rows[_index].Value;

        public bool SeekFirst() => MoveTo(start);

        public bool SeekLast() => MoveTo(end - 1);

        public bool Seek(ReadOnlySpan<byte> key) => MoveTo(Math.Max(start, store.IndexOf(key)));

        public bool SeekBefore(ReadOnlySpan<byte> key) => MoveTo(Math.Min(end, store.IndexOf(key)) - 1);

        public bool Next() => MoveTo(_index + 1);

        public bool Previous() => MoveTo(_index - 1);

        public void Dispose()
        {
        }

        private bool MoveTo(int index)
        {
            _index = index;
            return IsValid;
        }
    }
}
