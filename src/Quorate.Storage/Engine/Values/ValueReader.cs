using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Reads values from value files (blob files) for one cursor, and reads ahead when the accesses are sequential.
/// </summary>
/// <param name="maxBytes">The maximum size of one read, unless a single value is larger.</param>
internal sealed class ValueReader(int maxBytes)
{
    // Reads of large values count as sequential if the gap between them is at most this size.
    private const int MaxGapBytes = 8 * 1024;

    private ValueFile? _file;
    private Block? _buffer; // Holds _count bytes of the file, starting at _offset.
    private long _offset;
    private int _count;
    private ValuePointer _last;
    private int _sequentialBytes; // The bytes read sequentially so far, including the last value.

    // The result is valid until the next call.
    public ReadOnlySpan<byte> Read(ValueFile file, ValuePointer pointer)
    {
        if (pointer != _last) { LoadValue(file, pointer); }
        return _buffer!.Span.Slice((int)(pointer.Offset - _offset) + ValueFormat.PrefixBytes, pointer.Length);
    }

    public void Release()
    {
        _buffer?.Release();
        (_file, _buffer, _count, _last, _sequentialBytes) = (null, null, 0, default, 0);
    }

    private void LoadValue(ValueFile file, ValuePointer pointer)
    {
        int bytes = pointer.StoredBytes;
        long gap = pointer.Offset - _last.Offset - _last.StoredBytes;
        bool isSequential = file == _file && gap >= 0 && gap <= (pointer.IsLarge ? MaxGapBytes : 0);
        if (file != _file || pointer.Offset < _offset || pointer.Offset + bytes > _offset + _count)
        {
            // Sequential access doubles the read-ahead. After a non-sequential access, the next sequential run is
            // assumed to be as long as the previous run, because each value file holds a similar amount of a given
            // stream, such as a Kafka partition.
            int readAhead = Math.Min(isSequential ? 2 * _sequentialBytes : _sequentialBytes, maxBytes);
            FillBuffer(file, pointer.Offset, Math.Max(bytes, readAhead));
        }

        _last = default;
        bool isBuffered = pointer.Offset + bytes <= _offset + _count
            && ValueFormat.CheckValue(_buffer!.Span.Slice((int)(pointer.Offset - _offset), bytes), file.Number, pointer.Offset) is null;
        if (!isBuffered)
        {
            Block single = file.Read(pointer); // Throws if the defect is persistent, and succeeds if it was transient.
            _buffer?.Release();
            (_buffer, _offset, _count) = (single, pointer.Offset, bytes);
        }

        _last = pointer;
        _sequentialBytes =
            isSequential ? Math.Min(_sequentialBytes, maxBytes) + Math.Min(bytes, maxBytes) : Math.Min(bytes, maxBytes);
    }

    private void FillBuffer(ValueFile file, long offset, int bytes)
    {
        int limit = (int)Math.Clamp(file.Length - offset, 0, bytes);
        if (_buffer is null || _buffer.Length < limit)
        {
            _buffer?.Release();
            _buffer = new Block(limit);
        }

        (_file, _offset, _count) = (file, offset, 0);
        try { _count = file.ReadUnverified(offset, _buffer.Span[..limit]); }
        catch (IOException e) when (e is DiskException or CorruptFileException)
        {
            // The unreadable part may lie beyond the requested value, so LoadValue falls back to reading only that
            // value.
        }
    }
}
