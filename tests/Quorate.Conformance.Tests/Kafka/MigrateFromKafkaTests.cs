using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary><c>migrate from-kafka</c>, with another Quorate cluster as the source, and kcat as the judge.</summary>
[Trait("Category", "Long")]
public sealed class MigrateFromKafkaTests
{
    [Fact]
    public async Task A_live_cluster_is_copied_and_followed_through_kills()
    {
        using var source = new KafkaCluster(1);
        using var target = new KafkaCluster(3, shards: 3, replicas: 3);
        Stream(source, "create orders --partitions 3 --retention 30d");
        Script(source, "fill");
        string[] migrate = ["migrate", "from-kafka", "--from", source.Brokers, "--to", target.Brokers];
        using (RunningTool killed = RunningTool.Quorate(migrate))
        {
            WaitUntilFollowing(killed);
            Produce(source, "orders");
            killed.Kill();
        }

        using RunningTool migration = RunningTool.Quorate(migrate);
        WaitUntilFollowing(migration);
        Produce(source, "orders");
        (await target.FindLeaderAsync()).Kill();
        Produce(source, "later");
        Produce(source, "orders");
        migration.Terminate();
        Assert.True(migration.WaitForExit() == 0, migration.Error);
        Assert.Equal("equal: 2 topics, 4156 records, 1 consumer groups", migration.Output.Trim());
        Assert.Equal(Records(source, "read_committed"), Records(target, "read_uncommitted"));
        Assert.Equal("17 note\n", Script(target, "committed"));
        Assert.Contains("2592000000", Stream(target, "describe orders"), StringComparison.Ordinal);

        // A consumer goes on in the destination.
        Stream(target, "reset-offsets billing --topic orders --to-latest --execute");
        Tool.Result again = Tool.Quorate([.. migrate, "--until-caught-up"]);
        Assert.Contains("further ahead", again.Error, StringComparison.Ordinal);

        // Both sides now get different records at the same offset.
        source.Kcat("one", "-P", "-t", "later");
        Stream(target, "produce later", "two");
        Assert.Equal(3, Tool.Quorate([.. migrate, "--until-caught-up", "--topics", "later"]).ExitCode);
    }

    [Fact]
    public async Task The_registry_is_copied_with_its_ids_deletions_and_settings()
    {
        const string Address = """{"schema":"{\"type\":\"fixed\",\"name\":\"a-b.Address\",\"size\":1}"}""";
        const string Order =
            """{"schema":"[\"a-b.Address\"]","references":[{"name":"a","subject":"z/address","version":1}]}""";
        using var source = new KafkaCluster(1, shards: 1, replicas: 1, hasRegistry: true);
        using var target = new KafkaCluster(1, shards: 1, replicas: 1, hasRegistry: true);
        using var http = new HttpClient();
        Stream(source, "create orders");
        Stream(target, "create other");
        await CallAsync(source, "PUT /config", """{"compatibility":"NONE","validateNewSchemas":false}""");
        await CallAsync(source, "POST /subjects/z%2Faddress/versions", Address);
        await CallAsync(source, "POST /subjects/orders-value/versions", Order);
        await CallAsync(source, "POST /subjects/orders-value/versions", """{"schema":"\"int\""}""");
        await CallAsync(source, "PUT /config/orders-value", """{"compatibility":"FULL"}""");
        await CallAsync(source, "DELETE /subjects/orders-value/versions/1");
        await CallAsync(source, "POST /subjects/%2E/versions", """{"schema":"\"int\""}""");
        string[] migrate =
        [
            "migrate", "from-kafka", "--from", source.Brokers, "--to", target.Brokers, "--until-caught-up",
            "--from-registry", source.Registries[0], "--to-registry", target.Registries[0],
        ];
        Assert.Equal(2, Tool.Quorate(migrate[..^2]).ExitCode);
        Assert.Equal(2, Tool.Quorate([.. migrate[..^3], migrate[^1], migrate[^2], migrate[^3]]).ExitCode);
        Assert.Equal(2, Tool.Quorate([.. migrate[..^3], migrate[^1], .. migrate[^2..]]).ExitCode);
        Assert.EndsWith("4 schema versions", Tool.Quorate(migrate).Succeeded().Trim(), StringComparison.Ordinal);

        // A second run copies what has changed.
        await CallAsync(source, "DELETE /subjects/z%2Faddress");
        Tool.Quorate(migrate).Succeeded();
        string[] reads =
            ["schemas?deleted=true", "config", "config/orders-value", "mode/orders-value?defaultToGlobal=true"];
        foreach (string path in reads)
        {
            Assert.Equal(await CallAsync(source, $"GET /{path}"), await CallAsync(target, $"GET /{path}"));
        }

        await CallAsync(source, "POST /subjects/s/versions", """{"schema":"\"int\""}""");
        await CallAsync(target, "POST /subjects/s/versions", """{"schema":"\"long\""}""");
        Assert.Equal(3, Tool.Quorate(migrate).ExitCode);

        async Task<string> CallAsync(KafkaCluster kafka, string line, string body = "")
        {
            string[] parts = line.Split(' ');
            var verbatim = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
            var uri = new Uri(kafka.Registries[0] + parts[1], in verbatim);
            using var request = new HttpRequestMessage(new(parts[0]), uri);
            request.Content = body.Length == 0 ? null : new StringContent(body);
            using HttpResponseMessage response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
            Assert.True(response.IsSuccessStatusCode, text);
            return text;
        }
    }

    private static void WaitUntilFollowing(RunningTool tool) =>
        Eventually.True(() => tool.Error.Contains("following", StringComparison.Ordinal), detail: () => tool.Error);

    private static void Produce(KafkaCluster kafka, string topic) =>
        kafka.Kcat(string.Join('\n', Enumerable.Range(0, 1000)), "-P", "-t", topic);

    private static string Stream(KafkaCluster kafka, string line, string? input = null) => Tool.Run(
        ServerProcess.Binary, ["stream", .. line.Split(' '), "--endpoints", kafka.Brokers, "--timeout", "60"], input)
        .Succeeded();

    private static string Script(KafkaCluster kafka, string action) => Tool.Run(
        KafkaCluster.FindPython(), [KafkaCluster.Script("migration_source.py"), kafka.Brokers, action]).Succeeded();

    private static IEnumerable<string> Records(KafkaCluster kafka, string isolation) => kafka.Kcat(
        null, "-C", "-t", "orders", "-e", "-q", "-f", "%p %o %T %k %s %h\n", "-X", "check.crcs=true",
        "-X", $"isolation.level={isolation}").Split('\n').Order(StringComparer.Ordinal);
}
