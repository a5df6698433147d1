using System.Globalization;

namespace Quorate.Redis.Door;

/// <summary>Finds the ends of replies that were written here.</summary>
internal static class RespScan
{
    /// <summary>Where the line that begins at a place is over.</summary>
    public static int EndOfLine(ReadOnlySpan<byte> replies, int at) => at + replies[at..].IndexOf("\r\n"u8) + 2;

    /// <summary>Where the reply that begins at a place is over, with all that is in it.</summary>
    public static int EndOfReply(ReadOnlySpan<byte> replies, int at)
    {
        for (long left = 1; left > 0; left--)
        {
            byte kind = replies[at];
            int end = EndOfLine(replies, at);
            bool hasLength = kind is (byte)'$' or (byte)'=' or (byte)'*' or (byte)'~' or (byte)'>' or (byte)'%';
            long length = hasLength ? long.Parse(replies[(at + 1)..(end - 2)], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) : 0;
            bool isText = kind is (byte)'$' or (byte)'=';
            at = isText && length >= 0 ? end + (int)length + 2 : end;
            if (!isText) { left += Math.Max(0, kind == (byte)'%' ? 2 * length : length); }
        }

        return at;
    }
}
