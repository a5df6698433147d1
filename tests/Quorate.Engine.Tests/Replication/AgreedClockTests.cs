using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Members with scripted wall clocks, whose questions are answered a tick later.</summary>
public sealed class AgreedClockTests
{
    private const int Tick = 10;
    private const int TimeoutTicks = 100;
    private const long Day = 86_400_000;
    private const long Start = 1_700_000_000_000;

    private readonly List<Member> _members = [];
    private readonly List<(Member From, Member To, long Asked)> _questions = [];
    private long _steady = 5000;

    private long Present => Start + _steady;

    [Theory]
    [InlineData(new long[] { 0, 0, Day })]
    [InlineData(new long[] { -Day, 0, 0 })]
    [InlineData(new long[] { -Day, 0, Day })]
    [InlineData(new long[] { Day, 0, 0, 0 })]
    [InlineData(new long[] { Day, Day, 0, 0, 0 })]
    public void A_minority_of_wrong_clocks_moves_no_members_time(long[] offsets)
    {
        Create(offsets);
        for (int tick = 0; tick < 2 * TimeoutTicks; tick++)
        {
            Run(1);
            Assert.All(_members.Where(static member => !member.Clock.IsStarting), AssertRight);
        }

        Assert.All(_members, static member => Assert.True(member.Clock.IsConfirmed));
        Assert.All(_members, static member => Assert.InRange(member.Clock.Offset - member.Offset, -Tick, Tick));
        Assert.All(
            _members, member => Assert.InRange(Present - member.Clock.MajorityReachedTime, 0, TimeoutTicks * Tick));
    }

    [Fact]
    public void A_right_clock_is_used_as_it_is()
    {
        Create(0, 0, 0);
        Run(TimeoutTicks);
        Assert.All(_members, member => Assert.Equal(Present, member.Clock.Now));
    }

    [Theory]
    [InlineData(2, Day)]
    [InlineData(2, -Day)]
    [InlineData(3, Day)]
    [InlineData(3, -Day)]
    public void Of_two_running_members_the_one_whose_clock_jumps_is_wrong_also_after_its_restart(int voters, long jump)
    {
        Create(new long[voters]);
        Run(TimeoutTicks);
        foreach (Member third in _members.Skip(2)) { third.IsDown = true; }
        _members[0].Offset = jump;
        Run(3 * TimeoutTicks);
        Assert.All(_members.Take(2), AssertRight);
        _members[0].Restart();
        Run(TimeoutTicks);
        Assert.All(_members.Take(2), AssertRight);
    }

    [Theory]
    [InlineData(Day)]
    [InlineData(-Day)]
    public void Two_members_that_start_and_disagree_take_the_earlier_time_that_their_logs_allow(long offset)
    {
        Create(offset, 0, 0);
        _members[2].IsDown = true;
        Run(2 * TimeoutTicks);
        Assert.All(_members.Take(2), AssertRight);
        Assert.All(_members.Take(2), static member => Assert.False(member.Clock.IsConfirmed));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_time_follows_when_all_clocks_are_corrected(int voters)
    {
        Create([.. Enumerable.Repeat(Day, voters)]);
        Run(TimeoutTicks + 1);
        _members.ForEach(static member => member.Offset = 0);
        Run(3);
        Assert.All(_members, AssertRight);
    }

    [Fact]
    public void A_member_that_hears_nobody_waits_for_an_election_timeout_and_confirms_nothing()
    {
        Create(Day, 0, 0);
        _members[1].IsDown = _members[2].IsDown = true;
        Run(TimeoutTicks - 1);
        AgreedClock clock = _members[0].Clock;
        Assert.True(clock.IsStarting);
        Run(1);
        Assert.Equal((false, false, 0L), (clock.IsStarting, clock.IsConfirmed, clock.MajorityReachedTime));
    }

    [Fact]
    public void Members_of_an_earlier_release_are_not_asked()
    {
        Create(Day, 0, 0);
        _members[0].Clock.Tick(Present + Day, _steady, canPoll: false);
        Assert.Empty(_questions);
        Assert.Equal(Present + Day, _members[0].Clock.Now);
    }

    private void AssertRight(Member member) => Assert.InRange(member.Clock.Now - Present, -Tick, Tick);

    private void Create(params long[] offsets) =>
        _members.AddRange(offsets.Select((offset, i) => new Member(this, new((ulong)i + 1)) { Offset = offset }));

    private void Run(int ticks)
    {
        for (int i = 0; i < ticks; i++)
        {
            (Member From, Member To, long Asked)[] arrived = [.. _questions];
            _questions.Clear();
            _steady += Tick;
            foreach (Member member in _members.Where(static member => !member.IsDown))
            {
                member.Clock.Tick(Present + member.Offset, _steady, canPoll: true);
            }

            foreach ((Member from, Member to, long asked) in arrived)
            {
                if (!to.IsDown && to.Clock.AnswerTo(asked) is { } answer) { from.Clock.OnAnswer(to.Self, answer); }
            }
        }
    }

    private sealed class Member : IClockEnvironment
    {
        private readonly AgreedClockTests _all;

        public Member(AgreedClockTests all, NodeId self)
        {
            (_all, Self) = (all, self);
            Clock = new(this, Tick, TimeoutTicks);
        }

        public AgreedClock Clock { get; private set; }

        public long Offset { get; set; }

        public bool IsDown { get; set; }

        public NodeId Self { get; }

        public IEnumerable<NodeId> Voters => _all._members.Select(static member => member.Self);

        public long LastStamp => Start;

        public void Restart() => Clock = new(this, Tick, TimeoutTicks);

        public bool IsReachable(NodeId voter) => !Find(voter).IsDown;

        public void SendPoll(NodeId voter, long monotonic) => _all._questions.Add((this, Find(voter), monotonic));

        private Member Find(NodeId node) => _all._members[(int)node.Value - 1];
    }
}
