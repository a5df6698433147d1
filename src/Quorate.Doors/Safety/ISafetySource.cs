using Quorate.Core;

namespace Quorate.Doors.Safety;

/// <summary>A door that replicates data outside the Raft logs, and supplies the facts about it. Thread-safe.</summary>
internal interface ISafetySource
{
    /// <summary>
    /// The seconds that this member's replicas are behind with such data: a volume with its chunks, and a site that it
    /// leads with the changes of the other sites. Infinity means unknown.
    /// </summary>
    IEnumerable<(ShardId Shard, double Seconds)> Lags();

    /// <summary>Asks a volume who holds its chunks; null if it does not answer, or is not this door's.</summary>
    /// <param name="volume">The volume.</param>
    /// <param name="isFresh">True for a linearizable read, which needs a quorum and wakes the volume.</param>
    /// <param name="stop">Gives up.</param>
    ValueTask<HeldChunks[]?> ChunksAsync(ShardId volume, bool isFresh, CancellationToken stop) => default;
}
