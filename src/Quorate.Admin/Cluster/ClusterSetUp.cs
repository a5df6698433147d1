using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Admin;

/// <summary>
/// Lets the creation of a keyspace wait for what members learn of each other in the first moments after a start, so
/// that the request is not refused for a reason that is about to pass.
/// </summary>
internal static class ClusterSetUp
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Waits until this member has started and knows the feature level that the cluster has reached.</summary>
    public static async ValueTask WaitForLevelAsync(INodeClient node, CancellationToken stop)
    {
        long start = node.Time.GetTimestamp();
        while (node.Level < FeatureLevel.Newest && node.NotReadyReason is not null && MayWait(node, start, stop))
        {
            await Task.Delay(Pause, node.Time, CancellationToken.None).ConfigureAwait(false);
        }

        if (node.Level >= FeatureLevel.Newest) { return; }
        (await node.ReadAsync(node.ClusterShard, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View?.Dispose();
    }

    /// <summary>The placement map, with what is known of the members; null if there is none yet.</summary>
    /// <param name="node">This member.</param>
    /// <param name="copies">The number of replicas that are to be placed.</param>
    /// <param name="stop">Gives up.</param>
    /// <param name="label">The label that their members must have, if any.</param>
    public static async ValueTask<PlacementReport?> PlacementsAsync(
        INodeClient node, int copies, CancellationToken stop, string label = "")
    {
        long start = node.Time.GetTimestamp();
        while (true)
        {
            PlacementReport? report = await node.PlacementsAsync().ConfigureAwait(false);
            if (report is not null && !IsSettled(report))
            {
                // Members report their load every few seconds. One that is connected can take an empty replica before.
                HashSet<NodeId> present = [node.Node, .. node.ConnectedPeers()];
                report = report with { Nodes = [.. report.Nodes.Select(member => WithLoad(member, present))] };
            }

            if ((report is not null && IsSettled(report)) || !MayWait(node, start, stop)) { return report; }
            await Task.Delay(Pause, node.Time, CancellationToken.None).ConfigureAwait(false);
        }

        bool IsSettled(PlacementReport report) =>
            !report.Nodes.Any(static member => member is { IsReachable: true, Load: null })
            || report.ChooseNodes(node.Keyspaces.Next, copies, label).Length >= copies;
    }

    /// <summary>The same, once the members that are connected have recorded their zones.</summary>
    public static async ValueTask<PlacementReport?> ZonesAsync(INodeClient node, CancellationToken stop)
    {
        long start = node.Time.GetTimestamp();
        while (true)
        {
            PlacementReport? report = await node.PlacementsAsync().ConfigureAwait(false);
            bool areKnown = report is not null && report.Nodes.All(
                member => report.Table.Traits.ContainsKey(member.Node) || !node.IsConnectedTo(member.Node));
            if (areKnown || !MayWait(node, start, stop)) { return report; }
            await Task.Delay(Pause, node.Time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static NodeFacts WithLoad(NodeFacts member, HashSet<NodeId> present) =>
        member.Load is null && present.Contains(member.Node) ? member with { Load = new(0, 0, 0, []) } : member;

    private static bool MayWait(INodeClient node, long start, CancellationToken stop) =>
        !stop.IsCancellationRequested && node.Time.GetElapsedTime(start) < Limit;
}
