using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Quorate.StateMachines.Transactions;
using Xunit;
using TransactionReply = Quorate.StateMachines.Transactions.TransactionReply;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>An offset on which exactly-once processing relies outlives the records before it.</summary>
public sealed class OffsetExpiryTests
{
    private const long Day = 24 * 60 * 60 * 1000;
    private const int OldLevel = FeatureLevel.FifthRelease - 1;

    private static readonly MemberClaim NoMember = new(-1, "", null);

    private StreamsHarness _offsets = new();
    private StreamsHarness _records = new();
    private ulong _attempts;

    private long Committed => GroupQueries.Find(_offsets.Store, "billing") is { } group
        ? GroupQueries.FindOffset(_offsets.Store, group.Number, "sales", 0)?.Offset ?? -1
        : -1;

    [Theory]
    [InlineData(false, FeatureLevel.FifthRelease, 1)]
    [InlineData(false, FeatureLevel.FifthRelease, 8)]
    [InlineData(true, FeatureLevel.FifthRelease, 8)]
    [InlineData(false, OldLevel, 8)]
    [InlineData(true, OldLevel, 8)]
    public void The_consumer_of_the_manual_applies_each_record_once(bool isSharded, int level, int daysBetweenPolls)
    {
        Start(isSharded, level);
        Assert.Equal(55, Consume());
        _offsets.Level = FeatureLevel.FifthRelease;
        for (int day = 0; day < 40; day += daysBetweenPolls)
        {
            Pass(daysBetweenPolls);
            Assert.Equal((0, 2), (Consume(), Committed));
        }

        _offsets.Do(static to => DeleteTopic.Write(to, "sales"));
        Pass(days: 1);
        Assert.Null(GroupQueries.Find(_offsets.Store, "billing"));
    }

    [Theory]
    [InlineData(OldLevel, 6)]
    [InlineData(FeatureLevel.FifthRelease, 29)]
    public void An_offset_of_an_earlier_release_expires_with_its_records_after_the_upgrade(int level, int days)
    {
        Start(level: OldLevel);
        Consume();
        _offsets.Level = level;
        Pass(days);
        Assert.Equal((2, FeatureLevel.First), (Committed, _offsets.RestoreLevel));
        Pass(days: 2);
        Assert.Equal(-1, Committed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_offset_of_an_earlier_release_stays_after_an_operator_has_reset_it(bool isSharded)
    {
        Start(isSharded, OldLevel);
        Consume();
        _offsets.Level = FeatureLevel.FifthRelease;
        CommitPlainly(1);
        Pass(days: 8);
        Assert.Equal(30, Consume());
    }

    [Fact]
    public void An_offset_that_a_tool_has_set_stays_once_a_transaction_has_read_it()
    {
        Start();
        CommitPlainly(2);
        Assert.Equal(0, Consume());
        CommitPlainly(1);
        Pass(days: 8);
        Assert.Equal((30, FeatureLevel.FifthRelease), (Consume(), _offsets.RestoreLevel));

        CommitPlainly(2, keptFor: Day);
        Pass(days: 2);
        Assert.Equal(-1, Committed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_offset_of_a_Kafka_transaction_does_not_expire(bool isSharded)
    {
        Start(isSharded);
        Transact(stage => stage(2));
        Pass(days: 31);
        Assert.Equal(2, Committed);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, false, 12)]
    [InlineData(FeatureLevel.FifthRelease, true, 21)]
    [InlineData(OldLevel, false, 20)]
    public void The_later_of_a_staged_offset_and_a_plain_commit_wins(int level, bool stagesAgain, long expected)
    {
        Start(level: level);
        Transact(stage =>
        {
            stage(20);
            CommitPlainly(12);
            if (stagesAgain) { stage(21); }
        });
        Assert.Equal(expected, Committed);
        byte[] deletion = _offsets.Do(static to => DeleteGroup.Write(to, "billing"));
        Assert.Equal(StreamError.None, CreateTopic.ReadReply(deletion)); // No offset is pending any longer.
    }

    private static CommitStep Step(CommitAction action, long offset = 0) =>
        new(action, "sales", TopicId: 1, Partition: 0) { Group = "billing", Offset = offset };

    private void Start(bool isSharded = false, int level = FeatureLevel.FifthRelease)
    {
        ShardsHarness? shards = isSharded ? new() : null;
        _offsets = shards?.First ?? _offsets;
        _offsets.Level = level;
        _offsets.Create("sales", partitions: 1, ("retention.ms", $"{30 * Day}"));
        shards?.CopyAll();
        _records = shards?.ShardOf("sales", 0) ?? _offsets;
        _records.Append("sales", 0, StreamsHarness.Batch("25", "30"));
    }

    private void Pass(int days)
    {
        foreach (StreamsHarness shard in new[] { _offsets, _records }.Distinct())
        {
            for (int day = 0; day < days; day++)
            {
                shard.Restart();
                shard.Clock += Day;
                shard.Tick();
            }
        }
    }

    // Returns the sum of the records that it has applied.
    private int Consume()
    {
        long next = Run(Step(CommitAction.Read));
        return _records.Read("sales", offset: Math.Max(0, next)).Sum(record =>
        {
            Run(Step(CommitAction.Expect, next), Step(CommitAction.Commit, record.Offset + 1));
            next = record.Offset + 1;
            return int.Parse(record.Value!.Value.Span, provider: null);
        });
    }

    private long Run(params CommitStep[] steps)
    {
        var part = new CommitPart(StreamCaller.Nobody, [.. steps]);
        var decide = new TransactionCommand.Decide(new(1, ++_attempts), 1, part.Encode());
        TransactionReply reply = TransactionReply.Decode(_offsets.Do(to => to.Raw(decide.Encode().Span)));
        Assert.Equal(TransactionStatus.Done, reply.Status);
        return CommitResult.ReadAll(reply.Results[0].Bytes.Span)[0].Offset;
    }

    private void CommitPlainly(long offset, long keptFor = 0) =>
        _offsets.Do(to => CommitOffsets.Write(to, "billing", NoMember, keptFor, [new("sales", 0, offset, -1, "")]));

    private void Transact(Action<Action<long>> work)
    {
        (_, long id, short epoch) =
            TakeTransactionalId.ReadReply(_offsets.Do(static to => TakeTransactionalId.Write(to, "id", 60_000)));
        _offsets.Do(to => EnlistGroup.Write(to, "id", id, epoch, "billing"));
        work(offset => _offsets.Do(to => StageOffsets.Write(
            to, "id", id, epoch, heard: 1, "billing", NoMember, [new("sales", 0, offset, -1, "")])));
        _offsets.Do(to => EndTransaction.Write(to, "id", id, epoch, heard: 1, commits: true));
    }
}
