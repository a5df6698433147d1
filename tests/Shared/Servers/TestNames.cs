using System.Text.RegularExpressions;

namespace Quorate.Fixtures;

/// <summary>The names of the tests of all projects, read from their sources.</summary>
internal static partial class TestNames
{
    public static SortedSet<string> All { get; } = TestsInSources();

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

    [GeneratedRegex(@"^public (?:sealed )?(?:partial )?class (\w+Tests)\b")]
    private static partial Regex TestClass();

    [GeneratedRegex(@"^public [^(=]*?(\w+)\(")]
    private static partial Regex Method();
}
