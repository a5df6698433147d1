using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>The usings of every file are in the order that <c>dotnet format</c> gives them. No analyzer checks it.</summary>
public sealed partial class UsingOrderTests
{
    [Fact]
    public void The_usings_of_every_file_are_sorted()
    {
        string[] files =
        [
            .. from folder in (string[])["src", "tests", "bench", "samples"]
               from path in Directory.EnumerateFiles(Repository.Path(folder), "*.cs", SearchOption.AllDirectories)
               where !Repository.Relative(Repository.Root, path).Split('/').Any(static part => part is "bin" or "obj")
               select path,
        ];
        Assert.NotEmpty(files);
        Assert.DoesNotContain(files, static path => !IsSorted(File.ReadLines(path)));
    }

    [Theory]
    [InlineData(true, "using System.Text;", "using Google;", "using Google.A;", "using static A.B;", "using A = B;")]
    [InlineData(false, "using Google;", "using System.Text;")]
    [InlineData(false, "using Quorate.Node;", "using Quorate.Core;")]
    [InlineData(false, "using static A.B;", "using Xunit;")]
    [InlineData(false, "using A = B;", "using static A.B;")]
    public void The_check_knows_the_order(bool isSorted, params string[] lines) => Assert.Equal(isSorted, IsSorted(lines));

    // Namespaces come first, then static usings, then aliases. System leads its group.
    private static bool IsSorted(IEnumerable<string> lines)
    {
        string[] keys =
        [
            .. from line in lines
               let directive = Directive().Match(line)
               where directive.Success
               let name = directive.Groups["name"].Value
               let rank = directive.Groups["alias"].Success ? 2 : directive.Groups["static"].Success ? 1 : 0
               select $"{rank}{(name.Split('.')[0] == "System" ? 0 : 1)}{name}",
        ];
        return keys.SequenceEqual(keys.Order(StringComparer.OrdinalIgnoreCase));
    }

    [GeneratedRegex(@"^using (?<static>static )?(?<name>[\w.]+)(?:;|(?<alias> = ))")]
    private static partial Regex Directive();
}
