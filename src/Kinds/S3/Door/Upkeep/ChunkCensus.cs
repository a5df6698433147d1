using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Counts the chunks that the survivors of a takeover cannot supply. It needs no quorum.</summary>
internal sealed class ChunkCensus(UpkeepContext context, ReplicaClient replicas)
{
    private const int VolumesAtOnce = 64;
    private const int PageChunks = 256;

    // The command waits 10 s for its plan, and the survey of the members may take half of that.
    private static readonly TimeSpan TotalTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan VolumeTime = TimeSpan.FromSeconds(3);

    /// <summary>Has each volume counted by the member from whose ledger it will continue.</summary>
    public async Task<List<MissingChunks>> CountAsync(Keyspace[] keyspaces, RecoveryPlan plan, CancellationToken stop)
    {
        using var time = new CancellationTokenSource(TotalTime, context.Scheduler);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(time.Token, stop);
        NodeId[] survivors = [.. plan.Survivors];
        ILookup<ShardId, NodeId> sources = plan.Shards.ToLookup(static one => one.Shard, static one => one.Source);
        List<MissingChunks> counts = [];
        foreach (Keyspace keyspace in keyspaces)
        {
            List<ChunkShortfall> found = [];
            foreach (KeyspaceVolume[] batch in keyspace.Volumes.Chunk(VolumesAtOnce))
            {
                found.AddRange(await Task.WhenAll(batch.Select(one => AskAsync(one.Shard))).ConfigureAwait(false));
            }

            counts.Add(
                new(keyspace.Name, found.Sum(static one => one.Missing), found.Sum(static one => one.Unchecked)));
        }

        return counts;

        // A volume that does not answer must not look complete, even if this member knows of no chunk in it.
        async Task<ChunkShortfall> AskAsync(ShardId volume)
        {
            NodeId source = sources[volume].FirstOrDefault(static one => one != NodeId.None, context.Node.Node);
            return await replicas.ShortfallAsync(source, volume, survivors, ends.Token).ConfigureAwait(false)
                ?? new(0, Math.Max(1, context.Node.Volumes.SizeOf(volume).Chunks));
        }
    }

    /// <summary>Counts by this member's ledger. Returns null if the replica has no state.</summary>
    public async Task<ChunkShortfall?> CountAsync(
        LocalVolume volume, ImmutableArray<NodeId> survivors, CancellationToken stop)
    {
        using var time = new CancellationTokenSource(VolumeTime, context.Scheduler);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(time.Token, stop);
        ReplicaProgress?[] progress = await Task.WhenAll(survivors
            .Select(member => replicas.ProgressAsync(member, volume.Shard, ends.Token).AsTask())).ConfigureAwait(false);
        using IReadView? ledger = context.ReadLocal(volume.Shard);
        if (ledger is null || VolumeStatus.Of(context.Node, volume.Shard, ledger) is not { } status) { return null; }
        ErasureScheme code = volume.Volume.Erasure;
        ChunkId[]? recent = FindRecent(ledger, status, code, progress);
        IEnumerable<ChunkId> ids = recent ?? LedgerQueries.Rows(ledger).Select(static row => row.Id);
        (long missing, long left) = (0, recent?.Length ?? status.Head.Chunks);
        foreach (ChunkId[] page in ids.Chunk(PageChunks))
        {
            int?[]?[] files = await Task.WhenAll(survivors.Select(member =>
                replicas.FragmentsAsync(member, volume.Shard, page, ends.Token).AsTask())).ConfigureAwait(false);
            if (ends.IsCancellationRequested) { break; }
            missing += Enumerable.Range(0, page.Length)
                .Count(i => files.Select(one => one?[i]).OfType<int>().Distinct().Count() < Math.Max(1, code.Data));
            left -= page.Length;
        }

        return new(missing, left);
    }

    // The chunks that have changed since enough survivors last had all. Null if any chunk may be missing.
    private static ChunkId[]? FindRecent(
        IReadView ledger, VolumeStatus status, ErasureScheme code, ReplicaProgress?[] progress)
    {
        // Standby members share fragments only if they outnumber them.
        int shared = Math.Max(0, status.Replicas.Count(static one => !one.IsVoter) - code.Fragments);
        long copiedAt = progress.Select(static one => one?.CopiedAt ?? ReplicaProgress.NotYet).OrderDescending()
            .Skip(code.IsNone ? 0 : code.Data + shared - 1).FirstOrDefault(ReplicaProgress.NotYet);
        return copiedAt == ReplicaProgress.NotYet || status.Count(ChunkHealth.Lost) > 0
            ? null
            : LedgerQueries.ChangedSince(ledger, copiedAt)?.Distinct()
                .Where(id => LedgerQueries.Find(ledger, id) is not null).ToArray();
    }
}
