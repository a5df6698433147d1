using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The directory for the files (chunks) of a volume, a shard that stores object data outside its log.
/// </summary>
public static class ChunkDirectory
{
    /// <summary>The directory's name within the replica's directory.</summary>
    public const string Name = "chunks";

    /// <summary>Returns the directory's path within the data directory.</summary>
    public static string Of(ShardId volume) => $"{ReplicaStore.DirectoryOf(volume)}/{Name}";
}
