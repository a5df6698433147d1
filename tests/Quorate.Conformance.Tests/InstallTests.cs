using System.Globalization;
using System.IO.Compression;
using System.Net;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>What a new user does with the packages, and with a clone of the repository: runs what their READMEs show first, and what the templates make.</summary>
[Trait("Category", "Long")]
public sealed class InstallTests(NewMachine machine) : IClassFixture<NewMachine>
{
    // Goal: one line, nothing installed, runs three nodes; the installed command writes, reads and locks there.
    [Fact]
    public void The_command_runs_with_and_without_an_installation()
    {
        string tools = Path.Combine(machine.Home, "tools");
        machine.Dotnet($"tool install quorate --version {NewMachine.Version} --tool-path {tools}");
        string quorate = Path.Combine(tools, "quorate");
        Assert.Contains(NewMachine.Version, Tool.Run(quorate, ["version"]).Succeeded(), StringComparison.Ordinal);
        string[] cluster = ["--endpoints", machine.Cluster];
        Tool.Run(quorate, ["kv", "put", "key", "value", .. cluster]).Succeeded();
        Assert.Contains("value", Tool.Run(quorate, ["kv", "get", "key", .. cluster]).Succeeded(), StringComparison.Ordinal);
        Assert.Equal("locked\n", Tool.Run(quorate, ["lock", "job", .. cluster, "--", "echo", "locked"]).Succeeded());
    }

    // Goal: the README's commands work in a fresh clone exactly as printed. FirstStepsTests runs its "dev".
    [Fact]
    public void The_commands_of_the_readme_run_in_a_clone()
    {
        ILookup<string, Page.Step> sections = Page.Steps("README.md").ToLookup(static step => step.Heading);
        machine.Shell(sections["Run"].First().Commands.Replace(" dev\n", " version\n", StringComparison.Ordinal));
        foreach (Page.Step step in sections["Run"].Skip(1))
        {
            string commands = FirstStepsTests.WithPorts(Path.Combine(machine.Home, "dev"), step.Commands);
            Assert.Equal(step.Output, machine.Shell(FirstStepsTests.Terminal + commands));
        }

        machine.Shell(Assert.Single(sections["Install"]).Commands);
        string installed = Path.Combine(machine.Home, ".dotnet", "tools", "quorate");
        string list = $"{installed} stream list -e 127.0.0.1:9092";
        list = FirstStepsTests.WithPorts(Path.Combine(machine.Home, "dev"), list);
        Assert.Contains("orders", machine.Shell(list), StringComparison.Ordinal);
    }

    // Goal: the first program in each package's README runs as it stands there, with the package and with the project in a clone.
    [Theory]
    [InlineData(Source.Packages)]
    [InlineData(Source.Clone)]
    public async Task The_programs_of_all_readmes_run(Source source)
    {
        string[] urls = Urls(3);
        using RunningTool client = machine.Run(source, "Client");
        using RunningTool trip = machine.Run(source, "Workflows", machine.Cluster, $"trip-{source}", "Lisbon");
        using RunningTool testing = machine.Run(source, "Testing");
        using RunningTool notes = machine.Run(source, "Aws", machine.S3);
        using RunningTool server = machine.Run(source, "Server", "--urls", urls[0]);
        using RunningTool visits = machine.Run(source, "AspNetCore", "--urls", urls[1], "--ConnectionStrings:quorate", machine.Cluster);
        using RunningTool discovery = machine.Run(source, "ServiceDiscovery", "--urls", urls[2]);
        Tool.Quorate("kv", "put", "services/shop/1", $$"""{"address":"{{urls[0]}}"}""", "--endpoints", machine.Cluster).Succeeded();

        Assert.True(client.WaitForExit() == 0, client.Error);
        Assert.StartsWith("hello\n", client.Output, StringComparison.Ordinal);
        Assert.True(trip.WaitForExit() == 0, trip.Error);
        Assert.Contains("Completed: Trip { To = Lisbon, Hotel = room 17, Flight = QR 4 }", trip.Output, StringComparison.Ordinal);
        Assert.True(testing.WaitForExit() == 0, testing.Error);
        Assert.EndsWith("hello again\n", testing.Output, StringComparison.Ordinal);
        Assert.True(notes.WaitForExit() == 0, notes.Error);
        Assert.Equal("hello\n", notes.Output);
        Assert.Equal("visit 1, those before the last restart included", await GetAsync(server, urls[0]));
        Assert.Equal("visit 1, whichever instance answers", await GetAsync(visits, urls[1]));
        Assert.StartsWith("visit 2", await GetAsync(discovery, urls[2]), StringComparison.Ordinal); // It finds the server's program by its name.
    }

