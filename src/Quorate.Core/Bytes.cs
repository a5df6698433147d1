using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;

namespace Quorate.Core;

/// <summary>A growing buffer with the few encodings that all our formats are made of: little-endian, LEB128 varints.</summary>
public sealed class ByteWriter : IBufferWriter<byte>
{
    // A large write leaves some room, so that a trailer or padding behind it does not double the buffer.
    private const int LargeBytes = 1024 * 1024;
    private const int SlackBytes = 16 * 1024;

    private byte[] _buffer;

    /// <summary>Creates an empty writer.</summary>
    /// <param name="capacity">First size of the buffer in bytes; it doubles as needed.</param>
    public ByteWriter(int capacity = 256) => _buffer = ByteArrays.Allocate(Math.Max(16, capacity));

    /// <summary>Bytes written.</summary>
    public int Length { get; private set; }

    /// <summary>Bytes that fit before it has to grow.</summary>
    public int Capacity => _buffer.Length;

    /// <summary>What was written. Valid until the next write.</summary>
    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, Length);

    /// <summary>What was written, as memory. Valid until the next write or <see cref="Clear()"/>.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _buffer.AsMemory(0, Length);

    /// <summary>Gets the size of each larger buffer before it is allocated, and may throw to prevent that.</summary>
    public Action<int>? BeforeGrowth { get; init; }

    /// <summary>Enlarges the buffer to exactly this size.</summary>
    public void GrowTo(int capacity)
    {
        BeforeGrowth?.Invoke(capacity);
        _buffer = ByteArrays.Grow(_buffer, capacity);
    }

    /// <summary>Forgets what was written and keeps the buffer.</summary>
    public void Clear() => Length = 0;

    /// <summary>Forgets what was written, and the buffer too if it is large: one large message must not cost its memory for ever.</summary>
    public void Clear(int mostKept)
    {
        if (_buffer.Length > mostKept) { _buffer = new byte[256]; }
        Length = 0;
    }

    /// <summary>Drops everything after the first <paramref name="length"/> bytes.</summary>
    public void Truncate(int length)
    {
        Invariant.Holds(length <= Length, $"{length} of {Length}");
        Length = length;
    }

    /// <summary>Hands the buffer over without a copy and starts with a new one.</summary>
    public ReadOnlyMemory<byte> Detach()
    {
        ReadOnlyMemory<byte> written = _buffer.AsMemory(0, Length);
        _buffer = ByteArrays.Allocate(_buffer.Length);
        Length = 0;
        return written;
    }

    /// <summary>A copy of what was written.</summary>
    public byte[] ToArray() => ByteArrays.Copy(Written);

    /// <summary>Room for <paramref name="count"/> bytes, counted as written; the caller fills all of it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Reserve(int count)
    {
        if (_buffer.Length - Length < count) { GrowWithSlack(count); }
        Span<byte> span = _buffer.AsSpan(Length, count);
        Length += count;
        return span;
    }

    /// <summary>Bytes written earlier, to be filled in now (a length or a checksum in front of what it covers).</summary>
    public Span<byte> Patch(int offset, int count) => _buffer.AsSpan(0, Length).Slice(offset, count);

    /// <summary>One byte.</summary>
    public void U8(byte value) => Reserve(1)[0] = value;

    /// <summary>Two bytes, little-endian.</summary>
    public void U16(ushort value) => BinaryPrimitives.WriteUInt16LittleEndian(Reserve(2), value);

    /// <summary>Four bytes, little-endian.</summary>
    public void U32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Reserve(4), value);

    /// <summary>Eight bytes, little-endian.</summary>
    public void U64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Reserve(8), value);

    /// <summary>One byte, 0 or 1.</summary>
    public void Bool(bool value) => U8(value ? (byte)1 : (byte)0);

    /// <summary>LEB128: seven bits a byte, lowest first; 1 to 10 bytes.</summary>
    public void VarUInt(ulong value)
    {
        if (_buffer.Length - Length < 10) { Grow(10); }
        if (value < 0x80) { _buffer[Length++] = (byte)value; }
        else { Length += VarUInt(value, _buffer.AsSpan(Length)); }
    }

    /// <summary>The same, to where there is room for it.</summary>
    /// <returns>How many bytes it took.</returns>
    public static int VarUInt(ulong value, Span<byte> to)
    {
        int length = 0;
        while (value >= 0x80)
        {
            to[length++] = unchecked((byte)(value | 0x80));
            value >>= 7;
        }

        to[length++] = (byte)value;
        return length;
    }

    /// <summary>A signed number as a varint, small magnitudes short (zigzag).</summary>
    public void VarInt(long value) => VarUInt(unchecked((ulong)((value << 1) ^ (value >> 63))));

    /// <summary>A varint length, then the bytes.</summary>
    public void Bytes(ReadOnlySpan<byte> value)
    {
        VarUInt((ulong)value.Length);
        Raw(value);
    }

    /// <summary>A varint length, then UTF-8.</summary>
    public void Text(string value)
    {
        int count = Encoding.UTF8.GetByteCount(value);
        VarUInt((ulong)count);
        Encoding.UTF8.GetBytes(value, Reserve(count));
    }

    /// <summary>The number of texts, then each as by <see cref="Text"/>.</summary>
    public void Texts(ImmutableArray<string> values)
    {
        VarUInt((ulong)values.Length);
        foreach (string value in values) { Text(value); }
    }

    /// <summary>The bytes alone.</summary>
    public void Raw(ReadOnlySpan<byte> value) => value.CopyTo(Reserve(value.Length));

    /// <inheritdoc/>
    public void Advance(int count)
    {
        Invariant.Holds(count >= 0 && count <= _buffer.Length - Length, $"{count} past {Length}");
        Length += count;
    }

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Grow(Math.Max(1, sizeHint));
        return _buffer.AsMemory(Length);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void GrowWithSlack(int count) =>
        Grow(count < SlackBytes ? count : checked(count + Math.Min(SlackBytes, count / (LargeBytes / SlackBytes))));

    private void Grow(int count)
    {
        if (_buffer.Length - Length >= count) { return; }
        GrowTo(Math.Max(checked(Length + count), (int)Math.Min(Array.MaxLength, _buffer.Length * 2L)));
    }
}

