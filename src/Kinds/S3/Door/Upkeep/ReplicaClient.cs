using Quorate.Core;
using Quorate.Node;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door.Upkeep;

/// <summary>How far a replica has come with its files. The numbers are sequences of the ledger.</summary>
/// <param name="VerifiedAt">As of this, it has reported the files that it had when it became a voter.</param>
/// <param name="CopiedAt">As of this, it had a file for each chunk, as a standby member.</param>
/// <param name="AwaitsVoters">The <see cref="VolumeStatus.IsVerifying"/> of its keeper.</param>
internal sealed record ReplicaProgress(long VerifiedAt, long CopiedAt, bool AwaitsVoters)
{
    /// <summary>Stands for a sequence that the replica has not reached.</summary>
    public const long NotYet = -1;

    /// <summary>True if the ledger may lack some of the replica's files at a sequence.</summary>
    public bool IsVerifyingAt(long sequence) => VerifiedAt == NotYet || VerifiedAt > sequence;
}

/// <summary>How far a member has come with an index.</summary>
/// <param name="Applied">The last entry that its replica has applied.</param>
/// <param name="Reconciled">See <see cref="UpkeepContext.Reconciled"/>.</param>
internal sealed record IndexProgress(LogIndex Applied, int Reconciled);

/// <summary>The chunks of a volume or an index that some members cannot supply.</summary>
/// <param name="Missing">Those of which they have no copy, or too few distinct fragments.</param>
/// <param name="Unchecked">Those for which the time was too short.</param>
internal sealed record ChunkShortfall(long Missing, long Unchecked);

/// <summary>Asks one particular member about files that the ledger does not record. Thread-safe.</summary>
/// <remarks>A query needs no quorum. It returns null if the member did not answer.</remarks>
/// <param name="node">This member.</param>
/// <param name="own">Answers for this member. Without it, only other members answer.</param>
internal sealed class ReplicaClient(INodeClient node, LocalReplicas? own = null)
{
    /// <summary>The fragment in the member's file of each chunk. Only headers are read.</summary>
    public ValueTask<int?[]?> FragmentsAsync(NodeId member, ShardId volume, ChunkId[] ids, CancellationToken stop) =>
        FragmentsAsync(member, volume, ids, isDurable: false, stop);

    /// <summary>The same. For a durable answer, the member also syncs the names of the files.</summary>
    public ValueTask<int?[]?> FragmentsAsync(
        NodeId member, ShardId volume, ChunkId[] ids, bool isDurable, CancellationToken stop) =>
        AskAsync(member, volume, new FragmentsQuery(own, isDurable, ids), stop);

    /// <summary>How far the member has come.</summary>
    public ValueTask<ReplicaProgress?> ProgressAsync(NodeId member, ShardId volume, CancellationToken stop) =>
        AskAsync(member, volume, new ProgressQuery(own, isFresh: false), stop);

    /// <summary>How far the member has come with an index.</summary>
    public ValueTask<IndexProgress?> IndexProgressAsync(
        NodeId member, ShardId index, bool isFresh, CancellationToken stop) =>
        AskAsync(member, index, new IndexProgressQuery(own, isFresh), stop);

    /// <summary>Asks the leader of an index for a position that includes all that is committed now.</summary>
    public async ValueTask<LogIndex?> CommittedAsync(ShardId index, CancellationToken stop) =>
        node.StatusOf(index) is { Leader.IsNone: false } status
            ? (await IndexProgressAsync(status.LeaderNode, index, isFresh: true, stop).ConfigureAwait(false))?.Applied
            : null;

    /// <summary>The progress of the voters that answer, and after a recovery of the other full members too.</summary>
    public async Task<ReplicaProgress[]> AskVotersAsync(ShardId volume, VolumeStatus status, CancellationToken stop)
    {
        bool isRecovered = UpkeepContext.WasRecovered(node);
        ReplicaProgress?[] answers = await Task.WhenAll(status.Replicas
            .Where(one => one.IsVoter || (isRecovered && node.PlacementMap?.IsStandby(one.Node) != true))
            .Select(one => ProgressAsync(one.Node, volume, stop).AsTask())).ConfigureAwait(false);
        return [.. answers.OfType<ReplicaProgress>()];
    }

    /// <summary>Has the member count the chunks of its ledger or index that the survivors cannot supply.</summary>
    public ValueTask<ChunkShortfall?> ShortfallAsync(
        NodeId member, ShardId shard, IReadOnlyCollection<NodeId> survivors, CancellationToken stop)
    {
        bool isIndex = node.Keyspaces.Find(shard)?.Shard == shard;
        return AskAsync(member, shard, new ShortfallQuery(own, isIndex, isFresh: false, [.. survivors]), stop);
    }

    private async ValueTask<T?> AskAsync<T>(NodeId member, ShardId shard, S3Query<T> query, CancellationToken stop) =>
        (await S3Queries.ClientOf(node).QueryMemberAsync(member, shard, query, stop).ConfigureAwait(false)).Value;
}
