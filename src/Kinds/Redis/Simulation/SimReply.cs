using System.Globalization;
using System.Text;

namespace Quorate.Redis.Simulation;

/// <summary>An error, as a client is told it.</summary>
internal sealed record SimRedisError(string Text)
{
    /// <summary>True if it says that nothing has happened, and that it may work later.</summary>
    public bool IsRefusal => Text.Split(' ')[0] is "NOREPLICAS" or "TRYAGAIN" or "OOM" or "LOADING"
        || Text.StartsWith("EXECABORT Transaction discarded because of: OOM ", StringComparison.Ordinal);
}

/// <summary>Reads replies of RESP2: a text, a number (long), a list (object?[]), null or an error.</summary>
internal static class SimReply
{
    /// <summary>Reads the next one.</summary>
    /// <param name="bytes">What has come.</param>
    /// <param name="at">Where it begins; then where it ends.</param>
    /// <param name="reply">The reply.</param>
    /// <returns>False if more has to come.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, ref int at, out object? reply)
    {
        reply = null;
        int length = bytes[at..].IndexOf("\r\n"u8);
        if (length < 0) { return false; }
        string line = Encoding.Latin1.GetString(bytes.Slice(at + 1, length - 1));
        char kind = (char)bytes[at];
        int next = at + length + 2;
        switch (kind)
        {
            case '+':
                reply = line;
                break;
            case '-':
                reply = new SimRedisError(line);
                break;
            case ':':
                reply = Number(line);
                break;
            case '$' when Number(line) >= 0:
                int size = (int)Number(line);
                if (bytes.Length < next + size + 2) { return false; }
                reply = Encoding.Latin1.GetString(bytes.Slice(next, size));
                next += size + 2;
                break;
            case '*' when Number(line) >= 0:
                object?[] items = new object?[Number(line)];
                for (int i = 0; i < items.Length; i++)
                {
                    if (!TryRead(bytes, ref next, out items[i])) { return false; }
                }

                reply = items;
                break;
            default:
                if (line != "-1") { throw new FormatException($"the reply {kind}{line} is not one of RESP2"); }
                break;
        }

        at = next;
        return true;
    }

    private static long Number(string line) => long.Parse(line, CultureInfo.InvariantCulture);
}
