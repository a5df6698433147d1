using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>
/// After a recovery, gives each chunk that the index uses a row in its ledger. The chunk is then repaired, or counted
/// as lost. The leader of the index does this.
/// </summary>
internal sealed class LedgerRecovery(UpkeepContext context, ReplicaClient replicas) : IShardJob
{
    private const int PageChunks = 256;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private TimeSpan _pause;
    private TimeSpan _dueAt;

    /// <summary>Drops the chunks that the index does not list. Returns their number; null if it fails.</summary>
    public static async Task<int?> DropUnlistedAsync(
        UpkeepContext context, ShardId index, ShardId volume, IEnumerable<ChunkId> chunks, CancellationToken stop)
    {
        List<ChunkId> unlisted = [];
        foreach (ChunkId[] ids in chunks.Chunk(LedgerCommands.MaxBatch))
        {
            IndexVerdict[]? verdicts =
                await context.Index.JudgeAsync(index, volume, ids, isFresh: true, stop).ConfigureAwait(false);
            if (verdicts is null) { return null; }
            unlisted.AddRange(ids.Where((_, i) => verdicts[i].Fate != ChunkFate.Listed));
        }

        LedgerResult result = await context.Volumes.DropAsync(volume, unlisted, stop).ConfigureAwait(false);
        return result.IsDone ? unlisted.Count : null;
    }

    /// <inheritdoc/>
    public bool IsDue(ShardStatus status) => context.NeedsReconciling(status.Shard) && context.Now >= _dueAt;

    /// <summary>Walks the index. After a failure it begins again later.</summary>
    public async Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
    {
        int givenUp = context.Node.LostMembers.Count;
        bool isDone = await TryWalkAsync(shard, stop).ConfigureAwait(false);
        if (isDone) { context.Reconciled[shard] = givenUp; }
        _pause = isDone ? TimeSpan.Zero : _pause < MaxPause ? _pause + UpkeepContext.Tick : _pause;
        _dueAt = context.Now + context.WithinEpoch(_pause);
        return false;
    }

    private async Task<bool> TryWalkAsync(ShardId index, CancellationToken stop)
    {
        INodeClient node = context.Node;
        ReadResult read = await node.ReadAsync(index, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return false; }
        foreach (IGrouping<ShardId, (ChunkId, ChunkRef)> chunks in BodyQueries.ChunksInUse(view).Chunk(PageChunks)
            .SelectMany(static page => page.GroupBy(static one => one.Chunk.Volume)))
        {
            if (node.Keyspaces.Find(index)?.VolumeOf(chunks.Key) is { } volume && !node.HasLostAllHosts(volume.Shard)
                && !await TryReinstateAsync(index, volume, [.. chunks], stop).ConfigureAwait(false))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<bool> TryReinstateAsync(
        ShardId index, KeyspaceVolume volume, (ChunkId Id, ChunkRef Chunk)[] chunks, CancellationToken stop)
    {
        ShardId shard = volume.Shard;
        List<LedgerRow>? known = await context.Volumes
            .FindAsync(shard, chunks.Select(static one => one.Id), isFresh: true, stop).ConfigureAwait(false);
        if (known is null) { return false; }
        chunks = [.. chunks.ExceptBy(known.Select(static row => row.Id), static one => one.Id)];
        if (chunks.Length == 0) { return true; }

        // The walk's view is older than the ledger's, so the chunks may have been deleted in the ordinary way.
        ChunkId[] ids = [.. chunks.Select(static one => one.Id)];
        if (await context.Index.JudgeAsync(index, shard, ids, isFresh: true, stop).ConfigureAwait(false) is not { } now
            || await context.Volumes.FreshStatusAsync(shard, stop).ConfigureAwait(false) is not { } status)
        {
            return false;
        }

        VolumeMember[] members = [.. status.Replicas.Where(one => !context.Node.LostMembers.Contains(one.Node))];
        int?[]?[] files = await Task.WhenAll(members.Select(member =>
            replicas.FragmentsAsync(member.Node, shard, ids, isDurable: true, stop).AsTask())).ConfigureAwait(false);
        LedgerRow[] rows = [.. chunks.Select(RowOf).Where((_, i) => now[i].Fate == ChunkFate.Listed)];
        if (rows.Length == 0) { return true; }
        bool lacksFiles = rows.Any(row => row.Set.CountAmong(status.Members) < row.Set.Needed);
        if (lacksFiles && files.Any(static answer => answer is null)) { return false; }
        LedgerResult result =
            await context.Volumes.ProposeAsync(shard, LedgerCommands.Reinstate(rows), stop).ConfigureAwait(false);
        return await DropUnlistedAsync(context, index, shard, ids, stop).ConfigureAwait(false) is not null
            && result.IsDone;

        LedgerRow RowOf((ChunkId Id, ChunkRef Chunk) one, int i) => new(
            one.Id, new(one.Chunk.Length, one.Chunk.Crc, volume.Erasure, []),
            [
                .. members.Zip(files).Where(file => file.Second?[i] is not null)
                    .Select(file => new Holder(file.First.Replica, file.Second![i]!.Value))
                    .OrderBy(static holder => holder.Replica),
            ]);
    }
}
