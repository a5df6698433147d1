using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Broker settings that are the defaults of topics.</summary>
public sealed class TopicDefaultsTests
{
    private readonly StreamsHarness _streams = new();

    [Theory]
    [InlineData("num.partitions", FeatureLevel.First)]
    [InlineData("message.max.bytes", FeatureLevel.Kafka4)]
    public void A_restore_of_a_default_needs_its_feature_level(string name, int level)
    {
        _streams.Set("", (name, "10"));
        Assert.Equal(level, _streams.RestoreLevel);
    }

    [Fact]
    public void A_default_holds_for_old_and_new_topics_without_a_value_of_their_own()
    {
        _streams.Create("old");
        _streams.Create("own", 1, ("max.message.bytes", "1000"));
        _streams.Set("", ("message.max.bytes", "10"));
        _streams.Create("new");
        _streams.Do(static to => AddPartitions.Write(to, "old", 2));
        _streams.Set("new", ("retention.ms", "-1"));
        Assert.Equal((false, false, true), (Takes("old"), Takes("new"), Takes("own")));
        _streams.Restart();
        Assert.Equal((false, false, true), (Takes("old"), Takes("new"), Takes("own")));
        _streams.Set("");
        Assert.Equal((true, true), (Takes("old"), Takes("new")));

        bool Takes(string topic) => _streams.Append(topic, 0, StreamsHarness.Batch("a")).Error == StreamError.None;
    }

    [Fact]
    public void Many_topics_get_a_default_in_several_entries()
    {
        for (int i = 0; i < 250; i++) { _streams.Create($"t{i}"); }
        _streams.Set("", ("log.cleanup.policy", "compact"));
        Assert.Equal(100, StreamQueries.CompactedTopics(_streams.Store).Count);
        _streams.Restart();
        _streams.Tick();
        Assert.Equal(250, StreamQueries.CompactedTopics(_streams.Store).Count);
    }

    [Theory]
    [InlineData("1000", 2000, 1)]
    [InlineData("-1", 1_000_000_000, 0)]
    public void The_default_retention_reaches_the_shard_of_a_partition(string retention, long later, long start)
    {
        var shards = new ShardsHarness();
        shards.Create("t", 1);
        shards.Append("t", 0, StreamsHarness.Batch("a"));
        shards.First.Set("", ("log.retention.ms", retention));
        shards.CopyAll();
        shards.ShardOf("t", 0).Clock += later;
        shards.ShardOf("t", 0).Tick();
        Assert.Equal((start, 1), (shards.ExtentOf("t", 0).Start, shards.ExtentOf("t", 0).Next));
    }

    [Fact]
    public void A_topic_without_defaults_keeps_the_released_format()
    {
        _streams.Create("t");
        var row = new ByteWriter();
        StreamQueries.FindTopic(_streams.Store, "t")!.Write(row);
        Assert.Equal([1, 0, 1, 1], row.ToArray());
    }
}
