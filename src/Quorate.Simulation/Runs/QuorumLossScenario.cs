using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>
/// Takes the cluster, clients and faults of another scenario, and lets a <see cref="QuorumLoss"/> end those faults. So
/// the loss meets every kind of keyspace, and changes of members, moves and splits that are under way.
/// </summary>
internal static class QuorumLossScenario
{
    // A simulated connection may take this long to return after a cut, however short the election timeout is.
    private const int ReconnectMilliseconds = 3000;

    private static readonly ImmutableArray<string> Bases =
    [
        "keyspaces", "operators", "placements", "planner", "sleep", "splits",
        .. SimKinds.All.Where(static kind => !kind.HasOwnQuorumLoss)
            .SelectMany(static kind => kind.Scenarios.Take(1)).Select(static scenario => scenario.Name),
    ];

    public static SimPlan Plan(ulong seed)
    {
        string name = Bases[(int)(seed % (ulong)Bases.Length)];
        return Plan(seed, Scenarios.All.Single(scenario => scenario.Name == name).BasePlan);
    }

    /// <summary>A server's wait after a start, plus the time that a connection needs to return.</summary>
    public static long StartWaitTicks(SimOptions options) =>
        (5L * options.Raft.ElectionTicks) + (ReconnectMilliseconds / options.TickMilliseconds);

    /// <summary>The plan of a quorum loss in one given scenario.</summary>
    public static SimPlan Plan(ulong seed, Func<ulong, SimPlan> scenario, bool mayLoseWrites = true)
    {
        var random = new Prng(seed ^ 0x9105E);
        SimPlan plan = scenario(random.Next() >> 32);
        bool losesWrites = random.Chance(1, 2) && mayLoseWrites;

        // These changes bypass the records of members, which a recovery relies on.
        ImmutableArray<SimFault> before = [.. plan.Faults.Where(static fault => fault is not MembershipChanges)];

        // Most clients fail a run at once if a write that they saw is gone. Those of registers leave it to their model.
        ImmutableArray<SimWorkload> tolerant =
        [
            .. plan.Workloads.Where(static workload => workload.ToleratesLostWrites)
                .DefaultIfEmpty(new RegisterWorkload { Shard = ShardId.First }),
        ];
        return plan with
        {
            Seed = seed,
            Options = plan.Options with
            {
                Nodes = Math.Max(3, plan.Options.Nodes),
                StartWaitTicks = StartWaitTicks(plan.Options),
            },
            Workloads = losesWrites ? tolerant : plan.Workloads,
            Faults = [new QuorumLoss { Before = before, LosesWrites = losesWrites }],
            Span = TimeSpan.FromSeconds(12),
            LosesWrites = losesWrites,
            EndsAsleep = false,
        };
    }
}
