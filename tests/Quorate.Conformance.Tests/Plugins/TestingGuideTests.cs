using Xunit;
using static Quorate.Conformance.Tests.Plugins.PackagedBinary;

namespace Quorate.Conformance.Tests.Plugins;

/// <summary>Runs the examples of docs/testing.md as printed. Quorate.Embedding.Tests has the one for xunit.</summary>
[Trait("Category", "Long")]
public sealed class TestingGuideTests(PackagedBinary packaged) : IClassFixture<PackagedBinary>, IDisposable
{
    private const string Managers = "/usr/local/lib/package-managers";

    private readonly string _page = File.ReadAllText(Path.Combine(Sources.Directory, "docs", "testing.md"));
    private readonly string _folder = Directory.CreateTempSubdirectory("guide-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    // The environment already has pytest and boto3, so that no registry is needed.
    [Theory]
    [InlineData("python -m pip install --no-index pytest boto3")]
    [InlineData("uv pip install --offline --no-cache")]
    public void The_example_for_pytest_passes(string install)
    {
        Write("test_reports.py", Block("python", 0));
        Write("seed.yaml", Block("yaml", 0));
        string commands = Block("sh", 0).Replace("\npytest", "\npython -m pytest", StringComparison.Ordinal)
            .Replace("pip install pytest boto3", install, StringComparison.Ordinal);
        Shell(_folder, $"{Runners}/bin/python -m venv --system-site-packages --without-pip .venv");
        Assert.Contains("1 passed", Run(commands), StringComparison.Ordinal);
        Assert.Contains("1 passed", Run("python -m pytest --quorate-seed=seed.yaml"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("npm install")]
    [InlineData("pnpm add")]
    public void The_examples_for_Vitest_and_Jest_pass(string install)
    {
        Write("package.json", "{}");
        Write("vitest.config.mjs", Block("js", 0));
        Write("jobs.test.js", Block("js", 1));
        string commands = Block("sh", 1).Replace("npm install", install, StringComparison.Ordinal);
        Assert.Contains("1 passed", Run(commands), StringComparison.Ordinal);

        Write("jest.config.cjs", Block("js", 2));
        Write("jobs.test.js", "test('has a cluster', () => expect(process.env.QUORATE_ENDPOINTS).toBeDefined());");

        // A dependency of Jest has a build script, and pnpm fails unless the user decides about it.
        string output = Run($"{install} --save-dev --ignore-scripts jest; npx jest 2>&1");
        Assert.Contains("1 passed", output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_native_tool_runs_without_dotnet() => Assert.Contains("AWS_ENDPOINT_URL", Shell(_folder, $"""
        export DOTNET_CLI_HOME=$PWD NUGET_PACKAGES=$PWD/packages
        dotnet tool install Quorate.Native --source {packaged.Packages} --tool-path tools
        env -i tools/quorate dev --print json --exit-after 0
        """), StringComparison.Ordinal);

    private string Block(string language, int index) => _page.Split($"```{language}\n")[index + 1].Split("```")[0];

    private void Write(string file, string text) => File.WriteAllText(Path.Combine(_folder, file), text);

    // The PATH has no dotnet.
    private string Run(string commands)
    {
        Assert.SkipUnless(File.Exists($"{Managers}/installed"), "run tests/testing-guide/install-managers.sh");
        return Shell(_folder, $$"""
            mkdir -p tools
            ln -sf /bin/{sh,sed,dirname,uname} $(command -v node npm npx) tools
            export PATH=$PWD/.venv/bin:{{Managers}}/bin:$PWD/tools NO_COLOR=1 AWS_EC2_METADATA_DISABLED=true
            {{commands.Replace("~/quorate", packaged.Packages, StringComparison.Ordinal)}}
            """);
    }
}
