using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors.Safety;

/// <summary>Decides whether the data is safe, and what may fail next. It is a pure function; see DESIGN.md.</summary>
internal static class SafetyModel
{
    /// <summary>The log entries that a replica may lack and still count. It is etcd's bound.</summary>
    public const ulong MaxEntriesBehind = 5000;

    // A backup of a schedule with a short interval may take longer than that interval.
    private const long MinBackupAge = 60_000;

    public static SafetyVerdict Judge(SafetyFacts facts)
    {
        var draft = new VerdictDraft(facts);
        PlacedGroup[] groups = [.. facts.Placement.Groups()];
        JudgeMembers(facts, draft);
        foreach (PlacedGroup group in groups)
        {
            ReplicaSafety.Judge(facts, group, draft);
            ChunkSafety.Judge(facts, group, draft);
        }

        ReplicaSafety.JudgeDamage(facts, groups, draft);
        SiteSafety.Judge(facts, groups, draft);
        StandbySafety.Judge(facts, draft);
        JudgeSpace(facts, draft);
        JudgeHealth(facts, draft);
        JudgeBackups(facts.Backups, facts.Now, draft);
        new GrowthLimits(facts, draft).Judge();
        return draft.Finish();
    }

    private static void JudgeMembers(SafetyFacts facts, VerdictDraft draft)
    {
        PlacementReport map = facts.Placement;
        NodeId[] working =
            [.. map.Voters.Where(one => ReplicaSafety.Works(facts, one) && !facts.IsDamaged(one, ShardId.Cluster))];
        int tolerance = facts.IsConfirmed ? FaultTolerance.OfQuorum(map.Voters.Length, working.Length) : 0;
        draft.Limit(tolerance, working);
        draft.LimitByLinks(tolerance, working);
        if (facts.IsHeldBack)
        {
            Add(SafetyLevel.Critical, "this member does not serve until a takeover is ruled out");
        }
        else if (facts.LacksMetadataQuorum)
        {
            Add(SafetyLevel.Critical, "there is no quorum for the cluster's metadata");
        }
        else if (!facts.IsConfirmed)
        {
            Add(SafetyLevel.Degraded, "the cluster's leader has not confirmed what this member knows", isHealing: true);
        }

        foreach (NodeFacts member in map.Nodes.Where(static member => !member.Traits.IsStandby))
        {
            string name = facts.NameOf(member.Node);
            if (!member.IsVoter)
            {
                Add(SafetyLevel.Degraded, $"member {name} is still a learner; start and promote it, or remove it");
            }
            else if (!member.IsReachable)
            {
                bool isEmpty = !map.Voters.Contains(member.Node) && map.ReplicaCountOn(member.Node) == 0;
                Add(isEmpty ? SafetyLevel.Warning : SafetyLevel.Degraded, $"member {name} is unreachable");
            }
            else if (facts.Reports?.ContainsKey(member.Node) == false)
            {
                Add(SafetyLevel.Degraded, $"member {name} has not reported its state in time", isHealing: true);
            }
        }

        foreach (IGrouping<NodeId, NodeId> cut in draft.Links.Pairs.GroupBy(pair => pair.One, pair => pair.Other))
        {
            Add(
                SafetyLevel.Degraded,
                $"member {facts.NameOf(cut.Key)} has no connection to {VerdictDraft.List(cut.Select(facts.NameOf))}; "
                + "check the network between their peer ports");
        }

        if (map.Nodes.Any(static member => member.Traits.Standby is StandbyRole.Promoting or StandbyRole.Demoting))
        {
            Add(SafetyLevel.Degraded, "a switch of regions is in progress",
                facts.StandbyMembers.All(m => m.IsReachable));
        }

        void Add(SafetyLevel level, string text, bool isHealing = false) =>
            draft.Add(SafetyCheck.Members, level, text, isHealing);
    }

    private static void JudgeSpace(SafetyFacts facts, VerdictDraft draft)
    {
        foreach (NodeFacts member in facts.Placement.Nodes.Where(static member => member.IsReachable))
        {
            string name = facts.NameOf(member.Node);
            if (facts.Reports?.GetValueOrDefault(member.Node)?.DiskProblem is [_, ..] problem)
            {
                draft.Add(SafetyCheck.Space, SafetyLevel.Degraded, $"on member {name}, {problem}");
            }
            else if (member.Load is { TotalBytes: > 0 } load
                && 100 - (100m * load.FreeBytes / load.TotalBytes) is var used
                && used >= facts.Placement.Limits.FullPercent)
            {
                draft.Add(
                    SafetyCheck.Space, SafetyLevel.Warning,
                    $"the disk of member {name} is {used:0} % full; add space or delete data");
            }
        }
    }

    private static void JudgeHealth(SafetyFacts facts, VerdictDraft draft)
    {
        IEnumerable<(SafetyLevel Level, string Text)> all =
            from member in facts.Placement.Nodes
            from risk in facts.Reports?.GetValueOrDefault(member.Node)?.Risks ?? []
            select (risk.Level, risk.IsOfKeyspace ? risk.Text : $"on member {facts.NameOf(member.Node)}, {risk.Text}");
        foreach ((SafetyLevel level, string text) in all.Distinct()) { draft.Add(SafetyCheck.Health, level, text); }
    }

    private static void JudgeBackups(ScheduleState state, long now, VerdictDraft draft)
    {
        // A date in the future comes from a wrong clock. Such a backup must not look fresh.
        long age = Math.Abs(now - (state.LastSuccess?.Time ?? state.SetAt));
        string? problem = !state.IsSet ? null
            : age > Math.Max(2 * state.Interval, MinBackupAge) ? $"no backup has succeeded for {age / 60_000} min"
            : state.Failures > 0 ? "the last scheduled backup has failed"
            : state.Inconsistency.Length > 0 ? "the last scheduled backup is not as of one moment"
            : null;
        if (problem is null) { return; }
        draft.Add(SafetyCheck.Backups, SafetyLevel.Warning, $"{problem}; run: quorate backup schedule describe");
    }
}
