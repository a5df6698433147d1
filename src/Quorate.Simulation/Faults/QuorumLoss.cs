using System.Collections.Immutable;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Simulation;

/// <summary>
/// Half of the members or more die for good, once in a run. An operator recovers the cluster while survivors crash, and
/// then the lost members start again. <see cref="RecoveryInvariant"/> checks what comes of it.
/// </summary>
public sealed record QuorumLoss : SimFault
{
    private const long RetryMicros = 30_000;

    private SimNode[] _survivors = [];
    private SimNode? _stale;
    private RecoveryOperator? _operator;
    private DividedRegions? _division;
    private int _crashes; // Those that are yet to come.
    private bool _hasReturned;

    /// <summary>The faults that strike until then, so that the loss meets elections, moves and splits.</summary>
    public ImmutableArray<SimFault> Before { get; init; } = [];

    /// <summary>
    /// True: the survivors lag, so acknowledged writes are lost. False, the default: the members die at a moment at
    /// which the survivors hold every committed entry, so the clients' histories must stay legal.
    /// </summary>
    public bool LosesWrites { get; init; }

    /// <summary>The least time until the loss. Default: none.</summary>
    internal TimeSpan NotBefore { get; init; }

    /// <summary>With a standby region, the bank whose transfers must be whole after the takeover.</summary>
    internal BankWorkload? Bank { get; init; }

    /// <summary>True if a standby member may be lost too, provided that the plan promises a whole takeover.</summary>
    internal bool MayLoseStandby { get; init; }

