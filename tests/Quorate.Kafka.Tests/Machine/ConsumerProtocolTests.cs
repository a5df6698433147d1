using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Groups of the consumer protocol (KIP-848). The machine restarts before every heartbeat.</summary>
public sealed class ConsumerProtocolTests
{
    private readonly GroupsHarness _group = new();

    public ConsumerProtocolTests() => _group.Streams.Create("t", partitions: 4);

    [Fact]
    public void A_partition_moves_only_after_its_owner_has_revoked_it()
    {
        Assert.Equal("1: 0 1 2 3", Join("a"));
        Assert.Equal("2: ", Join("b"));
        Assert.Equal("1: 0 1", Beat("a", 1));
        Assert.Equal("1: 0 1", Beat("a", 1, [0, 1, 2]));
        Assert.Equal(("2: ", GroupPhase.Reconciling), (Beat("b", 2), _group.State.Phase));
        Assert.Equal("2: 0 1", Beat("a", 1, [0, 1]));
        Assert.Equal(("2: 2 3", GroupPhase.Stable), (Beat("b", 2), _group.State.Phase));
        Assert.Equal("-1: ", Beat("a", ConsumerReport.Leaves));
        Assert.Equal("3: 0 1 2 3", Beat("b", 2));
    }

    [Fact]
    public void A_restore_of_the_group_needs_its_feature_level()
    {
        _group.Streams.Level = FeatureLevel.Kafka4;
        _group.Commit(1);
        Assert.Equal(FeatureLevel.First, _group.Streams.RestoreLevel);
        Join("a");
        Assert.Equal(FeatureLevel.Kafka4, _group.Streams.RestoreLevel);
    }

    [Fact]
    public void An_epoch_commits_until_it_loses_a_partition()
    {
        Join("a");
        Join("b");
        Beat("a", 1);
        Assert.Equal(StreamError.None, _group.Commit(5, "a", 1, partition: 3));
        Beat("a", 1, [0, 1]);
        Assert.Equal(StreamError.StaleMemberEpoch, _group.Commit(6, "a", 1, partition: 3));
        Beat("b", ConsumerReport.Leaves);
        Assert.Equal("3: 0 1 2 3", Beat("a", 2));
        Assert.Equal(StreamError.None, _group.Commit(7, "a", 2));
        Assert.Equal(StreamError.StaleMemberEpoch, _group.Commit(8, "a", 4));
        Assert.Equal(StreamError.UnknownMemberId, _group.Commit(8, "b", 2));
        Assert.Equal(StreamError.UnknownMemberId, _group.Commit(8));
        Assert.Equal((7, 5), (_group.OffsetOf(), _group.OffsetOf(partition: 3)));
    }

    [Fact]
    public void A_lost_response_is_repeated_but_a_lost_partition_fences()
    {
        Join("a");
        Join("b");
        Beat("a", 1, [0, 1]);
        Beat("b", ConsumerReport.Leaves);
        Assert.Equal("2: 0 1", Beat("a", 1, [0, 1]));
        Assert.Equal("FencedMemberEpoch", Beat("a", 1, [0, 1, 2]));
        Assert.Equal("3: 0 1 2 3", Beat("a", 2));
        Assert.Equal("FencedMemberEpoch", Beat("a", 1, [0, 1]));
    }

    [Fact]
    public void Members_are_evicted_by_the_rebalance_timeout_and_the_session_timeout()
    {
        Join("a");
        Join("b");
        Beat("a", 1);
        _group.Pass(4_900);
        Assert.Equal("1: 0 1", Beat("a", 1));
        _group.Pass(200);
        Assert.Equal(("UnknownMemberId", "3: 0 1 2 3"), (Beat("a", 1), Beat("b", 2)));
        _group.Pass(44_900);
        Assert.Equal(GroupPhase.Stable, _group.State.Phase);
        _group.Pass(200);
        Assert.Equal(GroupPhase.Empty, _group.State.Phase);
        _group.Settle(2);
        Assert.Equal((false, GroupPhase.Stable), (_group.State.IsConsumerProtocol, _group.State.Phase));
    }

