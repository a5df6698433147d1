using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Redis.Machine;

/// <summary>Describes damaged rows. A key that has lost an element is left out as a whole.</summary>
internal static class LostRows
{
    /// <inheritdoc cref="DumpContent.DescribeLoss"/>
    public static LostRow? Describe(IStoreReader store, byte[] row)
    {
        if (row is not [0x02, _, _, _, ..]) { return null; }
        if (StoreRows.IsKey(row)) { return new(TitleOf(row)); }
        if (StoreRows.RowsIn(row) is not { } rows) { return null; }
        var (lower, upper) = (new ByteWriter(), new ByteWriter());
        StoreRows.Keys(lower, StoreRows.SlotIn(row));
        StoreRows.KeysEnd(upper, StoreRows.SlotIn(row));
        using ICursor keys = store.OpenCursor(lower.Written, upper.Written);
        for (bool isValid = keys.SeekFirst(); isValid; isValid = keys.Next())
        {
            if (KeyHead.Read(keys.Head.Bytes, out _).Rows != rows) { continue; }
            return new(TitleOf(keys.Key)) { Dependents = [keys.Key.ToArray()] };
        }

        return null;
    }

    private static string TitleOf(ReadOnlySpan<byte> row) => $"key {LostRow.Quote(StoreRows.KeyIn(row))}";
}
