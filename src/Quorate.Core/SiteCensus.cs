namespace Quorate.Core;

/// <summary>Determines which sites of an available keyspace are serving, and which ones it can do without.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="table">The placement map.</param>
/// <param name="members">All members of the cluster, each with true if it is reachable.</param>
public sealed class SiteCensus(Keyspace keyspace, PlacementTable table, IReadOnlyDictionary<NodeId, bool> members)
{
    /// <summary>True if enough sites serve for the keyspace's W and R.</summary>
    public bool IsAvailable => Suffice(keyspace.Sites.Count(Serves));

    /// <summary>True if a site serves, so that it can fill others.</summary>
    public bool CanFill => keyspace.Sites.Any(Serves);

    /// <summary>True if writes, reads or consistent reads need a site that is vacant or filling.</summary>
    public bool NeedsVacantSites => keyspace.Sites.Count(LacksData) is var lacking
        && (lacking >= keyspace.Quorums.Write || !Suffice(keyspace.Sites.Length - lacking));

    /// <summary>The members of the cluster that have a replica of the site, or are getting one.</summary>
    public IEnumerable<NodeId> HoldersOf(KeyspaceSite site)
    {
        ArgumentNullException.ThrowIfNull(site);
        return table.FindServing(site.Shard) is not { } placed ? []
            : placed.Wanted.Concat(placed.Members).Select(static one => one.Node).Where(members.ContainsKey).Distinct();
    }

    /// <summary>True if all members of the site have left the cluster, so that its data is gone.</summary>
    public bool IsVacant(KeyspaceSite site) => !HoldersOf(site).Any();

    /// <summary>True if no member of the site is reachable.</summary>
    public bool IsSilent(KeyspaceSite site) => !HoldersOf(site).Any(IsHeard);

    /// <summary>True if the site has all data and a quorum.</summary>
    public bool Serves(KeyspaceSite site)
    {
        if (site is not { IsFilling: false } || table.FindServing(site.Shard) is not { } placed) { return false; }
        NodeId[] voters =
        [
            .. (placed.Members.IsEmpty ? placed.Wanted : placed.Members)
                .Where(static one => one.Part == ReplicaPart.Voter).Select(static one => one.Node),
        ];
        return 2 * voters.Count(IsHeard) > voters.Length;
    }

    /// <summary>
    /// True if a site is unreachable, and other sites have every write that W sites have acknowledged.
    /// </summary>
    /// <param name="site">The site.</param>
    /// <param name="member">
    /// The site's member that is declared lost, along with any other unreachable site on it.
    /// </param>
    public bool CanSpare(KeyspaceSite site, NodeId member) =>
        IsSilent(site) && CanFill && (LacksData(site) || keyspace.Quorums.Write > keyspace.Sites.Count(
            other => LacksData(other) || (IsSilent(other) && HoldersOf(other).Contains(member))));

    private bool LacksData(KeyspaceSite site) => site.IsFilling || IsVacant(site);

    private bool Suffice(int sites) => sites >= Math.Max(keyspace.Quorums.Write, keyspace.Quorums.Read);

    private bool IsHeard(NodeId member) => members.GetValueOrDefault(member);
}
