using System.Globalization;

namespace Quorate.Amqp.Machine;

/// <summary>A range of IPv4 or IPv6 addresses. The runtime's parser accepts more forms, and asks the system.</summary>
internal sealed class AddressRange(byte[] network, int bits)
{
    private const int MaxLength = 45;

    /// <summary>Reads CIDR notation. Returns null if it is malformed.</summary>
    public static AddressRange? Parse(string text) => text.Split('/', 3) is [var address, var length]
        && BytesOf(address) is { } bytes && ByteOf(length) is { } count && count <= 8 * bytes.Length
        ? new(bytes, count)
        : null;

    public bool Contains(string address) => BytesOf(address) is { } bytes && bytes.Length == network.Length
        && bytes.AsSpan().CommonPrefixLength(network) is var same
        && (same == bytes.Length || (8 * same) + byte.LeadingZeroCount((byte)(bytes[same] ^ network[same])) >= bits);

    private static byte? ByteOf(string text) =>
        byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out byte number) ? number : null;

    private static byte[]? BytesOf(string text) => text.Length > MaxLength ? null : text.Split("::") switch
    {
        [_] => Dotted(text) ?? (Groups(text) is { Count: 16 } all ? [.. all] : null),
        [var left, var right] when Groups(left) is { } head && Groups(right) is { } tail
            && head.Count + tail.Count < 16 => [.. head, .. new byte[16 - head.Count - tail.Count], .. tail],
        _ => null,
    };

    private static byte[]? Dotted(string text) =>
        Array.ConvertAll(text.Split('.'), ByteOf) is [{ } a, { } b, { } c, { } d] ? [a, b, c, d] : null;

    private static List<byte>? Groups(string text)
    {
        List<byte> bytes = [];
        foreach (string group in text.Length == 0 ? [] : text.Split(':'))
        {
            if (ushort.TryParse(group, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort word))
            {
                bytes.AddRange((byte)(word >> 8), (byte)(word & 0xFF));
            }
            else if (text.EndsWith(group, StringComparison.Ordinal) && Dotted(group) is { } last)
            {
                bytes.AddRange(last);
            }
            else { return null; }
        }

        return bytes;
    }
}
