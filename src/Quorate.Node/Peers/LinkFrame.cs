using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Node.Peers;

// The type of a frame, in the low four bits of its kind byte. The high four bits are the format's version.
internal enum LinkFrameKind : byte
{
    // A frame that NodeCore has encoded. The link does not interpret the payload.
    Node = 1,

    // A keepalive without a payload.
    Ping = 2,

    Hello = 3,
    Welcome = 4,
    Confirm = 5,
    Refusal = 6,

    // Kind 7 is retired and must not be reused.

    // A one-off request that is sent instead of a Hello. The connection ends after the Answer, unless the Question
    // opens a connection for forwarded requests or bulk data (see PeerHandshake).
    Question = 8,
    Answer = 9,
}

// The other side has violated the peer protocol. The exception closes the connection, and never stops the node.
internal sealed class PeerProtocolException(string defect) : IOException(defect);

// A frame is: length u32 | crc32c of the length u32 | crc32c u32 | version and kind u8 | payload, in little-endian
// order. The length counts the bytes after the second CRC, which covers the length and the counted bytes. The length
// has its own CRC because a reader waits for that many bytes. One flipped bit could otherwise block a link with little
// traffic for hours, while the link still appears healthy.
internal static class LinkFrame
{
    public const int HeaderBytes = 13;
    private const int LengthCrcOffset = 4;
    private const int CrcOffset = 8;
    private const int KindOffset = 12;
    private const byte Version = 2;

    // Appends a frame with zeroed checksums. WriteChecksums computes the CRCs later, on the thread that writes the
    // frame to the socket.
    public static void Append(ByteWriter destination, LinkFrameKind kind, ReadOnlySpan<byte> payload)
    {
        destination.U32((uint)payload.Length + 1);
        destination.U32(0);
        destination.U32(0);
        destination.U8((byte)((Version << 4) | (byte)kind));
        destination.Raw(payload);
    }

    // Returns the size, including the header, of a frame that Append has written.
    public static int BytesOf(ReadOnlySpan<byte> frame) =>
        KindOffset + BinaryPrimitives.ReadInt32LittleEndian(frame);

    // Fills in the checksums of all frames of a buffer.
    public static void WriteChecksums(ByteWriter frames) => WriteChecksums(frames, 0, frames.Length);

    // Fills in the checksums of the frames between two offsets.
    public static void WriteChecksums(ByteWriter frames, int offset, int end)
    {
        while (offset < end)
        {
            Span<byte> header = frames.Patch(offset, HeaderBytes);
            int length = BinaryPrimitives.ReadInt32LittleEndian(header);
            uint lengthCrc = Crc32C.Compute(header[..4]);
            uint crc = Crc32C.Append(lengthCrc, frames.Patch(offset + KindOffset, length));
            BinaryPrimitives.WriteUInt32LittleEndian(header[LengthCrcOffset..], lengthCrc);
            BinaryPrimitives.WriteUInt32LittleEndian(header[CrcOffset..], crc);
            offset += KindOffset + length;
        }
    }

    // Returns the payload length. The length is untrusted input, so it is validated before the reader allocates memory
    // or waits for the payload.
    public static int CheckLength(ReadOnlySpan<byte> header, int maxPayload)
    {
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        if (length < 1 || length - 1 > (uint)maxPayload)
        {
            throw new PeerProtocolException($"a frame announces {length} bytes; the maximum is {maxPayload + 1L}");
        }

        return Crc32C.Compute(header[..LengthCrcOffset]) == BinaryPrimitives.ReadUInt32LittleEndian(header[LengthCrcOffset..])
            ? (int)length - 1
            : throw new PeerProtocolException("the checksum of a frame's length does not match");
    }

    // True if the header declares this kind. The checksums are not verified.
    public static bool HasKind(ReadOnlySpan<byte> header, LinkFrameKind kind) => header[KindOffset] == ((Version << 4) | (byte)kind);

