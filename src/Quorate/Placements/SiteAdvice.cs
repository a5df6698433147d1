using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary>What commands tell the operator about the sites of available keyspaces.</summary>
internal static class SiteAdvice
{
    /// <summary>Returns a line for each site without a quorum, with what the operator can do.</summary>
    public static IEnumerable<string> Of(PlacementStatusResponse status) =>
        status.Notable.Where(static shard => shard is { IsSite: true, HasMajority: false }).Select(site =>
            $"Site {site.Shard} of {site.Keyspace} is down, and "
            + (site.IsCovered ? "the other sites serve without it. " : "too few other sites are left to serve. ")
            + RemedyFor(site, [.. status.Members.Where(member => site.Members.Contains(member.Id))]));

    /// <summary>Returns the warning about a keyspace whose sites are not independent of each other.</summary>
    public static string Crowded(string keyspace) =>
        $"the cluster lacks the members or regions for the sites of {keyspace}, so one failure can affect several "
        + "of them; they move to their own places when you add members";

    private static string RemedyFor(GroupPlacement site, MemberPlacement[] members)
    {
        string arguments = $"{site.Keyspace} {site.Shard} --yes";
        return members.Length == 0
            ? "Its members were removed, so it is rebuilt from the other sites when a member has a place for it. To do "
                + $"without it, run: quorate site remove {arguments}"
            : members.Any(static member => member.SilenceMilliseconds == 0)
            ? "Start its unreachable members. If they are lost for good, 'quorate recover' continues the site from "
                + "its surviving replica."
            : $"Start its members. If they are lost for good, replace them, or run: quorate site replace {arguments}";
    }
}
