using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>Whether a copy goes where an operator wants it: not if nothing would come of it, nor if the planner would take it back at once.</summary>
internal static class MoveRules
{
    /// <summary>What speaks against it, with what to do; null if nothing does.</summary>
    /// <param name="report">Where copies are.</param>
    /// <param name="keyspace">Of the shard; null of the default one.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="from">Who is to give up its copy.</param>
    /// <param name="to">Who is to get one.</param>
    /// <param name="memberName">Of a member; empty if it has none.</param>
    public static string? Objection(PlacementReport report, Keyspace? keyspace, ShardId shard, NodeId from, NodeId to, Func<NodeId, string> memberName)
    {
        if (report.Groups().FirstOrDefault(known => known.Shard.Shard == shard) is not { Shard: var placed } group)
        {
            return $"shard {shard.Value} does not exist; quorate shard list shows all shards";
        }

        if (placed.ReplicationFactor == 0)
        {
            return keyspace?.PlacedShards.Contains(shard) == false
                ? $"shard {shard.Value} is the first shard of {keyspace.Name}, which every member needs; only the "
                    + "other shards can be moved"
                : $"shard {shard.Value} is on all members; set a replication factor first: quorate keyspace update "
                    + $"{keyspace?.Name ?? KeyspaceRules.DefaultName} --replicas 3";
        }

        if (keyspace?.ActiveSplit is { } split && (split.Parent == shard || split.Child.Shard == shard))
        {
            return $"shard {split.Parent.Value} is being split; try again when all its replicas have completed the "
                + "split";
        }

        if (!group.HasQuorum)
        {
            return $"shard {shard.Value} has no quorum, so its replicas cannot be moved; start its unreachable members "
                + "first";
        }

        if (!placed.Desired.SequenceEqual(placed.Members) || group.Voters.Length > placed.ReplicationFactor)
        {
            return $"the replicas of shard {shard.Value} are changing; try again when quorate cluster status no longer "
                + "shows the change";
        }

        string holders = string.Join(", ", group.Voters.Select(Name).Order(StringComparer.Ordinal));
        if (placed.DesiredOn(from) is null)
        {
            return $"{Name(from)} holds no replica of shard {shard.Value}; move a replica from one of {holders}";
        }

        if (placed.DesiredOn(to) is not null)
        {
            return $"{Name(to)} already holds a replica of shard {shard.Value}; choose a member other than {holders}";
        }

        if (AgainstReceiver(report, shard, to, Name(to)) is { } objection) { return objection; }
        if (!report.Table.TraitsOf(to).Labels.Satisfies(placed.Label))
        {
            return $"keyspace {keyspace?.Name ?? KeyspaceRules.DefaultName} is tied to the label {placed.Label}, which "
                + $"{Name(to)} lacks; choose a member with that label";
        }

        if (!report.Table.SiteRulesAllow(report.Keyspaces, shard, to))
        {
            return report.Keyspaces.RoleOf(shard).Region is { Length: > 0 } region
                ? $"shard {shard.Value} is the site of region {region}; choose a member in that region"
                : $"{Name(to)} holds another site of the same keyspace; choose a member without one";
        }

        return !report.Table.TraitsOf(from).Labels.Satisfies(placed.Label)
            || report.KeepsZoneBalance(placed, from, to) ? null
            : $"the zone of {Name(to)} would hold too many replicas of shard {shard.Value}, and one would be moved "
                + $"away again; choose a member in the zone of {Name(from)}, or in a zone without a replica";

        string Name(NodeId node) => memberName(node) is { Length: > 0 } name ? name : node.Value.ToString("x", null);
    }

    private static string? AgainstReceiver(PlacementReport report, ShardId shard, NodeId to, string name) => report.Nodes.FirstOrDefault(member => member.Node == to) switch
    {
        null => $"{name} is not a member; quorate member list shows all members",
        { IsVoter: false } => $"{name} is a learner; promote it first: quorate member promote {name}",
        { Mode: not MemberMode.Full } member => ModeRules.AgainstReceiving(member, name),
        { IsReachable: false } or { Load: null } => $"{name} is unreachable; choose another member, or start it first",
        { Load: { TotalBytes: > 0 } load } when ((Int128)load.TotalBytes - load.FreeBytes + report.LeadersAndSizes().GetValueOrDefault(shard).Bytes) * 100 / load.TotalBytes > report.Limits.FullPercent =>
            $"the disk of {name} would be more than {report.Limits.FullPercent}% full, so replicas would be moved away "
            + "from it; choose another member, or add disk space",
        _ => null,
    };
}
