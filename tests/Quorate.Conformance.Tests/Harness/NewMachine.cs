using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Quorate.Conformance.Tests;

/// <summary>Where a program has Quorate from.</summary>
public enum Source
{
    /// <summary>From a folder of packages.</summary>
    Packages,

    /// <summary>From projects in a clone of the repository, which lies beside it.</summary>
    Clone,
}

/// <summary>
/// A folder outside the checkout, with a package cache of its own, for somebody who knows only the repository's URL: a clone, the packages made there, a cluster that runs without an
/// installation, and projects that are new. So all of it is what is committed, as a release has it.
/// </summary>
public sealed class NewMachine : IDisposable
{
    public const string Version = "0.0.1-test";

    private static readonly string[] Packages =
        ["Client", "AspNetCore", "ServiceDiscovery", "Workflows", "Server", "Testing", "Aws"];

    // One compiler for all builds here, warm after the first, and nobody else's.
    private static readonly string Compiler = $"quorate-install-{Environment.ProcessId}";

    // Else builds would leave processes behind that keep their output open.
    private static readonly string[] Variables = ["MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=true", $"SharedCompilationId={Compiler}"];

    private readonly RunningTool _dev;
    private readonly HashSet<Source> _built = [];
    private bool _hasTemplates;

    public NewMachine()
    {
        Tool.Run(Tool.Find("git"), ["clone", "--quiet", $"file://{Sources.Directory}", Clone]).Succeeded();
        Run(Clone, $"eng/package.sh --only packages --version {Version} --work {Work} {Feed}").Succeeded();
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(New).FullName, "nuget.config"), $"""<configuration><packageSources><clear /><add key="here" value="{Feed}" /></packageSources></configuration>""");

        // On ports of its own, as if it had run before: other tests run "dev" too, and two that start at once would choose the same.
        string dev = Directory.CreateDirectory(Path.Combine(Home, "dev")).FullName;
        ServerProcess.ChooseDevPorts(dev);
        _dev = new RunningTool("/usr/bin/env", Command(New, $"dotnet tool exec quorate@{Version} --yes -- dev --no-keys --data-dir {dev}"));
        try
        {
            Eventually.True(
                () => _dev.Output.Contains("Ctrl-C", StringComparison.Ordinal),
                detail: () => _dev.Output + _dev.Error);
        }
        catch (TimeoutException)
        {
            _dev.Dispose(); // Nobody disposes of what has no constructor that ended. The folder stays for whoever looks for the reason.
            throw;
        }

        Cluster = string.Join(',', DevOutput.ClientUrls(_dev.Output));
    }

    public string Home { get; } = Directory.CreateTempSubdirectory("quorate-install-").FullName;

    public string Clone => Path.Combine(Home, "clone");

    public string Feed => Path.Combine(Home, "feed");

    /// <summary>The client URLs of the cluster, by commas.</summary>
    public string Cluster { get; }

    /// <summary>The S3 URLs of the cluster, separated by commas.</summary>
    public string S3 => string.Join(',', JsonNode.Parse(File.ReadAllText(Path.Combine(Home, "dev", "dev.json")))!
        .AsArray().Select(static ports => $"http://127.0.0.1:{ports!["s3"]}"));

    // Where projects are made, beside the clone.
    private string New => Path.Combine(Home, "new");

    private string Work => Path.Combine(Home, "work");

    /// <summary>Runs the SDK as a new user.</summary>
    internal string Dotnet(string arguments) => Run(New, "dotnet " + arguments).Succeeded();

    /// <summary>Runs shell commands in the clone, against the cluster, and returns their output.</summary>
    internal string Shell(string commands) => Tool.Run(
        "/usr/bin/env", [$"QUORATE_ENDPOINTS={Cluster}", .. Command(Clone, "bash -ec"), commands], seconds: 900)
        .Succeeded();

    /// <summary>Builds with what the packages were built with, so that nothing in the clone is compiled again.</summary>
    internal Tool.Result Build(string project, string more = "") =>
        Run(New, $"dotnet build {project} -c Release --artifacts-path {Work} -v quiet -nologo -p:Version={Version} -p:ContinuousIntegrationBuild=true -p:RunAnalyzers=false{more}");

    /// <summary>Runs the program of a package's README, or one that a template has made.</summary>
    internal RunningTool Run(Source source, string name, params string[] arguments)
    {
        string output = OutputOf(source, name);
        return new("/usr/bin/env", [.. Command(output, $"dotnet {NameOf(source, name)}.dll"), .. arguments]);
    }

    /// <summary>Creates and builds a project from a template, as its user would, and returns its folder.</summary>
    internal string Create(string template, string name)
    {
        InstallTemplates();
        Dotnet($"new {template} -n {name}");
        Dotnet($"build {name}");
        return Path.Combine(New, name);
    }

    /// <summary>Starts a project that is built, with its launch settings.</summary>
    internal RunningTool Launch(string project, params string[] arguments) =>
        new("/usr/bin/env", [.. Command(project, "dotnet run --no-build --"), .. arguments]);

    /// <summary>Where a program is, once it is built.</summary>
    internal string OutputOf(Source source, string name)
    {
        if (_built.Add(source)) { MakeAll(source); }
        return Path.Combine(Work, "bin", NameOf(source, name), "release");
    }

    public void Dispose()
    {
        _dev.Terminate();
        _dev.WaitForExit();
        _dev.Dispose();
        foreach (Process compiler in Process.GetProcesses().Where(static process => IsCompiler(process.Id))) { compiler.Kill(); }
        File.Delete(Path.Combine(Path.GetTempPath(), Compiler)); // Its socket.
        Directory.Delete(Home, recursive: true);
    }

    private static bool IsCompiler(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline").Contains("-pipename:" + Compiler, StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false; // It has ended.
        }
    }

    private static string NameOf(Source source, string name) => Packages.Contains(name) ? $"{name}.{source}" : name;

    private Tool.Result Run(string directory, string command) => Tool.Run("/usr/bin/env", Command(directory, command), seconds: 900);

    // What others have restored is read, what is new goes to a cache of its own.
    private string[] Command(string directory, string command)
    {
        const string Script = """
            export NUGET_FALLBACK_PACKAGES="${NUGET_PACKAGES:-$HOME/.nuget/packages}" NUGET_PACKAGES="$1/packages" DOTNET_CLI_HOME="$1"
            export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
            cd "$2" && shift 2 && exec "$@"
            """;
        return [.. Variables, "bash", "-c", Script, "bash", Home, directory, .. command.Split(' ')];
    }

    private void InstallTemplates()
    {
        if (_hasTemplates) { return; }
        Dotnet($"new install {Path.Combine(Feed, $"Quorate.Templates.{Version}.nupkg")}");
        _hasTemplates = true;
    }

    // One build for all programs of a kind.
    private void MakeAll(Source source)
    {
        string folder = Directory.CreateDirectory(Path.Combine(Home, "new", $"{source}")).FullName;
        foreach (string package in Packages)
        {
            string directory = Directory.CreateDirectory(Path.Combine(folder, NameOf(source, package))).FullName;
            string readme = File.ReadAllText(Path.Combine(Clone, "src", $"Quorate.{package}", "README.md"));
            File.WriteAllText(Path.Combine(directory, "Program.cs"), readme.Split("```csharp\n")[1].Split("```")[0].Replace("http://127.0.0.1:2379", Cluster.Split(',')[0], StringComparison.Ordinal));
            File.WriteAllText(Path.Combine(directory, NameOf(source, package) + ".csproj"), $"""
                <Project Sdk="Microsoft.NET.Sdk{(package is "AspNetCore" or "ServiceDiscovery" or "Server" ? ".Web" : "")}">
                  <PropertyGroup>
                    <OutputType>Exe</OutputType>
                    <TargetFramework>net11.0</TargetFramework>
                    <Nullable>enable</Nullable>
                    <ImplicitUsings>enable</ImplicitUsings>
                  </PropertyGroup>
                  <ItemGroup>
                    {(source == Source.Packages
                        ? $"""<PackageReference Include="Quorate.{package}" Version="{Version}" />"""
                        : $"""<ProjectReference Include="{Clone}/src/Quorate.{package}/Quorate.{package}.csproj" />""")}
                  </ItemGroup>
                </Project>
                """);
        }

        if (source == Source.Packages)
        {
            InstallTemplates();
            Dotnet($"new quorate-worker -n My-Worker -o {folder}/My-Worker");
            Dotnet($"new quorate-web -n Shop -o {folder}/Shop");
            Dotnet($"new quorate-test -n My.Tests -o {folder}/My.Tests");
        }

        File.WriteAllText(Path.Combine(folder, $"All{source}.csproj"), """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <EnableDefaultItems>false</EnableDefaultItems>
              </PropertyGroup>
              <ItemGroup><ProjectReference Include="*/*.csproj" ReferenceOutputAssembly="false" /></ItemGroup>
            </Project>
            """);
        Build(Path.Combine(folder, $"All{source}.csproj")).Succeeded();
    }
}
