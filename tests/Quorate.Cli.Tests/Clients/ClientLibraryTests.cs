using Quorate.Fixtures;
using Xunit;
using static Quorate.Cli.Tests.Clients.ClientLibrary;

namespace Quorate.Cli.Tests.Clients;

/// <summary>Checks the clients in clients/, and runs their own tests on their installed packages.</summary>
[Trait("Category", "Long")]
public sealed class ClientLibraryTests(ClientLibraryServer server) : IClassFixture<ClientLibraryServer>
{
    [Theory]
    [InlineData("ruff", "check --no-cache .")]
    [InlineData("ruff", "format --no-cache --diff .")]
    [InlineData("mypy", "--strict --cache-dir /dev/null .")]
    public void The_Python_client_passes(string tool, string arguments)
    {
        RequireTools();
        Run(Repository.Path("clients", "python"), [$"{Tools}/python/bin/{tool}", .. arguments.Split(' ')]);
    }

    [Fact]
    public async Task The_installed_Python_client_passes_its_tests_and_runs_the_example()
    {
        using var library = new ClientLibrary("python");
        library.InstallPackage();
        string output = Run(
            library.Project,
            [.. await server.VariablesAsync(), .. library.Interpreter(), "-m", "unittest", "discover", "tests"]);
        Assert.Matches(@"\nRan [1-9]\d* tests .*\n\nOK\n", output);
        await RunExampleAsync(library);
    }

    // The build of the package runs tsc on the sources, the tests and the examples.
    [Fact]
    public async Task The_installed_TypeScript_client_passes_eslint_and_its_tests_and_runs_the_example()
    {
        using var library = new ClientLibrary("typescript");
        library.InstallPackage();
        Run(library.Build, "node_modules/.bin/eslint", "--max-warnings", "0");
        string[] files = Directory.GetFiles(Path.Combine(library.Project, "test"), "*.test.js");
        string output = Run(
            library.Project, [.. await server.VariablesAsync(), "node", "--test", "--test-reporter=tap", .. files]);
        Assert.Matches(@"\n# pass [1-9]\d*\n# fail 0\n# cancelled 0\n# skipped 0\n", output);
        await RunExampleAsync(library);
    }

    private async Task RunExampleAsync(ClientLibrary library)
    {
        await ClientLibraryServer.PostAsync(
            $"{server.Endpoint}/v1/transactions", """{"parts":[{"keyspace":"redis","then":[["DEL","order:17"]]}]}""");
        Assert.Equal("order 17 is paid\n", Run(library.Project, library.Example("pay-order", server.Endpoint)));
    }
}
