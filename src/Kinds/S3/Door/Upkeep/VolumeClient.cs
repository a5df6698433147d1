using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>What became of a ledger command.</summary>
/// <param name="Outcome">Whether it was applied.</param>
/// <param name="Status">The ledger's reply, if it was applied.</param>
internal readonly record struct LedgerResult(RequestOutcome Outcome, LedgerStatus Status)
{
    public bool IsDone => Outcome == RequestOutcome.Done && Status == LedgerStatus.Done;
}

/// <summary>The members that hold a chunk. A chunk that the ledger lacks is lost and has no holders.</summary>
internal sealed record ChunkLocation(
    ChunkId Id, ChunkHealth Health, ImmutableArray<(VolumeMember Replica, int Fragment)> Holders);

/// <summary>Reaches the ledger of a volume from any member. Thread-safe.</summary>
/// <remarks>
/// A query returns null if no replica answered. Unless it is fresh, it needs no quorum and lets the volume sleep.
/// </remarks>
/// <param name="node">This member.</param>
/// <param name="upkeep">Knows whether this member still verifies its files. Without it, only the others count.</param>
internal sealed class VolumeClient(INodeClient node, StorageUpkeep? upkeep = null)
{
    /// <inheritdoc cref="LedgerCommands.Add"/>
    public ValueTask<LedgerResult> AddAsync(
        ShardId volume, ChunkId id, ChunkShape shape, IReadOnlyCollection<Receipt> receipts, CancellationToken stop) =>
        ProposeAsync(volume, LedgerCommands.Add(id, shape, receipts), stop);

    /// <summary>Drops any number of chunks, and stops at the first command that fails.</summary>
    public async ValueTask<LedgerResult> DropAsync(ShardId volume, IEnumerable<ChunkId> ids, CancellationToken stop)
    {
        foreach (ChunkId[] batch in ids.Chunk(LedgerCommands.MaxBatch))
        {
            LedgerResult result = await ProposeAsync(volume, LedgerCommands.Drop(batch), stop).ConfigureAwait(false);
            if (!result.IsDone) { return result; }
        }

        return new(RequestOutcome.Done, LedgerStatus.Done);
    }

    /// <summary>Proposes one of the <see cref="LedgerCommands"/>.</summary>
    public async ValueTask<LedgerResult> ProposeAsync(
        ShardId volume, ReadOnlyMemory<byte> command, CancellationToken stop)
    {
        ProposeResult result =
            await S3Queries.ClientOf(node).ProposeAsync(volume, command, stop: stop).ConfigureAwait(false);
        return new(result.Outcome, result.Reply.Span is [var status] ? (LedgerStatus)status : LedgerStatus.Malformed);
    }

    /// <summary>The totals and the replicas of a volume.</summary>
    public ValueTask<VolumeStatus?> StatusAsync(ShardId volume, CancellationToken stop = default) =>
        StatusAsync(volume, isFresh: false, stop);

    /// <summary>The same, and from a linearizable view if it must be fresh.</summary>
    public async ValueTask<VolumeStatus?> StatusAsync(ShardId volume, bool isFresh, CancellationToken stop)
    {
        VolumeStatus? status = await AskAsync(volume, new StatusQuery(isFresh), stop).ConfigureAwait(false);
        if (status is not { HasOrphans: true }) { return status; }
        if (status.Replicas.Any(one => one.IsVoter && one.Node == node.Node)
            && upkeep?.ProgressOf(volume)?.IsVerifyingAt(status.Head.Sequence) == true)
        {
            return status with { IsVerifying = true };
        }

        ReplicaProgress[] voters =
            await new ReplicaClient(node).AskVotersAsync(volume, status, stop).ConfigureAwait(false);
        return status with
        {
            IsVerifying = voters.Any(one => one.AwaitsVoters || one.IsVerifyingAt(status.Head.Sequence)),
        };
    }

    /// <summary>The totals and the replicas from a linearizable view, and by the ledger alone.</summary>
    public ValueTask<VolumeStatus?> FreshStatusAsync(ShardId volume, CancellationToken stop) =>
        AskAsync(volume, new StatusQuery(isFresh: true), stop);

    /// <summary>The next page of a ledger's rows. It is empty at the end.</summary>
    public ValueTask<LedgerRow[]?> ListAsync(ShardId volume, ChunkId? after, bool isFresh, CancellationToken stop) =>
        AskAsync(volume, new ListRowsQuery(isFresh, after), stop);

    /// <summary>The rows of those chunks that the ledger has, in the order of the ids.</summary>
    public async ValueTask<List<LedgerRow>?> FindAsync(
        ShardId volume, IEnumerable<ChunkId> ids, bool isFresh, CancellationToken stop)
    {
        List<LedgerRow> found = [];
        foreach (ChunkId[] batch in ids.Chunk(LedgerCommands.MaxBatch))
        {
            LedgerRow[]? rows = await AskAsync(volume, new FindRowsQuery(isFresh, batch), stop).ConfigureAwait(false);
            if (rows is null) { return null; }
            found.AddRange(rows);
        }

        return found;
    }

    /// <summary>The holders of any number of chunks of one volume, in the order of the ids.</summary>
    public async ValueTask<List<ChunkLocation>?> LocateAsync(
        ShardId volume, IEnumerable<ChunkId> ids, bool isFresh, CancellationToken stop)
    {
        List<ChunkId> all = [.. ids];
        if (await FindAsync(volume, all, isFresh, stop).ConfigureAwait(false) is not { } rows) { return null; }
        if (await StatusAsync(volume, stop).ConfigureAwait(false) is not { } status) { return null; }
        ILookup<ChunkId, LedgerRow> byId = rows.ToLookup(static row => row.Id);
        return all.ConvertAll(id => Locate(id, byId[id].FirstOrDefault()?.Set ?? new(default, []), status));
    }

    private static ChunkLocation Locate(ChunkId id, HolderSet set, VolumeStatus status)
    {
        IEnumerable<(VolumeMember, int)> holders =
            from holder in set.Holders
            join replica in status.Replicas on holder.Replica equals replica.Replica
            select (replica, holder.Fragment);
        return new(id, status.HealthOf(set), [.. holders]);
    }

    private async ValueTask<T?> AskAsync<T>(ShardId volume, S3Query<T> query, CancellationToken stop) =>
        (await S3Queries.ClientOf(node).QueryAsync(volume, query, stop: stop).ConfigureAwait(false)).Value;
}
