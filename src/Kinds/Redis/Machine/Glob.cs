namespace Quorate.Redis.Machine;

/// <summary>Redis' patterns: <c>* ? [a-c] [^a] \x</c>. The time is at most the product of both lengths, whatever the pattern.</summary>
public static class Glob
{
    /// <summary>True if the whole text matches.</summary>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text)
    {
        int at = 0;
        int read = 0;
        int star = -1; // Of the last star: where the pattern goes on behind it, and the text that it has taken so far.
        int taken = 0;
        while (read < text.Length)
        {
            if (at < pattern.Length && pattern[at] == (byte)'*')
            {
                star = ++at;
                taken = read;
            }
            else if (at < pattern.Length && MatchesOne(pattern, ref at, text[read])) { read++; }
            else if (star >= 0)
            {
                at = star;
                read = ++taken;
            }
            else { return false; }
        }

        while (at < pattern.Length && pattern[at] == (byte)'*') { at++; }
        return at == pattern.Length;
    }

    // Moves behind the part of the pattern that stands for one byte, if it matches.
    private static bool MatchesOne(ReadOnlySpan<byte> pattern, ref int at, byte b)
    {
        switch (pattern[at])
        {
            case (byte)'?':
                at++;
                return true;
            case (byte)'[':
                return MatchesSet(pattern, ref at, b);
            case (byte)'\\' when at + 1 < pattern.Length:
                if (pattern[at + 1] != b) { return false; }
                at += 2;
                return true;
            default:
                if (pattern[at] != b) { return false; }
                at++;
                return true;
        }
    }

    private static bool MatchesSet(ReadOnlySpan<byte> pattern, ref int at, byte b)
    {
        int i = at + 1;
        bool isNegated = i < pattern.Length && pattern[i] == (byte)'^';
        if (isNegated) { i++; }
        bool isIn = false;
        for (; i < pattern.Length && pattern[i] != (byte)']'; i++)
        {
            if (pattern[i] == (byte)'\\' && i + 1 < pattern.Length)
            {
                i++;
                isIn |= pattern[i] == b;
            }
            else if (i + 2 < pattern.Length && pattern[i + 1] == (byte)'-')
            {
                (byte low, byte high) = pattern[i] <= pattern[i + 2] ? (pattern[i], pattern[i + 2]) : (pattern[i + 2], pattern[i]);
                isIn |= b >= low && b <= high;
                i += 2;
            }
            else { isIn |= pattern[i] == b; }
        }

        if (isIn == isNegated) { return false; }
        at = Math.Min(i + 1, pattern.Length); // An unclosed set ends with the pattern.
        return true;
    }
}