    // Goal: of two instances of that program for AspNetCore one ticks; when it is killed the other one goes on, with a larger token, and knows the visitor.
    [Fact]
    public async Task The_second_instance_takes_over()
    {
        string[] urls = Urls(2);
        RunningTool[] apps = [.. urls.Select(url => machine.Run(Source.Packages, "AspNetCore", "--ConnectionStrings:quorate", machine.Cluster, "--Quorate:Prefix", "app/two", "--urls", url))];
        try
        {
            Eventually.True(
                () => apps.Any(Ticks) && apps.All(static app => app.Output.Contains("Application started", StringComparison.Ordinal)),
                detail: () => apps[0].Output + apps[1].Output);
            int first = Array.FindIndex(apps, Ticks);
            Assert.False(Ticks(apps[1 - first]));
            using var visitor = new HttpClient(); // Keeps its cookie.
            Assert.Equal("visit 1, whichever instance answers", await visitor.GetStringAsync(urls[first]));
            Assert.Equal("Healthy", await GetAsync(apps[first], urls[first] + "/health"));
            apps[first].Kill();
            Assert.Equal("visit 2, whichever instance answers", await visitor.GetStringAsync(urls[1 - first]));
            Eventually.True(() => Ticks(apps[1 - first]), detail: () => apps[1 - first].Output);
            Assert.True(Token(apps[1 - first]) > Token(apps[first]));
        }
        finally
        {
            foreach (RunningTool app in apps) { app.Dispose(); }
        }

        static bool Ticks(RunningTool app) => app.Output.Contains("one instance ticks, with token ", StringComparison.Ordinal);

        static long Token(RunningTool app) => long.Parse(app.Output.Split("one instance ticks, with token ")[1].Split('\n')[0], CultureInfo.InvariantCulture);
    }

    // Goal: what "dotnet new" makes of each template does what it says, under the name that it was given.
    [Fact]
    public async Task The_templates_make_programs_that_run()
    {
        string url = Urls(1)[0];
        using RunningTool tests = machine.Run(Source.Packages, "My.Tests");
        using RunningTool worker = machine.Run(Source.Packages, "My-Worker", "--ConnectionStrings:quorate", machine.Cluster);
        using RunningTool shop = machine.Run(Source.Packages, "Shop", "--urls", url, "--ConnectionStrings:quorate", machine.Cluster);
        Assert.StartsWith("Hello, since ", await GetAsync(shop, url), StringComparison.Ordinal);
        Assert.Equal("Healthy", await GetAsync(shop, url + "/health"));
        Assert.Equal("Healthy", await GetAsync(shop, url + "/health/ready"));
        Assert.Equal("Healthy", await GetAsync(shop, url + "/health/live"));
        Tool.Quorate("kv", "put", "config/Shop/Greeting", "Servus", "--endpoints", machine.Cluster).Succeeded();
        Eventually.True(
            () => GetAsync(shop, url).GetAwaiter().GetResult().StartsWith("Servus", StringComparison.Ordinal));
        Eventually.True(
            () => worker.Output.Contains("This instance leads, with token ", StringComparison.Ordinal),
            detail: () => worker.Output);
        Assert.True(tests.WaitForExit() == 0, tests.Output);
        Assert.Contains("Total: 1, Errors: 0, Failed: 0", tests.Output, StringComparison.Ordinal);
    }

    // The template's own ports and server are used, and no tool is installed.
    [Fact]
    public async Task The_Aspire_template_runs_with_its_default_settings()
    {
        string folder = machine.Create("quorate-aspire", "My-App");

        // The AppHost gets Aspire's CLI through dnx, which ignores the folder of fallback packages.
        string cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        string feed = Directory.CreateDirectory(Path.Combine(machine.Home, "aspire-feed")).FullName;
        foreach (string package in Directory.GetDirectories(cache, "aspire.cli*")
            .SelectMany(static one => Directory.GetFiles(one, "aspire.*.nupkg", SearchOption.AllDirectories)))
        {
            File.Copy(package, Path.Combine(feed, Path.GetFileName(package)));
        }

        await File.WriteAllTextAsync(
            Path.Combine(folder, "nuget.config"),
            $"""<configuration><packageSources><add key="aspire" value="{feed}" /></packageSources></configuration>""");
        string settings = await File.ReadAllTextAsync(Path.Combine(folder, "Web", "Properties", "launchSettings.json"));
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        http.BaseAddress = new((string)JsonNode.Parse(settings)!["profiles"]!["http"]!["applicationUrl"]!);
        using RunningTool host = machine.Launch(
            Path.Combine(folder, "AppHost"), "--ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true",
            "--ASPIRE_VERSION_CHECK_DISABLED=true", "--DcpPublisher:WaitForResourceCleanup=true");
        await Eventually.TrueAsync(
            () => host.Output.Contains("/login?t=", StringComparison.Ordinal), detail: () => host.Output + host.Error);
        await Eventually.TrueAsync(IsHealthyAsync, detail: () => host.Output + host.Error);
        Assert.StartsWith("Visit 1.", await http.GetStringAsync("/"), StringComparison.Ordinal);
        Assert.Equal("1", await http.GetStringAsync("/visits"));
        host.Terminate();
        host.WaitForExit();

        async Task<bool> IsHealthyAsync()
        {
            try
            {
                return await http.GetStringAsync("/health") == "Healthy";
            }
            catch (HttpRequestException)
            {
                return false; // The service waits for the cluster.
            }
        }
    }

