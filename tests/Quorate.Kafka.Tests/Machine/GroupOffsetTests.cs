using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Groups tell how far they are, and it is kept for as long as somebody may want it.</summary>
public sealed class GroupOffsetTests
{
    private const long Day = 24 * 60 * 60 * 1000;

    private readonly GroupsHarness _group = new();

    public GroupOffsetTests() => _group.Streams.Create("t", partitions: 3);

    [Theory]
    [InlineData(GroupPhase.Empty, true, StreamError.None)]
    [InlineData(GroupPhase.Empty, false, StreamError.UnknownMemberId)]
    [InlineData(GroupPhase.Stable, true, StreamError.UnknownMemberId)] // A tool, or a consumer that chose its partitions itself: not while others share them.
    [InlineData(GroupPhase.Stable, false, StreamError.None)]
    [InlineData(GroupPhase.Joining, false, StreamError.None)] // What was read until now.
    [InlineData(GroupPhase.Syncing, false, StreamError.RebalanceInProgress)]
    public void Who_may_tell_offsets_depends_on_the_phase(GroupPhase phase, bool isStranger, StreamError expected)
    {
        string id = _group.Settle(1)[0];
        int generation = 1;
        if (phase == GroupPhase.Empty) { _group.Leave((id, null)); }
        if (phase == GroupPhase.Joining) { _group.Join(); }
        if (phase == GroupPhase.Syncing) { generation = _group.Joined(_group.Join(id))!.Generation; }
        Assert.Equal(phase, _group.State.Phase);
        Assert.Equal(expected, isStranger ? _group.Commit(5) : _group.Commit(5, id, generation));
        Assert.Equal(expected == StreamError.None ? 5 : -1, _group.OffsetOf());
    }

    [Fact]
    public void What_cannot_be_kept_is_refused()
    {
        string id = _group.Settle(1)[0];
        Assert.Equal(StreamError.IllegalGeneration, _group.Commit(5, id, 2));
        Assert.Equal(StreamError.IllegalGeneration, _group.Commit(5, id, 2, group: "other"));
        Assert.Equal(StreamError.UnknownTopicOrPartition, _group.Commit(5, id, 1, partition: 3));
        Assert.Equal(StreamError.UnknownTopicOrPartition, _group.Commit(5, id, 1, topic: "u"));
        Assert.Equal(StreamError.OffsetMetadataTooLarge, _group.Commit(5, id, 1, metadata: new string('x', 4097)));
        Assert.Equal(StreamError.None, _group.Commit(5, id, 1, metadata: new string('x', 4096)));
        Assert.Equal(StreamError.None, _group.Commit(7, id, 1, topic: "changes.users"));
        Assert.Equal((5, 7), (_group.OffsetOf(), _group.OffsetOf("changes.users")));
    }

    [Fact]
    public void A_commit_is_a_sign_of_life()
    {
        string id = _group.Settle(1)[0];
        for (int i = 0; i < 4; i++)
        {
            _group.Pass(9_000);
            Assert.Equal(StreamError.None, _group.Commit(i, id, 1));
        }
    }

    [Fact]
    public void Offsets_count_from_the_end_of_the_group()
    {
        string id = _group.Settle(1)[0];
        _group.Commit(5, id, 1);
        for (int i = 0; i < 30; i++) { _group.Streams.Clock += Day; _group.Beat(id, 1); _group.Pass(1); } // Its time-outs are looked at after the heartbeat.
        Assert.Equal(5, _group.OffsetOf());
        _group.Leave((id, null));
        _group.Pass((7 * Day) - 1);
        Assert.Equal(5, _group.OffsetOf());
        _group.Pass(1);
        Assert.Null(GroupQueries.Find(_group.Streams.Store, GroupsHarness.Name));
    }

    [Fact]
    public void Offsets_of_who_is_no_group_count_from_the_commit()
    {
        _group.Commit(5);
        _group.Pass(3 * Day);
        _group.Commit(6, partition: 1);
        _group.Commit(7, partition: 2, keptFor: 30 * Day);
        _group.Pass(4 * Day);
        Assert.Equal((-1, 6, 7), (_group.OffsetOf(), _group.OffsetOf(partition: 1), _group.OffsetOf(partition: 2)));
        _group.Pass(3 * Day);
        Assert.Equal((-1, 7), (_group.OffsetOf(partition: 1), _group.OffsetOf(partition: 2)));
    }

    [Fact]
    public void Offsets_of_topics_that_a_group_reads_no_more_expire()
    {
        _group.Streams.Create("u");
        string id = _group.Settle(1)[0];
        _group.Commit(5, id, 1);
        _group.Commit(6, id, 1, topic: "u");
        for (int i = 0; i < 8; i++) { _group.Streams.Clock += Day; _group.Beat(id, 1); _group.Pass(1); }
        Assert.Equal((5, -1), (_group.OffsetOf(), _group.OffsetOf("u")));
    }

