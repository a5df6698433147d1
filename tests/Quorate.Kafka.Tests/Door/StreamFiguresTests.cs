using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node.Logging;
using Quorate.Replication;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Topics and groups in metrics.</summary>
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
    public void Long_polls_are_left_out_of_the_latency_on_the_dashboard()
    {
        using var keyspace = new KafkaKeyspace(_node, "cache", NoLog.Instance);
        Assert.Equal(
            ["Fetch", "JoinGroup", "SyncGroup"],
            keyspace.Meters.Where(static meter => meter.Waits).Select(static meter => meter.Call).Order());
    }

    private async Task Do(Action<ByteWriter> write)
    {
        var command = new ByteWriter();
        write(command);
        Assert.Equal(RequestOutcome.Done, (await _node.ProposeAsync(FakeNode.Shard, command.ToArray())).Outcome);
    }
}
