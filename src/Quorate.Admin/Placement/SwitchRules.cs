using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>Checks an operator's request for a planned switch to the standby members.</summary>
internal static class SwitchRules
{
    /// <summary>Why the switch must not begin; null if it may, or if the member is a full member already.</summary>
    /// <param name="facts">The cluster.</param>
    /// <param name="to">The member that the operator has named.</param>
    /// <param name="isForced">True if the operator accepts a lower fault tolerance.</param>
    public static string? Objection(SafetyFacts facts, NodeId to, bool isForced)
    {
        PlacementReport report = facts.Placement;
        NodeFacts? target = report.Nodes.FirstOrDefault(member => member.Node == to);
        if (target is { IsVoter: true }) { return null; }
        if (target is not { Traits.IsStandby: true })
        {
            return $"{facts.NameOf(to)} is not a standby member; quorate cluster status lists the members";
        }

        NodeId[] standbys = [.. report.Table.StandbyMembers];
        if (standbys.FirstOrDefault(member => !facts.IsReachable(member)) is { Value: > 0 } silent)
        {
            return $"the standby member {facts.NameOf(silent)} is unreachable; start it, or remove it";
        }

        if (report.Nodes.FirstOrDefault(static member => member.Traits.IsStandby && member.RefusesWrites) is { } full)
        {
            return $"the standby member {facts.NameOf(full.Node)} refuses writes, because its disk is nearly full or "
                + "too slow; fix its disk, or remove the member";
        }

        if (report.Nodes.FirstOrDefault(static member => member.Mode == MemberMode.Leaving) is { } leaving)
        {
            string name = facts.NameOf(leaving.Node);
            return $"{name} is being drained; remove it when it is empty, or cancel the drain: quorate member undrain "
                + name;
        }

        foreach (ShardPlacements shard in report.Table.All)
        {
            // The other volumes follow the size of the cluster.
            if (report.Keyspaces.RoleOf(shard.Shard).Replicas == ReplicaCountRule.Elastic) { continue; }
            int fitting = standbys.Count(member => report.Table.TraitsOf(member).Labels.Satisfies(shard.Label));
            if (shard.ReplicationFactor <= fitting) { continue; }
            string name = report.Keyspaces.Find(shard.Shard)?.Name ?? "default";
            string which = shard.Label.Length == 0 ? "" : $" with the label {shard.Label}";
            return $"keyspace {name} needs {shard.ReplicationFactor} members{which}, but the "
                + $"standby region has {fitting}; "
                + $"add standby members{which}";
        }

        if (StandbySafety.Shortages(facts).FirstOrDefault() is { } shortage) { return shortage; }
        bool hasBegun = target.Traits.Standby == StandbyRole.Promoting;
        return !isForced && !hasBegun && StandbySafety.LossOfTolerance(facts) is { } loss
            ? $"the switch would lower the fault tolerance: {loss}, or use --force"
            : null;
    }
}
