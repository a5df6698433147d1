using System.Buffers;

namespace Quorate.Doors.Http1;

/// <summary>A stream that lends its bytes, so that decoders can be stacked without copies.</summary>
internal abstract class ByteSource
{
    /// <summary>Returns the next bytes, or none at the end. They are valid until the next call.</summary>
    public abstract ValueTask<ReadOnlyMemory<byte>> PeekAsync();

    /// <summary>Removes bytes from the start of what <see cref="PeekAsync"/> has returned.</summary>
    public abstract void Consume(int count);

    /// <summary>Reads through the next line feed, or to the end. The line is valid until the next read.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadLineAsync(int maxBytes)
    {
        ArrayBufferWriter<byte>? line = null;
        while (true)
        {
            ReadOnlyMemory<byte> bytes = await PeekAsync().ConfigureAwait(false);
            if (bytes.IsEmpty) { return line?.WrittenMemory ?? default; }
            int end = bytes.Span.IndexOf((byte)'\n');
            if (end >= 0) { bytes = bytes[..(end + 1)]; }
            if (bytes.Length > maxBytes - (line?.WrittenCount ?? 0))
            {
                throw new HttpException(HttpFault.TooLarge, "A line of the request, or its head, is too long.");
            }

            Consume(bytes.Length);
            if (end >= 0 && line is null) { return bytes; }
            (line ??= new()).Write(bytes.Span);
            if (end >= 0) { return line.WrittenMemory; }
        }
    }
}
