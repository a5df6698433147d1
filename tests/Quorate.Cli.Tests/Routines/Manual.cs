using System.Text.RegularExpressions;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Routines;

/// <summary>The sections of the pages in docs/operations.</summary>
internal static partial class Manual
{
    /// <summary>The text below one heading.</summary>
    public sealed record Section(string Page, string Heading, string Text)
    {
        /// <summary>The code blocks that are not marked as output or data.</summary>
        public string[] Blocks =>
        [
            .. Block().Matches(Text)
                .Where(static block => block.Groups["language"].Value is not ("text" or "json" or "yaml" or "promql"))
                .Select(static block => block.Groups["code"].Value),
        ];

        /// <summary>The commands of all blocks, each on one line and with its comment.</summary>
        public IEnumerable<string> Commands => Blocks
            .SelectMany(static block => Continuation().Replace(block, "").Split('\n', StringSplitOptions.TrimEntries))
            .Where(static line => line is not ("" or ['#', ..]));

        /// <summary>True if it has commands or numbered steps.</summary>
        public bool IsRoutine => Blocks.Length > 0 || Text.Contains("\n1. ", StringComparison.Ordinal);
    }

    public static Section[] Sections { get; } =
    [
        .. Directory.EnumerateFiles(Repository.Path("docs", "operations"), "*.md")
            .SelectMany(static path => Parse(Path.GetFileName(path), File.ReadAllText(path))),
    ];

    public static IEnumerable<Section> Parse(string page, string text) =>
        Part().Matches(text.ReplaceLineEndings("\n"))
            .Select(part => new Section(page, part.Groups["heading"].Value, part.Groups["text"].Value));

    // A line in a code block that begins with # is a comment, not a heading.
    [GeneratedRegex(@"^#+ (?<heading>.+)(?<text>(\n *```(?s:.*?)```|\n(?!#).*)*)", RegexOptions.Multiline)]
    private static partial Regex Part();

    [GeneratedRegex(@"```(?<language>\w*)\n(?<code>(?s:.*?))```")]
    private static partial Regex Block();

    [GeneratedRegex(@"\\\n *")]
    private static partial Regex Continuation();
}
