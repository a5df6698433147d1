namespace Quorate.Rpc.Http2;

/// <summary>Writes headers so that no table is needed to read them: as literals without indexing, their names spelled out (RFC 7541, 6.2.2).</summary>
internal static class HpackWriter
{
    /// <summary>Bytes of a header whose name and value have so many.</summary>
    public static int Size(int name, int value)
    {
        Span<byte> length = stackalloc byte[5];
        return 2 + name + WriteLength(length, value) + value;
    }

    /// <summary>Writes a header.</summary>
    /// <param name="to">At least <see cref="Size"/> bytes.</param>
    /// <param name="name">Shorter than 127 bytes.</param>
    /// <param name="value">Any.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(Span<byte> to, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        to[0] = 0;
        to[1] = (byte)name.Length;
        name.CopyTo(to[2..]);
        int at = 2 + name.Length;
        at += WriteLength(to[at..], value.Length);
        value.CopyTo(to[at..]);
        return at + value.Length;
    }

    // RFC 7541, 5.1 with a prefix of 7 bits.
    private static int WriteLength(Span<byte> to, int value)
    {
        if (value < 127)
        {
            to[0] = (byte)value;
            return 1;
        }

        to[0] = 127;
        int at = 1;
        for (value -= 127; value >= 128; value >>= 7) { to[at++] = (byte)(value | 128); }
        to[at++] = (byte)value;
        return at;
    }
}
