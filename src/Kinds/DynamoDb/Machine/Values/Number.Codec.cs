using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Values;

public readonly partial record struct Number
{
    private const byte NegativeMark = 1;
    private const byte ZeroMark = 2;
    private const byte PositiveMark = 3;

    /// <summary>Writes sign | magnitude | digit pairs | terminator. The bytes sort as the numbers do.</summary>
    public void Write(ByteWriter to) => to.Raw(Encode());

    /// <summary>Reads a number. Any other bytes than those of <see cref="Write"/> make the reader fail.</summary>
    public static Number Read(ref ByteReader from)
    {
        ByteReader ahead = from;
        ReadOnlySpan<byte> bytes = from.Raw(EncodedLength(ahead.Raw(ahead.Remaining)));
        if (bytes.Length <= 1) { return Zero; }

        int mask = MaskOf(bytes[0]);
        int exponent = (bytes[1] ^ mask) + MinMagnitude + 1;
        Int128 coefficient = 0;
        foreach (byte pair in bytes[2..^1])
        {
            coefficient = (coefficient * 100) + ((pair ^ mask) - 1);
            exponent -= 2;
        }

        if (coefficient % 10 == 0) { (coefficient, exponent) = (coefficient / 10, exponent + 1); }
        return new(bytes[0] == NegativeMark ? -coefficient : coefficient, exponent);
    }

    internal byte[] Encode()
    {
        if (_coefficient == 0) { return [ZeroMark]; }
        string digits = Digits();
        byte[] bytes = new byte[3 + ((digits.Length + 1) / 2)];
        bytes[0] = _coefficient < 0 ? NegativeMark : PositiveMark;
        int mask = MaskOf(bytes[0]);
        bytes[1] = (byte)((_exponent + digits.Length - 1 - MinMagnitude) ^ mask);
        for (int i = 0; i < digits.Length; i += 2)
        {
            int pair = ((digits[i] - '0') * 10) + (i + 1 < digits.Length ? digits[i + 1] - '0' : 0);
            bytes[2 + (i / 2)] = (byte)((pair + 1) ^ mask);
        }

        bytes[^1] = (byte)mask;
        return bytes;
    }

    /// <summary>Returns the size that DynamoDB counts for an encoded number, or -1 if it is malformed.</summary>
    internal static int Measure(ReadOnlySpan<byte> bytes) =>
        EncodedLength(bytes) == bytes.Length ? Math.Max(1, bytes.Length - 2) : -1;

    // Returns -1 unless the bytes begin with a number that has neither leading nor trailing zeros.
    private static int EncodedLength(ReadOnlySpan<byte> bytes)
    {
        if (bytes is [ZeroMark, ..]) { return 1; }
        if (bytes is not [NegativeMark or PositiveMark, _, .. var rest]) { return -1; }
        int mask = MaskOf(bytes[0]);
        int pairs = rest.IndexOf((byte)mask);
        if (pairs is < 1 or > MaxDigits / 2 || (rest[0] ^ mask) <= 10 || (rest[pairs - 1] ^ mask) == 1) { return -1; }
        foreach (byte pair in rest[..pairs])
        {
            if ((pair ^ mask) > 100) { return -1; }
        }

        return pairs + 3;
    }

    // Of two negative numbers, the one with the larger magnitude must sort first.
    private static int MaskOf(byte mark) => mark == NegativeMark ? 0xFF : 0;
}
