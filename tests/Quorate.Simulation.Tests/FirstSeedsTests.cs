using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>The first seeds of the sweeps, which run whole in the long part of the tests.</summary>
public sealed class FirstSeedsTests
{
    [Theory]
    [InlineData("swarm", 8)]
    [InlineData("etcd", 5)]
    [InlineData("keyspaces", 4)]
    [InlineData("placements", 6)]
    [InlineData("planner", 4)]
    [InlineData("redis", 4)]
    [InlineData("scale", 3)]
    [InlineData("slots", 4)]
    [InlineData("sleep", 8)]
    [InlineData("splits", 6)]
    [InlineData("users", 4)]
    [InlineData("kafka", 4)]
    [InlineData("groups", 4)]
    [InlineData("routing", 4)]
    public void They_hold(string scenario, int seeds)
    {
        Scenario named = Scenarios.All.Single(known => known.Name == scenario);
        Assert.All(Enumerable.Range(1, seeds), seed => Assert.Null(SimRun.Execute(named.Plan((ulong)seed)).Failure));
    }

    // Method: the scenario of a hundred nodes with thirty, which take seconds and not a minute.
    [Fact]
    public void Thirty_nodes_hold()
    {
        SimPlan plan = Scenarios.All.Single(static known => known.Name == "hundred").Plan(1);
        Assert.Null(SimRun.Execute(plan with { Options = plan.Options with { Spares = 25, Joining = 25 }, Span = TimeSpan.FromSeconds(5) }).Failure);
    }

    // Method: all voters of a group were to go, and the nodes of the next ones had to give up their last replicas first.
    [Fact]
    public void One_of_moves_that_failed_holds() => Assert.Null(SimRun.Execute(Scenarios.All.Single(static known => known.Name == "moves").Plan(99)).Failure);

    [Theory]
    [InlineData("planner", 88)] // A member that led a group was removed, and knew of nobody who was to have its shard.
    [InlineData("planner", 389)] // A removed member told who was added by its own old list.
    [InlineData("planner", 593)] // The member was removed that had just got the only copy.
    [InlineData("scale", 135)] // What a restarted follower held never came to count, and the third member was gone.
    [InlineData("scale", 267)] // A first voter was to leave before it existed, and another one was gone.
    [InlineData("scale", 613)] // Of two newcomers one was lost, and the map never heard that the other had arrived.
    [InlineData("scale", 1140)] // A lock of Redis ended a part of a tick early.
    [InlineData("scale", 1208)] // A change of votes was asked for again and again within one flush.
    public void Those_of_scale_out_that_failed_hold(string scenario, ulong seed) => Assert.Null(SimRun.Execute(Scenarios.All.Single(known => known.Name == scenario).Plan(seed)).Failure);

    [Fact]
    public void Those_of_event_streams_that_failed_hold() =>
        Assert.All(Seeds.Kafka, static seed => Assert.Null(SimRun.Execute(Scenarios.All.Single(static known => known.Name == "kafka").Plan(seed)).Failure));
}
