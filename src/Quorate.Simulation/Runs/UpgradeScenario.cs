using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Other scenarios begin at the feature level of an earlier release, and reach the newest one.</summary>
internal static class UpgradeScenario
{
    // Each scenario comes with the newest feature that its clients and faults need.
    private static readonly ImmutableArray<(string Name, int Feature)> Bases =
    [
        ("elections", FeatureLevel.First),
        ("store", FeatureLevel.First),
        ("snapshots", FeatureLevel.First),
        ("moves", FeatureLevel.Placements),
        ("splits", FeatureLevel.CrossSlotEffects),
        ("transactions", FeatureLevel.NarrowGrants),
    ];

    public static SimPlan Plan(ulong seed)
    {
        var random = new Prng(seed ^ 0x0B62ADE);
        (string name, int feature) = Bases[(int)(seed % (ulong)Bases.Length)];
        Func<ulong, SimPlan> draw = Scenarios.All.Single(scenario => scenario.Name == name).BasePlan;
        bool losesQuorum = name == "splits" && random.Chance(1, 3);
        return (losesQuorum ? QuorumLossScenario.Plan(seed, Upgraded) : Upgraded(random.Next() >> 32)) with
        {
            Seed = seed,
        };

        SimPlan Upgraded(ulong baseSeed)
        {
            SimPlan plan = draw(baseSeed);
            return plan with
            {
                Options = plan.Options with
                {
                    Level = Math.Min(plan.Options.Level, Upgrade.DrawLevel(random, feature)),
                    MaxShardCalls = random.Chance(1, 2) ? 2 : int.MaxValue,
                },
                Faults = [.. plan.Faults.Where(static fault => fault is not Upgrade), new Upgrade()],
            };
        }
    }
}
