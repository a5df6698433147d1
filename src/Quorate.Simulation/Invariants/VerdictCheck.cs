using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.Replication;
using Quorate.Rpc;

namespace Quorate.Simulation;

/// <summary>
/// Believes the production safety verdict, and checks what follows. When the faults end, it keeps their cut links, dead
/// members and corrupt files, and stops as many members as the verdict allows. See DESIGN.md.
/// </summary>
internal sealed class VerdictCheck
{
    /// <summary>Smaller seeds keep their runs.</summary>
    public const ulong FirstSeed = 1_500_000_000;

    // A member's status is at most ten ticks old.
    private const long StatusMicros = 1_000_000;

    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(3);

    private readonly SimCluster _cluster;
    private readonly Prng _random;
    private readonly SortedDictionary<(int Node, ShardId Shard), (int Life, long At)> _damage = [];
    private long _lastFailure;

    private VerdictCheck(SimCluster cluster)
    {
        _cluster = cluster;
        _random = cluster.StreamFor(nameof(VerdictCheck));
        cluster.Changed += Heard;
    }

    private SimNode[] Running => [.. _cluster.Nodes.Where(static node => node.Core is { IsStopping: false })];

    /// <summary>Gives half of the runs the placement map that a verdict needs, unless their faults bypass it.</summary>
    public static SimOptions WithMap(SimPlan plan, SimOptions options) =>
        plan.Seed >= FirstSeed && plan.Seed % 2 == 0 && options is { ClusterGroup: false, Shards: 1, Keyspaces: 0 }
        && options is { Askers: 0, Level: >= SafetyQuestion.Level }
        && !plan.Faults.Any(static fault => fault is MembershipChanges or QuorumLoss)
            ? options with { ClusterGroup = true, PlacesCopies = true }
            : options;

    /// <summary>Gives a map to a quarter of the runs of a scenario that changes the members.</summary>
    public static SimOptions SometimesWithMap(ulong seed, SimOptions options) =>
        seed >= FirstSeed && seed % 4 == 0 ? options with { ClusterGroup = true, PlacesCopies = true } : options;

    /// <summary>Begins to watch a cluster; null if the run has no verdict.</summary>
    public static VerdictCheck? Of(SimCluster cluster) =>
        cluster is { Seed: >= FirstSeed, Options.PlacesCopies: true } ? new(cluster) : null;

    /// <summary>Stops the members that can fail according to the verdict, and demands a write in every shard.</summary>
    public void StopMembers(TimeSpan within)
    {
        KeepLastingFaults();
        if (Running.FirstOrDefault(static node => node.IsDamaged) is { } damaged) { Corrupt(damaged); }
        long until = _cluster.Now + _random.Between(0, _random.Chance(1, 2) ? 6_000_000 : 600_000);

        // Without a running member, no event may be left that advances the clock.
        _cluster.RunUntil(c => c.Now >= until || Running is [], TimeSpan.FromSeconds(7));
        if (Running is [_, ..] running && Ask(running[_random.Below(running.Length)]) is var (facts, verdict))
        {
            DemandKnownDamage(facts, verdict);
            if (verdict.Tolerance > 0) { Stop(facts, verdict.Tolerance, within); }
        }

        foreach (SimNode node in _cluster.Nodes) { node.IsHeldDown = false; }
    }

    /// <summary>Demands that the verdict of a healed cluster becomes safe, unless it lacks members.</summary>
    public void AwaitSafe(TimeSpan within)
    {
        long end = _cluster.Now + (long)within.TotalMicroseconds;
        while (true)
        {
            SimNode? leader = _cluster.LeaderOf(_cluster.Keeper);
            string problem = leader is null || Ask(leader) is not var (facts, verdict) ? "there is no verdict"
                : LacksMembers(facts) ? ""
                : Describe(verdict.Findings.Where(static one =>
                    one is { Level: >= SafetyLevel.Degraded, Check: not (SafetyCheck.Chunks or SafetyCheck.Sites) }));
            if (problem.Length == 0) { return; }
            if (_cluster.Now >= end)
            {
                _cluster.Demand(
                    false, SimCheck.Liveness, $"the healed cluster is not safe: {problem}{_cluster.Standing()}");
            }

            long next = _cluster.Now + 500_000;
            _cluster.RunUntil(c => c.Now >= next, ReadTime);
        }
    }

