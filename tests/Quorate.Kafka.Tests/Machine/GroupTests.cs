using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Members of a group share what there is to do.</summary>
public sealed class GroupTests
{
    private readonly GroupsHarness _group = new();

    public GroupTests() => _group.Streams.Create("t", partitions: 3);

    [Fact]
    public void Who_starts_together_shares_in_one_generation()
    {
        JoinTicket first = _group.Join();
        _group.Pass(60);
        JoinTicket second = _group.Join();
        _group.Pass(60);
        Assert.Null(_group.Joined(first));
        _group.Pass(50);
        JoinAnswer leader = _group.Joined(first)!;
        JoinAnswer other = _group.Joined(second)!;
        Assert.Equal((StreamError.None, 1, "range", first.Member), (leader.Error, leader.Generation, leader.Protocol, leader.Leader));
        Assert.Equal((StreamError.None, 1, "range", first.Member), (other.Error, other.Generation, other.Protocol, other.Leader));
        Assert.Equal([first.Member, second.Member], leader.Members.Select(static member => member.Id));
        Assert.Empty(other.Members);

        SyncTicket waiting = _group.AskSync(second.Member, 1);
        Assert.Null(_group.Synced(waiting, second.Member, 1));
        Assert.Equal((StreamError.None, "a"), _group.Sync(first.Member, 1, $"{first.Member}=a", $"{second.Member}=b"));
        Assert.Equal((StreamError.None, "b"), _group.Synced(waiting, second.Member, 1));
        Assert.Equal(GroupPhase.Stable, _group.State.Phase);
    }

    [Fact]
    public void The_first_are_waited_for_half_a_second_at_most()
    {
        JoinTicket first = _group.Join();
        for (int i = 0; i < 6; i++)
        {
            _group.Pass(80);
            Assert.Null(_group.Joined(first));
            _group.Join();
        }

        _group.Pass(30);
        Assert.Equal(7, _group.Joined(first)!.Members.Count);
    }

    [Theory]
    [InlineData("consumer", "range", "", 5_999, StreamError.InvalidSessionTimeout)]
    [InlineData("consumer", "range", "", 1_800_001, StreamError.InvalidSessionTimeout)]
    [InlineData("connect", "range", "", 10_000, StreamError.InconsistentGroupProtocol)]
    [InlineData("consumer", "sticky", "", 10_000, StreamError.InconsistentGroupProtocol)]
    [InlineData("consumer", "", "", 10_000, StreamError.InconsistentGroupProtocol)]
    [InlineData("", "range", "", 10_000, StreamError.InconsistentGroupProtocol)]
    [InlineData("consumer", "range", "somebody", 10_000, StreamError.UnknownMemberId)]
    public void Who_does_not_fit_is_refused_and_disturbs_nobody(string type, string protocols, string id, int session, StreamError expected)
    {
        string member = _group.Settle(1)[0];
        Assert.Equal(expected, _group.Join(id, type: type, protocols: protocols, session: session).Error);
        Assert.Equal(StreamError.None, _group.Beat(member, 1));
    }

    // KIP-394: a client that has not heard its answer comes again, and would else be there twice.
    [Fact]
    public void Who_needs_an_id_gets_a_place_when_it_comes_back_with_it()
    {
        JoinTicket promise = _group.Join(needsId: true);
        Assert.Equal(StreamError.MemberIdRequired, promise.Error);
        Assert.Equal(GroupPhase.Empty, _group.State.Phase);
        Assert.Equal(promise.Member, _group.Join(promise.Member, needsId: true).Member);
        _group.Pass(100);
        Assert.Equal(1, _group.State.Generation);

        JoinTicket forgotten = _group.Join(needsId: true);
        _group.Pass(10_000);
        Assert.Equal(StreamError.UnknownMemberId, _group.Join(forgotten.Member, needsId: true).Error);
    }

