using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Reads values from value files (blob files) for one cursor, and reads ahead when the accesses are sequential.
/// </summary>
/// <param name="maxBytes">The limit of one read, unless a value is larger.</param>
internal sealed class ValueReader(int maxBytes)
{
    private const int MaxGapBytes = 8 * 1024; // The largest gap between sequential reads of large values.

    private ValueFile? _file;
    private Block? _part; // Holds _count bytes of the file, starting at _offset.
    private long _offset;
    private int _count;
    private ValuePointer _last;
    private int _inOrder; // The bytes read sequentially so far, including the last value.

    // Valid until the next call.
    public ReadOnlySpan<byte> Read(ValueFile file, ValuePointer pointer)
    {
        if (pointer != _last) { Find(file, pointer); }
        return _part!.Span.Slice((int)(pointer.Offset - _offset) + ValueFormat.PrefixBytes, pointer.Length);
    }

    public void Release()
    {
        _part?.Release();
        (_file, _part, _count, _last, _inOrder) = (null, null, 0, default, 0);
    }

    private void Find(ValueFile file, ValuePointer pointer)
    {
        int bytes = pointer.StoredBytes;
        long gap = pointer.Offset - _last.Offset - _last.StoredBytes;
        bool isSequential = file == _file && gap >= 0 && gap <= (pointer.IsLarge ? MaxGapBytes : 0);
        if (file != _file || pointer.Offset < _offset || pointer.Offset + bytes > _offset + _count)
        {
            // Sequential access doubles the read-ahead. After a jump, expect a sequence as long as the previous one,
            // because each value file holds a similar amount of a given stream, such as a Kafka partition.
            int ahead = Math.Min(isSequential ? 2 * _inOrder : _inOrder, maxBytes);
            Load(file, pointer.Offset, Math.Max(bytes, ahead));
        }

        _last = default;
        bool isThere = pointer.Offset + bytes <= _offset + _count
            && ValueFormat.CheckValue(_part!.Span.Slice((int)(pointer.Offset - _offset), bytes), file.Number, pointer.Offset) is null;
        if (!isThere)
        {
            Block alone = file.Read(pointer); // Reports the defect, unless it was transient.
            _part?.Release();
            (_part, _offset, _count) = (alone, pointer.Offset, bytes);
        }

        _last = pointer;
        _inOrder = isSequential ? Math.Min(_inOrder, maxBytes) + Math.Min(bytes, maxBytes) : Math.Min(bytes, maxBytes);
    }

    private void Load(ValueFile file, long offset, int bytes)
    {
        int limit = (int)Math.Clamp(file.Length - offset, 0, bytes);
        if (_part is null || _part.Length < limit)
        {
            _part?.Release();
            _part = new Block(limit);
        }

        (_file, _offset, _count) = (file, offset, 0);
        try { _count = file.ReadPart(offset, _part.Span[..limit]); }
        catch (IOException e) when (e is DiskException or CorruptFileException)
        {
            // The bad part may lie beyond the requested value, which LoadValue then reads alone.
        }
    }
}
