using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Clients;

/// <summary>The Python or the TypeScript client, installed from its package into a temporary folder.</summary>
internal sealed class ClientLibrary : IDisposable
{
    /// <summary>Where tests/clients/install.sh puts its tools.</summary>
    public const string Tools = "/usr/local/lib/quorate-clients";

    public const string Python = $"{Tools}/python/bin/python";

    private readonly DirectoryInfo _home;
    private readonly string _language;

    public ClientLibrary(string language)
    {
        RequireTools();
        _language = language;
        _home = Directory.CreateTempSubdirectory("quorate-client-library-");
        Directory.CreateDirectory(Project);
        File.WriteAllText(Path.Combine(Project, "package.json"), """{"private":true,"type":"module"}""");
    }

    /// <summary>The folder of a user's program, into which the client is installed.</summary>
    public string Project => Path.Combine(_home.FullName, "project");

    /// <summary>The copy of the client's sources from which its package was built.</summary>
    public string Build => Path.Combine(_home.FullName, _language);

    private bool IsPython => _language == "python";

    public static void RequireTools() => Assert.SkipUnless(
        File.Exists($"{Tools}/node_modules/installed-lock.json"),
        "the tools of the Python and TypeScript clients are not installed; .ci/run installs them");

    /// <summary>Runs a program in a folder, after any NAME=VALUE, and returns all that it has printed.</summary>
    public static string Run(string folder, params IEnumerable<string> command)
    {
        Tool.Result result = Tool.Run(Tool.Find("env"), ["-C", folder, .. command], seconds: 540);
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        return result.Output + result.Error;
    }

    /// <summary>Builds and installs the package, and copies the client's tests and examples beside it.</summary>
    public void InstallPackage()
    {
        string packages = Path.Combine(_home.FullName, "packages");
        Run(Repository.Root, "eng/package-clients.sh", "--work", _home.FullName, packages, _language);
        string package = Assert.Single(Directory.GetFiles(packages));
        Assert.Contains(
            $"<Version>{Path.GetFileNameWithoutExtension(package).Split('-')[1]}</Version>",
            File.ReadAllText(Repository.Path("Directory.Build.props")), StringComparison.Ordinal);
        Install(package);
        string[] folders = IsPython ? ["tests", "examples"] : ["dist/test", "dist/examples"];
        Run(Build, ["cp", "-r", .. folders, Project]);
    }

    /// <summary>Installs the client from a file or a URL.</summary>
    public void Install(string source) => Run(Project, IsPython
        ? [Python, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--target", "packages", source]
        : ["npm", "install", "--no-audit", "--no-fund", "--no-update-notifier", source]);

    /// <summary>The command that runs Python or Node in <see cref="Project"/>.</summary>
    public string[] Interpreter() => IsPython ? ["PYTHONPATH=packages", Python] : ["node"];

    /// <summary>The command that runs an example, such as <c>pay-order</c>, in <see cref="Project"/>.</summary>
    public string[] Example(string name, string endpoints) =>
        [.. Interpreter(), IsPython ? $"examples/{name.Replace('-', '_')}.py" : $"examples/{name}.js", endpoints];

    public void Dispose() => _home.Delete(recursive: true);
}
