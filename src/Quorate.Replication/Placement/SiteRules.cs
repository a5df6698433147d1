using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The planner's rules for sites, the shards that are independent full copies of a keyspace. A site that has a region
/// stays in that region, and sites without a region use different members. See Sites.md.
/// </summary>
/// <param name="keyspaces">Identifies the shards that are sites.</param>
/// <param name="table">The map.</param>
/// <param name="steps">The steps of the plan so far.</param>
internal sealed class SiteRules(KeyspaceList keyspaces, PlacementTable table, IEnumerable<PlacementStep> steps)
{
    /// <summary>
    /// True for a site with a replication factor. After an offline restore, a site has no replication factor.
    /// </summary>
    public bool IsManagedSite(ShardPlacements shard) =>
        shard.ReplicationFactor > 0 && keyspaces.RoleOf(shard.Shard).IsRedundant;

    /// <summary>False if the shard is a site that the member must not host.</summary>
    public bool AllowsHost(NodeId member, ShardPlacements shard) => !IsManagedSite(shard)
        || (table.SiteRulesAllow(keyspaces, shard.Shard, member)
            && !steps.Any(step => step.To == member && Siblings(shard).Any(other => other.Shard == step.Shard)));

    /// <summary>True if a site's replica is outside its region, or on a member that another site needs.</summary>
    public bool IsMisplaced(NodeId host, ShardPlacements shard) => IsManagedSite(shard)
        && (keyspaces.RoleOf(shard.Shard).Region is { Length: > 0 } region
            ? !table.RegionAllows(region, host)
            : Siblings(shard).Any(other => HostsAfterSteps(other).SequenceEqual([host])));

    /// <summary>
    /// For a site without a region, returns the members that host the other sites. The site should avoid their zones.
    /// </summary>
    public NodeId[] SiblingHosts(ShardPlacements shard) =>
        keyspaces.RoleOf(shard.Shard) is { IsRedundant: true, Region: null or "" }
            ? [.. Siblings(shard).SelectMany(HostsAfterSteps)]
            : [];

    private IEnumerable<ShardPlacements> Siblings(ShardPlacements shard) => keyspaces.Find(shard.Shard)!.RedundantShards
        .Where(other => other != shard.Shard).Select(table.Find).OfType<ShardPlacements>();

    private IEnumerable<NodeId> HostsAfterSteps(ShardPlacements shard)
    {
        PlacementStep step = steps.FirstOrDefault(planned => planned.Shard == shard.Shard);
        return PlanDraft.HostsOf(shard).Append(step.To).Except([step.From, NodeId.None]);
    }
}
