using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Topics and what is set of them.</summary>
public sealed class TopicTests
{
    private readonly StreamsHarness _streams = new();

    [Fact]
    public void A_topic_gets_as_many_partitions_as_is_set_for_the_brokers()
    {
        _streams.Create("one", partitions: 0);
        Change("", new SettingChange(BrokerSettings.Partitions, SettingOperation.Set, "3"));
        _streams.Create("three", partitions: 0);
        Assert.Equal((1, 3), (Find("one").Partitions.Length, Find("three").Partitions.Length));
    }

    [Fact]
    public void Partitions_are_added_and_keep_what_they_have()
    {
        _streams.Create("t", 2);
        _streams.Create("u");
        _streams.Append("t", 1, StreamsHarness.Batch("a"));
        Assert.Equal(StreamError.InvalidPartitions, Add("t", 2));
        Assert.Equal(StreamError.UnknownTopicOrPartition, Add("v", 2));
        Assert.Equal(StreamError.None, Add("t", 5));
        _streams.Append("t", 4, StreamsHarness.Batch("b"));
        _streams.Restart();
        Assert.Equal(5, Find("t").Partitions.Distinct().Count());
        Assert.Equal((1, 1), (_streams.Read("t", 1).Count, _streams.Read("t", 4).Count));
        Assert.Equal(StreamError.None, Delete("t"));
        Assert.Equal(0, _streams.Store.Records.Count(static record => StreamRows.IsBatch(record.Key)));
    }

    [Fact]
    public void There_are_only_so_many_partitions_of_all_topics_together()
    {
        Assert.Equal(StreamError.PolicyViolation, _streams.Create("t", CreateTopic.MostPartitions + 1));
        Assert.Equal(StreamError.None, _streams.Create("t", CreateTopic.MostPartitions - 1));
        Assert.Equal(StreamError.PolicyViolation, _streams.Create("u", 2));
        Assert.Equal(StreamError.None, _streams.Create("u"));
        Assert.Equal(StreamError.PolicyViolation, Add("u", 2));
        int rows = _streams.Store.Count;
        Assert.Equal(StreamError.None, Delete("t"));
        Assert.Equal(rows - 1, _streams.Store.Count);
        Assert.Equal(StreamError.None, Add("u", 2));
    }

    [Fact]
    public void Settings_are_changed_one_by_one_or_all_at_once()
    {
        _streams.Create("t", 1, ("retention.ms", "1000"));
        Change("t", new("cleanup.policy", SettingOperation.Append, "compact"), new("retention.bytes", SettingOperation.Set, "5"));
        Assert.Equal("cleanup.policy=delete,compact retention.bytes=5 retention.ms=1000", Told());
        Change("t", new("cleanup.policy", SettingOperation.Subtract, "delete"), new("retention.ms", SettingOperation.Delete, ""));
        Assert.Equal("cleanup.policy=compact retention.bytes=5", Told());
        _streams.Restart();
        _streams.Set("t", ("retention.ms", "7"));
        Assert.Equal("retention.ms=7", Told());
        Assert.Equal(StreamError.UnknownTopicOrPartition, _streams.Set("u"));

        string Told() => string.Join(' ', Find("t").Settings.Select(static setting => $"{setting.Key}={setting.Value}"));
    }

    [Fact]
    public void Topics_are_deleted_only_if_they_may_be()
    {
        _streams.Create("t");
        Change("", new SettingChange(BrokerSettings.DeletesTopics, SettingOperation.Set, "false"));
        Assert.Equal(StreamError.TopicDeletionDisabled, Delete("t"));
        Change("", new SettingChange(BrokerSettings.DeletesTopics, SettingOperation.Delete, ""));
        Assert.Equal(StreamError.None, Delete("t"));
    }

    [Theory]
    [InlineData(1000, StreamError.None)]
    [InlineData(-1000, StreamError.None)]
    [InlineData(6000, StreamError.InvalidTimestamp)]
    [InlineData(-6000, StreamError.InvalidTimestamp)]
    [InlineData(long.MinValue, StreamError.InvalidTimestamp)]
    public void Times_that_are_too_far_off_are_refused(long difference, StreamError expected)
    {
        _streams.Create("t", 1, ("message.timestamp.after.max.ms", "5000"), ("message.timestamp.before.max.ms", "5000"));
        long time = difference == long.MinValue ? difference : _streams.Time + difference;
        Assert.Equal(expected, _streams.Append("t", 0, StreamsHarness.Batch(0, new StreamRecord(null, null) { Time = time })).Error);
    }

    [Theory]
    [InlineData("retention.ms", "-1", true)]
    [InlineData("retention.ms", "-2", false)]
    [InlineData("retention.ms", "1.5", false)]
    [InlineData("retention.ms", "99999999999999999999", false)]
    [InlineData("max.message.bytes", "2147483648", false)]
    [InlineData("cleanup.policy", "compact, delete", true)]
    [InlineData("cleanup.policy", "compacted", false)]
    [InlineData("cleanup.policy", "", true)]
    [InlineData("cleanup.policy", "delete,", false)]
    [InlineData("min.cleanable.dirty.ratio", "0.1", true)]
    [InlineData("min.cleanable.dirty.ratio", "1.1", false)]
    [InlineData("compression.type", "zstd", true)]
    [InlineData("compression.type", "brotli", false)]
    [InlineData("preallocate", "TRUE", true)]
    [InlineData("preallocate", "yes", false)]
    public void Only_values_that_mean_something_are_taken(string name, string value, bool isGood) => Assert.Equal(isGood, TopicSettings.All[name].Objection(value) is null);

    [Fact]
    public void Every_default_is_a_value_that_can_be_set() =>
        Assert.All(TopicSettings.All.Values.Concat(BrokerSettings.All.Values.Where(static setting => !setting.IsFixed)), static setting => Assert.Null(setting.Objection(setting.Default)));

    // Goal: no value that a client can set, and no batch that it can send, stops those that apply it.
    [Fact]
    public void The_largest_numbers_are_numbers_like_others()
    {
        string[] names = [.. TopicSettings.All.Values.Where(static setting => setting.Type == SettingType.Long).Select(static setting => setting.Name)];
        foreach (string value in new[] { "9223372036854775807", "9223372036854775806", "0" })
        {
            _streams.Create("t" + value, 1, [.. names.Select(name => (name, value))]);
            foreach (long time in new[] { long.MinValue, -1, 0, long.MaxValue })
            {
                _streams.Append("t" + value, 0, StreamsHarness.Batch(0, new StreamRecord("k"u8.ToArray(), null) { Time = time }));
                _streams.Clock += 100_000;
                _streams.Tick();
            }
        }

        Assert.Equal(4, _streams.ExtentOf("t9223372036854775806").Next);
    }

    private Topic Find(string name) => StreamQueries.FindTopic(_streams.Store, name)!;

    private void Change(string topic, params SettingChange[] changes) =>
        Assert.Equal(StreamError.None, CreateTopic.ReadReply(_streams.Do(to => ChangeSettings.Write(to, topic, replacesAll: false, changes))));

    private StreamError Add(string topic, int partitions) => CreateTopic.ReadReply(_streams.Do(to => AddPartitions.Write(to, topic, partitions)));

    private StreamError Delete(string topic) => CreateTopic.ReadReply(_streams.Do(to => DeleteTopic.Write(to, topic)));
}
