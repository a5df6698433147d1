using Quorate.Core;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>Repeats every write to the partition that is being copied under its new number.</summary>
/// <param name="store">The shard's store.</param>
/// <param name="conversion">Names the partition.</param>
internal sealed class MirroringStore(IStoreWriter store, Conversion conversion) : IStoreWriter
{
    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        store.Put(key, value);
        if (IsMirrored(key)) { store.Put(StreamRows.Slotted(key), value); }
    }

    /// <inheritdoc/>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail)
    {
        store.Put(key, head, tail);
        if (IsMirrored(key)) { store.Put(StreamRows.Slotted(key), head, tail); }
    }

    /// <inheritdoc/>
    public void Delete(ReadOnlySpan<byte> key)
    {
        store.Delete(key);
        if (IsMirrored(key)) { store.Delete(StreamRows.Slotted(key)); }
    }

    /// <inheritdoc/>
    /// <remarks>The copy ends before a whole partition is deleted, so a range that begins in it ends in it.</remarks>
    public void DeleteRange(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper)
    {
        store.DeleteRange(lower, upper);
        if (IsMirrored(lower)) { store.DeleteRange(StreamRows.Slotted(lower), StreamRows.Slotted(upper)); }
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => store.TryGet(key, out value);

    /// <inheritdoc/>
    public bool TryGetFirst(
        ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) =>
        store.TryGetFirst(prefix, from, out key, out value);

    /// <inheritdoc/>
    public ICursor OpenCursor(ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) => store.OpenCursor(lower, upper);

    private bool IsMirrored(ReadOnlySpan<byte> row) =>
        conversion.Copy is { } copy && StreamRows.PartitionIn(row) == copy.Number;
}
