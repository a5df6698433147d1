using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Topics in a sharded keyspace: where partitions lie, and how definitions reach their shards.</summary>
public sealed class ShardedTopicTests
{
    private static readonly byte[] Batch = StreamsHarness.Batch("a");

    private readonly ShardsHarness _shards = new();

    [Fact]
    public void Partitions_are_spread_evenly_and_only_their_shard_takes_records()
    {
        var shards = new ShardsHarness(count: 5);
        shards.Create("t", 4);
        shards.First.Do(static to => AddPartitions.Write(to, "t", 16));
        shards.CopyAll();
        Assert.Equal([4, 4, 4, 4], Enumerable.Range(0, 16).CountBy(i => shards.ShardOf("t", i)).Select(x => x.Value));
        foreach (StreamsHarness shard in shards.Others.Select(static other => other.Shard).Append(shards.First))
        {
            StreamError expected = shard == shards.ShardOf("t", 9) ? StreamError.None : StreamError.NotLeaderOrFollower;
            Assert.Equal(expected, shard.Append("t", 9, Batch).Error);
        }

        Assert.Equal(StreamError.UnknownTopicOrPartition, shards.First.Append("t", 16, Batch).Error);
        Assert.Equal(StreamError.NotLeaderOrFollower, shards.Others[0].Shard.Append("t", 16, Batch).Error);
    }

    [Fact]
    public void Partitions_that_share_a_slot_have_different_numbers()
    {
        _shards.First.Create("t", 20_000);
        Topic topic = StreamQueries.FindTopic(_shards.First.Store, "t")!;
        Assert.Equal(20_000, topic.Partitions.Distinct().Count());
        Assert.Equal(_shards.Others[0].Slots.First, topic.Partitions.Min(PartitionSlots.SlotOf));
    }

    [Fact]
    public void An_unsharded_keyspace_has_no_new_rows()
    {
        var single = new StreamsHarness();
        single.Create("t", 2);
        single.Do(static to => AddPartitions.Write(to, "t", 3));
        Assert.Equal([1u, 2u, 3u], StreamQueries.FindTopic(single.Store, "t")!.Partitions);
        Assert.Equal(["01", "037474"], single.Store.Records.Select(static row => Convert.ToHexString(row.Key)));
    }

    [Fact]
    public void A_late_copy_does_not_bring_a_deleted_topic_back()
    {
        _shards.First.Create("t");
        List<TopicChange> late = TopicLog.Read(_shards.First.Store);
        StreamsHarness shard = _shards.ShardOf("t", 0);
        Assert.Equal(StreamError.NotLeaderOrFollower, shard.Append("t", 0, Batch).Error);
        _shards.CopyAll();
        Assert.Equal(StreamError.None, shard.Append("t", 0, Batch).Error);
        _shards.First.Do(static to => DeleteTopic.Write(to, "t"));
        _shards.CopyAll();
        ShardsHarness.Copy(shard, late);
        Assert.Null(StreamQueries.FindTopic(shard.Store, "t"));
        Assert.DoesNotContain(shard.Store.Records, static row => KafkaKind.Machine.Slots!.SlotOf(row.Key) > 0);
        Assert.Empty(TopicLog.Read(_shards.First.Store));
    }

    // The shard still has the deleted topic, so it would acknowledge a record that it is about to delete.
    [Fact]
    public void A_batch_for_a_recreated_topic_is_not_stored_in_the_old_one()
    {
        _shards.Create("t", 1);
        StreamsHarness shard = _shards.ShardOf("t", 0);
        var reply = new ByteReader(shard.Do(static to =>
        {
            Produce.Begin(to);
            Produce.Add(to, "t"u8, 0, Batch, topicId: 2);
        }));
        Assert.Equal(StreamError.NotLeaderOrFollower, Produce.ReadReply(ref reply).Error);
    }

    [Fact]
    public void A_new_producer_begins_with_sequence_number_0_in_every_shard()
    {
        _shards.Create("t", 1);
        long producer = NewProducer.ReadReply(_shards.First.Do(NewProducer.Write));
        byte[] second = StreamsHarness.Batch(producer, 0, sequence: 1, "b");
        Assert.Equal(StreamError.OutOfOrderSequenceNumber, _shards.Append("t", 0, second).Error);
    }

    [Fact]
    public void A_changed_retention_reaches_the_partitions()
    {
        _shards.Create("t", 1);
        _shards.Append("t", 0, Batch);
        _shards.First.Set("t", ("retention.ms", "1000"));
        _shards.CopyAll();
        _shards.ShardOf("t", 0).Clock += 2_000;
        _shards.ShardOf("t", 0).Tick();
        Assert.Equal(1, _shards.ExtentOf("t", 0).Start);
    }

