using System.Text;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.Redis.Machine.Lua;
using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>Patterns of Lua against regular expressions that mean the same.</summary>
public sealed class PatternTests
{
    private static readonly (string Pattern, string Expression)[] Parts =
    [
        ("a", "a"), ("b", "b"), (".", "[^\\z]"), ("%a", "[A-Za-z]"), ("%d", "[0-9]"), ("[ab]", "[ab]"), ("[^a]", "[^a]"), ("[0-9b]", "[0-9b]"), ("%.", "\\."),
    ];

    private static readonly (string Pattern, string Expression)[] Repetitions = [("", ""), ("", ""), ("*", "*"), ("+", "+"), ("-", "*?"), ("?", "?")];

    [Fact]
    public void A_pattern_finds_what_the_regular_expression_does()
    {
        var random = new Prng(3);
        var runtime = new LuaRuntime();
        LuaChunk chunk = LuaChunk.Compile("local s, e = string.find(ARGV[1], ARGV[2]) return s and s .. ' ' .. e or 'none'"u8.ToArray(), "@test", out _)!;
        int found = 0;
        for (int i = 0; i < 5000; i++)
        {
            var pattern = new StringBuilder(random.Chance(1, 5) ? "^" : "");
            var expression = new StringBuilder(pattern.ToString());
            for (int part = random.Below(5); part >= 0; part--)
            {
                (string own, string same) = Parts[random.Below(Parts.Length)];
                (string repetition, string sameRepetition) = Repetitions[random.Below(Repetitions.Length)];
                pattern.Append(own).Append(repetition);
                expression.Append(same.Replace("[^\\z]", ".", StringComparison.Ordinal)).Append(sameRepetition);
            }

            if (random.Chance(1, 5))
            {
                pattern.Append('$');
                expression.Append("\\z");
            }

            string text = string.Concat(Enumerable.Range(0, random.Below(12)).Select(_ => "ab1."[random.Below(4)]));
            Match match = Regex.Match(text, expression.ToString(), RegexOptions.Singleline);
            string expected = match.Success ? $"{match.Index + 1} {match.Index + match.Length}" : "none";
            LuaResult result = runtime.Run(chunk, [], [new LuaValue(text), new LuaValue(pattern.ToString())], new LuaLimits(1_000_000, 1_000_000), seed: 0);
            Assert.True(expected == result.Value.ToString(), $"{pattern} in {text}: {result.Value}, not {expected}");
            if (match.Success) { found++; }
        }

        Assert.True(found > 1000, $"only {found} matches");
    }
}
