using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The directory for the files (chunks) of a volume, a shard that stores object data outside its log.
/// </summary>
public static class ChunkDirectory
{
    /// <summary>Its name within the replica's folder.</summary>
    public const string Name = "chunks";

    /// <summary>Its path within the data directory.</summary>
    public static string Of(ShardId volume) => $"{ReplicaStore.DirectoryOf(volume)}/{Name}";
}
