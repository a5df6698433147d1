using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>The gate runs the same style rules as <c>dotnet build</c> and <c>dotnet format</c>.</summary>
public sealed partial class StyleRuleTests
{
    [Fact]
    public void The_gate_has_an_analyzer_for_each_enforced_rule()
    {
        string[] settings = File.ReadAllLines(Repository.Path(".editorconfig"));
        string[] enforced = Rules(string.Concat(settings.Where(static line => Enforced().IsMatch(line))));
        Assert.Contains("IDE0005", enforced);
        Assert.Equal(enforced, Rules(File.ReadAllText(Repository.Path("eng/StyleRules/StyleRule.cs"))));
        Assert.DoesNotContain(settings, static line => EnforcedWithoutId().IsMatch(line));
    }

    private static string[] Rules(string text) =>
        [.. Id().Matches(text).Select(static id => id.Value).Distinct().Order(StringComparer.Ordinal)];

    [GeneratedRegex(@"IDE\d{4}")]
    private static partial Regex Id();

    [GeneratedRegex(@"^dotnet_diagnostic\..*= (warning|error)$")]
    private static partial Regex Enforced();

    [GeneratedRegex(@"(:|^dotnet_analyzer_diagnostic\..*= )(warning|error)$")]
    private static partial Regex EnforcedWithoutId();
}