    private static string Describe(IEnumerable<SafetyFinding> findings) =>
        string.Join("; ", findings.Select(static finding => finding.Text));

    private static T Now<T>(Task<T> task) =>
        task.IsCompleted ? task.GetAwaiter().GetResult() : throw new InvariantException("the survey has waited");

    private bool LacksMembers(SafetyFacts facts) =>
        facts.Placement.Nodes.Any(member =>
            NodeOf(member.Node).IsLost || member is { IsVoter: false, Traits.IsStandby: false })
        || facts.Placement.Table.All.Any(shard => shard.ReplicationFactor > facts.FullMembers.Count())
        || (facts.StandbyMembers.Any() && StandbySafety.Shortages(facts).Any());

    private SimNode NodeOf(NodeId member) => _cluster.Nodes[(int)member.Value - 1];

    private void Heard(int node, NodeEvent change)
    {
        if (change.Name is "replica-damaged" or "fatal") { _lastFailure = _cluster.Now; }
        if (change.Name == "replica-damaged")
        {
            _damage[(node, change.Shard)] = (_cluster.Nodes[node].Lives, _cluster.Now);
        }

        if (change.Name is "replica-set-aside" or "snapshot-installed") { _damage.Remove((node, change.Shard)); }
    }

    // No member can know of a fault that strikes later, or of slowness. So those end, and the other faults stay.
    private void KeepLastingFaults()
    {
        int count = _cluster.Nodes.Length;
        List<(int One, int Other)> cuts =
        [
            .. from one in Enumerable.Range(0, count)
               from other in Enumerable.Range(0, count)
               where _cluster.Network.IsCut(one, other)
               select (one, other),
        ];
        if (_random.Chance(1, 3)) { cuts.Add((_random.Below(count), _random.Below(count))); }
        _cluster.Network.Heal();
        foreach ((int one, int other) in cuts) { _cluster.Network.CutUntilHealed(one, other); }
        foreach (SimNode node in _cluster.Nodes)
        {
            node.MendDisk();
            node.TurnMicros = 0;
            node.Clock.RatePercent = 100;
            node.Resume();
            node.IsHeldDown = true;
            if (node.HasDamagedLog) { node.Kill(); } // A server stops when its peers disown it.
        }
    }

    // A repair takes milliseconds, so the verdict would rarely meet corruption. A cut link can delay the repair.
    private void Corrupt(SimNode node)
    {
        if (_random.Chance(1, 2)) { _cluster.Network.CutUntilHealed(node.Index, _random.Below(_cluster.Nodes.Length)); }
        foreach (string file in DamageFault.FilesToDamage(node.Disk).Where(DamageFault.IsOfEngine).ToArray())
        {
            node.Disk.FlipBit(file, _random.Between(0, (node.Disk.ReadAll(file).LongLength * 8) - 1));
        }

        foreach (ShardId shard in node.Core!.Shards) { _ = node.HashOf(shard); }
    }

    // The production code gathers and judges the facts. Only the calls between the members are left out.
    private (SafetyFacts Facts, SafetyVerdict Verdict)? Ask(SimNode node)
    {
        bool? isConfirmed = null;
        long end = _cluster.Now + (long)ReadTime.TotalMicroseconds;
        node.Do(core => core.Read(
            new LivenessPhase.Read { Shard = core.Map.MapShard, Ended = done => isConfirmed = done }));
        _cluster.RunUntil(c => isConfirmed is not null || c.Now >= end, 2 * ReadTime);
        if (node.Core is null || Now(new SafetySurvey(ServicesOf(node)).LocalAsync()) is not { } facts) { return null; }
        facts = facts with
        {
            IsConfirmed = isConfirmed == true,
            Reports = node.Level < SafetyQuestion.Level
                ? null
                : facts.Placement.Nodes.Where(static one => one.IsReachable)
                .ToDictionary(static one => one.Node, one => ReportOf(NodeOf(one.Node))),
            Chunks = facts.Placement.Table.All.ToDictionary(static one => one.Shard, static _ => (HeldChunks[])[]),
        };
        SafetyVerdict verdict = SafetyModel.Judge(facts);
        _cluster.Note(node.Index, $"verdict: {verdict.Tolerance} can fail; {Describe(verdict.Findings)}");
        return (facts, verdict);
    }

