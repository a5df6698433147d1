using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Of many members a few vote in the cluster's own group; the others stand by.</summary>
public sealed class VotesTests
{
    private const int Full = 8;
    private const int Votes = 5;
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);

    // Goal: five of eight vote; a vote passes on when its holder is silent, leaves or is removed; nobody is taken for a learner; and when five are left, all vote. All of it holds after a
    // power cut.
    [Fact]
    [Trait("Category", "Slow")]
    public void Votes_pass_on_and_nobody_is_taken_for_a_learner()
    {
        using var cluster = SimCluster.Start(3, new SimOptions { Nodes = 5, Spares = 3, Joining = 3, ClusterGroup = true, PlacesCopies = true });
        cluster.RunUntil(static c => c.Nodes.Take(5).All(static node => node.Core?.Map.Placements is not null), Within);
        cluster.Grow(Within);
        Expect(cluster, Full);

        // Two that vote are gone for good, as far as anybody can tell: their votes go, and they stay members.
        SimNode[] silent = [.. VotersOf(cluster).Where(node => node != cluster.LeaderOf(ShardId.Cluster)).Take(2)];
        foreach (SimNode node in silent) { node.Crash(SimCrash.LoseUnsynced); }
        cluster.RunUntil(c => VotersOf(c) is { Length: Votes } voters && !voters.Intersect(silent).Any(), Within);
        foreach (SimNode node in silent) { node.Start(); }

        // One that leaves, though it leads.
        SimNode leaving = cluster.LeaderOf(ShardId.Cluster)!;
        Ask(cluster, new KvCommand.MemberSetMode(leaving.Id.Value, MemberMode.Leaving, 0), c => VotersOf(c) is { Length: Votes } voters && !voters.Contains(leaving));
        cluster.RunUntil(static c => c.ReplicasAgree(), Within);
        foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.LoseUnsynced); }
        foreach (SimNode node in cluster.Nodes) { node.Start(); }
        Expect(cluster, Full);
        cluster.RunUntil(static c => c.AllRest(), Within); // Though those that stand by speak to their leader alone.

        // Members that are removed, one after the other, the leader among them.
        Ask(cluster, new KvCommand.MemberSeed([.. cluster.Nodes.Select(static node => new MemberRecord(node.Id.Value, "", [$"http://n{node.Id.Value}:1"], []))]), static c => RecordsOf(c).Length == Full);
        foreach (SimNode node in cluster.Nodes) { Ask(cluster, new KvCommand.MemberPublish(node.Id.Value, $"n{node.Id.Value}", []), c => RecordsOf(c).Any(record => record.Id == node.Id.Value && record.Name.Length > 0)); }
        for (int left = Full - 1; left >= Votes - 1; left--)
        {
            SimNode removed = left % 2 == 0 ? cluster.LeaderOf(ShardId.Cluster)! : VotersOf(cluster)[0];
            Ask(cluster, new KvCommand.MemberRemove(removed.Id.Value), c => c.LeaderOf(ShardId.Cluster) is { } leader && leader.Core!.StatusOf(ShardId.Cluster)!.Members.All(member => member.Node != removed.Id));
            Expect(cluster, left);
        }
    }

    // Goal: a member that was added and has never started takes no vote from one that is there, though nobody else is in its zone.
    [Fact]
    public void Who_was_never_there_does_not_vote_for_long()
    {
        using var cluster = SimCluster.Start(4, new SimOptions { Nodes = 5, Spares = 1, Joining = 1, Zones = 2, ClusterGroup = true, PlacesCopies = true });
        cluster.Nodes[5].Crash(SimCrash.LoseUnsynced);
        cluster.RunUntil(static c => c.Nodes.Take(5).All(node => c.LeaderOf(ShardId.Cluster)?.Core?.Map.Placements?.Traits.ContainsKey(node.Id) == true), Within);
        cluster.Grow(Within);
        cluster.RunUntil(static c => StatusOf(c)?.Standbys.IsEmpty == false, Within);
        Assert.Equal([cluster.Nodes[5].Id], StatusOf(cluster)!.Standbys);
    }

    // Goal: a vote goes to who can take it: not to a member that is there and whose replica is being filled.
    [Fact]
    [Trait("Category", "Slow")]
    public void A_vote_does_not_wait_for_a_member_that_is_being_filled()
    {
        using var cluster = SimCluster.Start(5, new SimOptions { Nodes = 5, Spares = 3, Joining = 3, ClusterGroup = true, PlacesCopies = true, LogRetainBytes = 1_000, FlushEntries = 20 });
        cluster.RunUntil(static c => c.Nodes.Take(5).All(static node => node.Core?.Map.Placements is not null), Within);
        cluster.Grow(Within);
        Expect(cluster, Full);
        SimNode first = cluster.Nodes.First(node => StatusOf(cluster)!.Standbys.Contains(node.Id)); // Of equals it is chosen.
        first.Crash(SimCrash.LoseUnsynced);
        int asked = 0;
        cluster.RunUntil(c =>
        {
            c.LeaderOf(ShardId.Cluster)?.Do(static core => SimCluster.Propose(core, new KvCommand.KeyspaceCopies(KeyspaceRules.DefaultName, 3), static _ => { }));
            return ++asked > 600;
        }, Within);
        first.HoldJob = static name => name.Contains("snapshot", StringComparison.Ordinal) ? 60_000_000 : null;
        first.Start();
        SimNode silent = VotersOf(cluster).First(node => node != cluster.LeaderOf(ShardId.Cluster));
        silent.Crash(SimCrash.LoseUnsynced);
        cluster.RunUntil(c => VotersOf(c) is { Length: Votes } voters && !voters.Contains(silent) && !voters.Contains(first), TimeSpan.FromSeconds(20));
    }

    // Goal: three of five votes are lost at once. Then nothing is placed, and keyspaces are served as before: who hears no leader of the cluster's own group does not hand on what it leads all
    // the time.
    [Fact]
    [Trait("Category", "Slow")]
    public void Without_a_majority_of_votes_keyspaces_are_served_in_peace()
    {
        using var cluster = SimCluster.Start(6, new SimOptions { Nodes = 5, Spares = 3, Joining = 3, Keyspaces = 3, ClusterGroup = true, PlacesCopies = true });
        cluster.CreateKeyspaces(Within);
        cluster.Grow(Within);
        Expect(cluster, Full);
        var served = new RegisterWorkload { Shard = new(2), Clients = 2, ThinkMillis = 200 };
        NodeId[] holders = [.. cluster.LeaderOf(new(2))!.Core!.StatusOf(new(2))!.Members.Select(static member => member.Node)];
        foreach (SimNode node in VotersOf(cluster).OrderBy(node => holders.Contains(node.Id)).Take(3)) { node.Crash(SimCrash.LoseUnsynced); }
        cluster.Run(TimeSpan.FromSeconds(30), served);
        (int leaders, int acknowledged) = (cluster.Reported["became-leader"], served.Acknowledged);
        cluster.Run(TimeSpan.FromSeconds(50), served);
        Assert.Equal(leaders, cluster.Reported["became-leader"]);
        Assert.InRange(served.Acknowledged, acknowledged + 50, int.MaxValue);
        served.Check();
    }

    [Fact]
    public void A_removal_that_waits_for_a_vote_holds_up_no_other_change()
    {
        var options = new SimOptions { Nodes = 5, Spares = 3, Joining = 3, ClusterGroup = true, PlacesCopies = true };
        using var cluster = SimCluster.Start(7, options with { Zones = 1 }); // No vote moves for the sake of zones.
        cluster.RunUntil(static c => c.Nodes.Take(5).All(static node => node.Core?.Map.Placements is not null), Within);
        cluster.Grow(Within);
        Expect(cluster, Full);
        foreach (SimNode node in cluster.Nodes)
        {
            MemberRecord member = new(node.Id.Value, $"n{node.Id.Value}", [$"http://n{node.Id.Value}:1"], []);
            Ask(cluster, new KvCommand.MemberSeed([member]), c => RecordsOf(c).Any(one => one.Id == member.Id));
            Ask(
                cluster, new KvCommand.MemberPublish(member.Id, member.Name, []),
                c => RecordsOf(c).Any(one => one.Id == member.Id && one.Name.Length > 0));
        }

        // No standby can take a vote, and two voters are down.
        foreach (NodeId standby in StatusOf(cluster)!.Standbys)
        {
            Ask(
                cluster, new KvCommand.MemberSetMode(standby.Value, MemberMode.Maintenance, 3_600_000),
                c => c.LeaderOf(ShardId.Cluster)?.Core!.Map.Placements!.TraitsOf(standby).Mode != MemberMode.Full);
        }

        // The leader of the first shard judges changes of members, so the first such command makes it lead both groups.
        Pass(cluster, seconds: 5);
        Ask(cluster, new KvCommand.MemberPromote(4711), static c => c.LeaderOf(ShardId.Cluster) is { } leader
            && leader == c.LeaderOf(ShardId.First));
        Pass(cluster, seconds: 5);
        SimNode judge = cluster.LeaderOf(ShardId.Cluster)!;
        SimNode[] voters = VotersOf(cluster);
        SimNode[] followers = // The first two hold no replica of the first shard, which must keep its quorum.
            [.. voters.Where(node => node != judge).OrderBy(node => node.Core!.StatusOf(ShardId.First) is not null)];
        foreach (SimNode node in followers[..2]) { node.Crash(SimCrash.LoseUnsynced); }
        Pass(cluster, seconds: 5);

        Assert.Equal((judge, judge), (cluster.LeaderOf(ShardId.Cluster), cluster.LeaderOf(ShardId.First)));
        Assert.Equal(voters, VotersOf(cluster));
        (RequestOutcome? removal, RequestOutcome? other) = (null, null);
        judge.Do(core =>
        {
            SimCluster.Propose(core, new KvCommand.MemberRemove(followers[2].Id.Value), outcome => removal = outcome);
            SimCluster.Propose(core, new KvCommand.MemberPromote(4711), outcome => other = outcome);
        });
        cluster.RunUntil(_ => other is not null, Within);
        Assert.Equal(RequestOutcome.Done, other);
        Assert.Null(removal);
    }

    [Fact]
    public void A_new_leader_moves_no_replica_to_a_member_that_is_dead()
    {
        using var cluster = SimCluster.Start(8, new SimOptions { Nodes = 5, ClusterGroup = true, PlacesCopies = true });
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), Within);
        Ask(cluster, new KvCommand.KeyspaceCopies(KeyspaceRules.DefaultName, 3), static c => HoldersOf(c).Length == 3);
        SimNode dead = cluster.Nodes.First(node => !HoldersOf(cluster).Contains(node.Id));
        dead.Crash(SimCrash.LoseUnsynced);
        Pass(cluster, seconds: 19);
        Ask(cluster, new KvCommand.KeyspaceCopies(KeyspaceRules.DefaultName, 5), static c => HoldersOf(c).Length == 4);
        Pass(cluster, seconds: 5);

        cluster.LeaderOf(ShardId.Cluster)!.Crash(SimCrash.LoseUnsynced);
        Pass(cluster, seconds: 10);
        Assert.Equal(4, HoldersOf(cluster).Length);
        Assert.DoesNotContain(dead.Id, HoldersOf(cluster));

        static NodeId[] HoldersOf(SimCluster cluster) =>
        [
            .. cluster.LeaderOf(ShardId.Cluster)?.Core!.Map.Placements!.Find(ShardId.First)!.Desired
                .Select(static placement => placement.Node) ?? [],
        ];
    }

    private static void Pass(SimCluster cluster, int seconds)
    {
        long until = cluster.Now + (seconds * 1_000_000L);
        cluster.RunUntil(c => c.Now >= until, Within);
    }

    private static void Expect(SimCluster cluster, int full)
    {
        cluster.RunUntil(c => c.ReplicasAgree() && VotersOf(c).Length == Math.Min(full, Votes), Within);
        ShardStatus status = StatusOf(cluster)!;
        Assert.Equal((full, 0, Math.Max(0, full - Votes)), (status.Members.Length, status.Learners.Length, status.Standbys.Length));
        foreach (SimNode node in cluster.Nodes.Where(node => status.Members.Any(member => member.Node == node.Id)))
        {
            using IReadView view = node.Core!.OpenLocalView(ShardId.Cluster)!;
            ImmutableArray<ShardMember> members = ShardMembers.Read(view);
            Assert.Equal(full, members.Length);
            Assert.All(members, static member => Assert.False(member.IsLearner));
            Assert.False(node.Core.StatusOf(ShardId.Cluster)!.IsLearner);
        }
    }

    private static ShardStatus? StatusOf(SimCluster cluster) => cluster.LeaderOf(ShardId.Cluster)?.Core?.StatusOf(ShardId.Cluster);

    private static SimNode[] VotersOf(SimCluster cluster) =>
        StatusOf(cluster) is not { } status ? []
        : [.. cluster.Nodes.Where(node => status.Members.Any(member => member.Node == node.Id) && !status.Standbys.Contains(node.Id) && !status.Learners.Contains(node.Id))];

    private static MemberRecord[] RecordsOf(SimCluster cluster)
    {
        using IReadView? view = cluster.LeaderOf(ShardId.Cluster)?.Core?.OpenLocalView(ShardId.Cluster);
        return view is null ? [] : [.. MemberQueries.All(view)];
    }

    // Until it is done: a leader may be gone with it.
    private static void Ask(SimCluster cluster, KvCommand command, Func<SimCluster, bool> isDone)
    {
        long askAt = 0;
        cluster.RunUntil(
            c =>
            {
                if (isDone(c)) { return true; }
                if (c.Now < askAt || c.LeaderOf(ShardId.Cluster) is not { } leader) { return false; }
                askAt = c.Now + 2_000_000;
                leader.Do(core => SimCluster.Propose(core, command, static _ => { }));
                return false;
            },
            Within);
    }
}
