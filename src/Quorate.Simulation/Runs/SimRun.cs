using Quorate.Checking.Checkers;

namespace Quorate.Simulation;

/// <summary>
/// One run from set-up (a leader for every shard, without faults) to verdict: traffic under faults; healing; a liveness phase, in
/// which everything must work again within a bound and all replicas agree; a last read of everything everywhere; the checkers.
/// </summary>
public static class SimRun
{
    // A comparison reads the whole store, which grows with the run: so many of them, however long it is.
    private const int MostComparisons = 1_000;

    // TCP never reorders frames, so a snapshot may take a timeout for each chunk that is overtaken.
    private const long ReorderingMicros = 30_000_000;

    // What clients are told after the faults must be right too.
    private static readonly TimeSpan After = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StarvedSpan = TimeSpan.FromSeconds(1.5);

    /// <summary>Runs a plan. Never throws for what the run shows; the failure is in the result.</summary>
    /// <param name="plan">A plan that was not run before.</param>
    /// <param name="trace">Where to write what happens, if somebody wants to read it.</param>
    public static SimResult Execute(SimPlan plan, TextWriter? trace = null)
    {
        SimTrace? tracer = trace is null ? null : new(trace);
        tracer?.WriteHeading(plan.ToText());

        // The recorded seeds and those of planted bugs are smaller, and keep their runs.
        bool isWindows = plan.Options.WindowsFiles || (plan.Seed >= 1_000_000 && plan.Seed % 8 == 7);
        int maxLoops = Math.Max(plan.Options.MaxLoops, plan.Seed >= 1_000_000 ? LoopScenario.MaxLoops : 1);
        SimOptions options = plan.Options with { WindowsFiles = isWindows, MaxLoops = maxLoops };
        if (plan.Seed >= 100_000_000) { options = options with { BalancesLeaders = true }; }
        using var cluster = SimCluster.Start(plan.Seed, VerdictCheck.WithMap(plan, options), tracer);
        SimulationException? failure = null;
        int acknowledged = 0;
        try
        {
            Run(cluster, plan, out acknowledged);
        }
        catch (SimulationException thrown)
        {
            failure = thrown;
        }
        catch (Exception thrown)
        {
            failure = new(SimCheck.Invariants, $"seed {plan.Seed}, at {cluster.Now} us: {thrown.GetType().Name}: {thrown.Message}", thrown);
        }

        tracer?.WriteHeading(failure is null ? "passed" : $"caught by {failure.Net}: {failure.Message.Split('\n')[0]}");
        tracer?.WriteHeading($"trace hash {cluster.TraceHash:x16}");
        return new()
        {
            Seed = plan.Seed,
            Failure = failure,
            TraceHash = cluster.TraceHash,
            Events = cluster.Events,
            Simulated = TimeSpan.FromMicroseconds(cluster.Now),
            Operations = plan.Workloads.Sum(workload => workload.Operations),
            Acknowledged = acknowledged,
            Faults = [.. plan.Faults.Select(fault => fault.Name)],
            Rows = [.. plan.Faults.SelectMany(fault => fault.Rows).Distinct()],
            Workloads = [.. plan.Workloads.Select(workload => workload.Name)],
            Struck = cluster.Struck,
        };
    }

    private static void Run(SimCluster cluster, SimPlan plan, out int acknowledged)
    {
        acknowledged = 0;
        var verdict = VerdictCheck.Of(cluster);
        cluster.RunUntil(c => c.Shards.All(shard => c.LeaderOf(shard) is not null), plan.SetUpWithin);
        if (plan.Options.Keyspaces > 0) { cluster.CreateKeyspaces(plan.SetUpWithin); }
        if (!plan.Options.Layout.IsEmpty) { cluster.CreateLayout(plan.SetUpWithin); }
        if (plan.Options.Joining > 0) { cluster.Grow(plan.SetUpWithin); }
        if (plan.Options.HasStandby) { cluster.AddStandby(plan.SetUpWithin); }

        // The last requests may wait for a snapshot, which reordering and virus scanners can prevent.
        cluster.ScannersEndAt = cluster.Network.OrderedFrom =
            cluster.Now + (long)plan.Span.TotalMicroseconds + ReorderingMicros;
        cluster.Run(plan.Span, plan.Workloads, [.. plan.Faults, Comparison(plan.Span)]);
        acknowledged = plan.Workloads.Sum(workload => workload.History.Operations.Count(asked => asked.Outcome == HistoryOutcome.Ok));
        if (cluster.Recovery is null) { verdict?.StopMembers(plan.HealWithin); }
        cluster.Note(-1, $"faults end; all is healed");
        cluster.Heal(withDamage: !plan.DemandsRecovery);
        cluster.Network.OrderedFrom = cluster.Now + ReorderingMicros;
        foreach (SimFault fault in plan.Faults) { fault.Mend(cluster, plan.HealWithin); }

        // Faults can starve a run that is so short that it needs only one operation. It must then serve after them.
        int fewest = (int)(plan.FewestPerMinute * plan.Span.TotalMinutes);
        bool isStarved = plan.DemandsRecovery && (acknowledged, fewest) is (0, 1);
        if (plan.NeedsEveryWorkload || isStarved) { RunStarved(cluster, plan); }
        if (plan.DemandsRecovery) { LivenessPhase.Run(cluster, plan.Workloads, plan.HealWithin); }
        else { cluster.Run(After, plan.Workloads); }
        if (plan.DemandsRecovery) { verdict?.AwaitSafe(plan.HealWithin); }
        if (plan.EndsAsleep) { cluster.RunUntil(static c => c.AllRest(), plan.HealWithin); }
        if (plan.DemandsRecovery)
        {
            // The verdict takes time, in which the planner may move a leader. The faults ask the map's leader.
            cluster.RunUntil(static c => c.LeaderOf(c.Keeper) is not null, plan.HealWithin);
            foreach (SimFault fault in plan.Faults) { fault.Finish(cluster); }
        }

        foreach (SimWorkload workload in plan.LosesWrites ? [] : plan.Workloads)
        {
            // The last reads of the previous workload take time, in which the planner may move a leader.
            if (!plan.Options.Layout.IsEmpty) { cluster.RunUntil(static c => c.ReplicasAgree(), plan.HealWithin); }
            if (plan.DemandsRecovery) { workload.Finish(cluster); }
            workload.Check();
        }

        cluster.Demand(
            acknowledged >= fewest || isStarved, SimCheck.Canary,
            $"only {acknowledged} of at least {fewest} operations were acknowledged: the run proves nothing");
    }

    private static void RunStarved(SimCluster cluster, SimPlan plan)
    {
        long end = cluster.Now + (long)plan.HealWithin.TotalMicroseconds;
        while (plan.Workloads.RemoveAll(static workload => workload.Acknowledged > 0) is { IsEmpty: false } starved)
        {
            string names = string.Join(", ", starved.Select(static workload => workload.Name));
            cluster.Demand(cluster.Now < end, SimCheck.Canary, $"no write of {names} was acknowledged");
            cluster.Note(-1, $"starved workloads continue: {names}");
            cluster.Run(StarvedSpan, starved);
        }
    }

    private static StateComparison Comparison(TimeSpan span)
    {
        var often = new StateComparison();
        return span / MostComparisons > often.Interval ? often with { Interval = span / MostComparisons } : often;
    }
}
