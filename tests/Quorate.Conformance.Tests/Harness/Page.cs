using System.Text.RegularExpressions;

namespace Quorate.Conformance.Tests;

/// <summary>The code blocks of a Markdown page.</summary>
internal static partial class Page
{
    /// <summary>A block of shell commands.</summary>
    /// <param name="Heading">The heading above the block.</param>
    /// <param name="Commands">The lines of the block.</param>
    /// <param name="Output">The "text" block that follows it, or an empty string.</param>
    public sealed record Step(string Heading, string Commands, string Output);

    /// <summary>The "sh" blocks of a page, in order.</summary>
    public static Step[] Steps(string page)
    {
        var steps = new List<Step>();
        string heading = "";
        foreach (Match part in Parts(page))
        {
            string code = part.Groups["code"].Value;
            switch (part.Groups["language"].Value)
            {
                case "" when part.Groups["heading"].Success:
                    heading = part.Groups["heading"].Value;
                    break;
                case "sh":
                    steps.Add(new(heading, code, ""));
                    break;
                case "text":
                    steps[^1] = steps[^1] with { Output = steps[^1].Output + code };
                    break;
                case "csharp":
                    break;
                default:
                    throw new InvalidDataException($"{page}: mark this block as sh, text or csharp:\n{code}");
            }
        }

        return [.. steps];
    }

    private static MatchCollection Parts(string page) =>
        Part().Matches(File.ReadAllText(Path.Combine(Sources.Directory, page)));

    [GeneratedRegex(@"^#+ (?<heading>.+)$|^```(?<language>\w*)\n(?<code>(?s:.*?))^```", RegexOptions.Multiline)]
    private static partial Regex Part();
}
