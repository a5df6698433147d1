using Quorate.Core;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// Judges the start of a founder with an empty data directory by what the other members of <c>--initial-cluster</c>
/// answer. It may be a first start, a member that has lost its disk, its replacement, or a list that was extended.
/// </summary>
internal static class FounderCheck
{
    /// <summary>The advice for an operator who has tried to grow a cluster by extending its list of founders.</summary>
    public const string HowToGrow =
        "--initial-cluster only founds a new cluster. To add this server to the existing one, start it with an empty "
        + "data directory and with --join CLIENT_URL in place of --initial-cluster";

    /// <summary>Says that a founder belongs to another cluster.</summary>
    public static string InOtherCluster(string name, string address, ClusterId cluster) =>
        $"--initial-cluster names {name} at {address}, but the server there is already a member of cluster "
        + $"{cluster.Value:x}";

    /// <summary>Says that a member has run before, on a directory that is gone.</summary>
    public static string Bootstrapped(ulong member) =>
        $"member {member:x} has already been bootstrapped; if its data directory is lost, replace the member: "
        + $"quorate member replace {member:x}";

    /// <summary>A warning if a member was restarted with founders that its cluster does not have; else null.</summary>
    public static string? Ignored(ServerSettings settings, ClusterId cluster, IStoreReader view)
    {
        bool hasList = settings.WrittenAs.ContainsKey(SettingKeys.InitialCluster.Flag);
        bool isFoundersList = ClusterIdentity.AreRelated(settings.Cluster, cluster);
        if (!hasList || settings.InitialClusterState != "new" || isFoundersList) { return null; }
        IReadOnlyList<MemberRecord> members = MemberQueries.All(view);
        string names = string.Join(", ", settings.InitialCluster
            .Where(one => one.Name != settings.Name)
            .Where(one => !members.Any(member => member.Name == one.Name || member.PeerUrls.Contains(one.PeerUrl.Text)))
            .Select(static one => one.Name).Distinct());
        return names.Length == 0
            ? null
            : $"{settings.Written(SettingKeys.InitialCluster)} names servers that are not members of this cluster "
                + $"({names}). The list counts only at the first start; add a member with --join";
    }

    /// <summary>Decides whether the server founds the cluster, or replaces a founder that was removed.</summary>
    /// <param name="founder">The server as its settings describe it.</param>
    /// <param name="answers">The other founders that answered: their names, peer URLs and rosters.</param>
    /// <returns>The roster and the new member whose place the server takes; null if it founds the cluster.</returns>
    /// <exception cref="ClusterStartException">It may do neither.</exception>
    public static (Roster Roster, MemberRecord Self)? Judge(
        ClusterStart founder, IReadOnlyList<(string Name, string Url, Roster Roster)> answers)
    {
        MemberRecord own = founder.Founders.First(member => member.Id == founder.Node.Value);
        Roster[] ours =
            [.. answers.Select(static one => one.Roster).Where(roster => roster.Cluster == founder.Cluster)];

        // A restored cluster has another id than its settings give, but the same member ids.
        foreach (IGrouping<ClusterId, Roster> same in answers.GroupBy(one => one.Roster.Cluster, one => one.Roster))
        {
            if (ClusterIdentity.AreRelated(same.Key, founder.Cluster) && same.Any(static one => one.AskerWasRemoved))
            {
                return Replacement(own, [.. same]);
            }
        }

        if (ours.Any(roster => roster.Find(founder.Node) is { ClientUrls.IsEmpty: false }))
        {
            throw new ClusterStartException(Bootstrapped(own.Id));
        }

        foreach ((string name, string url, Roster roster) in answers)
        {
            if (roster.Cluster == founder.Cluster) { continue; }
            if (MissingLeader.IsAwaited(roster, own.PeerUrls))
            {
                throw new ClusterStartException(
                    $"this member was added to cluster {roster.Cluster.Value:x}, which exists: start it with "
                    + "--initial-cluster-state existing");
            }

            if (roster.Members.FirstOrDefault(member => IsAt(member.Record, own))?.Record
                is { ClientUrls.IsEmpty: false } former)
            {
                throw new ClusterStartException(Bootstrapped(former.Id));
            }

            // If this cluster has served already, the server of the other cluster is the one that is out of place.
            if (roster.HasServed && !ours.Any(static other => other.HasServed))
            {
                throw new ClusterStartException($"{InOtherCluster(name, url, roster.Cluster)}. {HowToGrow}");
            }
        }

        return null;
    }

    private static bool IsAt(MemberRecord member, MemberRecord own) => member.PeerUrls.Intersect(own.PeerUrls).Any();

    // 'member replace' has added a member at the same peer URL. Members that lag may still list its predecessors.
    private static (Roster Roster, MemberRecord Self) Replacement(MemberRecord own, Roster[] rosters)
    {
        (Roster Roster, MemberRecord Record)[] successors =
        [
            .. rosters.SelectMany(static roster => roster.Members.Select(member => (roster, member.Record)))
                .Where(one => one.Record.Id != own.Id && IsAt(one.Record, own)),
        ];
        if (successors.FirstOrDefault(static one => one.Record.Name.Length > 0).Record is { } started)
        {
            throw new ClusterStartException(Bootstrapped(started.Id));
        }

        return successors.Length > 0
            ? successors[0]
            : throw new ClusterStartException(
                "the member has been permanently removed from the cluster; to add this server again, first run: "
                + $"quorate member add {own.Name} --learner --peer-urls {string.Join(',', own.PeerUrls)}");
    }
}
