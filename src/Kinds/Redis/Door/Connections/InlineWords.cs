using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Words of a line that a person types: parted by blanks, in quotes where they have some.</summary>
internal static class InlineWords
{
    /// <summary>Parts a line. In double quotes <c>\n \r \t \b \a \xHH \\ \"</c> stand for bytes, in single ones <c>\'</c> does.</summary>
    /// <returns>False if a quote is not closed, or something stands right behind it.</returns>
    public static bool TrySplit(ReadOnlySpan<byte> line, Arguments words)
    {
        var all = new List<byte[]>();
        for (int at = 0; ;)
        {
            while (at < line.Length && IsBlank(line[at])) { at++; }
            if (at == line.Length) { break; }
            var word = new List<byte>();
            if (!TryReadWord(line, ref at, word)) { return false; }
            all.Add([.. word]);
        }

        words.Set([.. all]);
        return true;
    }

    private static bool TryReadWord(ReadOnlySpan<byte> line, ref int at, List<byte> word)
    {
        while (at < line.Length && !IsBlank(line[at]))
        {
            byte b = line[at++];
            if (b is not ((byte)'"' or (byte)'\''))
            {
                word.Add(b);
                continue;
            }

            if (!TryReadQuoted(line, ref at, b, word)) { return false; }
            if (at < line.Length && !IsBlank(line[at])) { return false; }
        }

        return true;
    }

    private static bool TryReadQuoted(ReadOnlySpan<byte> line, ref int at, byte quote, List<byte> word)
    {
        while (at < line.Length)
        {
            byte b = line[at++];
            if (b == quote) { return true; }
            if (b != (byte)'\\' || at == line.Length) { word.Add(b); }
            else if (quote == (byte)'\'')
            {
                if (line[at] == (byte)'\'') { word.Add(line[at++]); }
                else { word.Add(b); }
            }
            else if (line[at] == (byte)'x' && at + 2 < line.Length && char.IsAsciiHexDigit((char)line[at + 1]) && char.IsAsciiHexDigit((char)line[at + 2]))
            {
                word.Add(Convert.FromHexString(line.Slice(at + 1, 2))[0]);
                at += 3;
            }
            else { word.Add(Unescape(line[at++])); }
        }

        return false;
    }

    private static byte Unescape(byte letter) => letter switch
    {
        (byte)'n' => (byte)'\n',
        (byte)'r' => (byte)'\r',
        (byte)'t' => (byte)'\t',
        (byte)'b' => (byte)'\b',
        (byte)'a' => (byte)'\a',
        _ => letter,
    };

    private static bool IsBlank(byte b) => b is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n' or 0x0B or 0x0C;
}
