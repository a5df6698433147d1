using System.Collections.Immutable;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>Transactions across shards, in the simulator.</summary>
public sealed class TransactionTests
{
    private static readonly ImmutableArray<string> Keyspaces = ["red", "green"];

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_gives_the_same_run_twice()
    {
        SimResult run = SimRun.Execute(TransactionScenario.Plan(1));
        Assert.Null(run.Failure);
        Assert.Equal(run.TraceHash, SimRun.Execute(TransactionScenario.Plan(1)).TraceHash);
    }

    // Goal: the check of the histories can fail. It accepts transactions, and rejects the same parts one by one.
    [Fact]
    [Trait("Category", "Slow")]
    public void Only_transactions_are_strictly_serializable()
    {
        SimResult atomic = SimRun.Execute(Lists(isAtomic: true));
        Assert.Null(atomic.Failure);
        Assert.True(atomic.Acknowledged > 100, $"only {atomic.Acknowledged} operations were acknowledged");
        Assert.Equal(SimCheck.Histories, SimRun.Execute(Lists(isAtomic: false)).Failure?.Net);
    }

    private static SimPlan Lists(bool isAtomic) => new()
    {
        Seed = 1,
        Options = new()
        {
            ClusterGroup = true,
            Transactions = true,
            Layout = [.. Keyspaces.Select(static name => new SimKeyspace(name, Catalog.KeyValue) { Replicas = 1 })],
        },
        Workloads = [new ListTransactionWorkload { Keyspaces = Keyspaces, ThinkMillis = 20, IsAtomic = isAtomic }],
        Faults = [],
        Span = TimeSpan.FromSeconds(3),
    };
}
