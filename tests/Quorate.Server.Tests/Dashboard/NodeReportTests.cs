using System.Text.Json.Nodes;
using Quorate.Admin.Dashboard.Reports;
using Quorate.Core;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Doors.Traces;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Xunit;

namespace Quorate.Server.Tests.Dashboard;

public sealed class NodeReportTests
{
    // Goal: real nodes, asked as dev and other members ask them.
    [Fact]
    public async Task Nodes_are_asked_over_their_peer_ports()
    {
        using var nodes = new Nodes(3, isSteady: true);
        NodeReport?[] reports = new NodeReport?[3];
        var log = new EventLog(NoLog.Instance);
        for (int i = 0; i < 3; i++)
        {
            int at = i;
            NodeRuntime node = nodes.Start(i + 1, options => options with { Peer = options.Peer with { QuestionHandler = question => reports[at]?.Answer(question.Span) ?? [] } });
            reports[i] = new NodeReport(node, node.Counters, log, "1.2.3") { Details = node.DetailsAsync };
        }

        nodes.Lead(2);
        nodes.Set(2, "a", "1");
        PeerAddress?[] addresses =
        [
            .. Enumerable.Range(1, 3)
                .Select(i => new PeerAddress(new((ulong)i), "127.0.0.1", nodes[i].PeerEndPoint.Port)),
        ];
        await using var collector = new ReportCollector(
            () => [.. addresses.Select(static address => new ReportedNode(address!.Node.Value.ToString(null, null), address))], ReportCollector.OverPeerPort(Eventually.Deadline), TimeSpan.FromSeconds(1));
        JsonObject? scene = null;
        Eventually.True(
            () =>
            {
                collector.AskAsync().Wait(Eventually.Deadline);
                scene = collector.Scene("above");

                // A node that stood still for a moment told the rest without what only its loop knows.
                return (string)scene["summary"]!["level"]! == "good" && scene["links"]!.AsObject().Count == 6 && scene["nodes"]!["2"]!["groups"]!["1"]!["tail"] is not null;
            },
            "three nodes that are well");
        Assert.Equal("2", (string?)scene!["groups"]!["1"]!["leader"]);
        Assert.Equal("1.2.3", (string?)scene["nodes"]!["3"]!["version"]);
        Assert.Equal("up", (string?)scene["links"]!["1>2"]!["state"]);

        JsonObject leader = scene["nodes"]!["2"]!["groups"]!["1"]!.AsObject();
        Assert.Equal(2, leader["progress"]!.AsObject().Count);
        Assert.Equal(leader.Number("last"), leader["tail"]!.AsArray()[^1]![0].AsNumber());
    }

    // Goal: an answer that is too large would end the connection, and the node would look dead.
    [Fact]
    public void An_answer_fits_whatever_was_logged()
    {
        using var nodes = new Nodes(1);
        NodeRuntime node = nodes.Start(1);
        var log = new EventLog(NoLog.Instance);
        for (int i = 0; i < 1000; i++) { log.Write(LogSeverity.Error, "odd", new LogField("message", new string('\u0001', 10_000))); }
        byte[] answer = new NodeReport(node, node.Counters, log, "1").Answer(new ReportQuestion(0, 0, 0, 0).Write())!;
        Assert.InRange(answer.Length, 1000, PeerOptions.MaxAnswerBytes);
        Assert.NotEmpty(ReportQuestion.ReadAnswer(answer)!["node"]!.AsObject());
        Assert.Equal(1000, (long)ReportQuestion.ReadAnswer(answer)!["events"]!.AsArray()[^1]![0]!); // The newest is there.
    }

    [Fact]
    public void A_line_of_the_log_becomes_a_sentence()
    {
        var log = new EventLog(NoLog.Instance);
        log.Write(LogSeverity.Info, "became-leader", new LogField("shard", 2), new LogField("detail", "term=5 reason=\"it won\""));
        log.Write(LogSeverity.Warning, "thread-limit", new LogField("allowed", 8), new LogField("reason", "clients wait"));
        log.Write(LogSeverity.Info, "replica-created", Of(ShardId.Cluster), new("detail", "replica=a1 keyspace="));
        log.Write(LogSeverity.Info, "follows-leader", Of(ShardId.First), new("detail", "term=2 replica=a1"));
        Assert.Equal(
            [
                "keyspace cache (shard 2): term 5, reason it won", "allowed 8, clients wait", "cluster metadata",
                "keyspace default: term 2",
            ],
            log.Recent.After(0)
                .Select(static logged => EventText.Of(logged.Item, NodeOf(logged.Item.Shard), MemberNames.None)));

        static INodeClient NodeOf(ShardId shard) => shard.Value == 2 ? new SpreadNode(2) : new FakeNode();
        static LogField Of(ShardId shard) => new("shard", (long)shard.Value);
    }
}
