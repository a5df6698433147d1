using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Reads values on demand for one cursor, and reads ahead when the accesses are sequential.</summary>
/// <param name="maxBytes">The limit of one read, unless a value is larger.</param>
internal sealed class ValueReader(int maxBytes)
{
    private const int MaxGapBytes = 8 * 1024; // Reads of large values count as sequential across gaps of this size.

    private ValueFile? _file;
    private Block? _part; // Holds _count bytes of the file, starting at _offset.
    private long _offset;
    private int _count;
    private ValuePlace _last;
    private int _inOrder; // The bytes read sequentially so far, including the last value.

    // Valid until the next call.
    public ReadOnlySpan<byte> Read(ValueFile file, ValuePlace place)
    {
        if (place != _last) { Find(file, place); }
        return _part!.Span.Slice((int)(place.Offset - _offset) + ValueFormat.PrefixBytes, place.Length);
    }

    public void Release()
    {
        _part?.Release();
        (_file, _part, _count, _last, _inOrder) = (null, null, 0, default, 0);
    }

    private void Find(ValueFile file, ValuePlace place)
    {
        int bytes = place.StoredBytes;
        long gap = place.Offset - _last.Offset - _last.StoredBytes;
        bool goesOn = file == _file && gap >= 0 && gap <= (place.IsLarge ? MaxGapBytes : 0);
        if (file != _file || place.Offset < _offset || place.Offset + bytes > _offset + _count)
        {
            // After a jump, read as much as was read before it, because flushes hold similar amounts of a stream.
            int ahead = Math.Min(goesOn ? 2 * _inOrder : _inOrder, maxBytes);
            Load(file, place.Offset, Math.Max(bytes, ahead));
        }

        _last = default;
        bool isThere = place.Offset + bytes <= _offset + _count
            && ValueFormat.CheckValue(_part!.Span.Slice((int)(place.Offset - _offset), bytes), file.Number, place.Offset) is null;
        if (!isThere)
        {
            Block alone = file.Read(place); // Reports the defect, unless it was transient.
            _part?.Release();
            (_part, _offset, _count) = (alone, place.Offset, bytes);
        }

        _last = place;
        _inOrder = goesOn ? Math.Min(_inOrder, maxBytes) + Math.Min(bytes, maxBytes) : Math.Min(bytes, maxBytes);
    }

    private void Load(ValueFile file, long offset, int bytes)
    {
        int most = (int)Math.Clamp(file.Length - offset, 0, bytes);
        if (_part is null || _part.Length < most)
        {
            _part?.Release();
            _part = new Block(most);
        }

        (_file, _offset, _count) = (file, offset, 0);
        try { _count = file.ReadPart(offset, _part.Span[..most]); }
        catch (IOException e) when (e is DiskException or CorruptFileException)
        {
            // The bad part may lie beyond the requested value, which Find then reads alone.
        }
    }
}
