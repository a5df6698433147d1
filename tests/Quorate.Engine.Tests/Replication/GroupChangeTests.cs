using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>How a group becomes what the map wants, one change after the other.</summary>
public sealed class GroupChangeTests
{
    // Goal: from any members to any that are wanted, a group gets there, and survives as many failures all the time as it did before or will in the end; only who has no vote is
    // removed; a change of several voters is one change. Method: random groups; newcomers are in sync after a while, in any order.
    [Fact]
    public void A_group_comes_to_what_is_wanted_and_is_never_weaker_on_the_way()
    {
        for (ulong seed = 1; seed <= 3_000; seed++)
        {
            var random = new Prng(seed);
            Placement[] before = [.. Some(random, 0, 7)];
            Placement[] staying = [.. before.Where(_ => random.Chance(2, 3)).Select(placement => placement with { Role = PartOf(random) })];
            ImmutableArray<Placement> wanted =
            [
                .. before.Except(staying).Where(placement => staying.All(other => other.Replica != placement.Replica)).Select(static placement => placement with { Role = ReplicaRole.None }),
                .. staying, .. Some(random, 100, 4),
            ];
            if (wanted.All(static placement => placement.Role != ReplicaRole.Voter)) { continue; }
            var now = Membership.Empty with { Voters = Ids(before, ReplicaRole.Voter), Learners = Ids(before, ReplicaRole.Learner) };
            int fewest = Math.Min(now.Voters.Length, Ids(wanted, ReplicaRole.Voter).Length);
            int steps = 0;
            while (!IsDone(now, wanted))
            {
                Assert.True(++steps < 50, $"seed {seed}: {string.Join(' ', now.Voters)} does not become {string.Join(' ', wanted)}");
                // The leader reports the removal to the map.
                wanted = wanted.RemoveAll(
                    placement => placement.Role == ReplicaRole.None && !now.Contains(placement.Replica));
                GroupChange? change = GroupChange.Next(now, wanted, _ => random.Chance(1, 2), static _ => false, isStable: true);
                if (change is null) { continue; }
                Assert.DoesNotContain(change.Steps, step => step.Step == MembershipStep.Remove && now.IsVoter(step.Replica));
                Assert.Null(MembershipRules.Apply(now, new(change.Steps, JointTransition.Auto, default), out Membership next));
                if (next.IsJoint) { Assert.Null(MembershipRules.Apply(next, MembershipChange.Leave, out next)); }
                Assert.True(next.Voters.Length >= fewest, $"seed {seed}: {next.Voters.Length} vote, {fewest} were enough");
                now = next;
            }

            Assert.Null(GroupChange.Next(now, wanted, static _ => true, static _ => false, isStable: true));
        }
    }

