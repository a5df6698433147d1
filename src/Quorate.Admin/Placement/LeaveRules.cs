using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>Whether a member can be emptied: begun without hope, it would stand half-way for ever.</summary>
internal static class LeaveRules
{
    private const int FewestZones = 3; // With fewer, one of them has a majority of three copies.

    /// <summary>What speaks against it, with what to do; null if nothing does.</summary>
    /// <param name="report">Where copies are.</param>
    /// <param name="node">The member.</param>
    /// <param name="nameOf">The keyspace of a shard.</param>
    /// <param name="isForced">The operator knows that disks or zones will be too few.</param>
    /// <param name="keyspaces">Gives the roles of shards. Default: each shard stands alone.</param>
    public static string? Objection(
        PlacementReport report, NodeId node, Func<ShardId, string> nameOf, bool isForced,
        KeyspaceList? keyspaces = null)
    {
        if (report.Nodes.FirstOrDefault(member => member.Node == node) is not { } leaving) { return null; } // The machine says that there is none.
        NodeFacts[] others = [.. report.Nodes.Where(member => member.Node != node && member is { IsVoter: true, IsLost: false, Mode: not MemberMode.Leaving })];
        if (others.Length == 0) { return "no other member can take over this member's replicas; add a member first"; }
        int staying = report.Nodes.Count(
            member => member.Node != node && member is { IsVoter: true, Mode: not MemberMode.Leaving });
        ShardPlacements[] shards =
            [.. report.Table.All.Where(shard => shard.DesiredOn(node) is not null).Select(AfterDrain)];

        // The replicas of a member that is being drained already may need this one as their place.
        IEnumerable<ShardPlacements> waiting = report.Table.All
            .Where(shard => shard.DesiredOn(node) is null && shard.Desired.Any(IsToBeDrained))
            .Select(AfterDrain).Where(static shard => shard.ReplicationFactor > 0);
        foreach (ShardPlacements shard in shards.Concat(waiting))
        {
            if (keyspaces?.SiteOf(shard.Shard) is { } site && shard.ReplicationFactor > 0
                && ForSite(report, keyspaces, site, node, others) is { } objection)
            {
                return objection;
            }

            if (shard.ReplicationFactor > others.Length
                && keyspaces?.RoleOf(shard.Shard).Erasure is { IsNone: false } code)
            {
                return $"{nameOf(shard.Shard)} needs {shard.ReplicationFactor} members for its "
                    + $"erasure code {code}, but only "
                    + $"{others.Length} would remain; add a member first";
            }

            if (shard.ReplicationFactor > others.Length)
            {
                // A factor is odd. A keyspace without one keeps a replica on each of two members.
                bool needsFactor = shard.Label.Length > 0 || keyspaces?.SiteOf(shard.Shard) is not null;
                int largest = others.Length - 1 + (others.Length % 2);
                string factor = others.Length == 2 && !needsFactor ? "all" : $"{largest}";
                return $"{nameOf(shard.Shard)} needs {shard.ReplicationFactor} replicas, but only "
                    + $"{others.Length} members would "
                    + "remain; add a member first, or lower the replication factor: quorate keyspace update "
                    + $"{nameOf(shard.Shard)} --replicas {factor}";
            }

            if (shard.ReplicationFactor == 0 && 2 * others.Count(static member => member.IsReachable) <= others.Length)
            {
                return $"{nameOf(shard.Shard)} would lose its quorum: "
                    + $"{others.Count(static member => !member.IsReachable)} "
                    + "of the other members are unreachable; start them first";
            }
        }

        if (isForced) { return null; }
        Dictionary<ShardId, (NodeId Leader, long Bytes)> told = report.LeadersAndSizes();
        long held =
            shards.Where(static one => one.ReplicationFactor > 0).Sum(one => told.GetValueOrDefault(one.Shard).Bytes);
        long room = others.Sum(static member => member.Load is { TotalBytes: > 0 } load ? Math.Max(0, load.FreeBytes - (load.TotalBytes / 4)) : long.MaxValue / 1024);
        if (held > room)
        {
            return $"the member holds {held >> 20} MiB, but the other members have only {room >> 20} MiB available; "
                + "add a member or disk space first, or use --force";
        }

        bool isSpread = report.Table.All.Any(static shard => shard.ReplicationFactor >= FewestZones);

        // The zone of an unreachable member protects nothing, and the drain restores the lost replicas.
        // A member that has just joined has not reported its zone yet, which is no zone of its own.
        return isSpread && leaving is { IsReachable: true, Traits.Zone.Length: > 0 }
            && ZonesOf([.. others, leaving]) >= FewestZones && ZonesOf(others) < FewestZones
            ? $"only {ZonesOf(others)} zones would remain, so the loss of one zone could make keyspaces unavailable; "
                + $"add a member in zone {leaving.Traits.Zone} first, or use --force"
            : null;

        bool IsToBeDrained(Placement replica) => replica.Role != ReplicaRole.None
            && report.Nodes.Any(member => member.Node == replica.Node && member.Mode == MemberMode.Leaving);

        // A volume that shrinks with the cluster needs no new place, like a shard that is on all members.
        ShardPlacements AfterDrain(ShardPlacements shard) =>
            keyspaces?.Find(shard.Shard) is { } keyspace
                && keyspace.RoleOf(shard.Shard).Replicas == ReplicaCountRule.Elastic
            && report.Table.VolumeReplicas(keyspace, staying) < report.Table.VolumeReplicas(keyspace, staying + 1)
                ? shard with { ReplicationFactor = 0 }
                : shard;
    }

    private static string? ForSite(
        PlacementReport report, KeyspaceList keyspaces, KeyspaceSite site, NodeId node, NodeFacts[] others)
    {
        Keyspace keyspace = keyspaces.Find(site.Shard)!;
        string arguments = $"{keyspace.Name} {site.Shard.Value} --yes";
        int places = others.Count(member => report.Table.SiteRulesAllow(keyspaces, site.Shard, member.Node));
        if (places < report.Table.Find(site.Shard)!.ReplicationFactor
            || (!keyspace.HasRegions && others.Length < keyspace.Sites.Length))
        {
            return $"no other member can take over site {site.Shard.Value} of {keyspace.Name}; add a member"
                + (site.Region.Length > 0 ? $" in region {site.Region}" : "")
                + $" first, or remove the site: quorate site remove {arguments}";
        }

        SiteHealth census = report.SiteHealthOf(keyspace);
        NodeId[] holders = [.. census.MembersOf(site)];
        return holders.Contains(node) && census.IsUnreachable(site)
            && !(holders is [_] && census.CanDeclareLost(site, node))
            ? $"site {site.Shard.Value} of {keyspace.Name} is down, and may have writes which no other site has; "
                + $"start its members first, or give those writes up: quorate site replace {arguments}"
            : null;
    }

    private static int ZonesOf(NodeFacts[] members) => members.Select(static member => member.Traits.Zone.Split('/')[0]).Distinct(StringComparer.Ordinal).Count();
}
