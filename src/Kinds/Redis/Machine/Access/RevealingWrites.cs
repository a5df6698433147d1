using System.Collections.Immutable;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>
/// Finds the writes that return or test stored values, although Redis flags their keys as only written. A reply that
/// has only a length, or says whether a key, field or member existed, does not count.
/// </summary>
/// <remarks>Every replica authorizes writes by this list, so a change of it needs a feature level.</remarks>
internal static class RevealingWrites
{
    private static readonly ImmutableArray<string> ValueConditions = ["IFEQ", "IFNE", "IFDEQ", "IFDNE"];
    private static readonly ImmutableArray<string> ScoreTests = ["INCR", "GT", "LT", "CH"];
    private static readonly ImmutableArray<string> ExistenceTests = ["NX", "XX"];

    /// <summary>True if a command needs the right to read the keys that it writes.</summary>
    public static bool Contains(CommandSpec spec, Arguments words) => spec.Name switch
    {
        "xclaim" or "xautoclaim" or "lrem" or "linsert" or "zremrangebyscore" or "zremrangebylex" => true,
        "delex" => words.Count > 2,
        "set" => HasValueCondition(words),
        "zadd" or "geoadd" => TestsScores(words),
        _ => false,
    };

    private static bool HasValueCondition(Arguments words)
    {
        for (int i = 3; i < words.Count; i++)
        {
            if (IsOneOf(words[i], ValueConditions)) { return true; }
        }

        return false;
    }

    // The options precede the first score.
    private static bool TestsScores(Arguments words)
    {
        int i = 2;
        while (i < words.Count && IsOneOf(words[i], ExistenceTests)) { i++; }
        return i < words.Count && IsOneOf(words[i], ScoreTests);
    }

    private static bool IsOneOf(ReadOnlySpan<byte> word, ImmutableArray<string> options)
    {
        foreach (string option in options)
        {
            if (Ascii.EqualsIgnoreCase(word, option)) { return true; }
        }

        return false;
    }
}
