using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>The changes of <see cref="StandbyRole"/>. Each method returns the members that change.</summary>
internal static class StandbyRoles
{
    /// <summary>See <see cref="PlacementChange.StandBy"/>.</summary>
    public static MemberTraits[] Enroll(PlacementTable table, ImmutableArray<Placement> members, NodeId node) =>
        PartOf(node, members) == ReplicaRole.Learner && !table.IsStandby(node)
            ? [table.TraitsOf(node) with { Standby = StandbyRole.Standby }]
            : [];

    /// <summary>See <see cref="PlacementChange.Switch"/>. It has no effect while another switch is under way.</summary>
    public static MemberTraits[] Switch(PlacementTable table, ImmutableArray<Placement> members, NodeId to) =>
        !table.IsStandby(to) || table.Traits.Values.Any(IsSwitching) ? [] :
        [
            .. members.Where(member => member.Role == ReplicaRole.Voter || table.IsStandby(member.Node))
                .Select(member => table.TraitsOf(member.Node) with
                {
                    Standby = member.Role == ReplicaRole.Voter ? StandbyRole.Demoting : StandbyRole.Promoting,
                }),
        ];

    /// <summary>Calls a planned switch off.</summary>
    public static MemberTraits[] WithoutSwitch(PlacementTable table) =>
    [
        .. table.Traits.Values.Where(IsSwitching).Select(static member =>
            member with { Standby = member.IsStandby ? StandbyRole.Standby : StandbyRole.None }),
    ];

    /// <summary>Follows a change of the cluster's members. The removal of a member calls a switch off.</summary>
    public static MemberTraits[] After(
        PlacementTable table, ImmutableArray<Placement> before, ImmutableArray<Placement> members)
    {
        if (members.Length < before.Length) { return WithoutSwitch(table); }
        return [.. table.Traits.Values.Select(Changed).OfType<MemberTraits>()];

        MemberTraits? Changed(MemberTraits member) => (member, PartOf(member.Node, members)) switch
        {
            ({ IsStandby: true }, ReplicaRole.Voter) => member with { Standby = StandbyRole.None, StandbyNumber = 0 },
            ({ Standby: StandbyRole.Demoting }, ReplicaRole.Learner) => member with
            {
                Standby = StandbyRole.Standby,

                // A drain may have begun during the switch, but a standby member keeps all its replicas.
                Mode = member.Mode == MemberMode.Leaving ? MemberMode.Full : member.Mode,
            },
            _ => null,
        };
    }

    /// <summary>
    /// Numbers new standby members, and moves the last one into a gap. The number selects a member's fragment of each
    /// erasure-coded chunk, so no member may take over a number that another one has just had.
    /// </summary>
    public static MemberTraits[] Renumber(PlacementTable table)
    {
        MemberTraits[] all = [.. table.Traits.Values.Where(static member => member.IsStandby)];
        IEnumerable<int> free = Enumerable.Range(1, all.Length).Except(all.Select(static one => one.StandbyNumber));
        return
        [
            .. all.Where(member => member.StandbyNumber == 0 || member.StandbyNumber > all.Length)
                .Zip(free, static (member, number) => member with { StandbyNumber = number }),
        ];
    }

    private static bool IsSwitching(MemberTraits member) =>
        member.Standby is StandbyRole.Promoting or StandbyRole.Demoting;

    private static ReplicaRole PartOf(NodeId node, ImmutableArray<Placement> members) =>
        members.FirstOrDefault(member => member.Node == node).Role;
}