    [Fact]
    public void A_topic_takes_its_offsets_along()
    {
        _group.Commit(5);
        _group.Commit(9, topic: "changes.users");
        int rows = _group.Streams.Store.Count;
        _group.Streams.Do(static to => DeleteTopic.Write(to, "t"));
        Assert.Equal(-1, _group.OffsetOf());
        _group.Streams.Create("t");
        Assert.Equal(-1, _group.OffsetOf());
        Assert.Single(GroupQueries.Offsets(_group.Streams.Store, _group.State.Number));
        _group.Pass(Day);
        Assert.Equal(rows - 1, _group.Streams.Store.Count);
        Assert.Equal(9, _group.OffsetOf("changes.users"));
    }

    [Fact]
    public void Groups_and_offsets_can_be_deleted_when_nobody_needs_them()
    {
        string id = _group.Settle(1)[0];
        _group.Commit(5, id, 1);
        _group.Streams.Create("u");
        _group.Commit(6, id, 1, topic: "u");
        Assert.Equal([StreamError.None, StreamError.GroupSubscribedToTopic, StreamError.None, StreamError.UnknownTopicOrPartition], Delete("t", "u", "gone"));
        Assert.Equal((5, -1), (_group.OffsetOf(), _group.OffsetOf("u")));
        Assert.Equal(StreamError.NonEmptyGroup, DeleteGroupNow());
        _group.Leave((id, null));
        Assert.Equal([StreamError.None, StreamError.None], Delete("t"));
        Assert.Equal(StreamError.None, DeleteGroupNow());
        Assert.Equal(StreamError.GroupIdNotFound, DeleteGroupNow());
        Assert.Equal([StreamError.GroupIdNotFound], Delete("t"));
    }

    [Theory]
    [InlineData(FeatureLevel.KafkaValidation, 1, StreamError.NonEmptyGroup)]
    [InlineData(FeatureLevel.KafkaValidation - 1, 0, StreamError.None)]
    public void Deletions_do_not_hide_an_open_transaction(int level, int pending, StreamError deletion)
    {
        StreamsHarness streams = _group.Streams;
        streams.Level = level;
        _group.Commit(5);
        (_, long producer, short epoch) =
            TakeTransactionalId.ReadReply(streams.Do(static to => TakeTransactionalId.Write(to, "id", 60_000)));
        streams.Do(to => EnlistGroup.Write(to, "id", producer, epoch, GroupsHarness.Name));
        streams.Do(to => StageOffsets.Write(
            to, "id", producer, epoch, heard: 1, GroupsHarness.Name, new(-1, "", null), [new("t", 0, 9, -1, "")]));

        Assert.Equal([StreamError.None, StreamError.None], Delete("t"));
        Assert.Equal(-1, _group.OffsetOf());
        Assert.Equal(pending, GroupQueries.FindOffset(streams.Store, _group.State.Number, "t", 0)?.Pending ?? 0);
        Assert.Equal(deletion, DeleteGroupNow());

        streams.Do(to => EndTransaction.Write(to, "id", producer, epoch, heard: 1, commits: true));
        Assert.Equal(9, _group.OffsetOf());
        Assert.Equal(StreamError.None, DeleteGroupNow());
    }

    // As the commands of transactions do.
    [Fact]
    public void Offsets_of_open_transactions_are_expected()
    {
        string id = _group.Settle(1)[0];
        var state = new StreamState(new(), static () => false, listener: null);
        state.Open(_group.Streams.Store);
        state.Begin(_group.Streams.Store, new LogIndex(1000), _group.Streams.Clock, _group.Streams.Time);
        Assert.Equal(StreamError.None, OffsetBook.Judge(state, GroupsHarness.Name, new(-1, "", null), isTransactional: true));
        Assert.Equal(StreamError.None, OffsetBook.Judge(state, GroupsHarness.Name, new(1, id, null), isTransactional: true));
        Assert.Equal(StreamError.IllegalGeneration, OffsetBook.Judge(state, GroupsHarness.Name, new(2, id, null), isTransactional: true));
        OffsetBook.Expect(state, GroupsHarness.Name, "t", 0, 1);
        Assert.Equal((-1, 1), Expected());
        OffsetBook.Expect(state, GroupsHarness.Name, "t", 0, -1);
        OffsetBook.Commit(state, GroupsHarness.Name, new("t", 0, 8, -1, ""));
        Assert.Equal((8, 0), Expected());

        (long, int) Expected() => GroupQueries.FindOffset(_group.Streams.Store, _group.State.Number, "t", 0) is { } offset ? (offset.Offset, offset.Pending) : default;
    }

    private StreamError DeleteGroupNow() => CreateTopic.ReadReply(_group.Streams.Do(static to => DeleteGroup.Write(to, GroupsHarness.Name)));

    private List<StreamError> Delete(params string[] topics) =>
        LeaveGroup.ReadReply(_group.Streams.Do(to => DeleteOffsets.Write(to, GroupsHarness.Name, topics.Select(static topic => (topic, 0)))));
}
