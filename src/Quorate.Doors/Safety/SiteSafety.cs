using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Judges the sites of available keyspaces.</summary>
internal static class SiteSafety
{
    public static void Judge(SafetyFacts facts, PlacedGroup[] groups, VerdictDraft draft)
    {
        Dictionary<ShardId, PlacedGroup> placed = groups.ToDictionary(static group => group.Shard.Shard);
        foreach (Keyspace keyspace in facts.Placement.Keyspaces.All.Where(static one => one.HasSites))
        {
            PlacedGroup[] sites = [.. keyspace.RedundantShards.Where(placed.ContainsKey).Select(one => placed[one])];
            PlacedGroup[] serving =
                [.. sites.Where(site => site.HasQuorum && !keyspace.RoleOf(site.Shard.Shard).IsCatchingUp)];
            Limit(facts, keyspace, serving, draft);
            foreach (PlacedGroup site in sites)
            {
                if (FindingOf(facts, keyspace, site, serving.Length) is not { } finding) { continue; }
                draft.Add(site.Shard.Shard, 1, "site", finding);
            }
        }
    }

    private static SafetyFinding? FindingOf(SafetyFacts facts, Keyspace keyspace, PlacedGroup site, int serving)
    {
        if (!site.HasQuorum)
        {
            SafetyFinding down = site.IsKeyspaceAvailable
                ? new(SafetyCheck.Sites, SafetyLevel.Degraded, "# cannot serve")
                : new(SafetyCheck.Sites, SafetyLevel.Critical, "# cannot serve, and too few others are left");
            return down with { IsHealing = facts.Placement.RebuildsSiteOf(keyspace) };
        }

        if (keyspace.RoleOf(site.Shard.Shard).IsCatchingUp)
        {
            return new(SafetyCheck.Sites, SafetyLevel.Degraded, "the other sites are still filling #")
            {
                IsHealing = serving > 0,
                Receivers = site.Voters,
            };
        }

        // Every site lags behind one that does not serve, and that one has its own finding.
        bool isBehind = facts.Reports is not null && serving == keyspace.Sites.Length
            && !site.Voters.Any(voter => facts.ReplicaOn(voter, site.Shard.Shard)?.Lag <= facts.MaxLag);
        return isBehind
            ? new(SafetyCheck.Sites, SafetyLevel.Degraded, "# may lack writes of the other sites") { IsHealing = true }
            : null;
    }

    private static void Limit(SafetyFacts facts, Keyspace keyspace, PlacedGroup[] serving, VerdictDraft draft)
    {
        (int Voters, NodeId[] Current)[] sites =
            [.. serving.Select(site => (site.Voters.Length, ReplicaSafety.CurrentVoters(facts, site)))];
        NodeId[] members = [.. sites.SelectMany(static site => site.Current)];
        NodeId[] needed = [.. members.Where(member => ToleranceWithout(member) < 0)];

        // The sum over the sites assumes that they share no member. Otherwise only one failure is proven.
        int proven = needed.Length > 0 ? 0 : members.Distinct().Count() < members.Length ? 1 : int.MaxValue;
        int tolerance = Math.Min(proven, ToleranceWithout(NodeId.None));
        draft.Limit(tolerance, needed);
        draft.LimitByLinks(tolerance, [.. members.Distinct()]);

        int ToleranceWithout(NodeId member) => FaultTolerance.OfSites(
            sites.Select(site => FaultTolerance.OfQuorum(site.Voters, site.Current.Count(one => one != member))),
            Math.Max(keyspace.Quorums.Write, keyspace.Quorums.Read));
    }
}
