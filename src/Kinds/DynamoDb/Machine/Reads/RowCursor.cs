using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Reads;

/// <summary>Walks a range, and seeks past the other rows of each slot.</summary>
/// <param name="store">The store.</param>
/// <param name="range">The range.</param>
public sealed class RowCursor(IStoreReader store, RowRange range) : IDisposable
{
    private readonly ICursor? _rows = range.IsEmpty ? null : store.OpenCursor(range.Start, range.End);
    private readonly byte[] _prefix = TableRows.InSlot(0, range.Kind, range.Owner);
    private bool _hasBegun;

    /// <summary>The current row's key, which is valid until the cursor moves.</summary>
    public ReadOnlySpan<byte> Row => _rows!.Key;

    /// <summary>The current row's value, which is valid until the cursor moves.</summary>
    public ReadOnlySpan<byte> Value => _rows!.Value;

    /// <summary>Moves to the next row. After it has returned false, it must not be called again.</summary>
    public bool MoveNext()
    {
        if (_rows is null) { return false; }
        bool isFirst = !_hasBegun;
        _hasBegun = true;
        if (range.IsBackward) { return isFirst ? _rows.SeekLast() : _rows.Previous(); }
        bool has = isFirst ? _rows.SeekFirst() : _rows.Next();
        ReadOnlySpan<byte> kindAndOwner = _prefix.AsSpan(3);
        while (has && !Row[3..].StartsWith(kindAndOwner))
        {
            int slot = TableRows.SlotIn(Row) + (Row[3..].SequenceCompareTo(kindAndOwner) < 0 ? 0 : 1);
            has = _rows.Seek(TableRows.InSlot(slot, range.Kind, range.Owner));
        }

        return has;
    }

    /// <inheritdoc/>
    public void Dispose() => _rows?.Dispose();
}
