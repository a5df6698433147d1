using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.StateMachines;

namespace Quorate.Admin;

/// <summary>Keeps the chunks of a keyspace from being deleted while a backup reads them, one at a time.</summary>
/// <remarks>
/// A backup goes on without a confirmed hold, so that a member without a quorum can still save a snapshot. That is
/// safe, because a missing chunk fails the backup.
/// </remarks>
internal sealed class ChunkHold : IAsyncDisposable
{
    private static readonly TimeSpan Lease = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Renewal = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CallTime = TimeSpan.FromSeconds(5);

    private readonly ulong _id = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)) | 1;
    private readonly PeriodicTimer _timer;
    private readonly TimeProvider _clock;
    private readonly IChunkDoor _door;
    private readonly ShardId _keyspace;
    private Task _renewing = Task.CompletedTask;
    private byte[]? _buffer;

    private ChunkHold(IChunkDoor door, ShardId keyspace, TimeProvider clock) =>
        (_door, _keyspace, _clock, _timer) = (door, keyspace, clock, new PeriodicTimer(Renewal, clock));

    /// <summary>Takes a hold. It protects the chunks of every view that is opened afterwards.</summary>
    public static async Task<ChunkHold> TakeAsync(IChunkDoor door, ShardId keyspace, TimeProvider clock)
    {
        var hold = new ChunkHold(door, keyspace, clock);
        await hold.ProposeAsync(Lease).ConfigureAwait(false);
        hold._renewing = hold.RenewAsync();
        return hold;
    }

    /// <summary>Reads a chunk. The bytes are valid until the next read.</summary>
    /// <exception cref="ChunkDoorException">No replica can supply it.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(ExternalChunk chunk, CancellationToken stop)
    {
        Memory<byte> bytes = (_buffer ??= ByteArrays.Allocate(ExternalChunk.MaxLength)).AsMemory(0, chunk.Length);
        await _door.ReadAsync(_keyspace, chunk, bytes, stop).ConfigureAwait(false);
        return bytes;
    }

    /// <summary>Ends the hold. If that fails, the hold expires.</summary>
    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _renewing.ConfigureAwait(false);
        if (!await ProposeAsync(TimeSpan.Zero).ConfigureAwait(false))
        {
            await ProposeAsync(TimeSpan.Zero).ConfigureAwait(false); // An election may have ended by now.
        }
    }

    private async Task RenewAsync()
    {
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            await ProposeAsync(Lease).ConfigureAwait(false);
        }
    }

    private async Task<bool> ProposeAsync(TimeSpan time)
    {
        using var limit = new CancellationTokenSource(CallTime, _clock);
        return await _door.HoldAsync(_keyspace, _id, time, limit.Token).ConfigureAwait(false);
    }
}
