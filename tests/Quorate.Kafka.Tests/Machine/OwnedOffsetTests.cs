using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>A consumer's automatic commit never makes an exactly-once consumer skip or repeat a record.</summary>
public sealed class OwnedOffsetTests
{
    private static readonly MemberClaim Assigned = new(-1, "", null);

    private readonly GroupsHarness _group = new();
    private ulong _attempts;

    public OwnedOffsetTests() => Shard.Create("t");

    private StreamsHarness Shard => _group.Streams;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_consumer_cannot_move_an_offset_that_a_transaction_has_committed(bool isMember)
    {
        MemberClaim consumer = isMember ? Join() : Assigned;
        Assert.Equal(TransactionStatus.Done, Apply(expected: -1, offset: 4).Status);
        Shard.Restart();
        Assert.Equal(
            [StreamError.PolicyViolation, StreamError.PolicyViolation, StreamError.None],
            [AutoCommit(consumer, 5), AutoCommit(consumer, 3), AutoCommit(consumer, 4)]);
        Assert.Equal((StreamError.PolicyViolation, 4), (AutoCommit(consumer, 5), _group.OffsetOf()));
    }

    [Fact]
    public void A_reset_moves_the_offset_and_a_deletion_returns_it_to_consumers()
    {
        Apply(expected: -1, offset: 4);
        Assert.Equal((StreamError.None, 2), (_group.Commit(2), _group.OffsetOf()));
        Assert.Equal(StreamError.PolicyViolation, AutoCommit(Assigned, 3));
        Shard.Do(static to => DeleteOffsets.Write(to, GroupsHarness.Name, [("t", 0)]));
        Assert.Equal((StreamError.None, 3), (AutoCommit(Assigned, 3), _group.OffsetOf()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_commit_before_the_first_transaction_is_an_error_until_the_offset_is_reset(bool isMember)
    {
        MemberClaim consumer = isMember ? Join() : Assigned;
        AutoCommit(consumer, 1);
        Shard.Restart();
        Assert.Equal(FeatureLevel.FifthRelease, Shard.RestoreLevel);
        foreach (TransactionReply reply in new[] { Apply(expected: -1, offset: 1), Apply(expected: 1, offset: 2) })
        {
            Assert.Equal(TransactionStatus.Invalid, reply.Status);
            Assert.Contains(
                "enable.auto.commit=false", Encoding.UTF8.GetString(reply.Results[0].Bytes.Span),
                StringComparison.Ordinal);
        }

        if (isMember) { _group.Leave((consumer.Id, null)); }
        Assert.Equal(StreamError.None, _group.Commit(1));
        Assert.Equal(TransactionStatus.Done, Apply(expected: 1, offset: 2).Status);
    }

    [Fact]
    public void Transactions_continue_where_an_earlier_member_has_stopped()
    {
        MemberClaim plain = Join();
        AutoCommit(plain, 7);
        _group.Leave((plain.Id, null));
        Assert.Equal(StreamError.None, AutoCommit(Join(), 7)); // The Java client repeats an unchanged offset.
        Assert.Equal(TransactionStatus.Done, Apply(expected: 7, offset: 8).Status);
    }

    [Theory]
    [InlineData(false, TransactionStatus.Invalid)]
    [InlineData(true, TransactionStatus.Done)]
    public void A_rebalance_makes_a_commit_trusted_only_if_the_partition_moves(bool moves, TransactionStatus expected)
    {
        MemberClaim first = Join();
        AutoCommit(first, 7);
        string second = _group.Join().Member;
        _group.Join(first.Id);
        string partition = Encoding.ASCII.GetString(ClassicPayloads.WriteAssignment([new("t", 1, 0)]));
        _group.Sync(first.Id, first.Generation + 1, $"{(moves ? second : first.Id)}={partition}");
        Assert.Equal((GroupPhase.Stable, first.Generation + 1), (_group.State.Phase, _group.State.Generation));
        Assert.Equal(expected, Apply(expected: 7, offset: 8).Status);
    }

    [Theory]
    [InlineData(9)]
    [InlineData(12)]
    public void A_successor_that_also_commits_by_itself_stops_the_transactions_until_a_reset(long position)
    {
        MemberClaim first = Join();
        AutoCommit(first, 7);
        _group.Leave((first.Id, null));
        MemberClaim restarted = Join();
        Apply(expected: 7, offset: 8);
        Apply(expected: 8, offset: 9);
        AutoCommit(restarted, position);
        _group.Leave((restarted.Id, null));
        Shard.Restart();

        TransactionReply reply = Apply(expected: 9, offset: 10);
        Assert.Equal(TransactionStatus.Invalid, reply.Status);
        Assert.Contains(
            "before the offset 7", Encoding.UTF8.GetString(reply.Results[0].Bytes.Span), StringComparison.Ordinal);
        Assert.Equal((StreamError.None, StreamError.PolicyViolation), (_group.Commit(9), AutoCommit(Assigned, 12)));
        Assert.Equal(TransactionStatus.Done, Apply(expected: 9, offset: 10).Status);
    }

    [Theory]
    [InlineData(29, TransactionStatus.Invalid)]
    [InlineData(31, TransactionStatus.Done)]
    public void An_inherited_offset_is_trusted_after_an_hour(int minutesPerStep, TransactionStatus expected)
    {
        Shard.Clock += 600_000;
        MemberClaim plain = Join();
        AutoCommit(plain, 7);
        _group.Leave((plain.Id, null));
        for (int offset = 7; offset < 9; offset++)
        {
            Apply(offset, offset + 1);
            _group.Pass(minutesPerStep * 60_000);
        }

        Assert.Equal(StreamError.None, AutoCommit(Assigned, 9));
        Assert.Equal(expected, Apply(expected: 9, offset: 10).Status);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void An_attempt_counts_only_if_its_consumer_vanishes(bool leaves, long expected)
    {
        Send(new(new MemberClaim(ConsumerReport.Joins, "a", null)) { RebalanceTimeout = 30_000, Names = ["t"] });
        Apply(expected: -1, offset: 4);
        Run(Step(CommitAction.Attempt, 0));
        if (leaves) { Send(new(new MemberClaim(ConsumerReport.Leaves, "a", null))); }
        _group.Pass(120_000);
        Assert.Equal(GroupPhase.Empty, _group.State.Phase);
        Assert.Equal(expected, GroupQueries.FindOffset(Shard.Store, _group.State.Number, "t", 0)!.Attempts);

        void Send(ConsumerReport report) => Shard.Do(to => ConsumerHeartbeat.Write(to, GroupsHarness.Name, report));
    }

    [Fact]
    public void A_transaction_that_only_reads_an_offset_leaves_it_to_its_consumer()
    {
        MemberClaim consumer = Join();
        AutoCommit(consumer, 1);
        Assert.Equal(TransactionStatus.Done, Run(Step(CommitAction.Expect, 1), Step(CommitAction.Read, 0)).Status);
        Assert.Equal((StreamError.None, 2), (AutoCommit(consumer, 2), _group.OffsetOf()));
    }

    [Fact]
    public void Nothing_new_is_stored_before_all_members_are_upgraded()
    {
        Shard.Level = FeatureLevel.FifthRelease - 1;
        Apply(expected: -1, offset: 4);
        Topic topic = StreamQueries.FindTopic(Shard.Store, "t")!;
        Assert.Null(TopicHash.ReadReply(
            Shard.Do(to => new TopicHash(KeyHashes.Crc32, IsSampled: true).WriteCommand(to, topic, needsHash: true))));
        Assert.Equal(FeatureLevel.First, Shard.RestoreLevel);
    }

    private static CommitStep Step(CommitAction action, long offset) =>
        new(action, "t", TopicId: 1, Partition: 0) { Group = GroupsHarness.Name, Offset = offset };

    private MemberClaim Join()
    {
        string id = _group.Settle(1)[0];
        return new(_group.State.Generation, id, null);
    }

    private StreamError AutoCommit(MemberClaim who, long offset) => CreateTopic.ReadReply(Shard.Do(to =>
        CommitOffsets.Write(to, GroupsHarness.Name, who, 0, [new("t", 0, offset, 0, "")], isConsumer: true)));

    private TransactionReply Apply(long expected, long offset) =>
        Run(Step(CommitAction.Expect, expected), Step(CommitAction.Commit, offset));

    private TransactionReply Run(params CommitStep[] steps)
    {
        var part = new CommitPart(StreamCaller.Nobody, [.. steps]);
        var decide = new TransactionCommand.Decide(new(1, ++_attempts), 1, part.Encode());
        return TransactionReply.Decode(Shard.Do(to => to.Raw(decide.Encode().Span)));
    }
}