    [Theory]
    [InlineData("9000", 9_000)]
    [InlineData("", 20_000)]
    public void A_groups_session_timeout_overrides_that_of_the_brokers(string value, int expected)
    {
        _group.Streams.Set("", (BrokerSettings.ConsumerSession, "20000"));
        foreach (string each in new[] { "7000", value })
        {
            var changes = new Dictionary<string, string> { ["consumer.session.timeout.ms"] = each };
            _group.Streams.Do(to => GroupSettings.Write(to, GroupsHarness.Name, replacesAll: false, changes));
        }

        Join("a");
        _group.Pass(expected - 100);
        Assert.Equal(GroupPhase.Stable, _group.State.Phase);
        _group.Pass(200);
        Assert.Equal(GroupPhase.Empty, _group.State.Phase);
    }

    [Fact]
    public void A_static_member_returns_without_a_rebalance()
    {
        Join("a", "seat");
        Assert.Equal("UnreleasedInstanceId", Join("b", "seat"));
        Assert.Equal("-2: ", Send(new(new MemberClaim(ConsumerReport.StepsAway, "a", "seat"))));
        Assert.Equal(StreamError.StaleMemberEpoch, _group.Commit(1, "a", 1));
        Assert.Equal("1: 0 1 2 3", Join("b", "seat"));
        Assert.Equal("FencedInstanceId", Send(new(new MemberClaim(1, "a", "seat"))));
    }

    [Fact]
    public void The_assignment_follows_the_topic()
    {
        Join("a");
        _group.Streams.Do(static to => AddPartitions.Write(to, "t", 5));
        Assert.Equal("2: 0 1 2 3 4", Beat("a", 1));
        _group.Streams.Do(static to => DeleteTopic.Write(to, "t"));
        _group.Streams.Create("t", partitions: 5);
        Assert.Equal("2: ", Beat("a", 2));
        Assert.Equal("3: 0 1 2 3 4", Beat("a", 2, []));
    }

    [Fact]
    public void A_group_changes_its_protocol_and_back()
    {
        string old = _group.Join().Member;
        Assert.Equal("CoordinatorLoadInProgress", Join("a"));
        _group.Pass(500);
        byte[] all = ClassicPayloads.WriteAssignment(Partitions("t", [0, 1, 2, 3]));
        _group.Streams.Do(to => SyncGroup.Write(to, GroupsHarness.Name, new(1, old, null), [(old, all)]));
        Assert.Equal("2: ", Join("a"));
        Assert.Equal(StreamError.None, _group.Commit(1, old, 1, partition: 3));
        Assert.Equal("2: 0 1", Rejoin(old, 1));
        Assert.Equal(StreamError.IllegalGeneration, _group.Commit(2, old, 1, partition: 3));
        Assert.Equal(("2: 2 3", StreamError.None), (Beat("a", 2), _group.Beat(old, 2)));

        Beat("a", ConsumerReport.Leaves);
        Assert.Equal("3: 0 1 2 3", Rejoin(old, 2));
        Assert.Equal(StreamError.RebalanceInProgress, _group.Beat(old, 3));
        Assert.Equal((old, false), (_group.Joined(_group.Join(old))!.Leader, _group.State.IsConsumerProtocol));
    }

    [Fact]
    public void A_group_with_assignments_of_its_own_format_is_not_converted()
    {
        string[] members = _group.Settle(2);
        Assert.Equal(("GroupIdNotFound", StreamError.None), (Join("a"), _group.Beat(members[0], 1)));
    }

    [Fact]
    public void The_protocol_waits_for_its_feature_level()
    {
        _group.Streams.Level = FeatureLevel.Kafka4 - 1;
        Assert.Equal("UnsupportedVersion", Join("a"));
        Assert.Null(_group.State);
    }