    public static LinkFrameKind Check(ReadOnlySpan<byte> header, ReadOnlySpan<byte> payload)
    {
        uint crc = Crc32C.Append(Crc32C.Append(Crc32C.Compute(header[..4]), header.Slice(KindOffset, 1)), payload);
        if (crc != BinaryPrimitives.ReadUInt32LittleEndian(header[CrcOffset..]))
        {
            throw new PeerProtocolException("the checksum of a frame does not match");
        }

        byte kind = header[KindOffset];
        return kind >> 4 == Version && (kind & 0xF) is >= 1 and <= 9 and not 7
            ? (LinkFrameKind)(kind & 0xF)
            : throw new PeerProtocolException($"a frame is of unknown kind 0x{kind:x2}");
    }
}

// Reads frames from a blocking stream. Each payload is a new array that the caller may keep, because decoded log
// entries can refer to the payload.
internal sealed class LinkFrameReader(Stream stream)
{
    // One read into this buffer yields many small frames. Large frames are read directly into their own arrays.
    private readonly byte[] _buffer = new byte[64 * 1024];
    private int _start; // The unread bytes are _buffer[_start.._end].
    private int _end;

    public long BytesRead { get; private set; }

    // True if at least a part of the next frame is already buffered.
    public bool HasBufferedBytes => _end > _start;

    // Reads the next frame. Returns false if the other side closed the connection between two frames.
    public bool TryRead(int maxPayload, out LinkFrameKind kind, out ReadOnlyMemory<byte> payload)
    {
        kind = default;
        payload = default;
        if (!Fill(LinkFrame.HeaderBytes, allowsEndOfStream: true)) { return false; }

        Span<byte> header = stackalloc byte[LinkFrame.HeaderBytes];
        _buffer.AsSpan(_start, LinkFrame.HeaderBytes).CopyTo(header);
        _start += LinkFrame.HeaderBytes;
        byte[] bytes = ReadPayload(LinkFrame.CheckLength(header, maxPayload));
        kind = LinkFrame.Check(header, bytes);
        payload = bytes;
        return true;
    }

    // Fills the span with unframed bytes, such as the magic number before a connection's first frame.
    public void ReadRaw(Span<byte> bytes)
    {
        Fill(bytes.Length, allowsEndOfStream: false);
        _buffer.AsSpan(_start, bytes.Length).CopyTo(bytes);
        _start += bytes.Length;
    }

    private byte[] ReadPayload(int length)
    {
        // The array grows with the bytes that arrive, so a false length cannot force a large allocation.
        byte[] bytes = ByteArrays.AllocateUninitialized(Math.Min(length, _buffer.Length));
        int filled = 0;
        while (filled < length)
        {
            if (filled == bytes.Length) { bytes = ByteArrays.Grow(bytes, (int)Math.Min(length, bytes.Length * 8L)); }
            int buffered = Math.Min(_end - _start, bytes.Length - filled);
            if (buffered > 0)
            {
                _buffer.AsSpan(_start, buffered).CopyTo(bytes.AsSpan(filled));
                _start += buffered;
                filled += buffered;
            }
            else if (bytes.Length - filled >= _buffer.Length / 2)
            {
                filled += ReadSome(bytes.AsSpan(filled));
            }
            else
            {
                Fill(1, allowsEndOfStream: false);
            }
        }

        return bytes;
    }

    private bool Fill(int count, bool allowsEndOfStream)
    {
        if (_end - _start >= count) { return true; }
        _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
        _end -= _start;
        _start = 0;
        while (_end < count)
        {
            int read = stream.Read(_buffer.AsSpan(_end));
            if (read == 0)
            {
                return allowsEndOfStream && _end == 0 ? false : throw new PeerProtocolException("the connection ended inside a frame");
            }

            BytesRead += read;
            _end += read;
        }

        return true;
    }

    private int ReadSome(Span<byte> destination)
    {
        int read = stream.Read(destination);
        if (read == 0) { throw new PeerProtocolException("the connection ended inside a frame"); }
        BytesRead += read;
        return read;
    }
}
