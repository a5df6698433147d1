using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>A check of the feature level names its rule, and not only the release that has introduced it.</summary>
public sealed partial class RuleNameTests
{
    // These find the rows that any rule of a release has written.
    private static readonly string[] Allowed =
    [
        "src/Kinds/Amqp/Machine/State/DumpedRows.cs",
        "src/Kinds/Kafka/Machine/DumpedRows.cs",
    ];

    [Fact]
    public void Only_the_listed_files_name_a_release() => Assert.Equal(
        Allowed,
        Repository.Sources("src")
            .Where(static file => !file.StartsWith("src/Quorate.Core/FeatureLevel.", StringComparison.Ordinal))
            .Where(static file => Release().IsMatch(File.ReadAllText(Repository.Path(file)))));

    [Theory]
    [InlineData("if (level < FeatureLevel.FifthRelease) { }", true)]
    [InlineData("if (state.IsSeventhRelease) { }", true)]
    [InlineData("if (level < FeatureLevel.SnsTopics) { } // The fifth release has them.", false)]
    [InlineData("locks.Release();", false)]
    public void The_check_tells_a_release_from_a_rule(string source, bool isFound) =>
        Assert.Equal(isFound, Release().IsMatch(source));

    [GeneratedRegex(@"(Fifth|Sixth|Seventh|Eighth|Ninth|Tenth)Release")]
    private static partial Regex Release();
}
