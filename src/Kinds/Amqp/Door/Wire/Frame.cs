using System.Buffers.Binary;

namespace Quorate.Amqp.Door.Wire;

/// <summary>The first byte of a frame.</summary>
internal enum FrameType : byte
{
    None = 0,
    Method = 1,
    Header = 2,
    Body = 3,
    Heartbeat = 8,
}

/// <summary>A frame, as a view of the bytes that a connection has received.</summary>
/// <param name="type">The type.</param>
/// <param name="channel">The channel, or 0 for the connection.</param>
/// <param name="payload">The bytes between the size and the end octet.</param>
internal readonly ref struct Frame(FrameType type, ushort channel, ReadOnlySpan<byte> payload)
{
    /// <summary>The bytes before the payload: type, channel and size.</summary>
    public const int HeadBytes = 7;

    /// <summary>The bytes around the payload.</summary>
    public const int Overhead = HeadBytes + 1;

    /// <summary>The last byte of every frame.</summary>
    public const byte End = 0xCE;

    /// <summary>The smallest frame size that a client may choose.</summary>
    public const int MinBytes = 4096;

    /// <summary>The frame size that the server offers.</summary>
    public const int MaxBytes = 128 * 1024;

    /// <summary>The first bytes of a connection.</summary>
    public static ReadOnlySpan<byte> ProtocolHeader => "AMQP\0\0\u0009\u0001"u8;

    /// <summary>The type.</summary>
    public FrameType Type { get; } = type;

    /// <summary>The channel, or 0 for the connection.</summary>
    public ushort Channel { get; } = channel;

    /// <summary>The bytes between the size and the end octet.</summary>
    public ReadOnlySpan<byte> Payload { get; } = payload;

    /// <summary>The length of the whole frame.</summary>
    public int Length => Payload.Length + Overhead;

    /// <summary>True for the headers with which clients of AMQP 0-9-1 begin.</summary>
    public static bool IsProtocolHeader(ReadOnlySpan<byte> bytes) =>
        bytes.SequenceEqual(ProtocolHeader) || bytes.SequenceEqual("AMQP\u0001\u0001\0\u0009"u8);

    /// <summary>Reads the first frame. Returns false if it is not whole yet.</summary>
    /// <param name="bytes">The bytes that have arrived.</param>
    /// <param name="maxBytes">The frame size of the connection.</param>
    /// <param name="frame">The frame.</param>
    /// <exception cref="ProtocolException">The bytes that have arrived cannot begin a valid frame.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int maxBytes, out Frame frame)
    {
        frame = default;
        if (bytes.Length < HeadBytes) { return false; }
        var type = (FrameType)bytes[0];
        if (type is not (FrameType.Method or FrameType.Header or FrameType.Body or FrameType.Heartbeat))
        {
            throw ProtocolException.FrameError($"unknown frame type {bytes[0]}");
        }

        // Some clients leave the overhead out of their frame size, and RabbitMQ tolerates that.
        uint size = BinaryPrimitives.ReadUInt32BigEndian(bytes[3..]);
        if (size > maxBytes)
        {
            throw ProtocolException.FrameError($"frame size {size} is larger than the maximum of {maxBytes}");
        }

        if (bytes.Length < size + Overhead) { return false; }
        if (bytes[HeadBytes + (int)size] != End) { throw ProtocolException.FrameError("invalid frame end marker"); }
        frame = new(type, BinaryPrimitives.ReadUInt16BigEndian(bytes[1..]), bytes.Slice(HeadBytes, (int)size));
        return true;
    }
}