    // Goal: every package shows who made it and from what, and debuggers find the symbols of all that is run.
    [Fact]
    public void Every_package_is_complete()
    {
        string[] packages = [.. Directory.EnumerateFiles(machine.Feed, "*.nupkg")];
        Assert.Equal(12, packages.Length);
        foreach (string path in packages)
        {
            using ZipArchive package = ZipFile.OpenRead(path);
            string[] files = [.. package.Entries.Select(static entry => entry.FullName)];
            Assert.Contains("icon.png", files);
            Assert.Contains(files, static file => file is "README.md" or "DESIGN.md");
            using var about = new StreamReader(package.Entries.Single(static entry => entry.FullName.EndsWith(".nuspec", StringComparison.Ordinal)).Open());
            string text = about.ReadToEnd();
            Assert.Matches("<repository type=\"git\" .*commit=\"[0-9a-f]{40}\"", text);
            Assert.Contains("<license type=\"expression\">Apache-2.0</license>", text, StringComparison.Ordinal);
            string[] libraries = [.. files.Where(static file => file.StartsWith("lib/", StringComparison.Ordinal) && file.EndsWith(".dll", StringComparison.Ordinal))];
            if (libraries.Length == 0) { continue; }
            using ZipArchive symbols = ZipFile.OpenRead(Path.ChangeExtension(path, ".snupkg"));
            Assert.All(libraries, library => Assert.NotNull(symbols.GetEntry(Path.ChangeExtension(library, ".pdb"))));
            Assert.Single(files, static file => file.EndsWith(".xml", StringComparison.Ordinal) && file.Contains("/net11.0/Quorate.", StringComparison.Ordinal));
        }
    }

    // Goal: programs see one assembly of the server, and run with all that any of them needs, be it for a compression that is seldom used.
    [Fact]
    public void The_servers_package_has_one_surface_and_all_parts()
    {
        using ZipArchive package = ZipFile.OpenRead(Path.Combine(machine.Feed, $"Quorate.Server.{NewMachine.Version}.nupkg"));
        Assert.Equal("Quorate.Server.dll", Assert.Single(package.Entries, static entry => entry.FullName.StartsWith("ref/", StringComparison.Ordinal) && entry.Name.EndsWith(".dll", StringComparison.Ordinal)).Name);
        string[] there = [.. Directory.EnumerateFiles(machine.OutputOf(Source.Packages, "Server"), "*.dll")];
        foreach (string path in there)
        {
            using var file = new PEReader(File.OpenRead(path));
            MetadataReader assembly = file.GetMetadataReader();
            string[] needed = [.. assembly.AssemblyReferences.Select(reference => assembly.GetString(assembly.GetAssemblyReference(reference).Name))];
            Assert.Empty(needed.Where(static name => !name.StartsWith("System.", StringComparison.Ordinal) && !name.StartsWith("Microsoft.", StringComparison.Ordinal) && name != "netstandard")
                .Except(there.Select(static library => Path.GetFileNameWithoutExtension(library))));
        }
    }

    // Goal: nobody takes a public method away without noticing: the build fails, and names it.
    [Fact]
    public void A_public_method_that_is_gone_fails_the_build()
    {
        string project = Path.Combine(machine.Clone, "src", "Quorate.ServiceDiscovery");
        string path = Path.Combine(project, "QuorateServiceDiscoveryExtensions.cs");
        string code = File.ReadAllText(path);
        File.WriteAllText(path, code.Replace("public static IServiceCollection Add", "internal static IServiceCollection Add", StringComparison.Ordinal));
        try
        {
            Tool.Result built = machine.Build(project, " --no-dependencies -p:RunAnalyzers=true");
            Assert.NotEqual(0, built.ExitCode);
            Assert.Matches("error RS0017: .*AddQuorateServiceEndpointProvider", built.Output);
        }
        finally
        {
            File.WriteAllText(path, code);
        }
    }

    private static string[] Urls(int count) => [.. ServerProcess.FreePorts(count).Select(static port => $"http://127.0.0.1:{port}")];

    // Once it listens, and until it is well: an election may be under way.
    private static async Task<string> GetAsync(RunningTool app, string url)
    {
        Eventually.True(
            () => app.Output.Contains("Application started", StringComparison.Ordinal),
            detail: () => app.Output + app.Error);
        using var http = new HttpClient();
        string body = "";
        await Eventually.TrueAsync(async () =>
        {
            using HttpResponseMessage answer = await http.GetAsync(url);
            if (answer.StatusCode == HttpStatusCode.ServiceUnavailable) { return false; }
            body = await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            return true;
        });
        return body;
    }
}
