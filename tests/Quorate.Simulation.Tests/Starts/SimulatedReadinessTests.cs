using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Simulation.Tests.Starts;

/// <summary>A member becomes ready in time, and one that is ready without a warning serves everything.</summary>
public sealed class SimulatedReadinessTests
{
    // A new cluster starts, an operator configures it, and it starts again. StartRun has the checks.
    // QUORATE_SEEDS and QUORATE_FIRST_SEED widen the search: a row tries one seed for every 20 of the sweep.
    [Theory]
    [InlineData(1, 0, StartFault.None)]
    [InlineData(3, 0, StartFault.None)]
    [InlineData(3, 0, StartFault.Late)]
    [InlineData(3, 0, StartFault.Crash)]
    [InlineData(3, 0, StartFault.CutOff)]
    [InlineData(5, 3, StartFault.None)]
    [InlineData(5, 3, StartFault.Late)]
    [InlineData(5, 3, StartFault.Crash)]
    [InlineData(5, 3, StartFault.CutOff)]
    [Trait("Category", "Long")]
    public void Members_become_ready_in_time_and_then_serve_everything(int members, int replicas, StartFault fault)
    {
        var options = new SimOptions
        {
            Nodes = members,
            ClusterGroup = true,
            PlacesCopies = true,
            Level = FeatureLevel.First,
        };
        for (int i = 0; i < Math.Max(1, Seeds.SweepCount / 20); i++)
        {
            using var cluster = SimCluster.Start(Seeds.SweepFirst + (ulong)i, options);
            var run = new StartRun(cluster);
            run.StartAll(fault);
            if (fault == StartFault.Late)
            {
                Assert.Contains(
                    "ready-without: the versions of all members, a required member is down", run.Warnings);
                Assert.Contains(
                    "keyspace-waits: redis, it is created once all members are running and support this kind",
                    run.Warnings);
            }

            run.Configure(replicas);
            run.StartAll(fault);
        }
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_member_trusts_its_own_replica_that_a_quorum_is_missing(int reachableVoters, bool givesUp)
    {
        var readiness = new Readiness(isJoining: false, [new("a", CreatedAtLevel: null)]);
        var facts = new ReadinessFacts
        {
            IsConfirmed = true,
            Level = FeatureLevel.Newest,
            Keyspaces = new(new ShardId(3), [new Keyspace("a", new(2), Machine: 1, [], QuotaBytes: 0)]),
            HostingMembers = 3,
            ReachableHostingMembers = 2,
            Voters = 2,
            ReachableVoters = reachableVoters,
        };
        while (readiness.Step != ReadinessStep.Shard) { readiness.Decide(facts); }
        readiness.Decide(facts with { IsConfirmed = false, Now = 2 * Readiness.LimitForAbsent });
        Assert.Equal(givesUp, readiness.Step == ReadinessStep.Ready);
    }

    // The simulated members are all founders, and their disks have room.
    [Theory]
    [InlineData(false, true, false, null)]
    [InlineData(true, true, true, null)]
    [InlineData(true, true, false, "starting: waiting for the promotion of this member")]
    [InlineData(false, false, false, "starting: waiting for the versions of all members")]
    public void A_learner_or_a_full_disk_waits_only_for_what_can_happen(
        bool isJoining, bool isLearner, bool isFull, string? objection)
    {
        var readiness = new Readiness(isJoining, []);
        var facts = new ReadinessFacts { IsLearner = isLearner, IsDiskNearlyFull = isFull };
        Assert.Equal(Readiness.CatchingUp, readiness.Decide(facts with { Now = 2 * Readiness.Limit }).NotReadyReason);
        Assert.Equal(objection, readiness.Decide(facts with { IsConfirmed = true }).NotReadyReason);
    }
}
