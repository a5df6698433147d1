using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Iterates over the records of a block whose checksum is valid, and holds a reference to that block.
/// <see cref="BlockBuilder"/> describes the format, with its prefix compression and restart points. Malformed content
/// is reported as corruption and never crashes the reader.
/// </summary>
internal sealed unsafe class BlockCursor
{
    private Block? _block;
    private byte* _bytes;
    private string _path = "";
    private int _recordsEnd;           // Where the records end and the restarts begin.
    private int _restartCount;
    private int _recordOffset = -1;   // The offset of the current record, or -1.
    private int _nextOffset;          // The offset of the next record.
    private byte[] _key = new byte[64];
    private int _keyLength;
    private int _valueOffset;
    private int _valueLength;   // -1 for a tombstone.
    private bool _isSeparated;

    public long BlockOffset { get; private set; } = -1;

    public bool IsValid => _recordOffset >= 0;

    public ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    // Valid while any reference to the block is held.
    public ReadOnlySpan<byte> Value => Slice(_valueOffset, Math.Max(0, _valueLength));

    public Block Block => _block!;

    public bool IsTombstone => _valueLength < 0;

    // True if Value is a pointer into a value file.
    public bool IsSeparated => _isSeparated;

    // Moves to another block, and takes over the caller's reference.
    public void Reset(Block block, string path, long offset)
    {
        Clear();
        _block = block;
        _bytes = block.Start;
        _path = path;
        BlockOffset = offset;
        ReadOnlySpan<byte> bytes = block.Span;
        uint restarts = bytes.Length < sizeof(uint) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..]);
        if (restarts == 0 || restarts > (uint)(bytes.Length / sizeof(uint)) - 1)
        {
            CorruptFileException error = Corruption($"{restarts} restarts in {bytes.Length} bytes");
            Clear();
            throw error;
        }

        _restartCount = (int)restarts;
        _recordsEnd = bytes.Length - ((_restartCount + 1) * sizeof(uint));
    }

    // Releases the block, so that it is not mistaken for the block at the same offset of another file.
    public void Clear()
    {
        Block? block = _block;
        _block = null;
        _bytes = null;
        BlockOffset = -1;
        _recordOffset = -1;
        _valueLength = 0;
        block?.Release();
    }

    public void SeekFirst()
    {
        SeekToRestart(0);
        Next();
    }

    public void SeekLast()
    {
        SeekToRestart(_restartCount - 1);
        do { Next(); } while (_nextOffset < _recordsEnd);
    }

    public void Seek(ReadOnlySpan<byte> key)
    {
        SeekToRestart(LastRestartBefore(key));
        do { Next(); } while (IsValid && Key.SequenceCompareTo(key) < 0);
    }

    public void SeekBefore(ReadOnlySpan<byte> key)
    {
        int restart = LastRestartBefore(key);
        SeekToRestart(restart);
        int found = -1;
        for (Next(); IsValid && Key.SequenceCompareTo(key) < 0; Next()) { found = _recordOffset; }
        if (found < 0) { _recordOffset = -1; }
        else if (found != _recordOffset) { SeekToRecord(restart, found); }
    }

    public void Next()
    {
        int record = _nextOffset;
        _recordOffset = -1; // The cursor is invalid until the whole record has been validated.
        if (record >= _recordsEnd) { return; }
        int at = record;
        int shared = ReadVarint(ref at);
        int unshared = ReadVarint(ref at);
        int value = ReadVarint(ref at);
        _isSeparated = value > BlockBuilder.SeparatedFlag;
        if (_isSeparated) { value -= BlockBuilder.SeparatedFlag; }
        if (shared > _keyLength || unshared > _recordsEnd - at || Math.Max(0, value - 1) > _recordsEnd - at - unshared) { throw Corruption("a record runs past its block"); }
        if (shared + unshared > _key.Length) { Array.Resize(ref _key, Math.Max(shared + unshared, _key.Length * 2)); }
        Slice(at, unshared).CopyTo(_key.AsSpan(shared));
        _keyLength = shared + unshared;
        _valueOffset = at + unshared;
        _valueLength = value - 1;
        _nextOffset = _valueOffset + Math.Max(0, _valueLength);
        _recordOffset = record;
    }

    public void Previous()
    {
        int current = _recordOffset;
        if (current == 0)
        {
            _recordOffset = -1;
            return;
        }

        int restart = _restartCount - 1;
        while (RestartOffset(restart) >= current) { restart--; }
        SeekToRestart(restart);
        do { Next(); } while (_nextOffset < current);
        if (_nextOffset != current) { throw Corruption("restarts and records disagree"); }
    }

    // The caller has checked the bounds.
    private ReadOnlySpan<byte> Slice(int offset, int length) => new(unchecked(_bytes + offset), length);

    private CorruptFileException Corruption(string defect) => new(_path, BlockOffset, defect);

    private int RestartOffset(int index)
    {
        uint offset =
            BinaryPrimitives.ReadUInt32LittleEndian(Slice(_recordsEnd + (index * sizeof(uint)), sizeof(uint)));
        return offset < (uint)_recordsEnd && (index > 0 || offset == 0) ? (int)offset : throw Corruption($"restart {index} at {offset} of {_recordsEnd}");
    }

    private void SeekToRestart(int index)
    {
        _nextOffset = RestartOffset(index);
        _keyLength = 0;
        _recordOffset = -1;
    }

    private void SeekToRecord(int restart, int record)
    {
        SeekToRestart(restart);
        do { Next(); } while (_recordOffset < record);
    }

    // Returns the last restart point whose key is less than the given key, or else the first restart point.
    private int LastRestartBefore(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = _restartCount - 1;
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            if (RestartKey(middle).SequenceCompareTo(key) < 0) { low = middle; }
            else { high = middle - 1; }
        }

        return low;
    }

    private ReadOnlySpan<byte> RestartKey(int index)
    {
        int at = RestartOffset(index);
        int shared = ReadVarint(ref at);
        int length = ReadVarint(ref at);
        ReadVarint(ref at);
        return shared == 0 && length <= _recordsEnd - at ? Slice(at, length) : throw Corruption($"restart {index} does not stand whole");
    }

    // Reads a varint of at most 31 bits.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ReadVarint(ref int at)
    {
        if (at < _recordsEnd && _bytes[at] < 0x80) { return _bytes[at++]; }
        (int value, at) = ReadLongVarint(at);
        return value;
    }

    private (int Value, int End) ReadLongVarint(int at)
    {
        uint value = 0;
        for (int shift = 0; shift < 35 && at < _recordsEnd; shift += 7)
        {
            uint b = _bytes[at++];
            if (shift == 28 && b > 7) { break; }
            value |= (b & 0x7F) << shift;
            if (b < 0x80) { return ((int)value, at); }
        }

        throw Corruption("a malformed number");
    }
}
