using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Admin;

/// <summary>What a keyspace needs of the members with its label.</summary>
/// <param name="Name">The keyspace.</param>
/// <param name="Label">The label.</param>
/// <param name="Replicas">Its replication factor.</param>
/// <param name="Erasure">Its erasure code, if any.</param>
/// <param name="Regions">The region of each of its sites, which may be empty.</param>
internal sealed record LabelNeed(
    string Name, string Label, int Replicas, ErasureScheme Erasure, ImmutableArray<string> Regions)
{
    /// <summary>The need of a keyspace that exists.</summary>
    public static LabelNeed Of(Keyspace keyspace, string label, int replicas) =>
        new(keyspace.Name, label, replicas, keyspace.Erasure, [.. keyspace.Sites.Select(static site => site.Region)]);
}

/// <summary>Decides whether enough members have the label that a keyspace is tied to.</summary>
internal static class LabelRules
{
    /// <summary>Describes the members that are missing; null if there are enough.</summary>
    public static string? Shortage(PlacementReport report, LabelNeed need) => Shortage(
        report.Table, Candidates(report, need.Label), need, static found => found > 1 ? "have it" : "has it");

    /// <summary>
    /// Why a member cannot be drained or removed; null if it can. An unreachable member may always go, because its
    /// replicas are safer on members without the label.
    /// </summary>
    public static string? AgainstLeaving(PlacementReport report, NodeId node, bool isReachable)
    {
        if (!isReachable || report.Nodes.FirstOrDefault(one => one.Node == node) is not { IsReachable: true } leaving)
        {
            return null;
        }

        // The replicas of a member that is being drained already may need this one as their place.
        HashSet<NodeId> draining =
            [.. report.Nodes.Where(static one => one.Mode == MemberMode.Leaving).Select(static one => one.Node)];
        IEnumerable<Keyspace> affected = report.Table.All
            .Where(shard => shard.Label.Length > 0 && leaving.HasLabel(shard.Label))
            .Where(shard => shard.DesiredOn(node) is not null
                || (!draining.Contains(node) && draining.Any(other => shard.DesiredOn(other) is not null)))
            .Select(shard => report.Keyspaces.Find(shard.Shard) ?? Catalog.DefaultKeyspace)
            .DistinctBy(static keyspace => keyspace.Name);
        foreach (Keyspace keyspace in affected)
        {
            ShardPlacements placed = report.Table.Find(keyspace.PlacedShards.First())!;
            LabelNeed need = LabelNeed.Of(keyspace, placed.Label, placed.ReplicationFactor);

            // Regions in which this member has no part do not depend on it.
            need = need with { Regions = [.. need.Regions.Where(one => report.Table.RegionAllows(one, node))] };
            NodeFacts[] others = [.. Candidates(report, need.Label).Where(member => member.Node != node)];
            if (Shortage(report.Table, others, need, static _ => "would remain") is { } shortage)
            {
                return $"{shortage}; start another member with --labels {need.Label} first, or untie the keyspace: "
                    + $"quorate keyspace update {need.Name} --no-label. To replace this member without a spare one, "
                    + "stop it first";
            }
        }

        return null;
    }

    private static NodeFacts[] Candidates(PlacementReport report, string label) =>
    [
        .. report.WithLabel(label).Nodes
            .Where(static member => member is { IsVoter: true, IsLost: false, Mode: not MemberMode.Leaving }),
    ];

    private static string? Shortage(PlacementTable table, NodeFacts[] members, LabelNeed need, Func<int, string> verb)
    {
        foreach (string region in need.Regions.Where(static region => region.Length > 0))
        {
            int there = members.Count(member => table.RegionAllows(region, member.Node));
            if (there < need.Replicas) { return Describe(need.Replicas, $" in region {region}", there); }
        }

        int sites = need.Regions.Count(static region => region.Length == 0);
        int needed = Math.Max(Math.Max(need.Replicas, sites), need.Erasure.Fragments);
        if (members.Length < needed) { return Describe(needed, "", members.Length); }
        return VolumePlacer.Capacity(members, need.Erasure) >= need.Erasure.Fragments ? null
            : $"the erasure code {need.Erasure} of keyspace {need.Name} needs {need.Erasure.Fragments} members with "
                + $"the label {need.Label}, with at most {need.Erasure.Parity} in each zone";

        string Describe(int wanted, string where, int found) =>
            $"keyspace {need.Name} needs {wanted} {(wanted == 1 ? "member" : "members")} with the label {need.Label}"
            + $"{where}, but {(found == 0 ? "none" : $"only {found}")} {verb(found)}";
    }
}
