using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines.Transactions;
using Xunit;
using TransactionReply = Quorate.StateMachines.Transactions.TransactionReply;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>A shard that appends as a participant of a transaction across keyspaces.</summary>
public sealed class ReservationTests
{
    private readonly StreamsHarness _shard = new();
    private ulong _attempts;

    public ReservationTests() => _shard.Create("t", partitions: 2, ("retention.ms", "64000"));

    public static MatrixTheoryData<string, string, bool> Holds =>
        new(["retention.ms", "retention.bytes"], ["commit", "abort", "kafka"], [false, true]);

    [Theory]
    [InlineData(true, false, "0:old 1:a 2:b")]
    [InlineData(true, true, "0:old 1:a 2:b 3:plain")]
    [InlineData(false, false, "0:old")]
    [InlineData(false, true, "0:old 3:plain")]
    public void Producers_append_behind_reserved_offsets_and_consumers_wait(bool commits, bool hasPlain, string log)
    {
        Append("old");
        (Settlement prepared, TransactionReply vote) = Prepare("a", "b");
        Assert.Equal([1, 2], CommitResult.ReadAll(vote.Results[0].Bytes.Span).Select(static one => one.Offset));
        _shard.Restart();
        if (hasPlain) { Assert.Equal(3, Append("plain")); }
        Assert.Equal(("0:old", 1, 1), (Log(), _shard.ExtentOf("t").Next, _shard.ExtentOf("t").Stable));

        Send(new TransactionCommand.Settle([commits ? prepared : prepared with { PreparedIn = default }]));
        Assert.Equal((log, 0), (Log(), _shard.Machine.Transactions.Counts.Mismatches));
        Assert.Equal(_shard.Read("t")[^1].Offset + 1, _shard.ExtentOf("t").Next);
    }

    [Fact]
    public void Another_transaction_waits_for_the_partition_and_not_for_its_neighbor()
    {
        Prepare("a");
        Assert.Equal(TransactionStatus.Conflict, Prepare("b").Vote.Status);
        Assert.Equal(TransactionStatus.Conflict, Decide(0, "c"));
        Assert.Equal(TransactionStatus.Done, Decide(1, "d"));
    }

    [Fact]
    public void A_late_record_is_found_by_its_time_and_expires_with_its_segment()
    {
        Settlement prepared = Prepare("a").Settlement;
        for (int i = 0; i < 3; i++)
        {
            Append("plain");
            _shard.Clock += 2000; // Each has a segment.
        }

        Send(new TransactionCommand.Settle([prepared]));
        uint number = _shard.PartitionOf("t");
        Assert.Equal((_shard.Time, 0), StreamQueries.FindTime(_shard.Store, number, _shard.ExtentOf("t"), 2000));
        Pass(10_000);
        Append("plain");
        Pass(55_000);
        Assert.Equal(StreamsHarness.Batch("plain").Length, _shard.ExtentOf("t").Bytes);
        Assert.Equal("4:plain", Log());
    }

