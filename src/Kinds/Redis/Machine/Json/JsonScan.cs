using System.Numerics;
using System.Runtime.Intrinsics;

namespace Quorate.Redis.Machine;

/// <summary>Finds where values end in canonical text, which needs no validation.</summary>
internal static class JsonScan
{
    private const int BlockBytes = 16;
    private const byte LowerCase = 0x20; // This bit turns square brackets into braces.

    /// <summary>Returns the length of the value with which a text begins.</summary>
    public static int LengthOf(ReadOnlySpan<byte> text) => (char)text[0] switch
    {
        '{' or '[' => LengthOfContainer(text, out _),
        '"' => EndOfString(text, 1),
        _ => text.IndexOfAny(",]}"u8) is >= 0 and int end ? end : text.Length,
    };

    /// <summary>Returns how deeply the containers of a value are nested.</summary>
    public static int DepthOf(ReadOnlySpan<byte> text)
    {
        if ((text[0] | LowerCase) != '{') { return 0; }
        LengthOfContainer(text, out int depth);
        return depth;
    }

    // Returns the offset after the closing quote of a string, from an offset within it.
    private static int EndOfString(ReadOnlySpan<byte> text, int at)
    {
        while (text[at += text[at..].IndexOfAny((byte)'"', (byte)'\\')] != '"') { at += 2; }
        return at + 1;
    }

    private static int LengthOfContainer(ReadOnlySpan<byte> text, out int maxDepth)
    {
        (int at, int depth, int deepest) = (0, 0, 0);
        uint inString = 0; // All bits are set if the next byte lies within a string.
        while (true)
        {
            uint opening, closing;
            int length = BlockBytes;
            if (text.Length - at >= BlockBytes && Vector128.Create(text.Slice(at, BlockBytes)) is var block
                && Find(block, '\\') == 0)
            {
                // Each bit becomes the parity of the quotes up to it.
                uint quoted = Find(block, '"');
                for (int shift = 1; shift < BlockBytes; shift *= 2) { quoted ^= quoted << shift; }
                quoted ^= inString;
                inString = (quoted & (1u << (BlockBytes - 1))) == 0 ? 0 : uint.MaxValue;
                block |= Vector128.Create(LowerCase);
                (opening, closing) = (Find(block, '{') & ~quoted, Find(block, '}') & ~quoted);
            }
            else if (inString != 0 || text[at] == '"')
            {
                (at, inString) = (EndOfString(text, inString == 0 ? at + 1 : at), 0);
                continue;
            }
            else
            {
                int next = text[at] | LowerCase;
                (opening, closing, length) = (next == '{' ? 1u : 0, next == '}' ? 1u : 0, 1);
            }

            for (uint left = opening | closing; left != 0; left &= left - 1)
            {
                int bit = BitOperations.TrailingZeroCount(left);
                depth += (int)(((opening >> bit) & 1) * 2) - 1;
                deepest = Math.Max(deepest, depth);
                if (depth > 0) { continue; }
                maxDepth = deepest;
                return at + bit + 1;
            }

            at += length;
        }
    }

    private static uint Find(Vector128<byte> block, char wanted) =>
        Vector128.Equals(block, Vector128.Create((byte)wanted)).ExtractMostSignificantBits();
}
