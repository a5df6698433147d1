using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Keeps a large string in a single row of its own, so that a command which changes only the key's record does not
/// write the value again. The record has the string's length in <see cref="KeyHead.Count"/>.
/// </summary>
internal static class DetachedValue
{
    /// <summary>A longer value is detached when it is written. A shorter one would notice the second row.</summary>
    public const int MaxInlineBytes = 16 * 1024;

    /// <summary>A longer value is detached when only the expiry or the name of its key changes.</summary>
    public const int MaxRewrittenBytes = 4 * 1024;

    private const byte Kind = (byte)'a';

    /// <summary>True if a body that is about to be saved is a whole value, and should get its own row.</summary>
    /// <remarks>A transaction's part follows an earlier level, and keeps the row that it finds.</remarks>
    public static bool IsDue(Dataset data, Entry entry, int length, int maxInlineBytes) =>
        length > MaxRewrittenBytes && entry.Head is { Type: KeyType.String, Rows: 0 }
        && (entry.Stored.IsDetached || (length > maxInlineBytes && data.Level >= FeatureLevel.DetachedValues));

    /// <summary>Writes the row, and names it in the key's head, which the caller saves.</summary>
    /// <param name="data">The dataset of the key.</param>
    /// <param name="entry">The key. A row that it already has is overwritten.</param>
    /// <param name="value">The value, which must not be memory of the store.</param>
    public static void Write(Dataset data, Entry entry, ReadOnlySpan<byte> value)
    {
        ulong rows = entry.Stored.IsDetached ? entry.Stored.Rows : 0;
        if (rows == 0)
        {
            rows = data.Head.TakeRows(entry.Slot);
            data.IsHeadChanged = true;
        }

        entry.Head = entry.Head with { Rows = rows, Count = value.Length, HasGrown = true };
        data.Writer.Put(data.ElementsRow(rows, Kind), value);
        data.Cost += value.Length;
    }

    /// <summary>Returns the row of a key. It is valid until something is written.</summary>
    public static ReadOnlySpan<byte> Read(Dataset data, Entry entry)
    {
        bool isThere = data.Store.TryGet(data.ElementsRow(entry.Head.Rows, Kind), out ReadOnlySpan<byte> value);
        if (!isThere) { data.Draft?.StopIfVoid(); }
        Invariant.Holds(isThere, $"the row of a value of {entry.Head.Count} bytes is missing");
        data.Cost += value.Length;
        return value;
    }

    /// <summary>Deletes the row and the note of its size, which is cheaper for the engine than a range.</summary>
    public static void Delete(Dataset data, IStoreWriter store, ulong rows)
    {
        store.Delete(data.ElementsRow(rows, Kind));
        store.Delete(data.ElementsRow(rows, MemoryLimit.SizeKind));
    }
}