    // Requests are random and some are damaged. One replica keeps its memory, and the other reads its rows again.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Category", "Slow")]
    public void No_sequence_of_requests_gives_a_partition_two_holders(ulong seed)
    {
        (var random, var other, int shared) = (new Prng(seed), new GroupsHarness(), 0);
        other.Streams.Create("t", partitions: 4);
        List<(MemberFacts Facts, ConsumerProgress Progress)> members = [];
        for (int step = 0; step < 2000; step++)
        {
            var who = new MemberClaim(0, "", random.Chance(1, 2) ? $"seat{random.Below(3)}" : null);
            if (members.Count > 0 && random.Chance(9, 10))
            {
                (MemberFacts facts, ConsumerProgress progress) = members[random.Below(members.Count)];
                int epoch = _group.State!.IsConsumerProtocol ? progress.Epoch : _group.State.Generation;
                who = new(random.Chance(1, 10) ? -random.Below(3) : epoch, facts.Id, facts.Instance);
            }

            byte[] command = RandomCommand(random, who);
            if (random.Chance(1, 8)) { command[1 + random.Below(command.Length - 1)] = (byte)random.Below(256); }
            _group.Streams.Restart();
            Assert.Equal(other.Streams.Do(to => to.Raw(command)), _group.Streams.Do(to => to.Raw(command)));
            other.Pass(600);
            _group.Pass(600);
            uint number = _group.State?.Number ?? 0;
            members = GroupQueries.Members(_group.Streams.Store, number)
                .ConvertAll(each => (each.Facts, GroupQueries.ProgressOf(_group.Streams.Store, number, each.Number)));
            Assert.Distinct(members.SelectMany(static each => each.Progress.Held));
            shared += members.Count(static each => each.Progress.Held.Any()) > 1 ? 1 : 0;
        }

        Assert.InRange(shared, 100, 2000);
    }

    private static byte[] RandomCommand(Prng random, MemberClaim who)
    {
        var to = new ByteWriter();
        int[] owned = [.. Enumerable.Range(0, 4).Where(_ => who.Generation > 0 && random.Chance(1, 3))];
        byte[] assignment = ClassicPayloads.WriteAssignment(Partitions("t", owned));
        switch (random.Below(10))
        {
            case 0:
                byte[] metadata = [0, 1, .. ClassicPayloads.WriteSubscription(["t"])[2..], .. assignment[2..]];
                var facts = new MemberFacts(who.Id, who.Instance, "", "", 10_000, 5_000, [new("range", metadata)]);
                JoinGroup.Write(to, GroupsHarness.Name, needsId: random.Chance(1, 4), "consumer", facts);
                break;
            case 1 or 2:
                SyncGroup.Write(to, GroupsHarness.Name, who, [(who.Id, assignment)]);
                break;
            case 3:
                Heartbeat.Write(to, GroupsHarness.Name, who);
                break;
            case 4:
                ResolveTopics.Write(to, GroupsHarness.Name, who.Id, "", 1, ["changes.x"]);
                break;
            default:
                ConsumerHeartbeat.Write(to, GroupsHarness.Name, new(who)
                {
                    RebalanceTimeout = 5_000,
                    Names = ["t", "changes.x"],
                    Owned = Partitions("", owned),
                });
                break;
        }

        return to.ToArray();
    }

    private static ImmutableArray<GroupPartition> Partitions(string name, int[] indexes) =>
        [.. indexes.Select(index => new GroupPartition(name, 1, index))];

    private string Rejoin(string id, int generation)
    {
        Assert.Equal(StreamError.RebalanceInProgress, _group.Beat(id, generation));
        JoinAnswer joined = _group.Joined(_group.Join(id))!;
        Assert.Equal(("", "range"), (joined.Leader, joined.Protocol));
        SyncTicket ticket = _group.AskSync(id, joined.Generation);
        SyncAnswer synced =
            GroupQueries.AnswerSync(
                _group.Streams.Store, GroupsHarness.Name, ticket, new(joined.Generation, id, null))!;
        IEnumerable<int> indexes =
            ClassicPayloads.ReadAssignment(synced.Part, out _)!.Select(static each => each.Index);
        return $"{joined.Generation}: {string.Join(' ', indexes)}";
    }

    private string Join(string id, string? instance = null) =>
        Send(new(new MemberClaim(ConsumerReport.Joins, id, instance)) { RebalanceTimeout = 5_000, Names = ["t"] });

    private string Beat(string id, int epoch, int[]? owned = null) =>
        Send(new(new MemberClaim(epoch, id, null)) { Owned = owned is null ? null : Partitions("", owned) });

    // Returns the error, or "epoch: partitions".
    private string Send(ConsumerReport report)
    {
        _group.Streams.Restart();
        var reply =
            ConsumerReply.Read(_group.Streams.Do(to => ConsumerHeartbeat.Write(to, GroupsHarness.Name, report)));
        return reply.Error != StreamError.None
            ? reply.Error.ToString()
            : $"{reply.Epoch}: {string.Join(' ', reply.Assigned.Select(static each => each.Index))}";
    }
}