    [Theory]
    [MemberData(nameof(Holds))]
    public void Retention_waits_until_consumers_could_read_held_records(string setting, string end, bool restarts)
    {
        _shard.Set("t", (setting, "64000"));
        Action release = end == "kafka" ? OpenKafkaTransaction() : Reserve(commits: end == "commit");
        string large = new('x', 20_000);
        for (int i = 0; i < 10; i++) { Append(large); }
        Pass(600_000);
        if (restarts) { _shard.Restart(); }
        Assert.Equal(0, _shard.ExtentOf("t").Stable);

        release();
        for (int i = 0; i < 5; i++) { Append(large); }
        Pass(63_000);
        Assert.Equal(15, _shard.Read("t").Count(record => record.Value!.Value.Length == large.Length));
        Assert.Equal(end == "abort" ? 1 : 0, _shard.Read("t")[0].Offset);
        Pass(300_000);
        Assert.Equal(setting == "retention.ms" ? 0 : 4, _shard.Read("t").Count);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, "1:plain")]
    [InlineData(FeatureLevel.FifthRelease - 1, "")]
    public void A_single_held_record_outlives_its_retention_after_the_upgrade(int level, string log)
    {
        _shard.Level = level;
        Action release = Reserve(commits: false);
        Append("plain");
        Pass(600_000);
        release();
        Pass(63_000);
        Assert.Equal(log, Log());
    }

    [Fact]
    public void Short_transactions_do_not_delay_retention_by_size()
    {
        _shard.Set("t", ("retention.bytes", "200000"));
        for (int i = 0; i < 30; i++)
        {
            Action release = Reserve(commits: true);
            Append(new('x', 20_000));
            Append("plain");
            release();
        }

        Assert.InRange(_shard.ExtentOf("t").Bytes, 200_000, 230_000);
    }

    [Theory]
    [InlineData(3, StreamError.OffsetOutOfRange, "0:old 1:a 2:plain")]
    [InlineData(DeleteRecords.All, StreamError.None, "1:a 2:plain")]
    public void DeleteRecords_spares_held_records(long offset, StreamError error, string log)
    {
        Append("old");
        Action release = Reserve(commits: true);
        Append("plain");
        Assert.Equal(error, DeleteRecords.ReadReply(_shard.Do(to => DeleteRecords.Write(to, "t", 0, offset))).Error);
        release();
        Assert.Equal(log, Log());
    }

    [Fact]
    public void Released_records_stay_protected_when_the_first_ones_are_deleted()
    {
        Action release = Reserve(commits: true);
        for (int i = 0; i < 6; i++)
        {
            Append("plain");
            Pass(100_000);
        }

        release();
        _shard.Do(static to => DeleteRecords.Write(to, "t", 0, 3));
        Pass(63_000);
        Assert.Equal("3:plain 4:plain 5:plain 6:plain", Log());
        Pass(300_000);
        Assert.Equal("", Log());
    }

    [Fact]
    public void The_compaction_lag_of_held_records_counts_from_their_release()
    {
        _shard.Set("t", ("cleanup.policy", "compact"), ("min.compaction.lag.ms", "60000"));
        Action release = Reserve(commits: false);
        byte[] tombstone = StreamsHarness.Batch(0, new StreamRecord("k"u8.ToArray(), null));
        for (int i = 0; i < 3; i++) { _shard.Append("t", 0, tombstone); }
        Pass(600_000);
        release();
        Topic topic = StreamQueries.FindTopic(_shard.Store, "t")!;
        Assert.Null(CompactionPass.Begin(_shard.Store, topic, topic.Partitions[0], _shard.Clock + 59_000));
        Assert.NotNull(CompactionPass.Begin(_shard.Store, topic, topic.Partitions[0], _shard.Clock + 60_000));
    }

    [Fact]
    public void Compaction_stops_at_reserved_offsets()
    {
        _shard.Set("t", ("cleanup.policy", "compact"));
        Prepare("a");
        byte[] tombstone = StreamsHarness.Batch(0, new StreamRecord("k"u8.ToArray(), null));
        for (int i = 0; i < 3; i++) { _shard.Append("t", 0, tombstone); }
        Topic topic = StreamQueries.FindTopic(_shard.Store, "t")!;
        Assert.Null(CompactionPass.Begin(_shard.Store, topic, topic.Partitions[0], _shard.Clock));
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "0:a")]
    public void A_commit_survives_a_change_of_its_topic(bool isReplaced, string log)
    {
        Settlement prepared = Prepare("a").Settlement;
        _shard.Set("t", ("max.message.bytes", "1"));
        if (isReplaced)
        {
            _shard.Do(static to => DeleteTopic.Write(to, "t"));
            _shard.Create("t");
        }

        Send(new TransactionCommand.Settle([prepared]));
        Assert.Equal((log, 0), (Log(), _shard.Machine.Transactions.Counts.Mismatches));
    }

    [Fact]
    public void A_participant_does_not_append_until_the_upgrade_is_complete()
    {
        _shard.Level = FeatureLevel.TransactionPartitions - 1;
        Assert.Equal(TransactionStatus.Conflict, Prepare("a").Vote.Status);
        Assert.Equal(TransactionStatus.Done, Decide(0, "b"));
        Assert.Equal("0:b", Log());
    }

    [Fact]
    public void A_conversion_moves_a_reserved_partition_when_its_transaction_ends()
    {
        uint old = _shard.PartitionOf("t");
        Action commit = Reserve(commits: true);
        _shard.ConvertRows();
        Assert.Equal((1, ""), (Append("b"), Log()));
        commit();
        Assert.NotEqual(old, _shard.PartitionOf("t"));
        Assert.Equal("0:a 1:b", Log());
    }

    private static ReadOnlyMemory<byte> Part(int partition, params string[] values) => new CommitPart(
        StreamCaller.Nobody,
        [
            .. values.Select(value => new CommitStep(CommitAction.Produce, "t", TopicId: 1, partition)
            {
                Record = new("k"u8.ToArray(), Encoding.UTF8.GetBytes(value)),
            }),
        ]).Encode();

    private void Pass(long milliseconds)
    {
        _shard.Clock += milliseconds;
        _shard.Tick();
    }

    private Action Reserve(bool commits)
    {
        Settlement prepared = Prepare("a").Settlement;
        return () => Send(new TransactionCommand.Settle([commits ? prepared : prepared with { PreparedIn = default }]));
    }

    private Action OpenKafkaTransaction()
    {
        (_, long id, short epoch) =
            TakeTransactionalId.ReadReply(_shard.Do(static to => TakeTransactionalId.Write(to, "id", 3_600_000)));
        _shard.Do(to => EnlistPartitions.Write(to, "id", id, epoch, [("t", 0)]));
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [new(null, "a"u8.ToArray())], id, epoch, sequence: 0, BatchAttributes.Transactional);
        Assert.Equal(StreamError.None, _shard.Append("t", 0, batch.ToArray()).Error);
        return () => _shard.Do(to => EndTransaction.Write(to, "id", id, epoch, heard: 1, commits: true));
    }

    private long Append(string value) => _shard.Append("t", 0, StreamsHarness.Batch(value)).Offset;

    private string Log() => string.Join(
        ' ', _shard.Read("t").Select(static one => $"{one.Offset}:{Encoding.UTF8.GetString(one.Value!.Value.Span)}"));

    private TransactionReply Send(TransactionCommand command) =>
        TransactionReply.Decode(_shard.Do(to => to.Raw(command.Encode().Span)));

    private TransactionStatus Decide(int partition, string value) =>
        Send(new TransactionCommand.Decide(new(1, ++_attempts), _attempts, Part(partition, value))).Status;

    private (Settlement Settlement, TransactionReply Vote) Prepare(params string[] values)
    {
        var attempt = new AttemptId(1, ++_attempts);
        TransactionReply vote = Send(new TransactionCommand.Prepare(attempt, _attempts, new(2), Part(0, values)));
        return (new(attempt, vote.PreparedIn), vote);
    }
}