    // Goal: one replica goes and another comes in a single change, and not before the newcomer can vote.
    [Fact]
    public void A_replica_is_replaced_in_one_change()
    {
        var now = Membership.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)) with { Learners = [new(4)] };
        ImmutableArray<Placement> wanted = [At(1, ReplicaRole.Voter), At(2, ReplicaRole.Voter), At(3, ReplicaRole.None), At(4, ReplicaRole.Voter)];
        Assert.Null(GroupChange.Next(now, wanted, static _ => false, static _ => false, isStable: true));
        Assert.Equal(
            [(MembershipStep.AddVoter, new(4)), (MembershipStep.AddLearner, new(3))],
            GroupChange.Next(now, wanted, static _ => true, static _ => false, isStable: true)!.Steps);
    }

    // Goal: a newcomer that is called off does not cost the vote of the one in whose place it was to come, before the map has heard of it.
    [Fact]
    public void A_group_does_not_shrink_while_a_newcomer_is_called_off()
    {
        var now = Membership.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
        ImmutableArray<Placement> wanted = [At(1, ReplicaRole.Voter), At(2, ReplicaRole.Voter), At(3, ReplicaRole.None), At(4, ReplicaRole.None)];
        Assert.Equal([(MembershipStep.Remove, new(4))], GroupChange.Next(now with { Learners = [new(4)] }, wanted, static _ => true, static id => id.Value == 4, isStable: true)!.Steps);
        Assert.Null(GroupChange.Next(now, wanted, static _ => true, static id => id.Value == 4, isStable: true));
        Assert.Equal([(MembershipStep.AddLearner, new(3))], GroupChange.Next(now, wanted[..3], static _ => true, static _ => false, isStable: true)!.Steps);
    }

    // Goal: nobody waits for the successor of a replica whose node has left the cluster; but one that can vote must be left.
    [Fact]
    public void Who_has_left_the_cluster_is_let_go_at_once()
    {
        var now = Membership.Of(new ReplicaId(1), new ReplicaId(2)) with { Learners = [new(3)] };
        ImmutableArray<Placement> wanted = [At(1, ReplicaRole.Voter), At(2, ReplicaRole.None), At(3, ReplicaRole.Voter)];
        Assert.Equal([(MembershipStep.AddLearner, new(2))], GroupChange.Next(now, wanted, static _ => false, static id => id.Value == 2, isStable: true)!.Steps);
        Assert.Null(GroupChange.Next(now, [At(1, ReplicaRole.None), At(2, ReplicaRole.None), At(3, ReplicaRole.Voter)], static _ => false, static _ => true, isStable: true));
    }

    [Fact]
    public void One_follower_makes_room_if_all_voters_have_a_successor_on_their_node()
    {
        var now = Membership.Of(new ReplicaId(1), new ReplicaId(2)) with { Learners = [new(3), new(4)] };
        Placement[] old = [At(1, ReplicaRole.None), At(2, ReplicaRole.None)];
        ImmutableArray<Placement> wanted =
            [.. old, new(new(3), old[0].Node, ReplicaRole.Voter), new(new(4), old[1].Node, ReplicaRole.Voter)];
        Assert.Equal([(MembershipStep.AddLearner, new(2))], GroupChange.MakeRoom(now, wanted, leader: new(1))!.Steps);
        Assert.Null(GroupChange.MakeRoom(now, wanted.Add(At(5, ReplicaRole.Voter)), leader: new(1)));
        Assert.Null(GroupChange.MakeRoom(now with { Voters = [new(1)] }, wanted, leader: new(1)));
    }

    // Goal: who has lost its vote is removed only once the others know that on their disks.
    [Fact]
    public void A_learner_stays_until_its_demotion_is_known()
    {
        var now = Membership.Of(new ReplicaId(1)) with { Learners = [new(2)] };
        ImmutableArray<Placement> wanted = [At(1, ReplicaRole.Voter), At(2, ReplicaRole.None)];
        Assert.Null(GroupChange.Next(now, wanted, static _ => true, static _ => true, isStable: false));
        Assert.Equal([(MembershipStep.Remove, new(2))], GroupChange.Next(now, wanted, static _ => true, static _ => true, isStable: true)!.Steps);
    }

    // Goal: who left the cluster right before the map began is in no list, and keeps its replicas until their groups have let them go.
    [Fact]
    public void Who_left_before_the_map_began_keeps_its_vote()
    {
        ImmutableArray<Placement> members = [At(1, ReplicaRole.Voter)];
        PlacementTable table = PlacementTable.Empty.With(new(ShardId.First, members, new(1), [], LogIndex.Zero)).WithNext(new(1UL << 32));
        var map = new ShardMap(ShardId.Cluster, KeyspaceList.Empty, table, members, new(1));
        Assert.False(map.MayDiscard(new(3), ShardId.First, new(3), hasLeft: false));
        Assert.True(map.MayDiscard(new(3), ShardId.First, new(3), hasLeft: true));
    }

    // Goal: a first voter that is to leave before its node has heard of it is created all the same, and not forgotten while it could be created again.
    [Fact]
    public void A_first_voter_is_there_until_the_map_drops_it()
    {
        var shard = new ShardId(2);
        ImmutableArray<Placement> members = [At(1, ReplicaRole.Voter), At(2, ReplicaRole.Voter), At(3, ReplicaRole.Voter)];
        KeyspaceList keyspaces = KeyspaceList.Empty.With(new Keyspace("a", shard, Machine: 1, [new(new(1), new(1)), new(new(2), new(2))], QuotaBytes: 0));
        ShardPlacements placed = new(shard, [At(1, ReplicaRole.Voter), At(2, ReplicaRole.None), At(3, ReplicaRole.None)], new(1), [], LogIndex.Zero);
        var map = new ShardMap(ShardId.Cluster, keyspaces, PlacementTable.Empty.With(placed).WithNext(new(1UL << 32)), members, new(1));
        Assert.Equal(new ReplicaId(2), map.ReplicaToCreateOn(new(2), shard));
        Assert.False(map.MayDiscard(new(2), shard, new(2), hasLeft: true));
        // Who comes later has no vote before it is there.
        Assert.Equal(ReplicaId.None, map.ReplicaToCreateOn(new(3), shard));

        ShardMap removed = map with { Members = [members[0]] };
        ShardMap dropped = map with { Placements = map.Placements!.With(placed with { Desired = [members[0]] }) };
        Assert.All([removed, dropped], later => Assert.Equal((ReplicaId.None, true), (later.ReplicaToCreateOn(new(2), shard), later.MayDiscard(new(2), shard, new(2), hasLeft: true))));
    }

    private static Placement At(ulong id, ReplicaRole part) => new(new(id), new(id), part);

    private static ReplicaRole PartOf(Prng random) => random.Chance(4, 5) ? ReplicaRole.Voter : ReplicaRole.Learner;

    private static IEnumerable<Placement> Some(Prng random, ulong after, int most)
    {
        int count = after == 0 ? 1 + random.Below(most) : random.Below(most);
        return Enumerable.Range(1, count).Select(i => At(after + (ulong)i, after == 0 && i == 1 ? ReplicaRole.Voter : PartOf(random))).ToArray();
    }

    private static ImmutableArray<ReplicaId> Ids(IEnumerable<Placement> placements, ReplicaRole part) =>
        [.. placements.Where(placement => placement.Role == part).Select(static placement => placement.Replica).Order()];

    private static bool IsDone(Membership now, ImmutableArray<Placement> wanted) =>
        !now.IsJoint && now.Voters.SequenceEqual(Ids(wanted, ReplicaRole.Voter)) && now.Learners.SequenceEqual(Ids(wanted, ReplicaRole.Learner));
}
