using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>What holds for every page of the repository: lines of prose that fit a terminal, and links that lead somewhere.</summary>
public sealed partial class TidyTests
{
    private const int Columns = 120;

    // Made by ReliabilityPage, and compared with it by a test of its own.
    private const string Generated = "docs/reliability.md";

    private static readonly string[] Pages =
    [
        .. Directory.EnumerateFiles(Repository.Root, "*.md", SearchOption.AllDirectories)
            .Select(static path => Repository.Relative(Repository.Root, path))
            .Where(static path => !path.Split('/')
                .Any(static part => part is "bin" or "obj" or "artifacts" or "TestResults" or ".git")),
    ];

    [Fact]
    public void Prose_breaks_at_120_columns()
    {
        Assert.Contains("README.md", Pages);
        Assert.Empty(Pages.Where(static page => page != Generated).SelectMany(static page =>
            TooLong(File.ReadAllLines(Repository.Path(page))).Select(line => $"{page}:{line}")));
    }

    // Older code has longer lines. Lower this number when you shorten some; never raise it.
    [Fact]
    public void The_number_of_long_lines_of_code_does_not_grow() => Assert.InRange(
        Directory.EnumerateFiles(Repository.Root, "*.cs", SearchOption.AllDirectories)
            .Where(static path => !Repository.Relative(Repository.Root, path).Split('/')
                .Any(static part => part is "bin" or "obj" or "artifacts"))
            .Sum(static path => File.ReadLines(path).Count(static line => line.Length > Columns)),
        0, 13_260);

    [Fact]
    public void Every_link_leads_to_a_page_and_a_heading_that_exist() =>
        Assert.Empty(Pages.SelectMany(static page => BadLinks(page, File.ReadAllText(Repository.Path(page))).Select(link => $"{page}: {link}")));

    // The net must be able to fail.
    [Fact]
    public void The_net_catches_what_it_looks_for()
    {
        string words = string.Concat(Enumerable.Repeat("word ", 25));
        Assert.Equal([1, 7], TooLong([words, "| " + words, "```", words, "```", "    " + words, "- " + words]));
        Assert.Equal(
            ["nowhere.md", "README.md#nothing", "#nothing"],
            BadLinks("README.md", "# A `b`, c\n[a](nowhere.md) [b](README.md#nothing) [c](#nothing) [d](docs/operations/command-line.md#exit-codes) [e](#a-b-c) [f](https://example.org)"));
    }

    // Numbers of the lines that are neither table nor code, and too long.
    private static IEnumerable<int> TooLong(string[] lines)
    {
        bool isCode = false;
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i];
            if (line.TrimStart().StartsWith("```", StringComparison.Ordinal)) { isCode = !isCode; }
            else if (!isCode && line.Length > Columns && line[0] != '|' && !line.StartsWith("    ", StringComparison.Ordinal)) { yield return i + 1; }
        }
    }

    private static IEnumerable<string> BadLinks(string page, string text)
    {
        foreach (string link in Link().Matches(Code().Replace(text, "")).Select(static match => match.Groups[1].Value))
        {
            if (link.Contains("://", StringComparison.Ordinal)) { continue; }
            string[] parts = link.Split('#');
            string target = parts[0].Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, parts[0]);
            string path = Repository.Path(target);
            if (!Path.Exists(path)) { yield return link; }
            else if (parts.Length > 1 && !Anchors(parts[0].Length == 0 ? text : File.ReadAllText(path)).Contains(parts[1])) { yield return link; }
        }
    }

    // As GitHub makes them: small letters, dashes for spaces, without other signs.
    private static IEnumerable<string> Anchors(string text) => Heading().Matches(Code().Replace(text, "")).Select(static match =>
        Sign().Replace(match.Groups[1].Value.Trim().ToLowerInvariant(), "").Replace(' ', '-'));

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex("^```.*?^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Sign();
}
