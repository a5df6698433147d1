using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Counts what is written and removed, for a keyspace with a <see cref="MemoryLimit"/>.</summary>
/// <param name="store">Gets the writes.</param>
/// <param name="limit">The limit.</param>
internal sealed class SizedWriter(IStoreWriter store, MemoryLimit limit) : IStoreWriter
{
    /// <summary>Where the writes go.</summary>
    public IStoreWriter Store => store;

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        byte[] copy = ByteArrays.Copy(value); // It may be memory of the store, which the next write invalidates.
        limit.NoteRow(store, key, copy.Length);
        store.Put(key, copy);
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        byte[] copy = key.ToArray();
        limit.NoteRow(store, copy, length: -1);
        store.Delete(copy);
    }

    /// <inheritdoc/>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        if (lower[0] == 0x02)
        {
            long bytes = 0;
            using (ICursor cursor = store.OpenCursor(lower, upper))
            {
                for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { bytes += cursor.Key.Length + cursor.Head.Length; }
            }

            limit.Note(store, lower, -bytes); // Of a collection, or of none.
        }

        store.DeleteRange(lower, upper);
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

    /// <inheritdoc/>
    public bool TryGetFirst(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        store.TryGetFirst(prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);
}
