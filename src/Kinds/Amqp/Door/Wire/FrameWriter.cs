using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Quorate.Core;

namespace Quorate.Amqp.Door.Wire;

/// <summary>Builds frames in a pooled buffer, which it holds only while it has unsent bytes.</summary>
internal sealed class FrameWriter
{
    private const int MaxMethodBytes = 1024; // A delivery with three names of 255 bytes.
    private const int MaxPooledBytes = 2 * 1024 * 1024;
    private const int MinBytes = 4096;
    private const int SlackBytes = 16 * 1024; // Small frames behind a large message do not move it.
    private const int HeaderFieldBytes = 12;
    private const ushort BasicClass = 60;

    private byte[] _bytes = [];
    private int _start;
    private int _end;
    private int _frame; // Where the open frame begins, counted from the start.

    /// <summary>The frame size of the connection.</summary>
    public int FrameBytes { get; set; } = Frame.MinBytes;

    /// <summary>The number of unsent bytes.</summary>
    public int Length => _end - _start;

    /// <summary>The unsent bytes. They are valid until the next write.</summary>
    public ReadOnlySpan<byte> Written => _bytes.AsSpan(_start, Length);

    /// <summary>Returns the size of the buffer that holds this many bytes.</summary>
    public static int CapacityFor(int bytes) => bytes > MaxPooledBytes
        ? bytes + SlackBytes
        : (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(bytes, MinBytes));

    /// <summary>Returns an upper bound for the frames of a message with this many bytes of content.</summary>
    public int SizeOfMessage(int bytes) =>
        MaxMethodBytes + bytes + (((bytes / (FrameBytes - Frame.Overhead)) + 2) * Frame.Overhead);

    /// <summary>Returns the size of the frames of a body.</summary>
    public int SizeOfBody(int bytes) =>
        bytes + ((bytes + FrameBytes - Frame.Overhead - 1) / (FrameBytes - Frame.Overhead) * Frame.Overhead);

    /// <summary>Removes bytes that were sent.</summary>
    public void Consume(int length)
    {
        _start += length;
        if (_start == _end) { Replace([]); }
    }

    /// <summary>Makes room for this many more bytes.</summary>
    public void Reserve(int length)
    {
        if (_bytes.Length - _end >= length) { return; }
        int size = CapacityFor(Length + length);
        Replace(size <= _bytes.Length ? _bytes
            : size > MaxPooledBytes ? ByteArrays.AllocateUninitialized(size)
            : ArrayPool<byte>.Shared.Rent(size));
    }

    /// <summary>Begins the frame of a method. <see cref="End"/> must follow its fields.</summary>
    public FrameWriter Begin(ushort channel, Method method) => Begin(FrameType.Method, channel).U32((uint)method);

    /// <summary>Begins a frame. <see cref="End"/> must follow its payload.</summary>
    public FrameWriter Begin(FrameType type, ushort channel)
    {
        _frame = Length;
        Span<byte> head = Take(Frame.HeadBytes);
        head[0] = (byte)type;
        BinaryPrimitives.WriteUInt16BigEndian(head[1..], channel);
        return this;
    }

    /// <summary>Ends the open frame.</summary>
    public void End()
    {
        BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(_start + _frame + 3), Length - _frame - Frame.HeadBytes);
        U8(Frame.End);
    }

    /// <summary>Writes the close of a channel, or that of the connection if the channel is 0.</summary>
    public void Close(ushort channel, ProtocolException error) =>
        Begin(channel, channel == 0 ? Method.ConnectionClose : Method.ChannelClose)
            .U16((ushort)error.Code).Short(error.Message).U32((uint)error.Method).End();

    /// <summary>Writes the header frame and the body frames of a message.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="properties">The property flags and the properties.</param>
    /// <param name="body">The body.</param>
    public void Content(ushort channel, ReadOnlySpan<byte> properties, ReadOnlySpan<byte> body)
    {
        Reserve(HeaderFieldBytes + properties.Length + body.Length);
        Begin(FrameType.Header, channel).U16(BasicClass).U16(0).U64((ulong)body.Length).Raw(properties).End();
        Body(channel, body);
    }

    /// <summary>Writes the body frames of a message.</summary>
    public void Body(ushort channel, ReadOnlySpan<byte> body)
    {
        while (!body.IsEmpty)
        {
            int length = Math.Min(body.Length, FrameBytes - Frame.Overhead);
            Begin(FrameType.Body, channel).Raw(body[..length]).End();
            body = body[length..];
        }
    }

    /// <summary>Writes an octet.</summary>
    public FrameWriter U8(byte value)
    {
        Take(1)[0] = value;
        return this;
    }

    /// <summary>Writes an octet with one bit.</summary>
    public FrameWriter Bit(bool value) => U8(value ? (byte)1 : (byte)0);

    /// <summary>Writes a short integer.</summary>
    public FrameWriter U16(ushort value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(Take(2), value);
        return this;
    }

    /// <summary>Writes a long integer.</summary>
    public FrameWriter U32(uint value)
    {
        BinaryPrimitives.WriteUInt32BigEndian(Take(4), value);
        return this;
    }

    /// <summary>Writes a long-long integer.</summary>
    public FrameWriter U64(ulong value)
    {
        BinaryPrimitives.WriteUInt64BigEndian(Take(8), value);
        return this;
    }

    /// <summary>Writes a short string, which has at most 255 bytes.</summary>
    public FrameWriter Short(ReadOnlySpan<byte> value) => U8(checked((byte)value.Length)).Raw(value);

    /// <summary>Writes a text as a short string. A longer text is cut between characters, and ends in dots.</summary>
    public FrameWriter Short(string text)
    {
        ReadOnlySpan<byte> bytes = Encoding.UTF8.GetBytes(text);
        if (bytes.Length <= byte.MaxValue) { return Short(bytes); }
        int length = byte.MaxValue - 3;
        while ((bytes[length] & 0xC0) == 0x80) { length--; }
        return U8((byte)(length + 3)).Raw(bytes[..length]).Raw("..."u8);
    }

    /// <summary>Writes a long string, or the fields of a table.</summary>
    public FrameWriter Long(ReadOnlySpan<byte> value) => U32((uint)value.Length).Raw(value);

    /// <summary>Writes bytes without a length.</summary>
    public FrameWriter Raw(ReadOnlySpan<byte> value)
    {
        value.CopyTo(Take(value.Length));
        return this;
    }

    private Span<byte> Take(int length)
    {
        Reserve(length);
        _end += length;
        return _bytes.AsSpan(_end - length, length);
    }

    // Moves the unsent bytes to the start of an array, which may be the current one.
    private void Replace(byte[] bytes)
    {
        Written.CopyTo(bytes);
        (_start, _end) = (0, Length);
        if (bytes == _bytes) { return; }
        if (_bytes.Length is > 0 and <= MaxPooledBytes) { ArrayPool<byte>.Shared.Return(_bytes); }
        _bytes = bytes;
    }
}
