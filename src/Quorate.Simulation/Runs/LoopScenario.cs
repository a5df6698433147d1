using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>
/// Takes a scenario with many shards, and gives its members up to four loops, which stall now and then. Power failures
/// show whether the loops' records reach the log in a sound order.
/// </summary>
internal static class LoopScenario
{
    /// <summary>The most loops that a simulated member gets.</summary>
    public const int MaxLoops = 4;

    public static SimPlan Plan(ulong seed)
    {
        SimPlan plan = (seed % 4) switch
        {
            0 => EverythingScenario.Plan(seed),
            1 => KeyspaceScenario.Plan(seed),
            2 => MoveScenario.Plan(seed),
            _ => NarrowScenarios.Placements(seed),
        };
        var random = new Prng(seed ^ 0x100B5);
        var stalls = new LoopStalls { Interval = TimeSpan.FromMilliseconds(random.Between(500, 3_000)) };
        return plan with
        {
            Options = plan.Options with { MaxLoops = MaxLoops },
            Faults = [.. plan.Faults, stalls],
        };
    }
}
