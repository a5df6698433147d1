using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Clients;

/// <summary>The checks of the clients in clients/ that take too long for the gate.</summary>
[Trait("Category", "Long")]
public sealed class ClientLibrarySoakTests(ITestOutputHelper output)
{
    private const int Records = 1000;
    private const int Wave = 200;
    private const string Managers = "/usr/local/lib/package-managers";

    private static string[] ReadmeVariables =>
        [$"TEST_BINARY={ServerProcess.Binary}", $"TEST_CLIENTS={Repository.Path("clients")}"];

    [Fact]
    public void Pip_installs_the_Python_client_from_a_git_URL_and_its_readme_runs()
    {
        using var library = new ClientLibrary("python");
        library.Install($"{CommitClients(library)}#subdirectory=clients/python");
        ClientLibrary.Run(library.Project, "cp", "-r", Repository.Path("clients", "python", "tests"), ".");
        string result = ClientLibrary.Run(
            library.Project,
            [.. ReadmeVariables, .. library.Interpreter(), "-m", "unittest", "discover", "tests", "test_readme.py"]);
        Assert.Matches(@"\nRan [1-9]\d* tests? .*\n\nOK\n", result);
    }

    [Fact]
    public void Pnpm_installs_the_TypeScript_client_from_a_git_URL_and_its_readme_runs()
    {
        Assert.SkipUnless(File.Exists($"{Managers}/installed"), "run tests/testing-guide/install-managers.sh");
        using var library = new ClientLibrary("typescript");

        // Only the compiled tests remain of this installation.
        library.InstallPackage();
        ClientLibrary.Run(library.Project, "rm", "-r", "node_modules", "package-lock.json");
        File.WriteAllText(Path.Combine(library.Project, "package.json"), """{"private":true,"type":"module"}""");

        // pnpm builds a package from git only if the project allows that very commit.
        string url = CommitClients(library);
        string commit = ClientLibrary.Run(new Uri(url["git+".Length..]).LocalPath, "git", "rev-parse", "HEAD").Trim();
        File.WriteAllText(
            Path.Combine(library.Project, "pnpm-workspace.yaml"),
            $"allowBuilds:\n  \"quorate@{url}#{commit}&path:/clients/typescript\": true\n");
        ClientLibrary.Run(
            library.Project, $"PATH={Managers}/bin:{Environment.GetEnvironmentVariable("PATH")}", "pnpm", "add",
            "--store-dir", $"{library.Build}-store", $"{url}#path:/clients/typescript");
        string result = ClientLibrary.Run(
            library.Project,
            [.. ReadmeVariables, "node", "--test-reporter=tap", "--test-name-pattern=README", "test/package.test.js"]);
        Assert.Matches(@"\n# pass [1-9]\d*\n# fail 0\n", result);
    }

    // The consumers are the examples, which have default settings.
    [Theory]
    [InlineData("python")]
    [InlineData("typescript")]
    public async Task A_consumer_applies_each_record_once_while_it_and_leaders_are_killed(string language)
    {
        using var library = new ClientLibrary(language);
        library.InstallPackage();
        int[] ports = ServerProcess.FreePorts(6);
        using var cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-consumer-kills-").FullName,
            i => ["--kafka-listen", $"127.0.0.1:{ports[i]}", "--redis-listen", $"127.0.0.1:{ports[3 + i]}"]);
        cluster.StartAll();
        await cluster.SettledAsync();
        await ClientLibraryServer.RunAsync($"stream create sales --partitions 4 -e 127.0.0.1:{ports[0]}");

        // The records come in waves, so that work is left after each kill, however fast the consumer is.
        int produced = 0;
        for (int round = 1; round <= 3; round++)
        {
            using var consumer = new RunningTool(
                Tool.Find("env"), ["-C", library.Project, .. library.Example("sum-sales", cluster.Endpoints)]);
            if (round < 3)
            {
                string keyspace = round == 1 ? "kafka" : "redis";
                ServerProcess leader = await cluster.LeaderOfAsync(keyspace);
                await ProduceAsync();
                int applied = await AwaitAppliedAsync(consumer, produced - Wave + 1);
                leader.Kill();
                output.WriteLine($"Killed the leader of {keyspace} after {applied} of {produced} records.");
                await ProduceAsync();
                applied = await AwaitAppliedAsync(consumer, produced - Wave + 1);
                consumer.Kill();
                output.WriteLine($"Killed the consumer after {applied} of {produced} records.");
                cluster.StartAll();
            }
            else
            {
                await ProduceAsync();
                await AwaitAppliedAsync(consumer, Records);
                consumer.Terminate();
                Assert.Equal(0, consumer.WaitForExit());
            }
        }

        JsonNode totals = await CommitAsync("redis", """["HVALS","totals"]""");
        Assert.Equal(Enumerable.Repeat("1", Records), totals[0]!.AsArray().Select(static total => (string?)total));

        async Task ProduceAsync()
        {
            foreach (int[] keys in Enumerable.Range(produced, Wave).Chunk(100))
            {
                await CommitAsync("kafka", keys.Select(static key => $"""["produce","sales","{key}","1"]"""));
            }

            produced += Wave;
        }

        async Task<int> AwaitAppliedAsync(RunningTool consumer, int count)
        {
            int applied = 0;
            await Eventually.TrueAsync(
                async () => (applied = (int)(await CommitAsync("redis", """["HLEN","totals"]"""))[0]!) >= count,
                $"{count} applied records", () => $"{applied} records; {consumer.Error}");
            return applied;
        }

        async Task<JsonNode> CommitAsync(string keyspace, params IEnumerable<string> operations)
        {
            string part = $$"""{"keyspace":"{{keyspace}}","then":[{{string.Join(',', operations)}}]}""";
            string request = $$"""{"id":"{{Guid.NewGuid()}}","parts":[{{part}}]}""";
            Uri url = new(cluster.Servers.First(static server => server.IsRunning).Endpoint, "/v1/transactions");
            JsonNode? answer = null;
            await Eventually.HoldsAsync(async () => answer = await ClientLibraryServer.PostAsync($"{url}", request));
            return answer!["parts"]![0]!["results"]!;
        }
    }

    // Returns the URL of a new repository that has the clients' sources.
    private static string CommitClients(ClientLibrary library)
    {
        string repository = Directory.CreateDirectory($"{library.Build}-repository").FullName;
        ClientLibrary.Run(repository, "cp", "-r", Repository.Path("clients"), Repository.Path(".gitignore"), ".");
        ClientLibrary.Run(repository, "git", "init");
        ClientLibrary.Run(repository, "git", "add", ".");
        ClientLibrary.Run(repository, "git", "-c", "user.name=a", "-c", "user.email=a@a.test", "commit", "-m", "a");
        return $"git+file://{repository}";
    }
}
