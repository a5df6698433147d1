using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorate.Conformance.Tests.S3;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// Runs the commands of the README, the getting-started page and the transaction guide, and compares their output with
/// the page. Programs that are already built replace "dotnet run", and free ports replace the usual ones.
/// </summary>
[Trait("Category", "Long")]
public sealed partial class FirstStepsTests : IDisposable
{
    private const string BuildFolder = "$PWD/src/Quorate/bin/Debug/net11.0";

    // Without a terminal, redis-cli prints another format. An election on a busy machine outlasts etcdctl's timeouts.
    internal const string Terminal = $$"""
        set -eo pipefail
        redis-cli() { command redis-cli --no-raw "$@"; }
        export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
        aws() { {{S3ClientTests.Clients}}/aws "$@"; }
        export AWS_EC2_METADATA_DISABLED=true

        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-first-steps-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_commands_of_the_readme_and_the_transaction_guide_print_what_they_show()
    {
        foreach (string client in (string[])["redis-cli", "kcat", "curl", "jq"]) { Tool.Find(client); }
        ILookup<string, Page.Step> sections = Page.Steps("README.md").ToLookup(static step => step.Heading);
        Assert.Equal(["Run", "Test", "Install"], sections.Select(static section => section.Key));
        Follow([.. sections["Run"], .. Page.Steps("docs/transactions.md")]);

        // .ci/run runs the second section, and InstallTests the third.
        Assert.Equal("dotnet test\n", Assert.Single(sections["Test"]).Commands);
    }

    [Fact]
    public void The_commands_of_getting_started_print_what_it_shows()
    {
        foreach (string client in (string[])["etcdctl", "redis-cli", "kcat", "jq"]) { Tool.Find(client); }
        S3ClientTests.RequireClients();
        Follow(Page.Steps("docs/getting-started.md"));
    }

    /// <summary>The first step starts the cluster, and the others run in a second terminal.</summary>
    /// <returns>The running <c>dev</c>.</returns>
    internal static RunningTool Follow(string directory, Page.Step[] steps)
    {
        Assert.Contains(steps, static step => step.Output.Length > 0);
        Assert.EndsWith(" dev\n", steps[0].Commands, StringComparison.Ordinal);
        ServerProcess.ChooseDevPorts(directory);
        var dev = new RunningTool(
            "/bin/bash", "-c", $"exec {Built(steps[0].Commands).TrimEnd()} --no-keys --data-dir \"{directory}\"");
        try
        {
            Eventually.True(
                () => dev.Output.Contains("Ctrl-C", StringComparison.Ordinal),
                detail: () => dev.Output + dev.Error);

            string terminal = Terminal + WithPorts(directory, "export QUORATE_ENDPOINTS=http://127.0.0.1:2379\n");
            foreach (Page.Step step in steps[1..])
            {
                string commands = Built(WithPorts(directory, step.Commands))
                    .Replace(BuildFolder, Path.GetDirectoryName(ServerProcess.Binary), StringComparison.Ordinal);
                Assert.Equal(step.Output, Tool.Run("/bin/bash", ["-c", terminal + commands]).Succeeded());
                terminal += string.Concat(Export().Matches(commands).Select(static line => line.Value));
            }

            return dev;
        }
        catch
        {
            dev.Dispose();
            throw;
        }
    }

    private void Follow(Page.Step[] steps)
    {
        using RunningTool dev = Follow(_directory, steps);
        dev.Terminate();
        Assert.Equal(0, dev.WaitForExit());
    }

    /// <summary>Replaces the ports that "dev" prefers by those of the cluster in a directory.</summary>
    internal static string WithPorts(string directory, string commands)
    {
        JsonNode nodes = JsonNode.Parse(File.ReadAllText(Path.Combine(directory, "dev.json")))!;
        (string Name, int Port)[] protocols =
        [
            ("client", 2379), ("redis", 6379), ("kafka", 9092), ("s3", 9000), ("dynamodb", 8000), ("amqp", 5672),
            ("aws", 4566),
        ];
        int[] offsets = [0, 20_000, 30_000];
        Dictionary<string, string> ports = protocols
            .SelectMany(protocol => offsets.Select((offset, node) =>
                ($"{protocol.Port + offset}", nodes[node]![protocol.Name]!.ToJsonString())))
            .ToDictionary();
        return Address().Replace(commands, port => ports[port.Value]);
    }

    // The samples are built with these tests, in the same configuration.
    private static string Built(string commands) => DotnetRun().Replace(commands, static run =>
    {
        if (!run.Groups["sample"].Success) { return $"\"{ServerProcess.Binary}\""; }
        var ours = new DirectoryInfo(AppContext.BaseDirectory);
        string output = Path.Combine(run.Groups["project"].Value, "bin", ours.Parent!.Name, ours.Name);
        return $"dotnet \"{Path.Combine(Sources.Directory, output, run.Groups["sample"].Value)}.dll\"";
    });

    [GeneratedRegex(@"dotnet run --project (src/Quorate|(?<project>samples/(?<sample>\w+))) --(?= )")]
    private static partial Regex DotnetRun();

    [GeneratedRegex("^export .*\n", RegexOptions.Multiline)]
    private static partial Regex Export();

    [GeneratedRegex(@"(?<=127\.0\.0\.1:|redis-cli -p )\d+")]
    private static partial Regex Address();
}
