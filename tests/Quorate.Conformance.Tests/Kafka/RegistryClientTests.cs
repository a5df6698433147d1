using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Runs the programs of tests/registry-clients. Each prints a line for each successful round.</summary>
[Trait("Category", "Long")]
public sealed class RegistryClientTests
{
    private const string Home = "/usr/local/lib/registry-clients";

    private static readonly string Scripts = Path.Combine(Sources.Directory, "tests", "registry-clients");

    [Theory]
    [InlineData("net", 1)]
    [InlineData("py", 3)]
    [InlineData("js", 1)]
    public async Task Serializers_work_with_their_defaults_while_the_leader_is_killed(string client, int shards)
    {
        Assert.SkipUnless(Directory.Exists(Home), "the registry's clients are not installed; .ci/soak installs them");
        string[] command = client switch
        {
            "net" => ["dotnet", Build()],
            "py" => [$"{Home}/python/bin/python", Path.Combine(Scripts, "rounds.py")],
            _ => [$"NODE_PATH={Home}/node_modules", Tool.Find("node"), Path.Combine(Scripts, "rounds.cjs")],
        };
        using var kafka = new KafkaCluster(3, shards, replicas: 3, hasRegistry: true);
        ServerProcess leader = await kafka.FindLeaderAsync();
        string[] urls =
        [
            .. kafka.Cluster.Servers.Zip(kafka.Registries).OrderBy(one => one.First != leader)
                .Select(static one => one.Second),
        ];

        // Confluent's clients begin at the leader. KafkaJS takes only one address.
        using var program = new RunningTool(
            "/usr/bin/env", [.. command, client == "js" ? urls[1] : string.Join(',', urls), kafka.Brokers]);
        program.WaitForLines(2);
        leader.Kill();
        int rounds = program.WaitForLines(program.WaitForLines(2).Length + 2).Length - 1;
        program.Kill();

        kafka.Cluster.StartAll();
        using var http = new HttpClient();
        string stored = await http.GetStringAsync(
            new Uri($"{urls[0]}/schemas?subjectPrefix={client}-"), TestContext.Current.CancellationToken);
        Assert.Equal(
            ["AVRO", "JSON", "PROTOBUF"],
            JsonNode.Parse(stored)!.AsArray().CountBy(static one => $"{one!["schemaType"]}")
                .Where(type => type.Value >= rounds).Select(static type => type.Key));
    }

    private static string Build()
    {
        string project = Path.Combine(Scripts, "Serializers");
        Tool.Run(Tool.Find("dotnet"), ["build", project, "--disable-build-servers"], seconds: 600).Succeeded();
        return Path.Combine(project, "bin", "Debug", "net11.0", "Serializers.dll");
    }
}
