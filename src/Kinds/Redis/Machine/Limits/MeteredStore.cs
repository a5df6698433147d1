using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Counts the rows that commands read and write. A command can be interrupted at each of them.</summary>
/// <param name="store">The shard's store.</param>
/// <param name="pacer">Gets the work.</param>
internal sealed class MeteredStore(IStoreWriter store, Pacer pacer) : IStoreWriter
{
    private const int UnitBytes = 1024;

    /// <summary>
    /// The rows so far that every replica counts alike. It leaves out lookups of keys, which a cache may answer.
    /// </summary>
    public long Rows { get; private set; }

    /// <summary>The bytes of the rows that were put so far, which every replica counts alike.</summary>
    public long WrittenBytes { get; private set; }

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        WrittenBytes += key.Length + value.Length;
        Count(key.Length + value.Length);
        store.Put(key, value);
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        Count(key.Length);
        store.Delete(key);
    }

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        Count(lower.Length);
        store.DeleteRange(lower, upper);
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool isThere = store.TryGet(key, out value);
        if (StoreRows.RowsIn(key) is not null) { Rows++; }
        pacer.Spend(1 + (isThere ? value.Length / UnitBytes : 0));
        return isThere;
    }

    /// <inheritdoc/>
    public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head)
    {
        bool isThere = store.TryGetHead(key, out head);
        if (StoreRows.RowsIn(key) is not null) { Rows++; }
        pacer.Spend(1 + (head.Bytes.Length / UnitBytes));
        return isThere;
    }

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        Count(from.Length);
        return store.TryGetFirst(prefix, from, out key, out value);
    }

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Cursor(store.OpenCursor(lower, upper), this);

    private void Count(int bytes)
    {
        Rows++;
        pacer.Spend(1 + (bytes / UnitBytes));
    }

    private sealed class Cursor(ICursor rows, MeteredStore meter) : ICursor
    {
        public bool IsValid => rows.IsValid;

        public ReadOnlySpan<byte> Key => rows.Key;

        public ReadOnlySpan<byte> Value => rows.Value;

        public ValueHead Head => rows.Head;

        public bool SeekFirst() => Moved(rows.SeekFirst());

        public bool SeekLast() => Moved(rows.SeekLast());

        public bool Seek(ReadOnlySpan<byte> key) => Moved(rows.Seek(key));

        public bool SeekBefore(ReadOnlySpan<byte> key) => Moved(rows.SeekBefore(key));

        public bool Next() => Moved(rows.Next());

        public bool Previous() => Moved(rows.Previous());

        public void Dispose() => rows.Dispose();

        private bool Moved(bool isValid)
        {
            meter.Count(isValid ? rows.Key.Length + rows.Head.Length : 0);
            return isValid;
        }
    }
}
