using Quorate.Core;
using Quorate.Doors.Safety;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>
/// A member has only one mode. These rules keep a request from undoing a drain or a maintenance without saying so.
/// </summary>
internal static class ModeRules
{
    /// <summary>
    /// The duration that marks the drain of a shrink. All releases store a drain's duration, and none acts on it.
    /// </summary>
    public const long ShrinkMark = 365L * Day;

    private const long Day = 24 * 3_600_000;
    private const int MaxNamed = 3;

    /// <summary>True if a shrink is draining the member.</summary>
    public static bool IsShrinking(NodeFacts member, PlacementReport report) =>
        member.Mode == MemberMode.Leaving && member.Traits.MaintenanceEnd - report.Clock > Day;

    /// <summary>True if a planned switch is about to change the member's role.</summary>
    public static bool IsSwitching(NodeFacts member) =>
        member.Traits.Standby is StandbyRole.Promoting or StandbyRole.Demoting;

    /// <summary>Why the member's present mode or role rules another mode out; null if it does not.</summary>
    public static string? Objection(NodeFacts member, string name, MemberMode wanted) => (wanted, member) switch
    {
        (MemberMode.Maintenance, { Mode: MemberMode.Leaving }) =>
            $"{name} is being drained, so it can go offline without maintenance mode, which would cancel the drain. "
            + $"Nothing was changed. To keep its replicas instead, first run: quorate member undrain {name}",
        (MemberMode.Leaving, { Traits.IsStandby: true }) =>
            $"a standby member needs no drain; to remove it, run: quorate member remove {name}",
        (MemberMode.Leaving, { Traits.Standby: StandbyRole.Demoting }) =>
            $"a planned switch is turning {name} into a standby member, which needs no drain; wait for the switch, "
            + $"and then run: quorate member remove {name}",
        _ => null,
    };

    /// <summary>Why the member's mode keeps it from taking a replica or a leadership; null if it does not.</summary>
    public static string? AgainstReceiving(NodeFacts member, string name) => member.Mode switch
    {
        MemberMode.Leaving =>
            $"{name} is being drained; choose another member, or cancel the drain: quorate member undrain {name}",
        MemberMode.Maintenance =>
            $"{name} is in maintenance; choose another member, or end the maintenance: quorate member maintenance "
            + $"{name} --end",
        _ => null,
    };

    /// <summary>What the operator must know when a member gets a mode.</summary>
    public static IEnumerable<string> Warnings(SafetyFacts facts, NodeFacts member, MemberMode wanted)
    {
        string name = facts.NameOf(member.Node);
        if (member.Mode == MemberMode.Maintenance && wanted != MemberMode.Full)
        {
            yield return wanted == MemberMode.Leaving
                ? $"The drain ends the maintenance of {name}, so its replicas are rebuilt elsewhere if it is offline."
                : $"{name} was already in maintenance, and the new duration replaces the earlier one.";
        }

        if (wanted == MemberMode.Full && IsShrinking(member, facts.Placement))
        {
            yield return $"'quorate member shrink' began the drain of {name}, and repeats it if it is still running.";
        }

        if (wanted == MemberMode.Maintenance && LossOfQuorum(facts, member.Node) is { } loss) { yield return loss; }
    }

    private static string? LossOfQuorum(SafetyFacts facts, NodeId node)
    {
        HashSet<NodeId> away =
        [
            node,
            .. facts.Placement.Nodes
                .Where(one => one.Mode == MemberMode.Maintenance || !one.IsReachable
                    || (facts.Reports is not null && DiskSafety.HasProblem(facts, one.Node)))
                .Select(static one => one.Node),
        ];

        // Other sites serve in place of a site.
        PlacedGroup[] lost =
        [
            .. facts.Placement.Groups().Where(group => !group.IsKeyspaceAvailable && group.Voters.Contains(node)
                && 2 * group.Voters.Count(away.Contains) >= group.Voters.Length),
        ];
        if (lost is []) { return null; }
        string[] keyspaces = [.. lost.Select(group => facts.KeyspaceOf(group.Shard.Shard)).Distinct()];
        string[] others =
        [
            .. lost.SelectMany(static group => group.Voters).Where(one => one != node && away.Contains(one))
                .Distinct().Select(facts.NameOf).Order(StringComparer.Ordinal),
        ];
        const string States = "in maintenance, unreachable, or with a full or stalled disk";
        return $"If {facts.NameOf(node)} goes offline"
            + (others is [] ? "" : $" together with {string.Join(", ", others)} ({States})")
            + $", these keyspaces lose their quorum: {string.Join(", ", keyspaces.Take(MaxNamed))}"
            + (keyspaces.Length > MaxNamed ? " and others." : ".");
    }
}
