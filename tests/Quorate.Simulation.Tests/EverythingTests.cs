using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>The scenario that runs all kinds and shapes of keyspace together, and the checks that it adds.</summary>
public sealed class EverythingTests
{
    private static readonly ImmutableArray<string> Keyspaces = ["red", "green"];

    [Fact]
    public void A_plan_has_every_kind_in_every_shape_that_it_allows()
    {
        SimOptions options = EverythingScenario.Plan(1).Options;
        foreach (MachineKind kind in SimKinds.All.Select(static known => known.Kind))
        {
            SimKeyspace[] own = [.. options.Layout.Where(keyspace => keyspace.Kind.Id == kind.Id)];
            Assert.Contains(own, static one => one is { Shards: 1, Sites: 0, CacheBytes: 0, Erasure.IsNone: true });
            Assert.Equal(kind.Slots is not null, own.Any(static one => one.Shards > 1));
            Assert.Equal(kind.LimitMemory is not null, own.Any(static one => one.CacheBytes > 0));
            Assert.Equal(kind.Volumes is not null, own.Any(static one => !one.Erasure.IsNone));
            Assert.Equal(kind.AllowsSites, own.Any(static one => one.Sites > 0));
            Assert.Contains(own, one => one.Replicas > 0 && one.Replicas < options.Nodes);
        }

        Assert.Contains(
            Enumerable.Range(1, 20).Select(static seed => EverythingScenario.Plan((ulong)seed).Options),
            static other => other.Zones > 1 && other.Layout.Any(static one => one.HasRegions));
    }

    // Method: faults may starve a workload in any one run, so it takes several.
    [Fact]
    [Trait("Category", "Long")]
    public void All_workloads_progress_under_faults_while_shards_split_and_move_and_a_run_repeats_exactly()
    {
        (SimResult Result, Probe Probe)[] runs = [Run(3), Run(4), Run(5), Run(6), Run(7), Run(8)];
        Assert.All(runs, static run => Assert.Null(run.Result.Failure));
        Assert.Contains(runs, static run => !run.Result.IsQuiet && run.Probe.HaveAllProgressed);
        Assert.Contains(runs, static run => run.Probe is { HasSplit: true, HasMoved: true });
        Assert.Equal(runs[0].Result.TraceHash, Run(3).Result.TraceHash);

        static (SimResult Result, Probe Probe) Run(ulong seed)
        {
            SimPlan plan = EverythingScenario.Plan(seed);
            var probe = new Probe(plan.Workloads);
            return (SimRun.Execute(plan with { Faults = plan.Faults.Add(probe) }), probe);
        }
    }

    // Goal: the check of backups can fail.
    [Fact]
    [Trait("Category", "Slow")]
    public void Only_backups_as_of_one_moment_have_no_half_transaction()
    {
        SimPlan plan = Backups(isOneMoment: true);
        Assert.Null(SimRun.Execute(plan).Failure);
        Assert.True(plan.Workloads[1].Acknowledged > 3, $"only {plan.Workloads[1].Acknowledged} backups");
        SimulationException? failure = SimRun.Execute(Backups(isOneMoment: false)).Failure;
        Assert.Contains("in a backup", failure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_workload_that_gets_nothing_done_fails_the_run()
    {
        SimResult result = SimRun.Execute(new()
        {
            Seed = 1,
            Options = new(),
            Workloads = [new RegisterWorkload(), new SetWorkload { Clients = 0 }],
            Faults = [],
            Span = TimeSpan.FromSeconds(1),
            HealWithin = TimeSpan.FromSeconds(5),
            NeedsEveryWorkload = true,
        });
        Assert.Equal(SimCheck.Canary, result.Failure?.Net);
    }

    private static SimPlan Backups(bool isOneMoment)
    {
        var bank = new BankWorkload { Keyspaces = Keyspaces, Keys = 16, ThinkMillis = 20 };
        return new()
        {
            Seed = 1,
            Options = new()
            {
                ClusterGroup = true,
                Transactions = true,
                Layout = [.. Keyspaces.Select(static name => new SimKeyspace(name, Catalog.KeyValue) { Replicas = 1 })],
            },
            Workloads = [bank, new BackupWorkload { Bank = bank, Clients = 2, IsOneMoment = isOneMoment }],
            Faults = [],
            Span = TimeSpan.FromSeconds(5),
        };
    }

    // Looks at the run when its faults have ended.
    private sealed record Probe(ImmutableArray<SimWorkload> Workloads) : SimFault
    {
        public bool HaveAllProgressed { get; private set; }

        public bool HasSplit { get; private set; }

        public bool HasMoved { get; private set; }

        public override ImmutableArray<string> Rows => [];

        internal override void Start(SimCluster cluster, Prng random, long end) =>
            cluster.Changed += (_, change) =>
            {
                HasSplit |= !cluster.IsHealed && change.Name == "shard-split";
                HasMoved |= !cluster.IsHealed && change.Name == "replica-left";
            };

        internal override void Mend(SimCluster cluster, TimeSpan within) =>
            HaveAllProgressed = Workloads.All(static workload => workload.Acknowledged > 0);
    }
}