    [Fact]
    public void A_split_hands_over_records_sequences_and_timers()
    {
        _shards.Create("t", 1, ("retention.ms", "1000"));
        StreamsHarness parent = _shards.ShardOf("t", 0);
        byte[] numbered = StreamsHarness.Batch(7, 0, sequence: 0, "a");
        parent.Append("t", 0, numbered);
        StreamsHarness child = _shards.Split(parent, PartitionSlots.SlotOf(parent.PartitionOf("t")));
        Assert.Equal(StreamError.NotLeaderOrFollower, parent.Append("t", 0, Batch).Error);
        Assert.Equal(
            StreamError.NotLeaderOrFollower,
            DeleteRecords.ReadReply(parent.Do(static to => DeleteRecords.Write(to, "t", 0, 1))).Error);
        Assert.Equal(new(StreamError.None, 0, 0), child.Append("t", 0, numbered));

        // A late replica of the new shard begins with the parent's rows, so the parent must leave them alone.
        string[] given = RowsInSlots(parent);
        parent.Clock = child.Clock += 2 * 24 * 60 * 60 * 1000;
        parent.Tick();
        child.Tick();
        Assert.Equal(given, RowsInSlots(parent));
        Assert.Equal(1, child.ExtentOf("t").Start);
        _shards.Create("later", 4);
    }

    [Fact]
    public void A_shard_that_is_split_from_the_first_gets_new_partitions()
    {
        _shards.Create("old", 8);
        StreamsHarness child = _shards.Split(_shards.First, slot: 2);
        _shards.Create("t", 8);
        int place = Enumerable.Range(0, 8).First(i => _shards.ShardOf("t", i) == child);
        Assert.Equal(StreamError.None, child.Append("t", place, Batch).Error);
    }

    [Fact]
    public void A_shard_that_lacks_a_change_waits_for_a_resynchronization()
    {
        _shards.First.Create("lost");
        _shards.First.Do(to => ConfirmTopics.Write(to, _shards.Sequence));
        _shards.First.Create("t");
        Assert.Equal(default, ShardsHarness.Copy(_shards.Others[0].Shard, TopicLog.Read(_shards.First.Store)));
        _shards.First.Do(static to => ResyncShards.Write(to, seen: 1, highest: 0));
        Assert.Equal(2ul, _shards.Sequence);
        _shards.First.Do(static to => ResyncShards.Write(to, seen: 2, highest: 0));
        _shards.CopyAll();
        Assert.Equal(StreamError.None, _shards.Append("lost", 0, Batch).Error);
    }

    [Fact]
    public void Each_recovery_leads_to_one_resynchronization_that_skips_the_lost_producer_ids()
    {
        _shards.Create("t", 2);
        long NewId() => NewProducer.ReadReply(_shards.First.Do(NewProducer.Write));
        long before = NewId();
        Assert.False(ResyncShards.IsDueAfterRecovery(_shards.First.Store, givenUp: 0));
        Assert.True(ResyncShards.IsDueAfterRecovery(_shards.First.Store, givenUp: 2));
        _shards.First.Do(to => ResyncShards.Write(to, _shards.Sequence, highest: 0, givenUp: 2));
        Assert.False(ResyncShards.IsDueAfterRecovery(_shards.First.Store, givenUp: 2));
        Assert.True(ResyncShards.IsDueAfterRecovery(_shards.First.Store, givenUp: 3));
        Assert.InRange(NewId() - before, uint.MaxValue, long.MaxValue);
    }

    // Every byte of every command between shards is cut off or changed in turn.
    [Fact]
    public void Damaged_commands_between_shards_are_answered()
    {
        _shards.First.Create("t", 2, ("retention.ms", "1000"));
        _shards.Take("id");
        TransactionTurn turn = _shards.Begin("id", 0, 1);
        _shards.First.Do(to => ResyncShards.Write(to, _shards.Sequence, 0));
        List<TopicChange> changes = TopicLog.Read(_shards.First.Store);
        Action<ByteWriter>[] commands =
        [
            to => CopyTopics.Write(to, changes),
            to => OpenTurn.Write(to, 1, turn),
            to => WriteMarkers.Write(to, 1, turn),
            to => ConfirmMarkers.Write(to, "id", turn),
            to => ConfirmTopics.Write(to, 1),
            to => ResyncShards.Write(to, 0, 5),
        ];
        var random = new Prng(37);
        foreach (Action<ByteWriter> write in commands)
        {
            var whole = new ByteWriter();
            write(whole);
            for (int at = 1; at < whole.Length; at++)
            {
                byte[] changed = whole.ToArray();
                changed[at] = (byte)random.Below(256);
                foreach (byte[] command in (byte[][])[changed[..at], changed])
                {
                    var shards = new ShardsHarness(count: 2);
                    Assert.NotEmpty(shards.First.Do(to => to.Raw(command)));
                    Assert.NotEmpty(shards.Others[0].Shard.Do(to => to.Raw(command)));
                    shards.Others[0].Shard.Tick();
                }
            }
        }
    }

    private static string[] RowsInSlots(StreamsHarness shard) =>
    [
        .. shard.Store.Records.Where(static row => KafkaKind.Machine.Slots!.SlotOf(row.Key) > 0)
            .Select(static row => Convert.ToHexString([.. row.Key, .. row.Value])),
    ];
}
