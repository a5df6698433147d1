using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Doors.Common;

/// <summary>
/// Moves chunks to and from the volumes of a kind for backups and restores. It works on every member, and names a
/// keyspace by its first shard. Thread-safe. Its tasks complete on the thread pool.
/// </summary>
internal interface IChunkDoor
{
    /// <summary>The upper limit of the attempts of <see cref="WriteAsync"/>.</summary>
    const uint MaxAttempts = 1 << 26;

    /// <summary>Stops the deletion of chunks for some time, or ends that hold if the time is zero.</summary>
    /// <returns>False if the keyspace has not confirmed it.</returns>
    Task<bool> HoldAsync(ShardId keyspace, ulong id, TimeSpan time, CancellationToken stop);

    /// <summary>Reads a chunk into a buffer of its length.</summary>
    /// <exception cref="ChunkDoorException">No volume of this keyspace can supply it.</exception>
    Task ReadAsync(ShardId keyspace, ExternalChunk chunk, Memory<byte> bytes, CancellationToken stop);

    /// <summary>Stores a chunk durably in a keyspace that is being restored, and returns its new place.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="chunk">The chunk as the backup describes it.</param>
    /// <param name="attempt">Differs from that of every other call for the same owner and keyspace.</param>
    /// <param name="bytes">The bytes.</param>
    /// <param name="stop">Cancels the write.</param>
    /// <exception cref="ChunkDoorException">No volume took it.</exception>
    Task<ExternalChunk> WriteAsync(
        ShardId keyspace, ExternalChunk chunk, uint attempt, ReadOnlyMemory<byte> bytes, CancellationToken stop);

    /// <summary>Counts the chunks of each keyspace that a recovery would lose, within a few seconds.</summary>
    Task<List<MissingChunks>> CountMissingAsync(RecoveryPlan plan, CancellationToken stop);
}

/// <summary>The chunks of a keyspace that the survivors of a recovery cannot supply.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Missing">The chunks of which they have no copy, or too few distinct fragments.</param>
/// <param name="Unchecked">The chunks that could not be checked in time.</param>
internal readonly record struct MissingChunks(string Keyspace, long Missing, long Unchecked);

/// <summary>The volumes cannot supply or take a chunk now.</summary>
internal sealed class ChunkDoorException(RequestOutcome outcome, string message) : Exception(message)
{
    /// <summary>The reason, as for a command.</summary>
    public RequestOutcome Outcome => outcome;
}
