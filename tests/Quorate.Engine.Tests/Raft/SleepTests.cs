using Quorate.Core;
using Quorate.Raft;
using Xunit;

namespace Quorate.Engine.Tests.Raft;

/// <summary>Groups on which nothing is under way (RaftCore.Sleep.cs).</summary>
public sealed class SleepTests
{
    // Goal: a leader sleeps once it has had nothing to do.
    [Fact]
    public void A_leader_with_nothing_to_do_sleeps()
    {
        TestCluster cluster = Elected(new());
        Assert.False(cluster[1].Core.TrySleepAsLeader(static _ => true)); // It has just been elected.
        Assert.True(FallsAsleep(cluster, static _ => true));
    }

    // Goal: nobody sleeps who hears no majority, or whose follower lacks an entry; a follower that is gone keeps nobody awake.
    [Fact]
    public void A_leader_stays_awake_for_those_that_it_hears()
    {
        TestCluster cluster = Elected(new());
        Assert.False(FallsAsleep(cluster, static _ => false));
        cluster.Passes = static message => message.To != new ReplicaId(3);
        cluster.Propose(1, "news");
        Assert.False(FallsAsleep(cluster, static _ => true));
        Assert.True(FallsAsleep(cluster, static replica => replica != new ReplicaId(3)));
    }

    // Goal: a follower that finds itself elsewhere than its leader says does not sleep.
    [Fact]
    public void A_follower_sleeps_only_where_its_leader_does()
    {
        TestCluster cluster = Elected(new());
        RaftCore follower = cluster[2].Core;
        var header = new MessageHeader(TestReplica.Shard, new(1), new(2), follower.Term);
        Assert.True(follower.TrySleepAsFollower(new(header, follower.Commit, Heartbeat.SleepRound)));
        Assert.False(follower.TrySleepAsFollower(new(header, follower.Commit.Next, Heartbeat.SleepRound)));
        Assert.False(follower.TrySleepAsFollower(new(header with { From = new(3) }, follower.Commit, Heartbeat.SleepRound)));
        Assert.False(follower.TrySleepAsFollower(new(header with { Term = follower.Term.Next }, follower.Commit, Heartbeat.SleepRound)));
    }

    private static TestCluster Elected(RaftOptions options)
    {
        var cluster = new TestCluster(3, options);
        foreach (TestReplica replica in cluster.Replicas.Values) { replica.Core.SetElectionTimeout(replica.Id == new ReplicaId(1) ? 1 : 100); }
        while (cluster[1].Core.Role != Role.Leader) { cluster.Tick(); }
        cluster.Tick();
        return cluster;
    }

    private static bool FallsAsleep(TestCluster cluster, Func<ReplicaId, bool> hears)
    {
        for (int tick = 0; tick < 50; tick++)
        {
            cluster.Tick(1);
            if (cluster[1].Core.TrySleepAsLeader(hears)) { return true; }
        }

        return false;
    }
}
