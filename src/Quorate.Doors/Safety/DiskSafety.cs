using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Safety;

/// <summary>Objects to commands that would rely on a member whose disk is full or stalled.</summary>
internal static class DiskSafety
{
    /// <summary>True if a member's disk accepts no writes. Its last load stands in for a missing answer.</summary>
    public static bool HasProblem(SafetyFacts facts, NodeId member) =>
        facts.Reports?.GetValueOrDefault(member) is { } report
            ? report.DiskProblem.Length > 0
            : facts.Placement.Nodes.Any(one => one.Node == member && one is { IsReachable: true, RefusesWrites: true });

    /// <summary>Why a working member is needed for a quorum beside such disks; null if it is not.</summary>
    public static string? AgainstRemoval(SafetyFacts facts, NodeId member)
    {
        if (!Works(member)) { return null; }
        PlacementReport map = facts.Placement;
        string[] failing =
        [
            .. from voters in map.Groups().Where(static one => !one.IsKeyspaceAvailable).Select(
                static one => one.Voters)
                   .Append(map.Voters)
               where voters.Contains(member)
               let staying = voters.Remove(member)
               where FaultTolerance.OfQuorum(staying.Length, staying.Count(Works)) < 0
               from voter in staying
               where HasProblem(facts, voter)
               select facts.NameOf(voter),
        ];
        return failing is []
            ? null
            : $"{facts.NameOf(member)} is needed for a quorum, because the disk of "
                + $"{VerdictDraft.List(failing.Distinct())} is nearly full or does not respond. Nothing was changed. "
                + "First add space there, or delete data; 'quorate cluster status' shows the problem";

        bool Works(NodeId one) => facts.IsReachable(one) && !HasProblem(facts, one);
    }
}
