using System.Text;
using System.Text.RegularExpressions;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Recognizes the scripts whose every call takes its keys straight from <c>KEYS</c>.</summary>
/// <remarks>It reads the text, not the syntax. A script that misleads it is caught when it leaves its slot.</remarks>
internal static partial class ScriptShape
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>True if a script plainly uses only the keys that it declares.</summary>
    public static bool UsesOnlyDeclaredKeys(ReadOnlySpan<byte> script)
    {
        if (script.Length > MaxBytes) { return false; }
        string source = Encoding.Latin1.GetString(script);
        MatchCollection calls = Call().Matches(source);
        if (calls.Count != CallWord().Count(source) || ChangeOfKeys().IsMatch(source)) { return false; }
        HashSet<string> aliases = AliasesIn(source);
        return calls.All(call =>
        {
            CommandSpec? spec = CommandTable.Find(Encoding.Latin1.GetBytes(call.Groups["name"].Value));
            if (spec is not { Subcommands.Count: 0 }) { return false; }
            if (spec.Keys.IsEmpty) { return spec.Spread == SpreadForm.Whole; }
            CaptureCollection words = call.Groups["word"].Captures;
            return spec.MayCrossSlots
                ? call.Groups["end"].Success && words.All(IsDeclared)
                : spec.FirstKey == 1 && words.Count > 0 && IsDeclared(words[0]);
        });

        bool IsDeclared(Capture word) =>
            word.Value.Contains('[', StringComparison.Ordinal) || aliases.Contains(word.Value);
    }

    // The variables that get an element of KEYS and nothing else. A function's parameter could hide one.
    private static HashSet<string> AliasesIn(string source) => source.Contains("function", StringComparison.Ordinal)
        ? []
        :
        [
            .. Assignment().Matches(source).GroupBy(static one => one.Groups["name"].Value)
                .Where(static variable => variable.All(static one => one.Groups["key"].Success))
                .Select(static variable => variable.Key),
        ];

    // A call with a literal command, and its first arguments as far as they are plain names or elements of KEYS.
    [GeneratedRegex(
        """\bp?call\s*\(\s*['"](?<name>[\w.]+)['"]\s*(,\s*(?<word>KEYS\[\d+\]|\w+)\s*(?=[,)]))*(?<end>\))?""")]
    private static partial Regex Call();

    [GeneratedRegex(@"\bp?call\b")]
    private static partial Regex CallWord();

    [GeneratedRegex(@"\bKEYS(\[[^\]\n]{0,40}\])?\s*=(?!=)|\(\s*KEYS\s*,")]
    private static partial Regex ChangeOfKeys();

    [GeneratedRegex(@"\b(?<name>\w+)\s*(=(?!=)(?<key>\s*KEYS\[\d+\](?!\s*(\.\.|,|:|or\b|and\b)))?|\sin\s)")]
    private static partial Regex Assignment();
}
