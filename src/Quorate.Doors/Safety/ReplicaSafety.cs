using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Judges the replicas of a shard.</summary>
internal static class ReplicaSafety
{
    /// <summary>True if a member is known to run and to accept writes.</summary>
    public static bool Works(SafetyFacts facts, NodeId member) => facts.IsReachable(member)
        && (facts.Reports is null || (facts.Reports.GetValueOrDefault(member) is { DiskProblem: "" } report
            && !report.Risks.Any(static risk => risk.PreventsLinks)));

    /// <summary>The voters that work, and whose replicas have the shard's data.</summary>
    public static NodeId[] CurrentVoters(SafetyFacts facts, PlacedGroup group)
    {
        ShardId shard = group.Shard.Shard;
        IEnumerable<NodeId> working =
            group.Voters.Where(voter => Works(facts, voter) && !facts.IsDamaged(voter, shard));
        if (facts.Reports is null || IsUnborn(facts, shard)) { return [.. working]; }

        // The reports are of different moments, so only an entry that most of them call committed counts.
        ulong commit = group.Voters.Select(voter => facts.ReplicaOn(voter, shard)?.Commit).OfType<ulong>().Order()
            .ToArray() is [_, ..] commits ? commits[commits.Length / 2] : 0;
        return [.. working.Where(voter =>
            facts.ReplicaOn(voter, shard)?.LastIndex + SafetyModel.MaxEntriesBehind >= commit)];
    }

    public static void Judge(SafetyFacts facts, PlacedGroup group, VerdictDraft draft)
    {
        (PlacementReport map, ShardId shard) = (facts.Placement, group.Shard.Shard);
        ShardRole role = map.Keyspaces.RoleOf(shard);
        NodeId[] current = CurrentVoters(facts, group);
        bool hasQuorum = group.HasQuorum && !IsStuckInChange(facts, group);
        if (!role.IsRedundant)
        {
            int tolerance = hasQuorum ? FaultTolerance.OfQuorum(group.Voters.Length, current.Length) : 0;
            draft.Limit(tolerance, current);
            draft.LimitByLinks(tolerance, current);
            if (hasQuorum && tolerance < draft.Links.CutOffAmong(current))
            {
                // The sound members are no quorum, so the shard also depends on one with a full disk, or one that lags.
                draft.Limit(0, group.Voters.Where(one => facts.IsReachable(one) && !facts.IsDamaged(one, shard)));
            }

            LimitByMove(facts, group, draft);
            if (!hasQuorum) { Add(SafetyLevel.Critical, "there is no quorum for #", isHealing: false, []); }
        }

        if (!group.HasQuorum) { return; }
        NodeId[] coming = [.. group.Joining.Where(facts.IsReachable)];
        if (group.IsUnderReplicated && !role.IsCatchingUp)
        {
            bool isHealing = coming.Any(member => facts.FullMembers.Any(full => full.Node == member))
                || map.Plan.Steps.Any(step => step.Shard == shard);
            Add(SafetyLevel.Degraded, "replicas are missing in #", isHealing, coming);
        }

        if (group.Voters.Any(voter => !facts.IsMember(voter) || map.Table.IsStandby(voter)))
        {
            Add(SafetyLevel.Degraded, "a removed or standby member still votes in #", isHealing: true, []);
        }

        if (facts.Reports is null || IsUnborn(facts, shard)) { return; }
        NodeId[] behind =
        [
            .. group.Voters.Where(voter => Works(facts, voter) && !facts.IsDamaged(voter, shard)).Except(current)
                .Except(group.Leaving),
        ];
        if (behind.Length > 0)
        {
            Add(SafetyLevel.Degraded, "replicas are catching up in #", isHealing: true, behind);
        }
        else if (current.Except(group.Leaving).Any(voter => facts.ReplicaOn(voter, shard) is { HasLeader: false }))
        {
            Add(SafetyLevel.Degraded, "replicas know no leader in #", isHealing: true, []);
        }

        void Add(SafetyLevel level, string text, bool isHealing, NodeId[] receivers) => draft.Add(
            shard, 1, "shard",
            new(SafetyCheck.Replicas, level, text) { IsHealing = isHealing, Receivers = [.. receivers] });
    }

    /// <summary>Judges the replicas whose members have found them corrupt.</summary>
    public static void JudgeDamage(SafetyFacts facts, PlacedGroup[] groups, VerdictDraft draft)
    {
        IEnumerable<ShardId> damaged = (facts.Reports?.Values ?? []).SelectMany(static report => report.Damaged);
        foreach (ShardId shard in damaged.Distinct().Order())
        {
            IEnumerable<NodeId> voters = shard == ShardId.Cluster
                ? facts.Placement.Voters
                : groups.FirstOrDefault(group => group.Shard.Shard == shard)?.Voters ?? [];
            NodeId[] intact = [.. voters.Where(voter => !facts.IsDamaged(voter, shard))];
            bool isLost = voters.Any() && intact.Length == 0 && !facts.Placement.Keyspaces.RoleOf(shard).IsRedundant;
            SafetyFinding finding = isLost
                ? new(
                    SafetyCheck.Replicas, SafetyLevel.Critical,
                    "data is corrupt in #, and no replica is intact; keep your earlier backups, and run: "
                    + "quorate backup --all --skip-damaged --to PLACE")
                : new(SafetyCheck.Replicas, SafetyLevel.Degraded, "replicas are corrupt in #; check the disks")
                {
                    IsHealing = intact.Length > 0 && voters.All(facts.IsReachable),
                };
            draft.Add(shard, 1, "shard", finding);
        }
    }

    /// <summary>True while the shard's data is still in a backup, or in the shard that is being split.</summary>
    public static bool IsUnborn(SafetyFacts facts, ShardId shard) =>
        facts.Placement.Keyspaces.Find(shard) is { } keyspace
        && (keyspace.IsRestoring || keyspace.RoleOf(shard).IsPendingSplit);

    // A move can finish at any moment, even onto a member that has just failed. So a smaller target counts already.
    private static void LimitByMove(SafetyFacts facts, PlacedGroup group, VerdictDraft draft)
    {
        NodeId[] target =
            [.. group.Shard.Desired.Where(static one => one.Role == ReplicaRole.Voter).Select(static one => one.Node)];
        if (target.Length == 0 || target.Length >= group.Voters.Length) { return; }
        NodeId[] working = [.. target.Where(one => Works(facts, one))];
        draft.Limit(FaultTolerance.OfQuorum(target.Length, working.Length), working);
    }

    // Once the removal of a voter has begun, an election needs a quorum of the voters that stay too.
    private static bool IsStuckInChange(SafetyFacts facts, PlacedGroup group)
    {
        NodeId[] staying = [.. group.Voters.Except(group.Leaving)];
        return staying.Length > 0 && 2 * staying.Count(facts.IsReachable) <= staying.Length
            && group.Voters.Where(facts.IsReachable)
                .All(voter => facts.ReplicaOn(voter, group.Shard.Shard) is { HasLeader: false });
    }
}
