using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>What a restore into a running cluster reads from its <see cref="SeedBook"/>, and writes to it.</summary>
internal static class RestoreSeeds
{
    private static readonly RpcError Malformed =
        new(GrpcStatus.InvalidArgument, "the backup's record of seed files is malformed");

    private static readonly RpcError Busy =
        new(GrpcStatus.Unavailable, "a member is applying its seed file, or the cluster has no quorum; try again");

    /// <summary>Says whether the cluster has applied a seed, and which users of a view it has created.</summary>
    public static async ValueTask<(bool IsSeeded, string[] Users)> FindAsync(
        INodeClient node, IReadView users, CancellationToken stop)
    {
        using IReadView? book = await ReadAsync(node, stop).ConfigureAwait(false);
        if (book is null || !SeedBook.HasSteps(book)) { return (false, []); }
        IEnumerable<string> seeded = AuthQueries.Users(users).Select(static user => user.Name).Where(
            name => SeedBook.Contains(book, SeedBook.IdOf(KeyspaceRules.DefaultName, SeedBook.UserStep, "", name, "")));
        return (true, [.. seeded]);
    }

    /// <summary>Records the steps that the source of a restore had applied. Returns null, or the error.</summary>
    public static async ValueTask<RpcError?> RecordAsync(INodeClient node, byte[] ids, CancellationToken stop)
    {
        if (!SeedBook.IsRecord(ids)) { return Malformed; }
        if (ids is [] || node.Level < FeatureLevel.SeedFiles) { return null; }
        if (node.ClusterShard != ShardId.Cluster) { return RpcErrors.ClusterRecordsMove; }
        using (IReadView? book = await ReadAsync(node, stop).ConfigureAwait(false))
        {
            if (book is null) { return Busy; }

            // A cluster that has applied its seed knows its steps, and needs no mark in their place.
            if (SeedBook.IsMark(ids) && SeedBook.HasSteps(book)) { return null; }
        }

        // Under a member's id, this command would release the lease of that member.
        ReadOnlyMemory<byte> command = SeedBook.Command(NodeId.None, [ids], releases: true);
        return await node.ProposeAsync(ShardId.Cluster, command, stop).ConfigureAwait(false)
            is { Outcome: RequestOutcome.Done, Reply.Span: [1] } ? null : Busy;
    }

    private static async ValueTask<IReadView?> ReadAsync(INodeClient node, CancellationToken stop) =>
        (await node.ReadAsync(node.ClusterShard, ReadLevel.Local, stop).ConfigureAwait(false)).View;
}