    private RpcServiceOptions ServicesOf(SimNode node) =>
        new() { Node = new SurveyedNode(_cluster, node, _random), Shard = ShardId.First, Members = static _ => null };

    // The simulated doors report no lag of chunks.
    private MemberReport ReportOf(SimNode node)
    {
        using (node.Disk.SuspendFaults())
        {
            MemberReport report = Now(SafetyQuestion.AskAsync(ServicesOf(node), node.Id, CancellationToken.None))!;
            return report with
            {
                Replicas =
                    report.Replicas.ToImmutableDictionary(static one => one.Key, one => one.Value with { Lag = 0 }),
            };
        }
    }

    private void DemandKnownDamage(SafetyFacts facts, SafetyVerdict verdict)
    {
        foreach (((int index, ShardId shard), (int life, long at)) in _damage)
        {
            SimNode node = _cluster.Nodes[index];
            bool isKnown = node.Lives == life && at + StatusMicros < _cluster.Now
                && facts.Reports?.ContainsKey(node.Id) == true && node.Core!.StatusOf(shard) is not null;
            _cluster.Demand(
                !isKnown || verdict.Findings.Any(static one => one.Text.Contains("corrupt", StringComparison.Ordinal)),
                SimCheck.Protocol, $"the verdict omits that member {index + 1} has found {shard} corrupt");
        }
    }

    private void Stop(SafetyFacts facts, int count, TimeSpan within)
    {
        long since = _cluster.Now - StatusMicros;
        List<SimNode> candidates = [.. Running.Where(node => facts.FullMembers.Any(member => member.Node == node.Id))];
        List<int> stopped = [];
        while (stopped.Count < count && candidates.Count > 0)
        {
            SimNode node = candidates[_random.Below(candidates.Count)];
            candidates.Remove(node);
            stopped.Add(node.Index + 1);
            node.Crash(SimCrash.LoseUnsynced, isSilent: _random.Chance(1, 2));
        }

        _cluster.Log(-1, new(default, "verdict-believed", $"stopped={string.Join(',', stopped)}"));
        SortedSet<ShardId> left = [.. _cluster.Shards.Where(shard => !_cluster.IsSite(shard))];
        long end = _cluster.Now + (long)within.TotalMicroseconds;

        // Corruption that a member finds only now is a further failure.
        while (_lastFailure < since)
        {
            left.IntersectWith(_cluster.Shards);
            if (left.Count == 0) { return; }
            if (_cluster.Now >= end)
            {
                _cluster.Demand(
                    false, SimCheck.Liveness,
                    $"the verdict said that {count} can fail, but {left.Min} accepts no write without member "
                    + $"{string.Join(", ", stopped)}{_cluster.Standing()}");
            }

            foreach (ShardId shard in left.ToArray()) { Write(shard, left); }
            long next = _cluster.Now + 500_000;
            _cluster.RunUntil(c => left.Count == 0 || c.Now >= next, ReadTime);
        }
    }

    private void Write(ShardId shard, SortedSet<ShardId> left)
    {
        SimNode[] holders = [.. Running.Where(node => node.Core!.CanServe(shard))];
        if (holders.Length == 0) { return; }
        holders[_random.Below(holders.Length)].Do(core => core.Propose(new LivenessPhase.Write
        {
            Shard = shard,
            Command = _cluster.IdleCommandOf(shard),
            Ended = isDone => _ = isDone && left.Remove(shard),
        }));
    }
}
