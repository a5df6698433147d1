using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>Reads a volume's ledger.</summary>
public static class LedgerQueries
{
    /// <summary>The number of recent changes that a ledger lists. It is a part of the stored format.</summary>
    public const int KeptChanges = 4096;

    /// <summary>The epoch and the totals.</summary>
    public static LedgerHead Head(IStoreReader store) =>
        store.TryGet([LedgerKeys.Head], out ReadOnlySpan<byte> value) ? Decode(value, LedgerHead.Read) : default;

    /// <summary>The row of a chunk, or null.</summary>
    public static LedgerRow? Find(IStoreReader store, ChunkId id) =>
        store.TryGet(LedgerKeys.Chunk(id), out ReadOnlySpan<byte> value) ? DecodeRow(id, value) : null;

    /// <summary>The rows in the order of their keys, from the first or after a given chunk.</summary>
    public static IEnumerable<LedgerRow> Rows(IStoreReader store, ChunkId? after = null)
    {
        byte[] lower = after is { } last ? [.. LedgerKeys.Chunk(last), 0] : [LedgerKeys.Chunks];
        using ICursor cursor = store.OpenCursor(lower, [LedgerKeys.Chunks + 1]);
        for (bool found = cursor.SeekFirst(); found; found = cursor.Next())
        {
            yield return DecodeRow(Decode(cursor.Key[1..], ChunkId.Read), cursor.Value);
        }
    }

    /// <summary>Each set of holders that occurs, with the number of its chunks.</summary>
    public static IEnumerable<(HolderSet Set, long Chunks)> Sets(IStoreReader store)
    {
        using ICursor cursor = store.OpenCursor([LedgerKeys.Sets], [LedgerKeys.Sets + 1]);
        for (bool found = cursor.SeekFirst(); found; found = cursor.Next())
        {
            long chunks = Decode(cursor.Value, static (ref from) => from.VarInt());
            yield return (Decode(cursor.Key[1..], HolderSet.Read), chunks);
        }
    }

    /// <summary>True if the chunk was dropped in this epoch or the previous one.</summary>
    public static bool IsDropped(IStoreReader store, ChunkId id) => IsDropped(store, id, Head(store).Epoch);

    /// <summary>The chunks that have changed since an earlier <see cref="LedgerHead.Sequence"/>.</summary>
    /// <returns>Null if the ledger no longer lists them all.</returns>
    public static List<ChunkId>? ChangedSince(IStoreReader store, long sequence)
    {
        long now = Head(store).Sequence;
        if (sequence > now || now - sequence > KeptChanges) { return null; }
        List<ChunkId> changed = [];
        for (long next = sequence; next < now; next++)
        {
            if (!store.TryGet(LedgerKeys.Change(next), out ReadOnlySpan<byte> value)) { return null; }
            changed.Add(Decode(value, ChunkId.Read));
        }

        return changed;
    }

    internal static bool IsDropped(IStoreReader store, ChunkId id, uint epoch) =>
        store.TryGet(LedgerKeys.Tombstone(epoch, id), out _)
        || (epoch > 0 && store.TryGet(LedgerKeys.Tombstone(epoch - 1, id), out _));

    private static LedgerRow DecodeRow(ChunkId id, ReadOnlySpan<byte> value) =>
        Decode(value, (ref from) => LedgerRow.ReadValue(id, ref from));

    private static T Decode<T>(ReadOnlySpan<byte> bytes, ValueDecoder<T> read)
    {
        var reader = new ByteReader(bytes);
        T value = read(ref reader);
        Invariant.Holds(reader.AtEnd, $"a ledger has a malformed record of {bytes.Length} bytes");
        return value;
    }
}
