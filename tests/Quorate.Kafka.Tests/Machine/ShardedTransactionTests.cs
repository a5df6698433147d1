using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Shards;
using Quorate.Kafka.Machine.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Transactions whose partitions are in other shards than their outcome.</summary>
public sealed class ShardedTransactionTests
{
    private readonly ShardsHarness _shards = new();

    public ShardedTransactionTests()
    {
        _shards.Create("t", 2);
        _shards.Take("id");
        Assert.NotSame(_shards.ShardOf("t", 0), _shards.ShardOf("t", 1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_outcome_and_the_offsets_come_first_and_the_next_turn_waits_for_the_markers(bool commits)
    {
        TransactionTurn turn = _shards.Begin("id", 0, 1);
        Assert.Equal(StreamError.InvalidTransactionState, _shards.Write(turn, 0));
        _shards.Open(turn);
        Assert.Equal((StreamError.None, StreamError.None), (_shards.Write(turn, 0), _shards.Write(turn, 1)));
        _shards.First.Do(to => EnlistGroup.Write(to, "id", turn.Producer, turn.Epoch, "g"));
        _shards.First.Do(to => StageOffsets.Write(
            to, "id", turn.Producer, turn.Epoch, turn.Turn, "g", new(-1, "", null), [new("t", 0, 5, -1, "")]));

        TransactionTurn markers = _shards.End("id", commits);
        _shards.First.Restart();
        Assert.Equal(commits ? 5 : -1, GroupQueries.FindOffset(_shards.First.Store, 1, "t", 0)!.Offset);
        Assert.Equal(commits ? "PrepareCommit" : "PrepareAbort", _shards.Find("id").StateName);
        Assert.Equal(["id"], ConfirmMarkers.Pending(_shards.First.Store));
        Assert.Equal(StreamError.ConcurrentTransactions, _shards.Enlist("id", 0));
        Assert.Equal(0, _shards.ExtentOf("t", 0).Stable);

        _shards.Complete("id", markers);
        Assert.All([0, 1], place => Assert.Equal((2, commits ? 0 : 1), StableAndAborted(place)));
        Assert.Empty(ConfirmMarkers.Pending(_shards.First.Store));
        Assert.Equal(StreamError.None, _shards.Enlist("id", 0));
    }

    [Fact]
    public void A_marker_ends_a_turn_that_was_never_opened()
    {
        TransactionTurn late = _shards.Begin("id", 0);
        _shards.Complete("id", _shards.End("id", commits: false));
        _shards.ShardOf("t", 0).Restart();
        Assert.Equal([StreamError.InvalidTransactionState], _shards.Open(late));
        Assert.Equal(StreamError.InvalidTransactionState, _shards.Write(late, 0));
    }

    [Fact]
    public void Late_markers_and_confirmations_do_not_touch_the_next_turn()
    {
        _shards.Open(_shards.Begin("id", 0));
        TransactionTurn late = _shards.End("id", commits: false);
        _shards.Complete("id", late);
        TransactionTurn next = _shards.Begin("id", 0);
        _shards.Open(next);
        _shards.Write(next, 0);
        TransactionTurn markers = _shards.End("id", commits: true);
        _shards.Complete("id", late);
        Assert.Equal((0, "PrepareCommit"), (_shards.ExtentOf("t", 0).Stable, _shards.Find("id").StateName));
        _shards.Complete("id", markers);
        Assert.Equal((2, 0), StableAndAborted(0));
    }

    [Fact]
    public void A_marker_waits_until_its_shard_knows_the_topic()
    {
        var shards = new ShardsHarness();
        shards.First.Create("t");
        shards.Take("id");
        shards.Begin("id", 0);
        TransactionTurn markers = shards.End("id", commits: false);
        Assert.Equal([StreamError.NotLeaderOrFollower], shards.Mark(markers));
        shards.First.Do(static to => Quorate.Kafka.Machine.Topics.DeleteTopic.Write(to, "t"));
        shards.CopyAll();
        Assert.Equal([StreamError.None], shards.Mark(markers));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_timeout_or_a_new_epoch_aborts_and_fences(bool timesOut)
    {
        TransactionTurn turn = _shards.Begin("id", 0);
        _shards.Open(turn);
        _shards.Write(turn, 0);
        _shards.First.Clock += timesOut ? 60_000 : 0;
        _shards.First.Tick();
        if (!timesOut) { _shards.Take("id"); }

        // The markers outlive further epochs, and the time after which an unused id expires.
        _shards.Take("id");
        _shards.First.Clock += 30L * 24 * 60 * 60 * 1000;
        _shards.First.Tick();
        _shards.Complete("id", _shards.Find("id").Markers!);
        Assert.Equal((2, 1), StableAndAborted(0));
        Assert.Equal(StreamError.InvalidProducerEpoch, _shards.Write(turn, 0, sequence: 1));
    }

    [Fact]
    public void An_open_transaction_follows_a_split()
    {
        TransactionTurn turn = _shards.Begin("id", 0);
        _shards.Open(turn);
        _shards.Write(turn, 0);
        StreamsHarness parent = _shards.ShardOf("t", 0);
        _shards.Split(parent, PartitionSlots.SlotOf(parent.PartitionOf("t")));
        TransactionTurn markers = _shards.End("id", commits: true);
        Assert.Equal([(byte)StreamError.NotLeaderOrFollower, 0], parent.Do(to => WriteMarkers.Write(to, 1, markers)));
        _shards.Complete("id", markers);
        Assert.Equal((2, 0), StableAndAborted(0));
    }

    [Fact]
    public void A_restore_completes_decided_transactions_and_aborts_open_ones()
    {
        _shards.Take("other");
        TransactionTurn[] turns = [_shards.Begin("id", 0), _shards.Begin("other", 1)];
        Assert.All([0, 1], place => _shards.Open(turns[place]));
        Assert.All([0, 1], place => Assert.Equal(StreamError.None, _shards.Write(turns[place], place)));
        _shards.End("id", commits: true);
        RestoreAll();
        Assert.Equal(((2, 0), (2, 1)), (StableAndAborted(0), StableAndAborted(1)));
        Assert.Empty(ConfirmMarkers.Pending(_shards.First.Store));
    }

    // The partitions may have lost records, and the producer repeats its commit until the first shard has a leader.
    [Fact]
    public void A_commit_that_is_the_first_command_after_a_recovery_finds_its_transaction_aborted()
    {
        TransactionTurn turn = _shards.Begin("id", 0);
        _shards.Open(turn);
        _shards.Write(turn, 0);
        _shards.First.Store.AdmitsHostKeys = true;
        new HistoryEpoch(1_800_000_000_000).Write(_shards.First.Store);
        _shards.First.Restart();

        _shards.First.Do(to => EndTransaction.Write(to, "id", turn.Producer, turn.Epoch, turn.Turn, commits: true));
        Assert.Equal("PrepareAbort", _shards.Find("id").StateName);
        _shards.Complete("id", _shards.Find("id").Markers!);
        Assert.Equal((2, 1), StableAndAborted(0));
    }

    // The producer may be within a transaction whose beginning is lost. It must not commit the rest alone.
    [Theory]
    [InlineData(FeatureLevel.StandbyMembers, false, true)]
    [InlineData(FeatureLevel.StandbyMembers, true, true)]
    [InlineData(FeatureLevel.StandbyMembers - 1, false, false)]
    [InlineData(FeatureLevel.StandbyMembers - 1, true, false)]
    public void A_recovery_fences_a_producer_without_an_open_transaction(int level, bool timerIsFirst, bool isFenced)
    {
        Transaction old = _shards.Find("id");
        StreamsHarness first = _shards.First;
        first.Store.AdmitsHostKeys = true;
        new HistoryEpoch(1_800_000_000_000).Write(first.Store);
        first.Restart();
        first.Level = level;
        if (timerIsFirst)
        {
            IStateMachine machine = first.Machine;
            machine.ApplyTimer(new LogIndex(100), first.Clock, level, first.Store);
            machine.FlushBufferedWrites(first.Store);
        }

        byte[] reply = first.Do(to => EnlistPartitions.Write(to, "id", old.Producer, old.Epoch, [("t", 1)]));
        Assert.Equal(
            isFenced ? StreamError.InvalidProducerIdMapping : StreamError.None, TransactionReply.Read(reply).Errors[0]);
    }

    // A backup reads the first shard before the others.
    [Fact]
    public void A_restore_drops_what_happened_after_the_first_shard_was_read()
    {
        (byte[] Key, byte[] Value)[] earlier = [.. _shards.First.Store.Records];
        _shards.Create("later", 2);
        _shards.Append("later", 0, StreamsHarness.Batch("lost"));
        _shards.Take("id");
        TransactionTurn unknown = _shards.Begin("id", 0);
        _shards.Open(unknown);
        _shards.Write(unknown, 0);
        long producer = NewProducer.ReadReply(_shards.First.Do(NewProducer.Write));
        _shards.First.Store.DeleteRange([1], [0xFF]);
        foreach ((byte[] key, byte[] value) in earlier) { _shards.First.Store.Put(key, value); }

        RestoreAll();
        Assert.Equal((2, 1), StableAndAborted(0));
        Assert.True(NewProducer.ReadReply(_shards.First.Do(NewProducer.Write)) > producer);
        _shards.Create("another", 2);
        Assert.Equal(default, _shards.ExtentOf("another", 0));
        _shards.Take("id");
        TransactionTurn next = _shards.Begin("id", 0);
        Assert.Equal([StreamError.None], _shards.Open(next));
        Assert.Equal(StreamError.None, _shards.Write(next, 0));
    }

    private void RestoreAll()
    {
        ShardsHarness.Restore(_shards.First);
        _shards.Others.ForEach(static other => ShardsHarness.Restore(other.Shard));
        Assert.Equal(StreamError.NotLeaderOrFollower, _shards.Append("t", 0, StreamsHarness.Batch("early")).Error);
        _shards.First.Do(static to => ResyncShards.Write(to, seen: 0, highest: 0));
        _shards.CopyAll();
    }

    private (long Stable, int Aborted) StableAndAborted(int place) =>
        (_shards.ExtentOf("t", place).Stable, _shards.AbortedIn("t", place));
}