    [Theory]
    [InlineData(1, "range", GroupPhase.Stable)] // A follower that has missed its answer.
    [InlineData(1, "range sticky", GroupPhase.Joining)]
    [InlineData(0, "range", GroupPhase.Joining)] // The leader has seen something that the parts depend on.
    public void Joining_again_begins_anew_only_if_there_is_need(int member, string protocols, GroupPhase expected)
    {
        string[] ids = _group.Settle(2);
        JoinTicket ticket = _group.Join(ids[member], protocols: protocols);
        Assert.Equal(expected, _group.State.Phase);
        Assert.Equal(expected == GroupPhase.Stable, _group.Joined(ticket) is { Generation: 1, Members.Count: 0 });
    }

    [Fact]
    public void A_rebalance_ends_when_the_last_member_has_joined()
    {
        string[] ids = _group.Settle(3);
        _group.Join(ids[2], topics: "u");
        Assert.Equal(StreamError.RebalanceInProgress, _group.Beat(ids[0], 1));
        _group.Join(ids[1]);
        Assert.Equal(1, _group.State.Generation);
        JoinTicket last = _group.Join(ids[0]);
        Assert.Equal((2, ids[0], 3), (_group.State.Generation, _group.Joined(last)!.Leader, _group.Joined(last)!.Members.Count));
    }

    [Fact]
    public void Who_joins_too_late_is_out()
    {
        string[] ids = _group.Settle(3);
        JoinTicket second = _group.Join(ids[1], topics: "u");
        for (int i = 0; i < 4; i++)
        {
            Assert.Null(_group.Joined(second));
            Assert.Equal(StreamError.RebalanceInProgress, _group.Beat(ids[0], 1)); // It lives, but does not join.
            _group.Join(ids[2]);
            _group.Pass(5_000);
        }

        Assert.Equal((2, ids[1]), (_group.State.Generation, _group.Joined(second)!.Leader));
        Assert.Equal([ids[1], ids[2]], _group.Joined(second)!.Members.Select(static member => member.Id));
        Assert.Equal(StreamError.UnknownMemberId, _group.Beat(ids[0], 1));
    }

    // Each names what it knows, best first.
    [Theory]
    [InlineData("a b", "b a", "a b", "a")]
    [InlineData("a b c", "b c", "c b", "b")]
    [InlineData("a c", "b c", "c", "c")]
    public void The_way_of_sharing_is_one_that_all_know_and_most_want(string first, string second, string third, string expected)
    {
        JoinTicket ticket = _group.Join(protocols: first);
        _group.Join(protocols: second);
        _group.Join(protocols: third);
        _group.Pass(500);
        Assert.Equal(expected, _group.Joined(ticket)!.Protocol);
        Assert.Equal(3, _group.Joined(ticket)!.Members.Count);
    }

    [Fact]
    public void Parts_are_those_of_the_last_generation_and_who_was_left_out_has_none()
    {
        string[] ids = _group.Settle(2);
        Assert.Equal((StreamError.None, "1"), _group.Sync(ids[1], 1));
        Assert.Equal((StreamError.IllegalGeneration, ""), _group.Sync(ids[1], 0));
        Assert.Equal((StreamError.UnknownMemberId, ""), _group.Sync("somebody", 1));
        _group.Join(ids[0]);
        Assert.Equal((StreamError.RebalanceInProgress, ""), _group.Sync(ids[1], 1));
        _group.Join(ids[1]);
        Assert.Equal((StreamError.None, "x"), _group.Sync(ids[0], 2, $"{ids[0]}=x"));
        Assert.Equal((StreamError.None, ""), _group.Sync(ids[1], 2));
    }

    [Fact]
    public void Who_never_asks_for_its_part_is_out()
    {
        JoinTicket[] tickets = [_group.Join(), _group.Join()];
        _group.Pass(500);
        SyncTicket waiting = _group.AskSync(tickets[1].Member, 1);
        for (int i = 0; i < 4; i++)
        {
            Assert.Equal(StreamError.None, _group.Beat(tickets[0].Member, 1)); // The leader lives, but gives no parts.
            Assert.Null(_group.Synced(waiting, tickets[1].Member, 1));
            _group.Pass(5_000);
        }

        Assert.Equal(StreamError.UnknownMemberId, _group.Beat(tickets[0].Member, 1));
        Assert.Equal((StreamError.RebalanceInProgress, ""), _group.Synced(waiting, tickets[1].Member, 1));
        JoinTicket again = _group.Join(tickets[1].Member);
        Assert.Equal((2, tickets[1].Member), (_group.Joined(again)!.Generation, _group.Joined(again)!.Leader));
    }

