using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static OtherTest SimulatedStarts => new(
        "Quorate.Simulation.Tests",
        "Quorate.Simulation.Tests.Starts.SimulatedReadinessTests."
        + "Members_become_ready_in_time_and_then_serve_everything",
        "the members of the scenarios serve without waiting for readiness");

    private static ImmutableArray<PlantedBug> InReadiness =>
    [
        new("readiness-skips-the-shards", 0, "Readiness.IsDone",
            "_ => facts.IsConfirmed,", "_ => facts.IsConfirmed || Step == ReadinessStep.Shard,")
        {
            Test = SimulatedStarts,
        },
        new("readiness-waits-long-for-an-absent-member", 0, "Readiness.Decide",
            "needsAbsent ? LimitForAbsent : Limit", "Limit")
        {
            Test = SimulatedStarts,
        },
    ];
}
