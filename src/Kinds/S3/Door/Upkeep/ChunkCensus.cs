using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Counts the chunks that the survivors of a recovery cannot supply. It needs no quorum.</summary>
internal sealed class ChunkCensus(UpkeepContext context, ReplicaClient replicas)
{
    private const int VolumesAtOnce = 64;
    private const int PageChunks = 256;

    // The command waits 10 s for its plan, and the survey of the members may take half of that.
    private static readonly TimeSpan TotalTime = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan ShardTime = TimeSpan.FromSeconds(3);

    // At a lower level, a member can ask only its own index, which may be older than the one that continues.
    private bool CanFindBestIndex => context.Node.Level >= FeatureLevel.VolumeRecovery;

    /// <summary>True if the answers of some members have enough distinct fragments of one of the chunks.</summary>
    public static bool Has(int?[]?[] files, int chunk, int fragments) =>
        files.Select(one => one?[chunk]).OfType<int>().Distinct().Count() >= Math.Max(1, fragments);

    /// <summary>Has each keyspace counted by the members from whose replicas it will continue.</summary>
    public async Task<List<MissingChunks>> CountAsync(Keyspace[] keyspaces, RecoveryPlan plan, CancellationToken stop)
    {
        using var time = new CancellationTokenSource(TotalTime, context.Scheduler);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(time.Token, stop);
        return [.. await Task.WhenAll(keyspaces.Select(CountOneAsync)).ConfigureAwait(false)];

        async Task<MissingChunks> CountOneAsync(Keyspace keyspace)
        {
            if (!CanFindBestIndex)
            {
                ChunkShortfall[] both = await Task.WhenAll(
                    AskLedgersAsync(keyspace, plan, ends.Token), AskIndexAsync(keyspace, plan, ends.Token))
                    .ConfigureAwait(false);
                return new(keyspace.Name, both.Max(static one => one.Missing), both.Max(static one => one.Unchecked));
            }

            // The ledgers are quicker for a large keyspace. They cover the index only if it has waited for its chunks.
            bool isGated = plan.KeepsTransactions && context.Node.Volumes.ChunkGateOf(keyspace.Shard) is { } gate
                && gate.IncompleteUntil <= context.Node.StatusOf(keyspace.Shard)?.Applied;
            Task<ChunkShortfall>? ledgers = isGated ? AskLedgersAsync(keyspace, plan, ends.Token) : null;
            ChunkShortfall count = await AskIndexAsync(keyspace, plan, ends.Token).ConfigureAwait(false);
            if (ledgers is not null && await ledgers.ConfigureAwait(false) is var quick && count.Unchecked > 0)
            {
                count = quick with { Missing = Math.Max(quick.Missing, count.Missing) };
            }

            return new(keyspace.Name, count.Missing, count.Unchecked);
        }
    }

    /// <summary>Counts the chunks of the objects and uploads in a view of the index.</summary>
    public async Task<ChunkShortfall> CountAsync(
        Keyspace keyspace, IReadView index, ImmutableArray<NodeId> survivors, CancellationToken stop)
    {
        using var time = new CancellationTokenSource(ShardTime, context.Scheduler);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(time.Token, stop);
        (long missing, long done) = (0, 0);
        foreach (IGrouping<ShardId, ChunkId> ids in BodyQueries.ChunksInUse(index).Chunk(PageChunks)
            .SelectMany(static page => page.GroupBy(static one => one.Chunk.Volume, static one => one.Id)))
        {
            ChunkId[] page = [.. ids];
            ChunkId[] absent = keyspace.VolumeOf(ids.Key) is { } volume
                ? await FindMissingAsync(volume, page, survivors, ends.Token).ConfigureAwait(false)
                : page;
            if (ends.IsCancellationRequested) { return new(missing, Math.Max(page.Length, SizeOf(keyspace) - done)); }
            (missing, done) = (missing + absent.Length, done + page.Length);
        }

        return new(missing, 0);
    }

    /// <summary>Counts by this member's ledger. Returns null if the replica has no state.</summary>
    public async Task<ChunkShortfall?> CountAsync(
        LocalVolume volume, ImmutableArray<NodeId> survivors, CancellationToken stop)
    {
        using var time = new CancellationTokenSource(ShardTime, context.Scheduler);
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
            ChunkId[] absent = await FindMissingAsync(volume.Volume, page, survivors, ends.Token).ConfigureAwait(false);
            if (ends.IsCancellationRequested) { break; }
            using IReadView? index = CanFindBestIndex ? context.ReadLocal(volume.Index) : null;
            missing += absent.Count(id => index is null || volume.IsListedIn(index, id));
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

    private long SizeOf(Keyspace keyspace) =>
        keyspace.Volumes.Sum(volume => context.Node.Volumes.SizeOf(volume.Shard).Chunks);

    // A takeover continues from the replica that has applied the most.
    private async Task<ChunkShortfall> AskIndexAsync(Keyspace keyspace, RecoveryPlan plan, CancellationToken stop)
    {
        IndexProgress?[] all = await Task.WhenAll(plan.Survivors.Select(member =>
            replicas.IndexProgressAsync(member, keyspace.Shard, isFresh: false, stop).AsTask())).ConfigureAwait(false);
        NodeId best = plan.Survivors.Zip(all).MaxBy(static one => one.Second?.Applied ?? LogIndex.Zero).First;
        return await replicas.ShortfallAsync(best, keyspace.Shard, plan.Survivors, stop).ConfigureAwait(false)
            ?? new(0, Math.Max(keyspace.Volumes.Length, SizeOf(keyspace)));
    }

    private async Task<ChunkShortfall> AskLedgersAsync(Keyspace keyspace, RecoveryPlan plan, CancellationToken stop)
    {
        ILookup<ShardId, NodeId> sources = plan.Shards.ToLookup(static one => one.Shard, static one => one.Source);
        List<ChunkShortfall> found = [];
        foreach (KeyspaceVolume[] batch in keyspace.Volumes.Chunk(VolumesAtOnce))
        {
            found.AddRange(await Task.WhenAll(batch.Select(one => AskAsync(one.Shard))).ConfigureAwait(false));
        }

        return new(found.Sum(static one => one.Missing), found.Sum(static one => one.Unchecked));

        // A volume that does not answer must not look complete, even if this member knows of no chunk in it.
        async Task<ChunkShortfall> AskAsync(ShardId volume)
        {
            NodeId source = sources[volume].FirstOrDefault(static one => one != NodeId.None, context.Node.Node);
            return await replicas.ShortfallAsync(source, volume, plan.Survivors, stop).ConfigureAwait(false)
                ?? new(0, Math.Max(1, context.Node.Volumes.SizeOf(volume).Chunks));
        }
    }

    private async Task<ChunkId[]> FindMissingAsync(
        KeyspaceVolume volume, ChunkId[] ids, ImmutableArray<NodeId> survivors, CancellationToken stop)
    {
        int?[]?[] files = await Task.WhenAll(survivors
            .Select(member => replicas.FragmentsAsync(member, volume.Shard, ids, stop).AsTask())).ConfigureAwait(false);
        return [.. ids.Where((_, i) => !Has(files, i, volume.Erasure.Data))];
    }
}