    [Fact]
    public void Silence_for_a_session_is_leaving_and_a_restart_of_replicas_is_none()
    {
        string[] ids = _group.Settle(2);
        for (int i = 0; i < 5; i++)
        {
            _group.Pass(4_000);
            Assert.Equal(i < 2 ? StreamError.None : StreamError.RebalanceInProgress, _group.Beat(ids[0], 1));
            _group.Streams.Restart();
        }

        Assert.Equal(StreamError.UnknownMemberId, _group.Beat(ids[1], 1));
        JoinTicket alone = _group.Join(ids[0]);
        Assert.Single(_group.Joined(alone)!.Members);
    }

    [Fact]
    public void Who_waits_for_an_answer_is_not_silent()
    {
        string[] ids = _group.Settle(2, session: 6_000);
        JoinTicket waiting = _group.Join(ids[0], session: 6_000, rebalance: 60_000);
        for (int i = 0; i < 5; i++)
        {
            _group.Pass(4_000);
            Assert.Equal(StreamError.RebalanceInProgress, _group.Beat(ids[1], 1));
        }

        Assert.Null(_group.Joined(waiting)); // 20 seconds, with a session of 6.
        _group.Join(ids[1], session: 6_000);
        Assert.Equal(2, _group.Joined(waiting)!.Members.Count);
        _group.Pass(5_000);
        Assert.Equal(StreamError.None, _group.Beat(ids[0], 2));
    }

    [Fact]
    public void Members_leave_by_id_or_by_the_name_that_keeps_their_place()
    {
        string[] ids = _group.Settle(3, instances: "i");
        Assert.Equal(
            [StreamError.None, StreamError.UnknownMemberId, StreamError.FencedInstanceId, StreamError.UnknownMemberId],
            _group.Leave(("", "i2"), ("somebody", null), ("somebody", "i1"), ("", "i7")));
        Assert.Equal(GroupPhase.Joining, _group.State.Phase);
        Assert.Equal([StreamError.None, StreamError.None], _group.Leave((ids[0], "i0"), (ids[1], null)));
        Assert.Equal((GroupPhase.Empty, 2), (_group.State.Phase, _group.State.Generation));
    }

    // KIP-345.
    [Fact]
    public void A_kept_place_is_taken_again_without_a_rebalance()
    {
        string[] ids = _group.Settle(2, instances: "i");
        JoinTicket again = _group.Join(instance: "i0");
        JoinAnswer answer = _group.Joined(again)!;
        Assert.Equal((StreamError.None, 1, ""), (answer.Error, answer.Generation, answer.Leader)); // It leads; but if it knew, it would divide anew.
        Assert.Equal((StreamError.None, "0"), _group.Sync(again.Member, 1));
        Assert.Equal(StreamError.FencedInstanceId, _group.Beat(ids[0], 1, "i0"));
        Assert.Equal(StreamError.FencedInstanceId, _group.Join(ids[0], instance: "i0").Error);
        Assert.Equal(StreamError.None, _group.Beat(ids[1], 1, "i1"));

        _group.Join(instance: "i1", topics: "u");
        Assert.Equal(GroupPhase.Joining, _group.State.Phase);
    }

    [Theory]
    [InlineData(FeatureLevel.KafkaValidation, "range sticky", GroupPhase.Stable, "range")]
    [InlineData(FeatureLevel.KafkaValidation, "sticky range", GroupPhase.Syncing, "sticky")]
    [InlineData(FeatureLevel.KafkaValidation - 1, "sticky range", GroupPhase.Stable, "range")]
    public void A_static_member_that_returns_can_change_the_protocol(
        int level, string protocols, GroupPhase phase, string elected)
    {
        _group.Streams.Level = level;
        _group.Settle(1, instances: "i");
        JoinTicket back = _group.Join(instance: "i0", protocols: protocols);
        Assert.Equal((phase, elected), (_group.State.Phase, _group.Joined(back)!.Protocol));
    }

