using Xunit;

namespace Quorate.Conformance.Tests.Plugins;

/// <summary>The packages of the tested binary, installed into a temporary folder by pip and npm.</summary>
public sealed class PackagedBinary : IDisposable
{
    /// <summary>Where tests/testing-guide/install.sh puts pytest, Vitest and Jest.</summary>
    public const string Runners = "/usr/local/lib/testing-guide";

    private readonly Lazy<string> _packages;
    private readonly Lazy<string> _installation;

    public PackagedBinary() => (_packages, _installation) = (new(Pack), new(Install));

    public string Home { get; } = Directory.CreateTempSubdirectory("quorate-plugins-").FullName;

    /// <summary>The folder with the packages.</summary>
    public string Packages => _packages.Value;

    /// <summary>A PATH with the installed packages and the test runners, but without dotnet.</summary>
    public string SearchPath => _installation.Value;

    public void Dispose() => Directory.Delete(Home, recursive: true);

    /// <summary>Runs shell commands in a folder, and returns their output if they succeed.</summary>
    internal static string Shell(string folder, string commands) =>
        Tool.Run(Tool.Find("env"), ["-C", folder, "bash", "-ec", commands], seconds: 540).Succeeded();

    private string Pack()
    {
        Assert.SkipUnless(File.Exists($"{Runners}/installed"), "the test runners are not installed; .ci/run does that");
        string binary = ServerProcess.Binary;
        if (File.Exists(binary + ".dll"))
        {
            // The managed build needs the files beside it, so the packages get a program that starts it there.
            string launcher = $$"""
                #include <unistd.h>
                int main(int count, char **arguments) { return execv("{{binary}}", arguments); }
                """;
            binary = Path.Combine(Home, "launcher");
            Tool.Run(Tool.Find("gcc"), ["-x", "c", "-o", binary, "-"], launcher).Succeeded();
        }

        Shell(Sources.Directory, $"{Runners}/bin/python eng/package-binary.py --uncompressed {binary} {Home}/quorate");
        return Path.Combine(Home, "quorate");
    }

    private string Install()
    {
        Shell(Home, $$"""
            {{Runners}}/bin/python -m venv --system-site-packages --without-pip venv
            venv/bin/python -m pip install --no-index {{Packages}}/*.whl
            echo '{}' >package.json
            npm install --offline --cache npm-cache --no-audit --no-fund {{Packages}}/*.tgz
            ln -s {{Runners}}/node_modules/vitest node_modules
            ln -s {{Runners}}/node_modules/.bin/{jest,vitest} "$(command -v node)" venv/bin
            """);
        return Path.Combine(Home, "venv", "bin");
    }
}
