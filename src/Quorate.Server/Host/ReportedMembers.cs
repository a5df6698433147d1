using System.Collections.Immutable;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Doors.Traces;
using Quorate.Node;

namespace Quorate.Host;

/// <summary>Whom a server's dashboard asks: all members, as this one has applied them.</summary>
internal static class ReportedMembers
{
    /// <summary>The members by name, this one too; it alone as long as it knows of no others.</summary>
    public static ImmutableArray<ReportedNode> Of(NodeRuntime node)
    {
        MemberNames names = MemberNames.Of(node);
        ImmutableArray<ReportedNode> members =
        [
            .. names.Records.Select(member => new ReportedNode(names[member.Key], ClusterStart.AddressOf(member.Value)) { IsSelf = member.Key == node.Node })
                .OrderBy(static member => member.Name, StringComparer.Ordinal),
        ];
        return members.Any(static member => member.IsSelf) ? members : [.. members, new ReportedNode(names[node.Node], null) { IsSelf = true }];
    }
}