    [Fact]
    public void A_kept_place_outlasts_a_rebalance_but_not_the_session()
    {
        string[] ids = _group.Settle(2, instances: "i", session: 60_000);
        JoinTicket waiting = _group.Join(ids[1], instance: "i1", topics: "t u", session: 60_000);
        _group.Pass(20_000);
        Assert.Equal((2, ids[1]), (_group.Joined(waiting)!.Generation, _group.Joined(waiting)!.Leader));
        Assert.Equal(ids, _group.Joined(waiting)!.Members.Select(static member => member.Id));
        _group.Sync(ids[1], 2, $"{ids[0]}=a", $"{ids[1]}=b");
        JoinTicket back = _group.Join(instance: "i0", session: 60_000);
        Assert.Equal((StreamError.None, "a"), _group.Sync(back.Member, 2));
        _group.Beat(ids[1], 2);
        _group.Pass(59_000);
        _group.Beat(ids[1], 2);
        _group.Pass(1_000);
        Assert.Equal(StreamError.UnknownMemberId, _group.Beat(back.Member, 2, "i0"));
    }

    [Fact]
    public void Who_waits_hears_that_its_place_was_taken_or_its_group_deleted()
    {
        string[] ids = _group.Settle(2, instances: "i");
        JoinTicket waiting = _group.Join(ids[0], instance: "i0");
        (uint, ulong) mark = GroupQueries.MarkOf(_group.Streams.Store, GroupsHarness.Name);
        JoinTicket other = _group.Join(instance: "i0");
        Assert.NotEqual(mark, GroupQueries.MarkOf(_group.Streams.Store, GroupsHarness.Name));
        Assert.Equal(StreamError.FencedInstanceId, _group.Joined(waiting)!.Error);
        _group.Leave(("", "i0"), ("", "i1"));
        _group.Streams.Do(static to => DeleteGroup.Write(to, GroupsHarness.Name));
        Assert.Equal(StreamError.UnknownMemberId, _group.Joined(other)!.Error);
    }

    [Fact]
    public void A_heartbeat_writes_one_small_row()
    {
        string id = _group.Settle(1)[0];
        _group.Pass(3_000);
        var before = _group.Streams.Store.Records.ToDictionary(static row => Convert.ToHexString(row.Key), static row => Convert.ToHexString(row.Value));
        _group.Beat(id, 1);
        var written = _group.Streams.Store.Records.Where(row => before.GetValueOrDefault(Convert.ToHexString(row.Key)) != Convert.ToHexString(row.Value)).ToList();
        Assert.Equal(before.Count, _group.Streams.Store.Count);
        (byte[] key, byte[] value) = Assert.Single(written);
        Assert.InRange(key.Length + value.Length, 1, 20);
    }

    [Fact]
    public void Signs_of_life_are_taken_while_the_disk_is_nearly_full()
    {
        var command = new ByteWriter();
        Heartbeat.Write(command, GroupsHarness.Name, new(1, "id", null));
        Assert.Equal(CommandUrgency.MovesDeadline, _group.Streams.Machine.UrgencyOf(command.Written));
    }

    [Theory]
    [InlineData(JoinGroup.Number)]
    [InlineData(SyncGroup.Number)]
    [InlineData(CommitOffsets.Number)]
    public void A_new_group_can_consume_on_a_full_disk(byte command) =>
        Assert.Equal(CommandUrgency.FreesSpace, _group.Streams.Machine.UrgencyOf([command]));

    [Fact]
    public void A_group_without_members_and_offsets_is_forgotten()
    {
        int rows = _group.Streams.Store.Count;
        _group.Leave((_group.Settle(1)[0], null));
        _group.Pass(11 * 60 * 1000);
        Assert.Equal(rows, _group.Streams.Store.Count);
        Assert.Null(_group.Streams.Machine.NextDeadline);
    }
}
