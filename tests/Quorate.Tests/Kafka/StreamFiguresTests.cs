using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.FrontDoors.Dashboard;
using Quorate.FrontDoors.Metrics;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Tests.FrontDoors;
using Quorate.Tests.Kafka.Machine;
using Xunit;

namespace Quorate.Tests.Kafka;

/// <summary>Topics and groups as people and Prometheus see them.</summary>
public sealed class StreamFiguresTests : IAsyncLifetime
{
    private readonly FakeNode _node = new(KafkaKind.Machine);

    public async ValueTask InitializeAsync()
    {
        await Do(static to => CreateTopic.Write(to, "orders", 2, ImmutableSortedDictionary<string, string>.Empty));
        await Do(static to =>
        {
            Produce.Begin(to);
            Produce.Add(to, "orders"u8, 0, StreamsHarness.Batch("a", "b", "c"));
            Produce.Add(to, "orders"u8, 1, StreamsHarness.Batch("d"));
        });
        await Do(static to => CommitOffsets.Write(to, "billing", new MemberClaim(-1, "", null), keptFor: 0, [new ToldOffset("orders", 0, 1, -1, "")]));
    }

    public ValueTask DisposeAsync()
    {
        Assert.Equal(0, _node.OpenViews);
        return default;
    }

    [Fact]
    public void Metrics_tell_records_and_lag_by_topic_and_group()
    {
        using var keyspace = new KafkaKeyspace(_node, "cache", NoLog.Instance);
        var page = new MetricsText();
        StreamMetrics.Write(page, [keyspace]);
        string[] samples = [.. page.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(static line => line[0] != '#' && !line.Contains("bytes", StringComparison.Ordinal))];
        Assert.Equal(
            ["quorate_stream_records_total{keyspace=\"cache\",topic=\"orders\"} 4", "quorate_stream_group_lag{keyspace=\"cache\",group=\"billing\",topic=\"orders\"} 2"], samples);
    }

    // Goal: three nodes tell each number once.
    [Fact]
    public void Who_does_not_lead_tells_none()
    {
        _node.HasLeader = false;
        using var keyspace = new KafkaKeyspace(_node, "cache", NoLog.Instance);
        var page = new MetricsText();
        StreamMetrics.Write(page, [keyspace]);
        Assert.Equal("", page.ToString());
    }

    [Fact]
    public async Task The_page_gets_topics_groups_and_what_is_opened()
    {
        JsonNode page = await Ask("""{"topic":"orders","group":"billing"}""");
        Assert.StartsWith("""[{"name":"orders","partitions":2,"records":4,"appended":4,""", page["topics"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal("""[{"name":"billing","state":"nobody reads","members":0,"lag":2,"topics":"orders"}]""", page["groups"]!.ToJsonString());
        Assert.Equal([3L, 1L], page["topic"]!["partitions"]!.AsArray().Select(static partition => (long)partition!["next"]!));
        Assert.Equal("""[{"topic":"orders","partition":0,"offset":1,"lag":2}]""", page["group"]!["places"]!.ToJsonString());
        Assert.Empty((await Ask("""{"find":"other"}"""))["topics"]!.AsArray());
    }

    [Fact]
    public async Task Only_who_may_do_everything_sees_them() =>
        Assert.Contains("role root", (string)(await Ask("{}", isRoot: false))["error"]!, StringComparison.Ordinal);

    private async Task<JsonNode> Ask(string question, bool isRoot = true)
    {
        using var body = JsonDocument.Parse(question);
        var request = new DashboardRequest(new DashboardSession("", "") { IsRoot = isRoot }, new QueryCollection(), body.RootElement, CancellationToken.None);
        return JsonNode.Parse(Encoding.UTF8.GetString((await StreamRoutes.ServeAsync(host: null, _node, TestKinds.Catalog, request)).Body.Span))!;
    }

    private async Task Do(Action<ByteWriter> write)
    {
        var command = new ByteWriter();
        write(command);
        Assert.Equal(RequestOutcome.Done, (await _node.ProposeAsync(FakeNode.Shard, command.ToArray())).Outcome);
    }
}
