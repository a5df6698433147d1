using System.Globalization;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>The verbs of <c>stream</c>, beside clients that others wrote.</summary>
[Trait("Category", "Long")]
public sealed class StreamVerbTests(KafkaDoorTests.Nodes nodes) : IClassFixture<KafkaDoorTests.Nodes>
{
    private readonly KafkaCluster _kafka = nodes.Kafka;

    [Fact]
    public void Lines_become_records_and_lines_again()
    {
        Assert.Equal("3 records written to verbs\n", Run("a:1\nb:2\na:", "produce", "verbs", "--key-separator", ":"));
        Assert.Equal("a=1\nb=2\na=\n", _kafka.Kcat(null, "-C", "-t", "verbs", "-o", "beginning", "-e", "-q", "-f", "%k=%s\n"));
        _kafka.Kcat("c:3", "-P", "-t", "verbs", "-K:");
        Assert.Equal("a:1\nb:2\na:\nc:3\n", Run(null, "consume", "verbs", "--from-beginning", "--until-end", "--key-separator", ":"));
        Assert.Equal("2\n", Run(null, "consume", "verbs", "--offset", "1", "--count", "1"));
        JsonNode record = JsonNode.Parse(Run(null, "consume", "verbs", "--offset", "3", "--count", "1", "--format", "json"))!;
        Assert.Equal(("verbs", 3, "c", "3"), ((string)record["topic"]!, (int)record["offset"]!, (string)record["key"]!, (string)record["value"]!));
        Assert.Contains(["verbs", "1", "4"], Run(null, "list").Split('\n').Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Equal(["0", "4", "4"], Run(null, "describe", "verbs").Split('\n')[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)[2..]);
    }

    // Goal: two consumers of a group share what is written, each record is printed by one of them, a third one goes on where they have stopped, and lag tells how far they are.
    [Fact]
    public void Members_of_a_group_share_records()
    {
        _kafka.Kcat(null, "-L", "-t", "shared");
        string[] lines = [.. Enumerable.Range(0, 200).Select(static i => i.ToString(CultureInfo.InvariantCulture))];
        string[] consume = ["stream", "consume", "shared", "--endpoints", _kafka.Brokers, "--group", "verbs", "--from-beginning"];
        using var one = RunningTool.Quorate(consume);
        using var two = RunningTool.Quorate(consume);

        // One consumer could read everything before the other has started, and SIGTERM would then kill that one.
        Eventually.True(
            () => Run(null, "groups").Split('\n').Any(
                static row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["verbs", "Stable", "2", ..]),
            detail: () => $"{one.Error}{two.Error}");
        Run(string.Join('\n', lines), "produce", "shared");
        Eventually.True(
            () => Lines(one).Length + Lines(two).Length >= lines.Length,
            detail: () => $"{one.Output}{one.Error}{two.Output}{two.Error}");
        one.Terminate();
        two.Terminate();
        Assert.Equal((0, 0), (one.WaitForExit(), two.WaitForExit()));
        Assert.Equal(lines.Order(StringComparer.Ordinal), Lines(one).Concat(Lines(two)).Order(StringComparer.Ordinal));
        Run("more", "produce", "shared");
        Assert.Equal(["verbs", "shared", "0", "200", "201", "1", "-"], Run(null, "lag", "verbs").Split('\n')[1].Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal("more\n", Tool.Quorate([.. consume, "--count", "1"]).Succeeded());
        Assert.Contains("verbs", Run(null, "groups"), StringComparison.Ordinal);
    }

    // Goal: a group has its place as soon as somebody reads for it, though nothing has come yet: what comes while nobody reads is there for the next one.
    [Fact]
    public void What_comes_while_nobody_reads_waits_for_the_group()
    {
        _kafka.Kcat(null, "-L", "-t", "quiet");
        string[] consume = ["stream", "consume", "quiet", "--endpoints", _kafka.Brokers, "--group", "quiet"];
        using (var first = RunningTool.Quorate(consume))
        {
            Eventually.True(() => Committed() == "0", detail: () => $"{first.Output}{first.Error}");
            first.Terminate();
            Assert.Equal(0, first.WaitForExit());
        }

        Run("late", "produce", "quiet");
        Assert.Equal("late\n", Tool.Quorate([.. consume, "--count", "1"]).Succeeded());

        string? Committed() => Tool.Quorate("stream", "lag", "quiet", "--endpoints", _kafka.Brokers).Output
            .Split('\n').ElementAtOrDefault(1)?.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(3);
    }

    // The record is larger than a pipe's buffer, so the command cannot finish writing it before head exits.
    [Fact]
    public void A_consumer_stops_when_its_output_is_closed_and_commits_nothing_unwritten()
    {
        string line = new('x', 500_000);
        Run(line, "produce", "piped");
        string[] piped =
        [
            "-c", "set -o pipefail; \"$@\" | head -c 1", "bash", ServerProcess.Binary,
            "stream", "consume", "piped", "--from-beginning", "--endpoints", _kafka.Brokers, "--timeout", "60",
        ];
        string bash = Tool.Find("bash");
        Assert.Equal("x", Tool.Run(bash, piped).Succeeded());
        Assert.Equal("x", Tool.Run(bash, [.. piped, "--group", "piped"]).Succeeded());
        Assert.Equal(line + "\n", Run(null, "consume", "piped", "--group", "piped", "--count", "1"));
    }

    [Fact]
    public void What_is_wrong_is_said()
    {
        Tool.Result missing = Tool.Quorate("stream", "describe", "missing", "--endpoints", _kafka.Brokers);
        Assert.Equal((3, "topic missing: there is no such topic or partition\n"), (missing.ExitCode, missing.Error));
        Assert.Equal(3, Tool.Quorate("stream", "lag", "missing", "--endpoints", _kafka.Brokers).ExitCode);
        Assert.Equal(4, Tool.Quorate("stream", "list", "--endpoints", $"127.0.0.1:{ServerProcess.FreePorts(1)[0]}").ExitCode);

        // Without the scheme, the command would use the client port as such.
        string clientPort = $"kafka://{_kafka.Cluster.Endpoints.Split(',')[0]}";
        Tool.Result etcd = Tool.Quorate("stream", "list", "--endpoints", clientPort, "--timeout", "2");
        Assert.Equal(4, etcd.ExitCode);
        Assert.Contains("use the address of --kafka-listen", etcd.Error, StringComparison.Ordinal);
    }

    private static string[] Lines(RunningTool consumer) => consumer.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private string Run(string? input, params string[] words) => Tool.Run(ServerProcess.Binary, ["stream", .. words, "--endpoints", _kafka.Brokers], input).Succeeded();
}
