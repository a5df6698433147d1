using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>No scenario may end with "PROVES NOTHING" over an ordinary range of seeds.</summary>
public sealed class ScenarioCoverageTests
{
    private const int Seeds = 1_000;
    private const int MaxRunsWithoutStrike = 60; // From this number on, the sim command reports the fault.

    public static TheoryData<string> Names => [.. Scenarios.All.Select(static scenario => scenario.Name)];

    // Method: only the seeds that plan a fault which has not struck yet are run, so a few runs suffice.
    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "Long")]
    public void Every_planned_fault_strikes_and_clients_are_answered(string name)
    {
        Scenario scenario = Scenarios.All.Single(known => known.Name == name);
        var struck = new HashSet<string>();
        var misses = new Dictionary<string, int>();
        bool hasProof = false;
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            SimPlan plan = scenario.Plan(seed);
            string[] open = [.. plan.Faults.SelectMany(static fault => fault.Rows).Except(struck)];
            if (hasProof && open.Length == 0) { continue; }
            SimResult run = SimRun.Execute(Shortened(plan));
            Assert.True(run.Failure is null, $"seed {seed}: {run.Failure?.Message}");
            hasProof |= run.Operations > 0 && !run.IsQuiet;
            Assert.True(hasProof || seed < 10, "no fault struck, or no client was answered, in the first ten runs");
            struck.UnionWith(run.Struck.Keys);
            foreach (string row in open.Except(struck)) { misses[row] = misses.GetValueOrDefault(row) + 1; }
            string[] never = [.. misses.Keys.Where(row => misses[row] >= MaxRunsWithoutStrike)];
            Assert.True(never.Length == 0, $"planned often and never struck: {string.Join(", ", never)}");
            if (hasProof && plan.Span.TotalHours > 1) { break; } // The ordinary range of such a scenario is one seed.
        }
    }

    // A day of simulated time and a hundred nodes would take minutes.
    private static SimPlan Shortened(SimPlan plan) => plan switch
    {
        { Span.TotalHours: > 1 } => plan with { Span = TimeSpan.FromHours(1) },
        { Options.Joining: > 25 } => plan with { Options = plan.Options with { Spares = 10, Joining = 10 } },
        _ => plan,
    };
}