    /// <summary>If set, the lost members return only after the run, and serve behind a partition.</summary>
    internal OldRegion? OldRegion { get; init; }

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => ["O8"];

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        cluster.Recovery = new(cluster, LosesWrites);
        cluster.Changed += cluster.Recovery.Heard;
        cluster.Changed += (node, change) =>
        {
            if (change.Name != NodeEvent.DeclaredLost) { return; }
            cluster.Nodes[node].Later(random.Between(1, 300_000), cluster.Nodes[node].Kill);
        };
        _division = OldRegion is null ? null : new(cluster, cluster.StreamFor(nameof(DividedRegions)));
        _division?.Watch();
        long wait = (long)NotBefore.TotalMicroseconds + ((end - cluster.Now) * random.Between(1, 40) / 100);
        foreach (SimFault fault in Before) { fault.Start(cluster, cluster.StreamFor(fault.Name), cluster.Now + wait); }
        cluster.After(wait, () => Choose(cluster, random, end));
        if (cluster.Seed >= VerdictCheck.FirstSeed && random.Chance(1, 2)) { IsolateSurvivor(cluster, random, wait); }
    }

    internal override void Mend(SimCluster cluster, TimeSpan within)
    {
        AwaitRecovery(cluster, within);
        foreach (SimFault fault in Before) { fault.Mend(cluster, within); }
    }

    // It misses the changes of members, keyspaces and placements until the loss, and then takes part in the recovery.
    private void IsolateSurvivor(SimCluster cluster, Prng random, long before)
    {
        SimOptions options = cluster.Options;
        if (options is { HasStandby: true, Spares: < 2 }) { return; }
        int index = options.HasStandby ? options.Nodes + random.Below(options.Spares) : random.Below(options.Nodes);
        SimNode stale = _stale = cluster.Nodes[index];
        cluster.After(random.Between(0, before / 2), () =>
        {
            cluster.StrikeLinks("N1", "stale-survivor", stale.Index, (from, _) => from == stale.Index);
            foreach (SimNode node in cluster.Nodes) { cluster.Network.CutUntilHealed(stale.Index, node.Index); }
        });
    }

    private void AwaitRecovery(SimCluster cluster, TimeSpan within)
    {
        if (_operator is null) { return; }
        Wait();

        // A membership change may have ended since the loss, or a crash may have undone it. Every shard can then have
        // a quorum, so that the plan gives up nobody.
        if (!_operator.IsDone && _survivors.All(static node => node.Core is { LostMembers.IsEmpty: true })
            && RecoveryPlan.Make([.. _survivors.Select(static node => node.Core!.GetRecoveryReport())]).IsDone)
        {
            _operator.Insists = true;
            Wait();
        }

        cluster.Demand(
            _operator.IsDone, SimCheck.Liveness, $"the recovery does not end: {_operator.State}{cluster.Standing()}");
        if (OldRegion is { } behavior)
        {
            _hasReturned = true;
            _division!.Run(behavior, within);
        }

        cluster.RunUntil(c => _hasReturned && c.Nodes.All(static node => !node.IsGivenUp || node.Core is null), within);

        void Wait()
        {
            long until = cluster.Now + (long)within.TotalMicroseconds;
            cluster.RunUntil(c => _operator.IsDone || c.Now >= until, 2 * within);
        }
    }

    internal override void Finish(SimCluster cluster)
    {
        if (_operator is null) { return; }
        if (!cluster.Recovery!.MayTearTransactions) { Bank?.CheckState(cluster, cluster, "after the takeover", 0); }
        NodeCore leader = cluster.LeaderOf(cluster.Keeper)!.Core!;
        using IReadView view = leader.OpenLocalView(cluster.Keeper)!;
        foreach (SimNode node in cluster.Nodes.Where(node => leader.LostMembers.Contains(node.Id)))
        {
            bool isListed = leader.Map.Members.Any(member => member.Node == node.Id) ||
                MemberQueries.All(view).Any(member => member.Id == node.Id.Value);
            cluster.Demand(!isListed, SimCheck.Protocol, $"member {node.Index + 1} was given up, and is still listed");
        }
    }

    private void Choose(SimCluster cluster, Prng random, long end)
    {
        if (cluster.Now >= end) { return; }
        ImmutableArray<Placement> members = cluster.LeaderOf(cluster.Keeper)?.Core?.Map.Members ?? [];
        List<SimNode> left = [.. members.Select(member => cluster.Nodes[(int)member.Node.Value - 1])];
        int count = 1 + random.Below(Math.Max(1, left.Count - 2));
        while (left.Count > count) { left.RemoveAt(random.Below(left.Count)); }
        if (_stale is not null && members.Any(member => member.Node == _stale.Id) && !left.Contains(_stale))
        {
            left.Add(_stale);
        }

        SimNode[] survivors = cluster.Options.HasStandby ? [.. cluster.Nodes.Skip(cluster.Options.Nodes)] : [.. left];
        if (MayLoseStandby && random.Chance(1, 2))
        {
            survivors = [.. survivors.Except([survivors[random.Below(survivors.Length)]])];
        }

        // Each link is cut at its own time, so the survivors lag differently, and differently in each shard.
        long lag = LosesWrites ? AnySpan(random, 10_000, TimeSpan.FromSeconds(2)) : 0;
        foreach (SimNode to in LosesWrites ? survivors : [])
        {
            foreach (SimNode from in cluster.Nodes)
            {
                cluster.After(random.Between(0, lag), () => cluster.Network.Cut(from.Index, to.Index, isCut: true));
            }
        }

        cluster.After(lag + 1, () =>
        {
            if (cluster.Now < end && CanRecover(cluster, survivors)) { Strike(cluster, random, survivors); }
            else { cluster.After(RetryMicros, () => Choose(cluster, random, end)); }
            if (LosesWrites) { cluster.Network.MendCuts(); }
        });
    }

    // Some shard must lose its quorum, and the clients' keyspaces must be there afterwards, if only empty.
    // Transactions also need their topic, which nobody creates again.
    private bool CanRecover(SimCluster cluster, SimNode[] survivors)
    {
        if (survivors.Length == 0 || survivors.Any(static node => node.Core?.IsStopping != false)) { return false; }
        RecoveryReport[] surveys =
            [.. survivors.Select(static node => node.Core!.GetRecoveryReport() with { ReachablePeers = [] })];
        var plan = RecoveryPlan.Make(surveys);

        // A waiting request can begin its split during the recovery, and a lost shard can then not start empty.
        if (survivors.Any(node => cluster.AskedToSplit.Contains(node.Core!))
            && plan.Shards.Any(static shard => shard.IsLost && shard.Shard != ShardId.First))
        {
            return false;
        }

        return !plan.IsDone && plan.RefusalReason is null && plan.KeepsTransactions == cluster.Options.HasStandby &&
            (!cluster.Options.HasStandby || plan.Shards.All(static shard => !shard.IsLost)) &&
            RecoveryPlan.Make(surveys, new(plan.DeclaredLost) { StartsEmpty = true }).RefusalReason is null &&
            surveys.Any(survey => cluster.Shards.All(shard => survey.Map.Any(known => known.Shard == shard))) &&
            (!cluster.Options.Transactions || cluster.HoldSetUp(survivors)) &&
            (LosesWrites || cluster.Recovery!.HoldEverything(survivors));
    }

    private void Strike(SimCluster cluster, Prng random, SimNode[] survivors)
    {
        cluster.Strike("O8", "quorum-lost");
        _survivors = survivors;
        foreach (SimNode node in cluster.Nodes.Except(survivors)) { node.GiveUp(isSilent: random.Chance(1, 2)); }
        cluster.Recovery!.QuorumLost();
        cluster.Network.Heal();
        foreach (SimNode node in cluster.Nodes)
        {
            node.MendDisk();
            node.TurnMicros = 0;
            node.Resume();
        }

        foreach (ClockJumps jumps in Before.OfType<ClockJumps>()) { jumps.KeepMostClocksRight(cluster); }

        // A member that is added after the recovery would be a lost one.
        _operator = new(cluster, random.Split(1), survivors, () => Before.All(static fault => fault.IsIdle));
        _crashes = random.Below(4);
        if (random.Chance(1, 3))
        {
            foreach (SimNode node in survivors) { Crash(cluster, random, node); }
        }

        _operator.Stepped += () =>
        {
            if (_crashes == 0 || !(_operator.IsDone || random.Chance(1, 5))) { return; }
            _crashes--;
            SimNode any = survivors[random.Below(survivors.Length)];
            foreach (SimNode node in _operator.IsDone ? survivors : [any]) { Crash(cluster, random, node); }
        };
        _operator.Start(AnySpan(random, 10_000, TimeSpan.FromSeconds(2)));
        if (_division is null) { Return(cluster, random, waitsForEnd: random.Chance(2, 3)); }
    }

    private void Crash(SimCluster cluster, Prng random, SimNode node) =>
        cluster.After(_operator!.IsDone ? 0 : AnySpan(random, 100, TimeSpan.FromMilliseconds(50)), () =>
        {
            if (_hasReturned) { return; }
            node.Crash(random.Chance(1, 2) ? SimCrash.LoseUnsynced : SimCrash.Mixed);
            cluster.After(random.Between(10_000, 500_000), node.Start);
        });

    // The promise holds for members that can reach a survivor that has given them up.
    private void Return(SimCluster cluster, Prng random, bool waitsForEnd) => cluster.After(200_000, () =>
    {
        bool isDue = (_operator!.IsDone || !waitsForEnd) && _survivors.All(static node =>
            node is { IsPaused: false, Core: { IsStopping: false, LostMembers.IsEmpty: false } });
        if (!isDue)
        {
            Return(cluster, random, waitsForEnd);
            return;
        }

        _hasReturned = true;
        cluster.Network.Heal();
        foreach (SimNode node in cluster.Nodes.Where(IsFenced))
        {
            node.StartAnyway();
            if (node.Core is { } core && !KnowsSurvivor(core)) { node.Kill(); }
        }

        // For a part of their wait, all that the survivors send them is lost.
        long electionMicros = 1000L * cluster.Options.TickMilliseconds * cluster.Options.Raft.ElectionTicks;
        long longest = 5 * electionMicros / 2;

        // Members that know of standby members wait without a limit.
        if (cluster.Options.HasStandby && cluster.Nodes.Where(IsFenced).All(KnowsStandby))
        {
            longest = 3_000L * cluster.Options.TickMilliseconds * cluster.Options.StartWaitTicks;
        }

        cluster.Network.Shape((from, to) => !cluster.Nodes[from].IsGivenUp && cluster.Nodes[to].IsGivenUp);
        cluster.After(random.Between(1, longest), cluster.Network.MendCuts);
    });

    private static bool KnowsStandby(SimNode node) =>
        node.Core is not { } core || core.Map.Placements?.StandbyMembers.Any() == true;

    private bool IsFenced(SimNode node) => _survivors.All(one => one.Core!.LostMembers.Contains(node.Id));

    // A member cannot ask survivors that joined after the end of its log.
    private bool KnowsSurvivor(NodeCore core) => core.GetRecoveryReport().Replicas
        .Where(static replica => replica.Shard == ShardId.First || replica.Shard == ShardId.Cluster)
        .Where(static replica => !replica.Is(ReplicaStates.Removed))
        .Any(replica => replica.Places.Any(place => _survivors.Any(one => one.Id == place.Node)));
}
