using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Repeats the writes to the collection that <see cref="SlotMover"/> is copying in its copy.</summary>
/// <param name="store">The shard's store.</param>
/// <param name="shard">The record of the shard, which is being converted.</param>
internal sealed class MirroredStore(IStoreWriter store, StateHead shard) : IStoreWriter
{
    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        byte[]? mirrored = MirrorOf(key);
        if (mirrored is not null) { value = ByteArrays.Copy(value); } // It may be memory of the store.
        store.Put(key, value);
        if (mirrored is not null) { store.Put(mirrored, value); }
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        byte[]? mirrored = MirrorOf(key);
        store.Delete(key);
        if (mirrored is not null) { store.Delete(mirrored); }
    }

    /// <inheritdoc/>
    /// <remarks>A range that begins before the collection either ends there too, or is a flush of all slots.</remarks>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        (byte[]? from, byte[]? to) = (MirrorOf(lower), MirrorOf(upper));
        store.DeleteRange(lower, upper);
        if (from is not null) { store.DeleteRange(from, to ?? RowFetch.EndOf(shard.Conversion!.Target)); }
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

    /// <inheritdoc/>
    public bool TryGetHead(ReadOnlySpan<byte> key, out ValueHead head) => store.TryGetHead(key, out head);

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        store.TryGetFirst(prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);

    private byte[]? MirrorOf(ReadOnlySpan<byte> row) =>
        shard.Conversion is { Source: not 0 } copy && StoreRows.RowsIn(row) == copy.Source
            ? StoreRows.InCollection(row, copy.Target)
            : null;
}
