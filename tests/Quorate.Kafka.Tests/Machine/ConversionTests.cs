using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>An unsharded keyspace moves its partitions into slots, and is split.</summary>
public sealed class ConversionTests
{
    private const long Day = 24 * 60 * 60 * 1000;

    private static readonly byte[] Large = StreamsHarness.Batch(new string('x', 100_000));

    private readonly ShardsHarness _shards = new(count: 1);

    private StreamsHarness First => _shards.First;

    [Fact]
    public void A_converting_keyspace_behaves_like_one_that_is_left_alone()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            (StreamsHarness plain, StreamsHarness converting) = (new(), new(rowsPerStep: 3));
            (Prng one, Prng other, Prng steps) = (new(seed), new(seed), new(~seed));
            for (int round = 0; round < 600 || converting.Machine.ConvertedPercent < 100; round++)
            {
                Assert.Equal(Act(plain, one), Act(converting, other));
                if (round > 200 && steps.Chance(1, 5)) { converting.ConvertRows(); }
                if (steps.Chance(1, 50)) { converting.Restart(); }
            }

            Assert.Equal(PartitionRows(plain, slotted: true), PartitionRows(converting, slotted: false));
        }
    }

    [Fact]
    public void Steps_are_bounded_and_outrun_a_faster_producer()
    {
        Fill(batches: 40);
        for (int step = 0; step < 5; step++)
        {
            long before = First.Store.BytesMoved;
            First.ConvertRows();
            Assert.InRange(First.Store.BytesMoved - before, 0, 2_500_000); // Each byte is read and written.
            for (int i = 0; i < 20; i++) { First.Append("t", 0, Large); }
        }

        Assert.Equal((100, 140), (First.Machine.ConvertedPercent, First.Read("t").Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_open_transaction_continues_in_the_new_shard(bool commits)
    {
        First.Create("t", 2);
        First.Create("deleted");
        _shards.Take("id");
        TransactionTurn turn = _shards.Begin("id", 0, 1);
        First.Do(to => EnlistPartitions.Write(to, "id", turn.Producer, turn.Epoch, [("deleted", 0)]));
        First.Do(static to => DeleteTopic.Write(to, "deleted"));
        Assert.Equal(StreamError.None, _shards.Write(turn, 0));

        Convert();
        Assert.Equal(StreamError.NotLeaderOrFollower, First.Append("t", 0, StreamsHarness.Batch("a")).Error);
        Assert.Equal((StreamError.None, StreamError.None), (_shards.Write(turn, 0), _shards.Write(turn, 1)));
        Assert.Equal((0, 1), (_shards.ExtentOf("t", 0).Stable, _shards.ExtentOf("t", 0).Next));
        _shards.Complete("id", _shards.End("id", commits));
        Assert.All([0, 1], place =>
            Assert.Equal((2, commits ? 0 : 1), (_shards.ExtentOf("t", place).Stable, _shards.AbortedIn("t", place))));
    }

    [Fact]
    public void A_commit_that_relies_on_one_shard_is_refused_after_the_split()
    {
        First.Create("t");
        _shards.Take("id");
        Assert.Equal(StreamError.None, Commit(_shards.Begin("id", 0)));
        TransactionTurn open = _shards.Begin("id", 0);
        Convert();
        Assert.Equal(StreamError.ConcurrentTransactions, Commit(open));

        StreamError Commit(TransactionTurn turn) => TransactionReply.Read(First.Do(to =>
        {
            EndTransaction.Write(to, "id", turn.Producer, turn.Epoch, turn.Turn, commits: true);
            EndTransaction.RequireOneShard(to);
        })).Errors[0];
    }

    [Fact]
    public void A_stopped_conversion_frees_its_copy_after_ten_minutes()
    {
        Fill(batches: 40);
        string[] before = PartitionRows(First, slotted: false);
        for (int step = 0; step < 2; step++)
        {
            First.ConvertRows();
            First.Clock += 599_999;
            First.Tick();
            Assert.NotEqual(before, PartitionRows(First, slotted: false));
        }

        First.Restart();
        First.Clock++;
        First.Tick();
        Assert.Equal(before, PartitionRows(First, slotted: false));
        First.Append("t", 0, Large);
        Assert.Equal(41, Convert().Read("t").Count);
    }

    [Fact]
    public void Every_new_shard_knows_where_a_reset_has_cut_its_partitions()
    {
        Fill(batches: 2);
        First.Do(static to => to.Raw(new ResetCommand(Id: 0, Seed: 1).Encode()));
        First.Do(static to => to.Raw(new ResetCommand(Id: 1, Seed: 1).Encode()));
        StreamsHarness child = Convert();
        uint number = First.PartitionOf("t");
        Assert.True(StreamReset.HasCutAt(child.Store, number, start: 2));
        Assert.True(StreamReset.HasCutAt(_shards.Split(child, PartitionSlots.SlotOf(number)).Store, number, start: 2));
    }

    [Fact]
    public void Records_and_producers_expire_in_the_new_shard()
    {
        First.Create("t");
        First.Append("t", 0, StreamsHarness.Batch(NewProducer.ReadReply(First.Do(NewProducer.Write)), 0, 0, "a"));
        StreamsHarness child = Convert();
        Assert.Single(child.Read("t"));
        Assert.Single(TransactionQueries.ProducersOf(child.Store, child.PartitionOf("t")));
        child.Clock += 8 * Day;
        child.Tick();
        Assert.Empty(child.Read("t"));
        Assert.Empty(TransactionQueries.ProducersOf(child.Store, child.PartitionOf("t")));
    }

    [Fact]
    public void Old_partitions_spread_evenly_and_new_ones_get_other_numbers()
    {
        First.Create("old", 64);
        First.ConvertRows();
        First.Create("meanwhile", 9000);
        Convert();
        _shards.Create("new", 2000);
        Assert.All(
            StreamQueries.FindTopic(First.Store, "old")!.Partitions
                .CountBy(static number => PartitionSlots.SlotOf(number) * 8 / SlotRange.Count),
            static eighth => Assert.Equal(8, eighth.Value));
        uint[] all = [.. StreamQueries.AllTopics(First.Store).SelectMany(static one => one.Topic.Partitions)];
        Assert.Distinct(all);
        Assert.InRange(all.Min(PartitionSlots.SlotOf), SlotRange.MinSplitSlot, SlotRange.Count);
    }

    [Fact]
    public void A_restore_discards_the_unfinished_copy_and_can_be_converted()
    {
        Fill(batches: 20);
        string[] before = PartitionRows(First, slotted: false);
        First.ConvertRows();
        Assert.InRange(First.Machine.ConvertedPercent, 50, 60);
        Assert.False(First.Machine.IsReadyToSplit(SlotRange.MinSplitSlot));
        Assert.Equal(FeatureLevel.FifthRelease, First.RestoreLevel);
        ShardsHarness.Restore(First);
        Assert.Equal(before, PartitionRows(First, slotted: false));
        Assert.Equal(20, Convert().Read("t").Count);
    }

    // Only a conversion writes the row of an unused partition.
    private static string[] PartitionRows(StreamsHarness shard, bool slotted)
    {
        var unused = new ByteWriter();
        new Partition(0).Write(unused);
        return
        [
            .. shard.Store.Records
                .Where(row => StreamRows.PartitionIn(row.Key) is not null && !unused.Written.SequenceEqual(row.Value))
                .Select(row => System.Convert.ToHexString(slotted ? StreamRows.Slotted(row.Key) : row.Key)
                    + System.Convert.ToHexString(row.Value))
                .Order(StringComparer.Ordinal),
        ];
    }

    // Does something at random, and returns what a client sees of it.
    private static object Act(StreamsHarness shard, Prng random)
    {
        (string name, int place) = (random.Chance(1, 2) ? "t" : "u", random.Below(2));
        shard.Clock += random.Chance(1, 150) ? Day : 1000;
        shard.Tick();
        if (StreamQueries.FindTopic(shard.Store, name) is not { } topic)
        {
            return shard.Create(name, 2, ("cleanup.policy", "compact,delete"), ("retention.ms", "120000"));
        }

        if (TransactionQueries.Find(shard.Store, "id") is not { } id)
        {
            return shard.Do(static to => TakeTransactionalId.Write(to, "id", patience: 20_000));
        }

        long end = shard.ExtentOf(name, place).Next;
        return random.Below(200) switch
        {
            0 => shard.Do(to => DeleteTopic.Write(to, name)),
            1 => shard.Do(to => AddPartitions.Write(to, name, topic.Partitions.Length + 1)),
            < 8 => shard.Do(to => DeleteRecords.Write(to, name, place, random.Between(0, end + 1))),
            < 20 => Compact(shard, topic, place),
            < 35 => shard.Do(to => EndTransaction.Write(to, "id", id.Producer, id.Epoch, id.Turn, random.Chance(1, 2))),
            < 70 => shard.Do(to => EnlistPartitions.Write(to, "id", id.Producer, id.Epoch, [(name, place)])),
            < 120 => Append(id.Producer, id.Epoch, BatchAttributes.Transactional),
            < 180 => Append(1000 + random.Below(5), 0, default),
            _ => string.Join(' ', shard.Read(name, place).Select(static record => record.Offset)),
        };

        AppendResult Append(long producer, short epoch, BatchAttributes attributes)
        {
            int sequence = TransactionQueries.ProducersOf(shard.Store, topic.Partitions[place])
                .Where(known => known.Id == producer).Sum(static known => known.LastSequence + 1);
            byte[] key = [(byte)random.Below(4)];
            var batch = new ByteWriter();
            RecordBatch.Write(batch, [new(key, key)], producer, epoch, sequence, attributes);
            return shard.Append(name, place, batch.ToArray());
        }
    }

    private static PartitionExtent Compact(StreamsHarness shard, Topic topic, int place)
    {
        CompactionPass? pass = CompactionPass.Begin(shard.Store, topic, topic.Partitions[place], shard.Clock);
        for (bool hasMore = pass is not null; hasMore;)
        {
            var command = new ByteWriter();
            hasMore = pass!.Step(shard.Store, command);
            if (command.Length > 0) { shard.Do(to => to.Raw(command.Written)); }
        }

        return shard.ExtentOf(topic.Name, place);
    }

    private void Fill(int batches)
    {
        First.Create("t");
        for (int i = 0; i < batches; i++) { First.Append("t", 0, Large); }
    }

    private StreamsHarness Convert()
    {
        while (First.Machine.ConvertedPercent < 100) { First.ConvertRows(); }
        return _shards.Split(First, SlotRange.MinSplitSlot);
    }
}
