// Goal: docs/guarantees.md promises nothing without naming what shows it, or saying that nothing does; and whatever it names exists.
using System.Text.RegularExpressions;
using Quorate.Simulation;
using Quorate.Simulation.Figures;
using Xunit;

namespace Quorate.Tests.House;

/// <summary>
/// Every table row of the page ends in an HTML comment with its evidence. The comment names, in backticks: a test
/// class, a test, <c>Class.Test</c>, a scenario of the simulator, a fault of the catalogue that a recorded run
/// survived, or a script of Raft's tests. A row without evidence must tell the reader that it is not tested.
/// </summary>
public sealed partial class GuaranteesTests
{
    private const string NotTested = "Not tested";

    private static readonly SortedSet<string> Tests = TestsInSources();
    private static readonly SortedSet<string> Scripts = new(
        Directory.EnumerateFiles(Repository.Path("tests", "Quorate.Tests", "Raft", "Scripts"), "*.txt").Select(static path => Path.GetFileNameWithoutExtension(path)),
        StringComparer.Ordinal);

    [Fact]
    public void Every_promise_names_what_shows_it_or_says_that_nothing_does()
    {
        string page = File.ReadAllText(Repository.Path("docs", "guarantees.md"));
        Assert.True(Rows(page).Count() > 100, "the page's tables are not found");
        Assert.Empty(Problems(page));
    }

    [Theory]
    [InlineData("`GuaranteesTests`", null)]
    [InlineData("`What_is_named_must_exist`, `swarm` 1..5, `P1`", null)]
    [InlineData("`GuaranteesTests.What_is_named_must_exist`, `read_index`", null)]
    [InlineData("Not tested", "names nothing")] // The reader would not see it.
    [InlineData("", "names nothing")]
    [InlineData("by reading", "names nothing")]
    [InlineData("`NobodysTests`", "no such test class")]
    [InlineData("`Repository`", "no such test")]
    [InlineData("`ArrowTests.What_is_named_must_exist`", "no such test")]
    [InlineData("`Nobody_tests_this`", "no such test")]
    [InlineData("`no-such-scenario`", "no such scenario")]
    [InlineData("`no_such_script`", "no such script")]
    [InlineData("`P99`", "no run has survived it")]
    [InlineData("`P8`", "no run has survived it")]
    public void What_is_named_must_exist(string shownBy, string? problem)
    {
        string page = $"| what | etcd |\n|---|---|\n| `anything` goes here | `x` <!-- {shownBy} --> |\n\n`y`\n";
        Assert.Equal(problem, Problems(page).SingleOrDefault()?.Split(": ")[^1]);
    }

    [Theory]
    [InlineData("Not tested.", null)]
    [InlineData("Not tested. <!-- `NobodysTests` -->", "no such test class")]
    [InlineData("`GuaranteesTests`", "names nothing")]
    public void A_row_without_evidence_must_say_so(string cell, string? problem) => Assert.Equal(
        problem, Problems($"| what | etcd |\n|---|---|\n| a | {cell} |\n").SingleOrDefault()?.Split(": ")[^1]);

    private static IEnumerable<string> Problems(string page)
    {
        foreach (string row in Rows(page))
        {
            Match evidence = Evidence().Match(row);
            string visible = evidence.Success ? row[..evidence.Index] : row;
            string[] names = [.. Name().Matches(evidence.Value).Select(static match => match.Groups[1].Value)];
            if (names.Length == 0 && !visible.Contains(NotTested, StringComparison.Ordinal))
            {
                yield return $"{visible}: names nothing";
            }

            foreach (string name in names)
            {
                if (Problem(name) is { } problem) { yield return $"{visible}: {name}: {problem}"; }
            }
        }
    }

    private static string? Problem(string name) => name switch
    {
        _ when FaultRow().IsMatch(name) => IsSurvived(name) ? null : "no run has survived it",
        _ when char.IsUpper(name[0]) => Tests.Contains(name) ? null : name.EndsWith("Tests", StringComparison.Ordinal) ? "no such test class" : "no such test",
        _ when name.Contains('_', StringComparison.Ordinal) => Scripts.Contains(name) ? null : "no such script",
        _ => Scenarios.All.Any(scenario => scenario.Name == name) ? null : "no such scenario",
    };

    private static bool IsSurvived(string row)
    {
        var facts = ReliabilityFacts.Parse(File.ReadAllText(Repository.Path("docs", "reliability.json")));
        return FaultCatalogue.All.Any(fault => fault.Row == row) &&
            (facts.Simulated.Faults.GetValueOrDefault(row)?.Passed > 0 || facts.Real.Faults.GetValueOrDefault(row)?.Passed > 0);
    }

    // The rows of all tables, without their headers.
    private static IEnumerable<string> Rows(string page)
    {
        int lines = 0;
        foreach (string line in page.Split('\n'))
        {
            lines = line.StartsWith('|') ? lines + 1 : 0;
            if (lines > 2) { yield return line; }
        }
    }

    // Class, test, and Class.Test of everything that xunit runs.
    private static SortedSet<string> TestsInSources()
    {
        var found = new SortedSet<string>(StringComparer.Ordinal);
        IEnumerable<string> files = Directory.EnumerateFiles(Repository.Path("tests"), "*Tests*.cs", SearchOption.AllDirectories)
            .Where(static path => !path.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal));
        foreach (string path in files)
        {
            string type = "";
            bool isTest = false;
            foreach (string line in File.ReadLines(path).Select(static line => line.Trim()))
            {
                if (TestClass().Match(line) is { Success: true } declared) { type = declared.Groups[1].Value; }
                else if (line.StartsWith("[Fact", StringComparison.Ordinal) || line.StartsWith("[Theory", StringComparison.Ordinal)) { isTest = true; }
                else if (isTest && Method().Match(line) is { Success: true } method)
                {
                    isTest = false;
                    found.UnionWith([type, method.Groups[1].Value, $"{type}.{method.Groups[1].Value}"]);
                }
            }
        }

        return found;
    }

    [GeneratedRegex("<!--.*-->")]
    private static partial Regex Evidence();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Name();

    [GeneratedRegex("^[A-Z][0-9]+$")]
    private static partial Regex FaultRow();

    [GeneratedRegex(@"^public (?:sealed )?(?:partial )?class (\w+Tests)\b")]
    private static partial Regex TestClass();

    [GeneratedRegex(@"^public [^(=]*?(\w+)\(")]
    private static partial Regex Method();
}
