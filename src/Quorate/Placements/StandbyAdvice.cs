using Quorate.Cli;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Placements;

/// <summary>What commands tell the operator about standby members that do not answer.</summary>
internal static class StandbyAdvice
{
    /// <summary>Returns the standby members that are unreachable.</summary>
    public static MemberPlacement[] Unreachable(PlacementStatusResponse status) =>
        [.. status.Members.Where(static member => member is { IsStandby: true, SilenceMilliseconds: > 0 })];

    /// <summary>Says that the answering member waits to rule out a takeover; null if it does not.</summary>
    public static string? Hold(PlacementStatusResponse status) => status.HoldReason.Length == 0
        ? null
        : TerminalText.Clean(
            $"Member {PlacementTables.NameOf(status, status.Header.MemberId)} reports: {status.HoldReason}");

    /// <summary>Returns the lines for <c>cluster status</c>. A member that waits cannot remove anyone.</summary>
    public static IEnumerable<string> Of(PlacementStatusResponse status) => Hold(status) is { } hold
        ? [hold]
        : Unreachable(status).Select(member => PlacementTables.NameOf(status, member.Id)).Select(static name =>
            $"The standby member {name} is unreachable, and its replicas fall behind. Start it. If it is lost for "
            + $"good, run: quorate member remove {name}");
}
