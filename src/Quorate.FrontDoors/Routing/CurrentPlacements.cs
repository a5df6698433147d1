using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.FrontDoors.Routing;

/// <summary>Where copies are and who leads them, as clients and operators are to hear it.</summary>
/// <remarks>Members tell what they hold every few seconds, and the last word of one that has died stays for ever: clients would be sent there.</remarks>
internal static class CurrentPlacements
{
    /// <summary>What the node knows, without what is known to be over; null if it has no map.</summary>
    public static async ValueTask<PlacementReport?> ReadAsync(INodeClient node) => await node.PlacementsAsync().ConfigureAwait(false) is { } report ? Of(report) : null;

    /// <summary>The report without what is known to be over: who is silent leads and sends nothing, and nobody holds a copy that the map has taken from it.</summary>
    public static PlacementReport Of(PlacementReport report) => report with { Nodes = [.. report.Nodes.Select(member => member with { Load = LoadOf(member, report.Table) })] };

    private static NodeLoad? LoadOf(NodeFacts member, PlacementTable table) => member.Load is not { } load ? null : load with
    {
        Shards = [.. load.Shards.Where(held => MayHold(member.Node, table.Find(held.Shard))).Select(held => held with { IsLeader = held.IsLeader && member.IsHeard })],
        Sent = member.IsHeard ? load.Sent : [],
    };

    // This node's map may not have a new shard yet.
    private static bool MayHold(NodeId node, ShardPlacements? shard) =>
        shard is null || shard.Wanted.Any(placement => placement.Node == node) || shard.Members.Any(placement => placement.Node == node);
}
