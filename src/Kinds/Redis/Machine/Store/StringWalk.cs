using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Walks a range of a string in pieces that each lie within one chunk. The bytes between the pieces are zeros.
/// </summary>
internal ref struct StringWalk
{
    private const int ChunkBytes = StringValue.ChunkBytes;

    private readonly StringValue _value;
    private readonly int _end;
    private readonly bool _isCharged;
    private readonly ByteWriter? _row; // Null for a whole string.
    private ICursor? _cursor;
    private int _next;

    /// <summary>Begins before the first piece.</summary>
    /// <param name="value">The string.</param>
    /// <param name="from">The offset of the first byte.</param>
    /// <param name="end">The offset after the last byte. It may lie beyond the end of the string.</param>
    /// <param name="isCharged">False if the caller adds to <see cref="Dataset.Cost"/> itself.</param>
    public StringWalk(StringValue value, int from, int end, bool isCharged = true)
    {
        _value = value;
        (_next, _end, _isCharged) = (from, Math.Min(end, value.Length), isCharged && value.IsChunked);
        _row = value.IsChunked ? new ByteWriter(32) : null;
    }

    /// <summary>The offset of the current piece in the string.</summary>
    public int Offset { get; private set; }

    /// <summary>The current piece, which is never empty. It is valid until the walk moves.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    /// <summary>Moves to the next piece, and returns false at the end.</summary>
    public bool Next()
    {
        while (_next < _end)
        {
            int index = _next / ChunkBytes;
            ReadOnlySpan<byte> chunk;
            if (_row is null) { chunk = _value.Body[(index * ChunkBytes)..]; }
            else if (_cursor is null && _end - _next <= ChunkBytes) { chunk = Find(_row, index); }
            else if (MoveCursor(_row, index) is { } cursor)
            {
                index = StringValue.IndexIn(cursor.Key);
                chunk = cursor.Value;
            }
            else { break; }

            if (_isCharged) { _value.Data.Cost += Math.Max(Dataset.CostOfLook, chunk.Length); }
            int start = index * ChunkBytes;
            int end = Math.Min(start + Math.Min(chunk.Length, ChunkBytes), _end);
            (Offset, _next) = (Math.Max(start, _next), start + ChunkBytes);
            if (end <= Offset) { continue; }
            Bytes = chunk[(Offset - start)..(end - start)];
            return true;
        }

        _next = _end;
        return false;
    }

    /// <summary>Closes the cursor.</summary>
    public readonly void Dispose() => _cursor?.Dispose();

    private readonly ReadOnlySpan<byte> Find(ByteWriter row, int index) =>
        _value.Data.Store.TryGet(StringValue.Row(row, _value.Entry.Head.Rows, index), out ReadOnlySpan<byte> chunk)
            ? chunk
            : default;

    private ICursor? MoveCursor(ByteWriter row, int index)
    {
        if (_cursor is not null) { return _cursor.Next() ? _cursor : null; }
        ulong rows = _value.Entry.Head.Rows;
        byte[] upper = StringValue.Row(row, rows, StringValue.ChunksOf(_end)).ToArray();
        _cursor = _value.Data.Store.OpenCursor(StringValue.Row(row, rows, index), upper);
        return _cursor.SeekFirst() ? _cursor : null;
    }
}
