using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds of the shared scenarios. Those of swarm, etcd, keyspaces and users have sweeps of their own.</summary>
public sealed class PlatformSeedTests
{
    [Theory]
    [InlineData("placements", 6)]
    [InlineData("planner", 4)]
    [InlineData("quorum-loss", 9)]
    [InlineData("standby", 3)]
    [InlineData("sleep", 8)]
    [InlineData("routing", 4)]
    [InlineData("transactions", 8)]
    [InlineData("everything", 2)]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold(string scenario, int seeds) => Sweep.First(scenario, seeds);

    // The old region only serves, removes its standby members, or recovers too.
    [Fact]
    [Trait("Category", "Long")]
    public void An_old_region_that_serves_stops_when_the_link_returns() => Sweep.Run("standby", [14, 59, 94]);

    [Fact]
    [Trait("Category", "Long")]
    public void A_standby_region_that_spreads_its_shards_holds() =>
        Sweep.Run("standby", [100_000_000, 100_000_001, 100_000_002, 100_000_004]);

    [Theory]
    [InlineData("isolation")]
    [InlineData("damage")]
    [InlineData("members")]
    [InlineData("operators")]
    [InlineData("planner")]
    [InlineData("quorum-loss")]
    [Trait("Category", "Long")]
    public void The_safety_verdict_holds(string scenario) =>
        Sweep.Run(scenario, [VerdictCheck.FirstSeed, VerdictCheck.FirstSeed + 2]);

    [Theory]
    [InlineData("standby", 1_512_002_043)] // A shard was moving from three voters to one.
    [InlineData("damage", 1_513_003_008)] // A member set its corrupt files aside as it started.
    [Trait("Category", "Long")]
    public void The_safety_verdict_holds_where_it_once_failed(string scenario, ulong seed) =>
        Sweep.Run(scenario, [seed]);

    // This is the scenario of a hundred nodes with thirty, which take seconds and not a minute.
    [Fact]
    [Trait("Category", "Long")]
    public void Thirty_nodes_hold()
    {
        SimPlan plan = Sweep.Plan("hundred", 1);
        plan = plan with { Options = plan.Options with { Spares = 25, Joining = 25 }, Span = TimeSpan.FromSeconds(5) };
        Assert.Null(SimRun.Execute(plan).Failure);
    }

    // All voters of a group were to go, and the nodes of the next ones had to give up their last replicas first.
    [Fact]
    public void The_seed_of_moves_that_found_a_bug_holds() => Sweep.Run("moves", [99]);
}
