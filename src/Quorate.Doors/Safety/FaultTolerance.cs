using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Counts the members that can fail. A negative result means that too many have failed.</summary>
internal static class FaultTolerance
{
    // No more members vote on the cluster's metadata.
    private const int MaxVoters = 5;

    /// <summary>For a Raft group.</summary>
    public static int OfQuorum(int voters, int working) => working - ((voters / 2) + 1);

    /// <summary>For an available keyspace, whose weakest sites fail first.</summary>
    /// <param name="sites">The tolerance of each site.</param>
    /// <param name="needed">The number of sites that a request needs.</param>
    public static int OfSites(IEnumerable<int> sites, int needed) =>
        sites.Where(static one => one >= 0).Select(static one => one + 1).Order().SkipLast(needed - 1).Sum() - 1;

    /// <summary>For a cluster with this many full members, at best.</summary>
    public static int OfCluster(int members) => (Math.Min(members, MaxVoters) - 1) / 2;

    /// <summary>True if these members keep a quorum when any one of their zones fails.</summary>
    public static bool SurvivesZone(NodeFacts[] members) => members.CountBy(static member => member.Traits.Zone)
        .All(zone => OfQuorum(members.Length, members.Length - zone.Value) >= 0);
}
