using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Runs the examples of docs/testing.md as printed. Quorate.Embedding.Tests has the one for xunit.</summary>
[Trait("Category", "Long")]
public sealed class TestingGuideTests : IDisposable
{
    private const string Home = "/usr/local/lib/testing-guide";

    private readonly string _page = File.ReadAllText(Path.Combine(Sources.Directory, "docs", "testing.md"));
    private readonly string _folder = Directory.CreateTempSubdirectory("guide-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("pytest", "python", "test_invoices.py")]
    [InlineData("vitest", "js", "jobs.test.js")]
    public void The_example_passes(string runner, string language, string file)
    {
        Assert.SkipUnless(File.Exists($"{Home}/installed"), "run tests/testing-guide/install-runners.sh");
        File.WriteAllText(Path.Combine(_folder, "seed.yaml"), Block("yaml"));
        File.WriteAllText(Path.Combine(_folder, file), Block(language));
        Directory.CreateSymbolicLink(Path.Combine(_folder, "node_modules"), $"{Home}/node_modules");
        File.CreateSymbolicLink(Path.Combine(_folder, "quorate"), ServerProcess.Binary);
        string command = Block("sh").Split('\n').Single(line => line.Contains(runner, StringComparison.Ordinal));
        string script = $"cd {_folder} && PATH={_folder}:{Home}/bin:$PATH {command}";
        Assert.Contains("2 passed", Tool.Run("/bin/sh", ["-c", script]).Succeeded(), StringComparison.Ordinal);
    }

    private string Block(string language) => _page.Split($"```{language}\n")[1].Split("```")[0];
}