/// <summary>
/// Reads what <see cref="ByteWriter"/> wrote. Never throws on content: past the end, or on a malformed number, it sets
/// <see cref="Failed"/>, and from then on every read gives zero or empty. Check <see cref="Failed"/> once, at the end.
/// </summary>
public ref struct ByteReader
{
    private readonly ReadOnlySpan<byte> _bytes;

    /// <summary>Starts at the first byte.</summary>
    public ByteReader(ReadOnlySpan<byte> bytes) => _bytes = bytes;

    /// <summary>Where the next read starts.</summary>
    public int Offset { get; private set; }

    /// <summary>True once a read went past the end or met a malformed number.</summary>
    public bool Failed { get; private set; }

    /// <summary>Bytes not read yet; 0 after a failure.</summary>
    public readonly int Remaining => Failed ? 0 : _bytes.Length - Offset;

    /// <summary>True if all was read and nothing failed.</summary>
    public readonly bool AtEnd => !Failed && Offset == _bytes.Length;

    /// <summary>The next <paramref name="count"/> bytes; a view of the input, not a copy.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Raw(int count)
    {
        if (Failed || count < 0 || count > _bytes.Length - Offset)
        {
            Failed = true;
            return default;
        }

        ReadOnlySpan<byte> span = _bytes.Slice(Offset, count);
        Offset += count;
        return span;
    }

    /// <summary>One byte.</summary>
    public byte U8() => Raw(1) is { Length: 1 } span ? span[0] : (byte)0;

    /// <summary>Two bytes, little-endian.</summary>
    public ushort U16() => Raw(2) is { Length: 2 } span ? BinaryPrimitives.ReadUInt16LittleEndian(span) : (ushort)0;

    /// <summary>Four bytes, little-endian.</summary>
    public uint U32() => Raw(4) is { Length: 4 } span ? BinaryPrimitives.ReadUInt32LittleEndian(span) : 0;

    /// <summary>Eight bytes, little-endian.</summary>
    public ulong U64() => Raw(8) is { Length: 8 } span ? BinaryPrimitives.ReadUInt64LittleEndian(span) : 0;

    /// <summary>One byte that must be 0 or 1.</summary>
    public bool Bool()
    {
        byte value = U8();
        if (value > 1) { Failed = true; }
        return value == 1 && !Failed;
    }

    /// <summary>A LEB128 number of at most 10 bytes.</summary>
    public ulong VarUInt()
    {
        if (!Failed && Offset < _bytes.Length && _bytes[Offset] < 0x80) { return _bytes[Offset++]; }
        ulong value = 0;
        for (int shift = 0; shift < 64 && !Failed && Offset < _bytes.Length; shift += 7)
        {
            byte b = _bytes[Offset++];
            if (shift == 63 && b > 1) { break; }
            value |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80) { return value; }
        }

        Failed = true;
        return 0;
    }

    /// <summary>A zigzag varint.</summary>
    public long VarInt()
    {
        ulong value = VarUInt();
        return unchecked((long)(value >> 1) ^ -(long)(value & 1));
    }

    /// <summary>A zigzag varint that must fit 32 bits.</summary>
    public int VarInt32() => (int)VarIntWithin(int.MinValue, int.MaxValue);

    /// <summary>A zigzag varint that must fit 16 bits.</summary>
    public short VarInt16() => (short)VarIntWithin(short.MinValue, short.MaxValue);

    /// <summary>A varint that must not exceed <paramref name="most"/>: a count or length, checked before anything is allocated.</summary>
    public int Count(int most)
    {
        ulong value = !Failed && Offset < _bytes.Length && _bytes[Offset] < 0x80 ? _bytes[Offset++] : VarUInt();
        if (value > (ulong)most)
        {
            Failed = true;
            return 0;
        }

        return (int)value;
    }

    /// <summary>A varint length, then the bytes; a view of the input.</summary>
    public ReadOnlySpan<byte> Bytes()
    {
        // Collections are lists of short elements, and their commands spend much of their time here.
        ReadOnlySpan<byte> rest = _bytes[Offset..];
        if (Failed || rest.IsEmpty || rest[0] >= Math.Min(0x80, rest.Length)) { return Raw(Count(Remaining)); }
        Offset += 1 + rest[0];
        return rest.Slice(1, rest[0]);
    }

    /// <summary>A varint length, then UTF-8.</summary>
    public string Text() => Encoding.UTF8.GetString(Bytes());

    private long VarIntWithin(long min, long max)
    {
        long value = VarInt();
        if (value >= min && value <= max) { return value; }
        Failed = true;
        return 0;
    }
}
