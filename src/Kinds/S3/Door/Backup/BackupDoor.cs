using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Backup;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines;

namespace Quorate.S3.Door.Backup;

/// <summary>Gives backups and restores the data path of clients. Only servers run it, not the simulator.</summary>
internal sealed class BackupDoor(INodeClient node, ChunkService chunks, StorageUpkeep upkeep) : IChunkDoor
{
    // The writer takes a new number for each volume that it tries, and gives up before it has used this many.
    private const uint NumbersPerAttempt = (uint)((1L << 32) / IChunkDoor.MaxAttempts);

    /// <inheritdoc/>
    public async Task<bool> HoldAsync(ShardId keyspace, ulong id, TimeSpan time, CancellationToken stop)
    {
        Task<ProposeResult> proposal =
            S3Queries.ClientOf(node).ProposeAsync(keyspace, new HoldForBackup(id, time).ToBytes(), stop: stop).AsTask();
        await EndOnPoolAsync(proposal).ConfigureAwait(false);
        return await proposal.ConfigureAwait(false) is { Outcome: RequestOutcome.Done } result
            && IndexReply.Read(result.Reply.Span).Status == IndexStatus.Ok;
    }

    /// <inheritdoc/>
    public async Task ReadAsync(ShardId keyspace, ExternalChunk chunk, Memory<byte> bytes, CancellationToken stop)
    {
        var body = new StoredBody(BodyLayout.IdOf(chunk).Body, [BodyLayout.RefOf(chunk)]);
        try
        {
            Task reading = chunks.BodiesOf(keyspace).ReadAsync(body, 0, chunk.Length, Take, stop).AsTask();
            await EndOnPoolAsync(reading).ConfigureAwait(false);
        }
        catch (BodyStoreException e)
        {
            throw new ChunkDoorException(
                e.Outcome,
                $"no available member has chunk {BodyLayout.IdOf(chunk)} of volume {chunk.Volume.Value}; "
                + "'quorate s3 check' lists the affected objects");
        }

        ValueTask Take(ReadOnlyMemory<byte> piece)
        {
            piece.CopyTo(bytes);
            bytes = bytes[piece.Length..];
            return ValueTask.CompletedTask;
        }
    }

    /// <inheritdoc/>
    public async Task<ExternalChunk> WriteAsync(
        ShardId keyspace, ExternalChunk chunk, uint attempt, ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        ChunkId first = BodyLayout.IdOf(chunk) with { Number = attempt * NumbersPerAttempt };
        try
        {
            Task<ChunkRef> storing = chunks.StoreChunkAsync(keyspace, first, bytes, stop);
            await EndOnPoolAsync(storing).ConfigureAwait(false);
            ChunkRef stored = await storing.ConfigureAwait(false);
            return chunk with { Volume = stored.Volume, Number = stored.Number };
        }
        catch (BodyStoreException e)
        {
            throw new ChunkDoorException(e.Outcome, e.Message.TrimEnd('.'));
        }
    }

    /// <inheritdoc/>
    public async Task<List<MissingChunks>> CountMissingAsync(RecoveryPlan plan, CancellationToken stop)
    {
        Task<List<MissingChunks>> count = upkeep.CountMissingAsync(plan, stop);
        await EndOnPoolAsync(count).ConfigureAwait(false);
        return await count.ConfigureAwait(false);
    }

    // The work may end on a socket's, a disk's or the node's thread, and the callers hash and read files.
    private static async Task EndOnPoolAsync(Task work)
    {
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }
}
