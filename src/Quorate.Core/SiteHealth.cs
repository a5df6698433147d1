namespace Quorate.Core;

/// <summary>
/// Computes the health of a keyspace's sites. Each site is a shard with a full copy of the data that accepts writes
/// independently (<see cref="KeyspaceSite"/>). As in Dynamo, a write must reach W sites, and a read must reach R sites.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="table">The placement map.</param>
/// <param name="members">Maps each member of the cluster to whether it is reachable.</param>
public sealed class SiteHealth(Keyspace keyspace, PlacementTable table, IReadOnlyDictionary<NodeId, bool> members)
{
    /// <summary>True if enough sites are serving to form both a write quorum (W) and a read quorum (R).</summary>
    public bool IsAvailable => MeetsQuorums(keyspace.Sites.Count(IsServing));

    /// <summary>True if at least one site is serving, so that new sites can copy the data from it.</summary>
    public bool HasServingSite => keyspace.Sites.Any(IsServing);

    /// <summary>
    /// True if too many sites have lost their data or are still copying it. The remaining sites then cannot form a
    /// write or read quorum, or may lack an acknowledged write.
    /// </summary>
    public bool LacksSitesWithData => keyspace.Sites.Count(LacksData) is var lacking
        && (lacking >= keyspace.Quorums.Write || !MeetsQuorums(keyspace.Sites.Length - lacking));

    /// <summary>Returns the cluster members that have a replica of the site, or are assigned a replica.</summary>
    public IEnumerable<NodeId> MembersOf(KeyspaceSite site)
    {
        ArgumentNullException.ThrowIfNull(site);
        return table.FindWithoutStandby(site.Shard) is not { } placements ? []
            : placements.Desired.Concat(placements.Members).Select(static replica => replica.Node).Where(
                members.ContainsKey).Distinct();
    }

    /// <summary>True if all members of the site have left the cluster, so that its data is gone.</summary>
    public bool HasNoMembers(KeyspaceSite site) => !MembersOf(site).Any();

    /// <summary>True if no member of the site is reachable.</summary>
    public bool IsUnreachable(KeyspaceSite site) => !MembersOf(site).Any(IsReachable);

    /// <summary>True if the site has finished copying the data, and a majority of its voters are reachable.</summary>
    public bool IsServing(KeyspaceSite site)
    {
        if (site is not { IsCatchingUp: false } || table.FindWithoutStandby(site.Shard) is not { } placements)
        {
            return false;
        }

        NodeId[] voters =
        [
            .. (placements.Members.IsEmpty ? placements.Desired : placements.Members)
                .Where(static replica => replica.Role == ReplicaRole.Voter).Select(static replica => replica.Node),
        ];
        return 2 * voters.Count(IsReachable) > voters.Length;
    }

    /// <summary>
    /// True if an unreachable site can be declared lost. Another site must be serving, and the loss must not destroy
    /// the last copy of a write that W sites have acknowledged.
    /// </summary>
    /// <param name="site">The site.</param>
    /// <param name="member">
    /// The member to declare lost. Other unreachable sites on that member count as lost too.
    /// </param>
    public bool CanDeclareLost(KeyspaceSite site, NodeId member) =>
        IsUnreachable(site) && HasServingSite && (LacksData(site) || keyspace.Quorums.Write > keyspace.Sites.Count(
            other => LacksData(other) || (IsUnreachable(other) && MembersOf(other).Contains(member))));

    private bool LacksData(KeyspaceSite site) => site.IsCatchingUp || HasNoMembers(site);

    private bool MeetsQuorums(int sites) => sites >= Math.Max(keyspace.Quorums.Write, keyspace.Quorums.Read);

    private bool IsReachable(NodeId member) => members.GetValueOrDefault(member);
}
