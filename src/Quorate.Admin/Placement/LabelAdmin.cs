using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Checks a request to tie a keyspace to a label, and places a new keyspace on members with it.</summary>
internal static class LabelAdmin
{
    /// <summary>Why a keyspace cannot be tied to a label; null if it can, or if the label is empty.</summary>
    /// <param name="node">This member.</param>
    /// <param name="need">The keyspace and the label.</param>
    /// <param name="isRestore">True if the label is that of a backup.</param>
    /// <param name="stop">Gives up.</param>
    public static async ValueTask<RpcError?> ObjectionAsync(
        INodeClient node, LabelNeed need, bool isRestore, CancellationToken stop)
    {
        if (need.Label.Length == 0) { return null; }
        if (!MemberLabels.IsValidLabel(need.Label))
        {
            return new(GrpcStatus.InvalidArgument, $"the label is invalid: {MemberLabels.SyntaxRule}");
        }

        if (await AgainstLevelAsync(node, stop).ConfigureAwait(false) is { } early) { return early; }
        if (need.Replicas == 0) { return RpcErrors.LabelNeedsReplicas; }
        return await ClusterSetUp.ZonesAsync(node, stop).ConfigureAwait(false) is not { } report
            ? RpcErrors.ClusterRecordsMove
            : LabelRules.Shortage(report, need) is not { } shortage ? null
            : Unfit($"{shortage}; start more members with --labels {need.Label}", isRestore);
    }

    /// <summary>The error for a cluster in which some members do not know labels; null for any other.</summary>
    public static async ValueTask<RpcError?> AgainstLevelAsync(INodeClient node, CancellationToken stop)
    {
        await ClusterSetUp.WaitForLevelAsync(node, stop).ConfigureAwait(false);
        return node.Level >= FeatureLevel.Labels
            ? null
            : RpcErrors.NotEverywhere("labels", FeatureLevel.Labels, node.MemberLevels);
    }

    /// <summary>Ties a keyspace that is about to be created, and chooses its members again.</summary>
    /// <param name="node">This member.</param>
    /// <param name="create">The command, with the members that it would have without a label.</param>
    /// <param name="label">The label; if it is empty, the command is returned unchanged.</param>
    /// <param name="stop">Gives up.</param>
    public static async ValueTask<(KvCommand.KeyspaceCreate Create, RpcError? Error)> TieAsync(
        INodeClient node, KvCommand.KeyspaceCreate create, string label, CancellationToken stop)
    {
        if (label.Length == 0) { return (create, null); }
        bool isRestore = create.Restore is not null;
        int replicas = create.Sites.FirstOrDefault()?.Members.Length ?? create.Copies;
        ImmutableArray<string> regions = [.. create.Sites.Select(static site => site.Region)];
        RpcError? error = await ObjectionAsync(
            node, new(create.Name, label, replicas, create.Erasure, regions), isRestore, stop).ConfigureAwait(false);
        if (error is not null) { return (create, error); }
        int copies = create.Places.Length;
        if (await ClusterSetUp.PlacementsAsync(node, copies, stop, label).ConfigureAwait(false) is not { } report)
        {
            return (create, RpcErrors.ClusterRecordsMove);
        }

        report = report.WithLabel(label);
        report = report with
        {
            Nodes = [.. report.Nodes.Select(
                one => one with { UnreachableMilliseconds = node.IsConnectedTo(one.Node) ? 0 : 1 })],
        };
        ImmutableArray<SitePlacement> sites = SitePlacer.Choose(report, regions, replicas, [], isRestore, label);
        create = create with
        {
            Label = label,
            Places = report.ChooseNodes(node.Keyspaces.Next, copies, label),
            Sites = [.. create.Sites.Zip(sites, static (site, chosen) => site with { Members = chosen.Members })],
        };
        return create.Places.Length == copies && sites.All(site => site.Members.Length == replicas)
            ? (create, null)
            : (create, Unfit(
                $"too few members with the label {label} can take keyspace {create.Name} now, because they are "
                + "unreachable, in maintenance or short of disk space; check them with quorate cluster status",
                isRestore));
    }

    private static RpcError Unfit(string reason, bool isRestore) => new(
        GrpcStatus.FailedPrecondition, isRestore ? $"{reason}, or restore without the label: add --no-label" : reason);
}
