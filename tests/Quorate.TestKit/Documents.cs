using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorate.TestKit;

/// <summary>Compares documents with code that compiles.</summary>
public static partial class Documents
{
    /// <summary>Every block of C# in a document stands in a file, Snippets.cs beside the test if no other is named; whatever its indentation.</summary>
    public static void AreCompiled(string document, int atLeast, string source = "Snippets.cs", [CallerFilePath] string test = "")
    {
        string here = Path.GetDirectoryName(test)!;
        string compiled = Normal(File.ReadAllText(Path.Combine(here, source)));
        string[] blocks = [.. Block().Matches(File.ReadAllText(Path.Combine(here, "..", "..", document))).Select(static match => Normal(match.Groups[1].Value))];
        Assert.True(blocks.Length >= atLeast, $"{document} has {blocks.Length} blocks of code");
        Assert.All(blocks, block => Assert.Contains(block, compiled, StringComparison.Ordinal));
    }

    // Indentation and empty lines are the document's own.
    private static string Normal(string code) =>
        string.Join('\n', code.Split('\n').Select(static line => line.Trim()).Where(static line => line.Length > 0));

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();
}
