using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Values;

/// <summary>Encodes strings, numbers and binaries so that the bytes sort as the values do.</summary>
/// <remarks>No encoding is a prefix of another of its type, so the parts of a key can be concatenated.</remarks>
public static class KeyEncoding
{
    // A zero byte is always followed by one of these.
    private const byte Terminator = 0x01;
    private const byte EscapedZero = 0xFF;

    /// <summary>Writes a value without its type, in at most twice its size and two bytes.</summary>
    public static void Write(ByteWriter to, AttributeValue value)
    {
        if (value.Type == AttributeType.N)
        {
            to.Raw(value.Bytes.Span);
            return;
        }

        WritePrefix(to, value);
        to.Raw([0, Terminator]);
    }

    /// <summary>Returns the bytes that <see cref="Write"/> writes.</summary>
    public static byte[] Encode(AttributeValue value)
    {
        var to = new ByteWriter(value.Bytes.Length + 2);
        Write(to, value);
        return to.ToArray();
    }

    /// <summary>Writes the common start of all strings or binaries that begin with the value.</summary>
    public static void WritePrefix(ByteWriter to, AttributeValue value)
    {
        ReadOnlySpan<byte> rest = value.Bytes.Span;
        while (rest.IndexOf((byte)0) is >= 0 and int zero)
        {
            to.Raw(rest[..(zero + 1)]);
            to.U8(EscapedZero);
            rest = rest[(zero + 1)..];
        }

        to.Raw(rest);
    }
}
