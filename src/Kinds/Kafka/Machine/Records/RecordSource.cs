using System.Buffers.Binary;
using Quorate.Core;
using Snappier;

namespace Quorate.Kafka.Machine.Records;

/// <summary>
/// The decompressed records of one batch after another, seen through a window of at most 1 MiB. Only Snappy needs
/// more, because its blocks are decompressed whole. The codecs throw their own exceptions for malformed data.
/// </summary>
internal sealed class RecordSource : IDisposable
{
    private const int MaxWindowBytes = 1024 * 1024;
    private const int SnappyHeaderBytes = 16;

    private byte[] _window = new byte[4096];
    private byte[] _packed = [];
    private byte[] _block = [];
    private int _packedLength;
    private int _nextBlock; // Snappy's position in the packed bytes.
    private CompressionCodec _codec;
    private Stream _stream = Stream.Null;
    private long _start; // The position of the window's first byte.
    private int _at;
    private int _filled;

    /// <summary>The number of decompressed bytes before the next one.</summary>
    public long Position => _start + _at;

    private static ReadOnlySpan<byte> SnappyMagic =>
        [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    /// <summary>Begins with the records of another batch, and copies them.</summary>
    public void Open(CompressionCodec codec, ReadOnlySpan<byte> packed)
    {
        if (_packed.Length < packed.Length) { _packed = ByteArrays.Allocate(packed.Length); }
        packed.CopyTo(_packed);
        (_codec, _packedLength) = (codec, packed.Length);
        Restart();
    }

    /// <summary>Returns to the first byte. Records that fit into the window are not decompressed again.</summary>
    public void Rewind()
    {
        if (_start == 0) { _at = 0; }
        else { Restart(); }
    }

    /// <summary>Returns the next bytes without consuming them: at least so many, if there are.</summary>
    /// <param name="count">At most 64 KiB.</param>
    public ReadOnlySpan<byte> Peek(int count)
    {
        while (_filled - _at < count && Fill()) { }
        return _window.AsSpan(_at.._filled);
    }

    /// <summary>Consumes bytes, and copies them if there is a target.</summary>
    /// <exception cref="InvalidDataException">The records end before.</exception>
    public void Skip(long count, RecordPacker? to = null)
    {
        while (count > 0)
        {
            ReadOnlySpan<byte> next = Peek(1);
            if (next.IsEmpty) { throw new InvalidDataException("The records are cut off."); }
            int taken = (int)Math.Min(count, next.Length);
            to?.Write(next[..taken]);
            _at += taken;
            count -= taken;
        }
    }

    /// <summary>Releases the decompressor.</summary>
    public void Dispose() => _stream.Dispose();

    private void Restart()
    {
        _stream.Dispose();
        (_stream, _start, _at, _filled, _nextBlock) = (Stream.Null, 0, 0, 0, 0);
        _stream = _codec switch
        {
            CompressionCodec.None => new MemoryStream(_packed, 0, _packedLength, writable: false),
            CompressionCodec.Snappy => Stream.Null,
            _ => RecordCodec.Decompress(_codec, _packed.AsMemory(0, _packedLength)),
        };
    }

    private bool Fill()
    {
        if (_filled == _window.Length && _window.Length < MaxWindowBytes) { Array.Resize(ref _window, 4 * _filled); }
        if (_filled == _window.Length)
        {
            _window.AsSpan(_at.._filled).CopyTo(_window);
            (_start, _filled, _at) = (Position, _filled - _at, 0);
        }

        int read;
        while ((read = _stream.Read(_window.AsSpan(_filled))) == 0 && TryNextBlock()) { }
        _filled += read;
        if (_start + _filled > RecordCodec.MostBytes) { throw new InvalidDataException("The records are too large."); }
        return read > 0;
    }

    // Java clients write a header and blocks behind their lengths. Other clients write one block.
    private bool TryNextBlock()
    {
        if (_codec != CompressionCodec.Snappy) { return false; }
        ReadOnlySpan<byte> packed = _packed.AsSpan(0, _packedLength);
        bool isFramed = packed.StartsWith(SnappyMagic);
        if (isFramed && _nextBlock == 0) { _nextBlock = SnappyHeaderBytes; }
        ReadOnlySpan<byte> block = packed[_nextBlock..];
        if (block.IsEmpty) { return false; }
        if (isFramed) { block = block.Slice(4, BinaryPrimitives.ReadInt32BigEndian(block)); }
        _nextBlock += block.Length + (isFramed ? 4 : 0);
        int length = Snappy.GetUncompressedLength(block);
        if (length < 0 || length > RecordCodec.MostBytes || length / RecordCodec.MaxSnappyRatio > block.Length)
        {
            throw new InvalidDataException("A block has a wrong length.");
        }

        if (_block.Length < length) { _block = ByteArrays.Allocate(length); }
        if (Snappy.Decompress(block, _block.AsSpan(0, length)) != length)
        {
            throw new InvalidDataException("A block is cut off.");
        }

        _stream = new MemoryStream(_block, 0, length, writable: false);
        return true;
    }
}
