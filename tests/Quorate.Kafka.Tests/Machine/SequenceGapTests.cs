using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>An idempotent producer continues in order after a restore, a recovery or a change of topics.</summary>
public sealed class SequenceGapTests
{
    private const StreamError Stored = StreamError.None;
    private const StreamError Retry = StreamError.NotEnoughReplicas;

    private StreamsHarness _shard = new();
    private long _producer;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_batch_does_not_lock_out_the_first(bool isSharded)
    {
        Recover(isSharded, kept: 0);
        Assert.Equal([Retry, Retry], Send(1, 2));
        Assert.Equal([Retry], SendAfter(60_000, 1));
        Assert.Equal([Stored, Stored, Stored], Send(0, 1, 2));
        Assert.Equal([0, 1, 2], Log());
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 2)]
    [InlineData(true, 0)]
    [InlineData(true, 2)]
    public void A_producer_continues_with_its_oldest_batch_after_lost_ones(bool isSharded, int kept)
    {
        Recover(isSharded, kept);
        Assert.Equal([Retry, Retry, Retry, Retry], Send(8, 7, 7, 7));
        Assert.Equal([Retry, Retry], SendAfter(4000, 7, 8));
        Assert.Equal([Retry, Stored, Stored, Stored], SendAfter(1000, 8, 7, 8, 7));
        Assert.Equal([StreamError.OutOfOrderSequenceNumber], Send(10));
        Assert.Equal([.. Enumerable.Range(0, kept), 7, 8], Log());
    }

    [Fact]
    public void A_delayed_copy_of_a_lost_batch_does_not_block_its_producer()
    {
        Recover(isSharded: false, kept: 0);
        Assert.Equal([Retry, Retry], Send(3, 7));
        Assert.Equal([Retry, Retry], SendAfter(5000, 7, 7));
        Assert.Equal([Stored], SendAfter(5000, 7));
    }

    [Fact]
    public void A_producer_that_has_lost_nothing_does_not_wait()
    {
        Recover(isSharded: false, kept: 2);
        Assert.Equal([Stored, Stored], Send(1, 2));
        Assert.Equal([0, 1, 2], Log());
    }

    [Fact]
    public void Entries_of_earlier_releases_keep_their_rule()
    {
        _shard.Level = FeatureLevel.FifthRelease - 1;
        Recover(isSharded: false, kept: 0);
        Assert.Equal([Stored, StreamError.OutOfOrderSequenceNumber], Send(1, 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_batch_does_not_overtake_one_that_came_before_its_topic(bool isSharded)
    {
        ShardsHarness? shards = isSharded ? new() : null;
        StreamsHarness first = shards?.First ?? _shard;
        _producer = NewProducer.ReadReply(first.Do(NewProducer.Write));
        first.Create("other");
        first.Do(static to => DeleteTopic.Write(to, "other"));
        _shard = first;
        Assert.Equal([StreamError.UnknownTopicOrPartition], Send(0));
        first.Create("t");
        shards?.CopyAll();
        _shard = shards?.ShardOf("t", 0) ?? first;
        Assert.Equal([Retry, Stored, Stored], Send(1, 0, 1));
        Assert.Equal([0, 1], Log());
    }

    [Fact]
    public void A_producer_continues_in_a_topic_that_was_created_again()
    {
        Begin();
        _shard.Do(static to => DeleteTopic.Write(to, "t"));
        Assert.Equal([StreamError.UnknownTopicOrPartition], Send(1));
        _shard.Create("t");
        Assert.Equal([Retry, Retry, Retry], Send(2, 1, 1));
        Assert.Equal([Stored, Stored], SendAfter(5000, 1, 2));
        Assert.Equal([1, 2], Log());
    }

    [Fact]
    public void An_idle_producer_waits_only_in_a_partition_that_cannot_have_forgotten_it()
    {
        Begin();
        _shard.Clock += 24 * 60 * 60 * 1000;
        _shard.Tick();
        Assert.Equal([Stored], SendAfter(0, 1));
        Assert.Equal(FeatureLevel.SixthRelease, _shard.RestoreLevel);
        _shard.Create("new");
        Assert.Equal(Retry, _shard.Append("new", 0, StreamsHarness.Batch(_producer, 0, 1, "b")).Error);
    }

    [Fact]
    public void Entries_of_the_fifth_release_admit_any_number_after_a_deletion()
    {
        _shard.Level = FeatureLevel.FifthRelease;
        Begin();
        _shard.Do(static to => DeleteTopic.Write(to, "t"));
        _shard.Create("t");
        Assert.Equal([Stored], Send(2));
    }

    private void Begin()
    {
        _shard.Create("t");
        _producer = NewProducer.ReadReply(_shard.Do(NewProducer.Write));
        Assert.Equal([Stored], Send(0));
    }

    // In the sharded keyspace, the partition's shard learns of the recovery only from the first shard.
    private void Recover(bool isSharded, int kept)
    {
        ShardsHarness? shards = isSharded ? new() : null;
        StreamsHarness first = shards?.First ?? _shard;
        first.Create("t");
        shards?.CopyAll();
        _shard = shards?.ShardOf("t", 0) ?? first;
        _producer = NewProducer.ReadReply(first.Do(NewProducer.Write));
        Send([.. Enumerable.Range(0, kept)]);
        first.Store.AdmitsHostKeys = true;
        new HistoryEpoch(first.Time) { Clock = first.Clock }.Write(first.Store);
        first.Restart();
        shards?.First.Do(to => ResyncShards.Write(to, shards.Sequence, highest: 0, givenUp: 1));
        shards?.CopyAll();
    }

    private StreamError[] Send(params int[] sequences) =>
        [.. sequences.Select(one => _shard.Append("t", 0, StreamsHarness.Batch(_producer, 0, one, $"{one}")).Error)];

    private StreamError[] SendAfter(long milliseconds, params int[] sequences)
    {
        _shard.Clock += milliseconds;
        _shard.Restart();
        return Send(sequences);
    }

    private int[] Log() => [.. _shard.Read("t").Select(static one => int.Parse(one.Value!.Value.Span, provider: null))];
}
