using System.Buffers.Binary;
using System.Globalization;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Gives the next bytes of a file or a connection.</summary>
/// <param name="to">Gets some of them, at least one.</param>
/// <returns>How many; 0: there are no more.</returns>
public delegate int RdbSource(Span<byte> to);

/// <summary>
/// Reads the encodings that RDB is made of, from memory or from a source of any length. As with <see cref="ByteReader"/>, content never throws: what is wrong or missing sets
/// <see cref="Failed"/>, and from then on all is zero or empty.
/// </summary>
/// <remarks>A length that is told makes no room: buffers grow by what has really come.</remarks>
internal sealed class RdbInput
{
    private const int BufferBytes = 64 * 1024;
    private const int Special = 3; // The upper two bits of a length that is none.

    private readonly RdbSource? _source;
    private byte[] _buffer = [];
    private ReadOnlyMemory<byte> _window; // What can be read at once.
    private int _at;
    private int _mark = -1;
    private ulong _checksum; // Of all before the window.
    private long _dropped; // Bytes before the window.

    /// <summary>Reads from memory.</summary>
    public RdbInput(ReadOnlyMemory<byte> bytes) => _window = bytes;

    /// <summary>Reads from a source.</summary>
    public RdbInput(RdbSource source)
    {
        _source = source;
        _buffer = new byte[BufferBytes];
    }

    /// <summary>True once something was malformed or missing.</summary>
    public bool Failed { get; private set; }

    /// <summary>True since a string was met that no key can hold here. It was skipped.</summary>
    public bool HasSkipped { get; set; }

    /// <summary>The longest value of the type string that is not skipped.</summary>
    public int MaxTextBytes { get; set; } = StringCommands.MostBytes;

    /// <summary>Bytes that stand for more than what was read: of strings that came shortened, and of what is told once for many.</summary>
    public long Expanded { get; set; }

    /// <summary>Bytes that were read.</summary>
    public long Position => _dropped + _at;

    /// <summary>True if all is read and nothing was wrong. Of memory only.</summary>
    public bool AtEnd => !Failed && _at == _window.Length;

    /// <summary>The checksum of all that was read.</summary>
    public ulong Checksum => Crc64.Add(_checksum, _window.Span[.._at]);

    /// <summary>What was read since <see cref="Mark"/>.</summary>
    public ReadOnlySpan<byte> Marked => _window.Span[_mark.._at];

    /// <summary>True while there is a mark.</summary>
    public bool HasMark => _mark >= 0;

    /// <summary>Keeps what is read from here on.</summary>
    public void Mark() => _mark = _at;

    /// <summary>Goes back to the mark, and keeps nothing more.</summary>
    public void Rewind() => (_at, _mark) = (_mark, -1);

    /// <summary>Keeps nothing more.</summary>
    public void Unmark() => _mark = -1;

    /// <summary>Says that what was read makes no sense.</summary>
    public void Fail() => Failed = true;

    /// <summary>The next bytes. Valid until something else is read.</summary>
    public ReadOnlySpan<byte> Raw(int count)
    {
        while (!Failed && _window.Length - _at < count) { Fill(); }
        if (Failed) { return default; }
        _at += count;
        return _window.Span.Slice(_at - count, count);
    }

    /// <summary>One byte.</summary>
    public byte U8() => Raw(1) is [var value] ? value : (byte)0;

    /// <summary>Eight bytes, little-endian.</summary>
    public ulong U64() => Raw(8) is { Length: 8 } bytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes) : 0;

    /// <summary>A length or a number: 6, 14, 32 or 64 bits.</summary>
    public ulong Length() => Length(U8());

    /// <summary>Writes a string in place of what a buffer holds.</summary>
    public void String(ByteWriter to, int maxBytes = StringCommands.MostBytes)
    {
        to.Clear(maxRetainedBytes: 1024 * 1024);
        byte first = U8();
        if (first >> 6 != Special) { Copy(Length(first), to, (ulong)maxBytes); }
        else if (first == 0xC3) { Expand(to, (ulong)maxBytes); }
        else
        {
            long number = first switch
            {
                0xC0 => unchecked((sbyte)U8()),
                0xC1 => Raw(2) is { Length: 2 } bytes ? BinaryPrimitives.ReadInt16LittleEndian(bytes) : 0,
                0xC2 => Raw(4) is { Length: 4 } bytes ? BinaryPrimitives.ReadInt32LittleEndian(bytes) : 0,
                _ => 0,
            };
            if (first > 0xC3) { Fail(); }
            Write(number, to);
        }
    }

    /// <summary>Adds a number as text, as strings are kept that look like one.</summary>
    public static void Write(long number, ByteWriter to)
    {
        Span<byte> digits = stackalloc byte[24];
        number.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        to.Raw(digits[..length]);
    }

    private ulong Length(byte first) => (first >> 6) switch
    {
        0 => first,
        1 => ((ulong)(first & 0x3F) << 8) | U8(),
        _ when first == 0x80 => Raw(4) is { Length: 4 } bytes ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : 0,
        _ when first == 0x81 => Raw(8) is { Length: 8 } bytes ? BinaryPrimitives.ReadUInt64BigEndian(bytes) : 0,
        _ => Wrong(),
    };

    private ulong Wrong()
    {
        Fail();
        return 0;
    }

    private void Expand(ByteWriter to, ulong maxBytes)
    {
        ulong packed = Length();
        ulong length = Length();
        if (length > maxBytes || packed > maxBytes)
        {
            Skip(packed);
            return;
        }

        if (!Lzf.TryExpand(Raw((int)packed), length, to)) { Fail(); }
        Expanded += to.Length;
    }

    // Piece by piece: a long string need not be in the window as a whole.
    private void Copy(ulong length, ByteWriter to, ulong maxBytes)
    {
        if (length > maxBytes)
        {
            Skip(length);
            return;
        }

        for (int left = (int)length; left > 0 && !Failed;)
        {
            int part = Math.Min(left, _window.Length - _at);
            to.Raw(Raw(part));
            left -= part;
            if (left > 0) { Fill(); }
        }
    }

    private void Skip(ulong length)
    {
        HasSkipped = true;
        Unmark();
        while (length > 0 && !Failed)
        {
            int part = (int)Math.Min(length, (ulong)(_window.Length - _at));
            Raw(part);
            length -= (ulong)part;
            if (length > 0) { Fill(); }
        }
    }

    // Makes the window larger by what comes next, and drops what nobody will ask for again.
    private void Fill()
    {
        if (_source is null || Failed)
        {
            Fail();
            return;
        }

        int dropped = HasMark ? _mark : _at;
        ReadOnlySpan<byte> kept = _window.Span[dropped..];
        _checksum = Crc64.Add(_checksum, _window.Span[..dropped]);
        byte[] buffer = kept.Length > _buffer.Length / 2 ? new byte[_buffer.Length * 2] : _buffer;
        kept.CopyTo(buffer);
        _buffer = buffer;
        _at -= dropped;
        _dropped += dropped;
        if (HasMark) { _mark = 0; }
        int count = _source(_buffer.AsSpan(kept.Length));
        _window = _buffer.AsMemory(0, kept.Length + count);
        if (count == 0) { Fail(); }
    }
}
