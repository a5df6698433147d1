using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;

namespace Quorate.Core;

/// <summary>
/// A growable buffer that writes the encodings of all Quorate's formats: little-endian integers and LEB128 varints.
/// </summary>
public sealed class ByteWriter : IBufferWriter<byte>
{
    // A large write reserves extra capacity, so that a trailer or padding after the write does not double the buffer.
    private const int LargeBytes = 1024 * 1024;
    private const int SlackBytes = 16 * 1024;

    private byte[] _buffer;

    /// <summary>Creates an empty writer.</summary>
    /// <param name="capacity">The initial size of the buffer in bytes. It doubles as needed.</param>
    public ByteWriter(int capacity = 256) => _buffer = ByteArrays.Allocate(Math.Max(16, capacity));

    /// <summary>Creates an empty writer that uses the caller's array as its initial buffer.</summary>
    public ByteWriter(byte[] buffer) => _buffer = buffer;

    /// <summary>The number of bytes written.</summary>
    public int Length { get; private set; }

    /// <summary>The size of the buffer.</summary>
    public int Capacity => _buffer.Length;

    /// <summary>The bytes written. Valid until the next write.</summary>
    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, Length);

    /// <summary>The bytes written, as memory. Valid until the next write or <see cref="Clear()"/>.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _buffer.AsMemory(0, Length);

    /// <summary>
    /// Called with the new size before the buffer grows. The callback may throw to prevent the allocation.
    /// </summary>
    public Action<int>? BeforeGrowth { get; init; }

    /// <summary>Enlarges the buffer to exactly <paramref name="capacity"/> bytes.</summary>
    public void GrowTo(int capacity)
    {
        BeforeGrowth?.Invoke(capacity);
        _buffer = ByteArrays.Grow(_buffer, capacity);
    }

    /// <summary>
    /// Copies the contents to the given buffer, switches to that buffer, and returns the previous buffer.
    /// </summary>
    public byte[] SwapBuffer(byte[] buffer)
    {
        Written.CopyTo(buffer);
        (byte[] previous, _buffer) = (_buffer, buffer);
        return previous;
    }

    /// <summary>Discards the contents and keeps the buffer.</summary>
    public void Clear() => Length = 0;

    /// <summary>
    /// Discards the contents, and releases the buffer if it exceeds the given size. This prevents a single large
    /// message from retaining a large buffer indefinitely.
    /// </summary>
    public void Clear(int maxRetainedBytes)
    {
        if (_buffer.Length > maxRetainedBytes) { _buffer = new byte[256]; }
        Length = 0;
    }

    /// <summary>Drops everything after the first <paramref name="length"/> bytes.</summary>
    public void Truncate(int length)
    {
        Invariant.Holds(length <= Length, $"{length} of {Length}");
        Length = length;
    }

    /// <summary>Returns the contents without copying them, and allocates a new buffer.</summary>
    public ReadOnlyMemory<byte> Detach()
    {
        ReadOnlyMemory<byte> written = _buffer.AsMemory(0, Length);
        _buffer = ByteArrays.Allocate(_buffer.Length);
        Length = 0;
        return written;
    }

    /// <summary>Returns a copy of the contents.</summary>
    public byte[] ToArray() => ByteArrays.Copy(Written);

    /// <summary>Appends <paramref name="count"/> uninitialized bytes, which the caller must fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Reserve(int count)
    {
        if (_buffer.Length - Length < count) { GrowWithSlack(count); }
        Span<byte> span = _buffer.AsSpan(Length, count);
        Length += count;
        return span;
    }

    /// <summary>
    /// Returns a writable span over bytes that are already written, so that the caller can fill in a length or checksum
    /// that precedes its data.
    /// </summary>
    public Span<byte> Patch(int offset, int count) => _buffer.AsSpan(0, Length).Slice(offset, count);

    /// <summary>Writes one byte.</summary>
    public void U8(byte value) => Reserve(1)[0] = value;

    /// <summary>Writes two bytes, little-endian.</summary>
    public void U16(ushort value) => BinaryPrimitives.WriteUInt16LittleEndian(Reserve(2), value);

    /// <summary>Writes four bytes, little-endian.</summary>
    public void U32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Reserve(4), value);

    /// <summary>Writes eight bytes, little-endian.</summary>
    public void U64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Reserve(8), value);

    /// <summary>Writes one byte, 0 or 1.</summary>
    public void Bool(bool value) => U8(value ? (byte)1 : (byte)0);

    /// <summary>Writes a LEB128 varint of 1 to 10 bytes: seven bits per byte, least significant first.</summary>
    public void VarUInt(ulong value)
    {
        if (_buffer.Length - Length < 10) { Grow(10); }
        if (value < 0x80) { _buffer[Length++] = (byte)value; }
        else { Length += VarUInt(value, _buffer.AsSpan(Length)); }
    }

    /// <summary>Writes a LEB128 varint to a span, which must be large enough.</summary>
    /// <returns>The number of bytes written.</returns>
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

    /// <summary>Writes a signed varint in zigzag encoding, which keeps small magnitudes short.</summary>
    public void VarInt(long value) => VarUInt(unchecked((ulong)((value << 1) ^ (value >> 63))));

    /// <summary>Writes a varint length, then the bytes.</summary>
    public void Bytes(ReadOnlySpan<byte> value)
    {
        VarUInt((ulong)value.Length);
        Raw(value);
    }

    /// <summary>Writes a varint length, then the string in UTF-8.</summary>
    public void Text(string value)
    {
        int count = Encoding.UTF8.GetByteCount(value);
        VarUInt((ulong)count);
        Encoding.UTF8.GetBytes(value, Reserve(count));
    }

    /// <summary>Writes a varint count, then each string as <see cref="Text"/> does.</summary>
    public void Texts(ImmutableArray<string> values)
    {
        VarUInt((ulong)values.Length);
        foreach (string value in values) { Text(value); }
    }

    /// <summary>Writes the bytes without a length.</summary>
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
/// Decodes the output of <see cref="ByteWriter"/>. It never throws on bad input: a read past the end or a malformed
/// number sets <see cref="Failed"/>, and all later reads return zero or empty. Check <see cref="Failed"/> once, at the
/// end.
/// </summary>
public ref struct ByteReader
{
    private readonly ReadOnlySpan<byte> _bytes;

    /// <summary>Starts at the first byte.</summary>
    public ByteReader(ReadOnlySpan<byte> bytes) => _bytes = bytes;

    /// <summary>The offset of the next read.</summary>
    public int Offset { get; private set; }

    /// <summary>True once a read has passed the end or found a malformed number.</summary>
    public bool Failed { get; private set; }

    /// <summary>The number of unread bytes, or 0 after a failure.</summary>
    public readonly int Remaining => Failed ? 0 : _bytes.Length - Offset;

    /// <summary>True if all input was read without a failure.</summary>
    public readonly bool AtEnd => !Failed && Offset == _bytes.Length;

    /// <summary>Reads <paramref name="count"/> bytes, without copying them.</summary>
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

    /// <summary>Reads one byte.</summary>
    public byte U8() => Raw(1) is { Length: 1 } span ? span[0] : (byte)0;

    /// <summary>Reads two bytes, little-endian.</summary>
    public ushort U16() => Raw(2) is { Length: 2 } span ? BinaryPrimitives.ReadUInt16LittleEndian(span) : (ushort)0;

    /// <summary>Reads four bytes, little-endian.</summary>
    public uint U32() => Raw(4) is { Length: 4 } span ? BinaryPrimitives.ReadUInt32LittleEndian(span) : 0;

    /// <summary>Reads eight bytes, little-endian.</summary>
    public ulong U64() => Raw(8) is { Length: 8 } span ? BinaryPrimitives.ReadUInt64LittleEndian(span) : 0;

    /// <summary>Reads one byte, which must be 0 or 1.</summary>
    public bool Bool()
    {
        byte value = U8();
        if (value > 1) { Failed = true; }
        return value == 1 && !Failed;
    }

    /// <summary>Reads a LEB128 varint of at most 10 bytes.</summary>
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

    /// <summary>Reads a zigzag varint.</summary>
    public long VarInt()
    {
        ulong value = VarUInt();
        return unchecked((long)(value >> 1) ^ -(long)(value & 1));
    }

    /// <summary>Reads a zigzag varint that must fit in 32 bits.</summary>
    public int VarInt32() => (int)VarIntWithin(int.MinValue, int.MaxValue);

    /// <summary>Reads a zigzag varint that must fit in 16 bits.</summary>
    public short VarInt16() => (short)VarIntWithin(short.MinValue, short.MaxValue);

    /// <summary>
    /// Reads a varint count or length, and sets <see cref="Failed"/> if the value exceeds <paramref name="max"/>. The
    /// caller can thus bound the value before allocating memory for it.
    /// </summary>
    public int ReadCount(int max)
    {
        ulong value = !Failed && Offset < _bytes.Length && _bytes[Offset] < 0x80 ? _bytes[Offset++] : VarUInt();
        if (value > (ulong)max)
        {
            Failed = true;
            return 0;
        }

        return (int)value;
    }

    /// <summary>Reads a varint length, then that many bytes, without copying them.</summary>
    public ReadOnlySpan<byte> Bytes()
    {
        // Fast path for a one-byte length. Commands on collections decode many short elements, and spend much of their
        // time in this method.
        ReadOnlySpan<byte> rest = _bytes[Offset..];
        if (Failed || rest.IsEmpty || rest[0] >= Math.Min(0x80, rest.Length)) { return Raw(ReadCount(Remaining)); }
        Offset += 1 + rest[0];
        return rest.Slice(1, rest[0]);
    }

    /// <summary>Reads a varint length, then a UTF-8 string.</summary>
    public string Text() => Encoding.UTF8.GetString(Bytes());

    private long VarIntWithin(long min, long max)
    {
        long value = VarInt();
        if (value >= min && value <= max) { return value; }
        Failed = true;
        return 0;
    }
}
