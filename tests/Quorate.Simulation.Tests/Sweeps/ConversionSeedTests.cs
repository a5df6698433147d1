using System.Collections.Immutable;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds whose keyspaces begin with one shard.</summary>
public sealed class ConversionSeedTests
{
    [Theory]
    [InlineData("tables")]
    [InlineData("transactions")]
    [InlineData("everything")]
    [InlineData("standby")]
    [InlineData("upgrades")]
    [Trait("Category", "Long")]
    public void The_first_run_that_converts_a_keyspace_holds(string scenario)
    {
        var witness = new Witness();
        for (ulong seed = ConversionPlans.FirstSeed; !witness.HasSeenConversion; seed++)
        {
            Assert.True(seed < ConversionPlans.FirstSeed + 200, "No run has converted a keyspace.");
            SimPlan plan = Sweep.Plan(scenario, seed);
            if (!plan.Faults.OfType<Conversions>().Any()) { continue; }
            Assert.Null(SimRun.Execute(plan with { Faults = plan.Faults.Add(witness) }).Failure);
        }
    }

    private sealed record Witness : SimFault
    {
        public bool HasSeenConversion { get; private set; }

        public override ImmutableArray<string> Rows => [];

        internal override void Start(SimCluster cluster, Prng random, long end)
        {
        }

        internal override void Finish(SimCluster cluster) => HasSeenConversion =
            cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.All.Any(static keyspace => keyspace.IsConverted);
    }
}
