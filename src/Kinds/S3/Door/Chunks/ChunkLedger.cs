using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Chunks;

/// <summary>The ledgers in the shards of the cluster.</summary>
internal sealed class ChunkLedger(INodeClient node) : IChunkLedger
{
    private readonly VolumeClient _volumes = new(node);

    /// <inheritdoc/>
    public async ValueTask<uint?> EpochAsync(ShardId volume)
    {
        using IReadView? view = (await node.ReadAsync(volume, ReadLevel.Local).ConfigureAwait(false)).View;
        try { return view is null ? null : LedgerQueries.Head(view).Epoch; }
        catch (CorruptFileException damage)
        {
            node.ReportCorruption(volume, damage);
            return null;
        }
        catch (DiskException) { return null; }
    }

    /// <inheritdoc/>
    public async ValueTask<RequestOutcome> AddAsync(ShardId volume, ChunkId id, ChunkShape shape, Receipt[] receipts)
    {
        LedgerResult result =
            await _volumes.AddAsync(volume, id, shape, receipts, CancellationToken.None).ConfigureAwait(false);
        return result is { Outcome: RequestOutcome.Done, IsDone: false } ? RequestOutcome.NoLeader : result.Outcome;
    }

    /// <inheritdoc/>
    public Task DropAsync(ShardId volume, IReadOnlyList<ChunkId> chunks) =>
        _volumes.DropAsync(volume, chunks, CancellationToken.None).AsTask();
}
