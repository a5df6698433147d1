using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>Generates commands from the rules in the .grammar files. DESIGN.md describes their notation.</summary>
internal sealed partial class Grammar
{
    private readonly Dictionary<string, List<string>> _rules = new(StringComparer.Ordinal) { ["nl"] = ["\n"] };

    public Grammar()
    {
        string folder = Path.Combine(Sources.Directory, "tests/Quorate.Conformance.Tests/Redis/Differential");
        List<string> alternatives = [];
        foreach (string line in Directory.GetFiles(folder, "*.grammar").SelectMany(File.ReadLines))
        {
            if (line.Length == 0 || line[0] == '#') { continue; }
            if (line.StartsWith("        ", StringComparison.Ordinal))
            {
                alternatives[^1] += " " + line.Trim();
                continue;
            }

            string text = line;
            if (line[0] != ' ')
            {
                string[] parts = line.Split(':', 2);
                _rules.Add(parts[0], alternatives = []);
                text = parts[1];
            }

            foreach (string choice in text.Split(" | ", StringSplitOptions.TrimEntries).Where(c => c.Length > 0))
            {
                Match weight = Weight().Match(choice);
                int times = weight.Success ? int.Parse(weight.Groups[1].Value, CultureInfo.InvariantCulture) : 1;
                alternatives.AddRange(Enumerable.Repeat(choice[weight.Length..], times));
            }
        }
    }

    /// <summary>Expands a rule into one or more commands. Each character of a word stands for one byte.</summary>
    /// <param name="rule">The rule.</param>
    /// <param name="random">Makes the choices.</param>
    /// <param name="keySuffix">Is appended to the names of keys, which moves them to other slots.</param>
    public IEnumerable<string[]> Commands(string rule, Random random, string keySuffix = "")
    {
        string text = KeyName().Replace(Expand("$" + rule, random), name => name.Value + keySuffix);
        foreach (string command in text.Split(" ;; "))
        {
            List<string> words = [.. Word().Matches(command).Select(static word => word.Value)];
            int mark = words.IndexOf("~");
            if (mark >= 0) { Damage(words, mark, random); }
            yield return [.. words.Select(static word => word[0] == '`' ? word[1..^1] : Unescape(word))];
        }
    }

    // Removes, repeats or replaces one of the arguments behind the mark.
    private static void Damage(List<string> words, int mark, Random random)
    {
        words.RemoveAt(mark);
        if (words.Count < mark + 2) { return; }
        int at = random.Next(mark + 1, words.Count);

        // The word may become a key. A geo command must not read the scores that another command has stored there.
        string junk = words[mark].StartsWith("GEO", StringComparison.Ordinal) ? "geojunk" : "junk";
        switch (random.Next(5))
        {
            case 0: words.RemoveAt(at); break;
            case 1: words.RemoveRange(at, words.Count - at); break;
            case 2: words.Add(words[at]); break;
            case 3: words.Insert(at, junk); break;
            default: words[at] = junk; break;
        }
    }

    private static string Unescape(string word) => word == @"\e" ? "" : Regex.Unescape(word);

    private string Expand(string text, Random random)
    {
        var result = new StringBuilder();
        for (int at = 0; at < text.Length;)
        {
            Match reference = Reference().Match(text, at);
            result.Append(text, at, (reference.Success ? reference.Index : text.Length) - at);
            if (!reference.Success) { break; }
            IReadOnlyList<string> choices = reference.Groups["rule"] is { Success: true } rule
                ? _rules[rule.Value]
                : reference.Groups["choices"].Value.Split('|');
            result.Append(Expand(choices[random.Next(choices.Count)], random));
            at = reference.Index + reference.Length;
        }

        return result.ToString();
    }

    // The keys of Commands.grammar, also in a script, and the patterns by which SORT finds them.
    [GeneratedRegex(@"(?<=[ '])([bghlnpstwxz][123]|[hs]\*|words|zlex|none|missing)(?=[ ']|->|$)")]
    private static partial Regex KeyName();

    [GeneratedRegex(@"^(\d+)\* ")]
    private static partial Regex Weight();

    [GeneratedRegex(@"`[^`]*`|[^ ]+")]
    private static partial Regex Word();

    [GeneratedRegex(@"\$(?:(?<rule>[a-z][a-z_]*)|\[(?<choices>[^\]]*)\])")]
    private static partial Regex Reference();
}
