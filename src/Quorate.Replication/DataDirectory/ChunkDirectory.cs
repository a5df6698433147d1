using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The folder in which the replica of a volume keeps its files.</summary>
public static class ChunkDirectory
{
    /// <summary>Its name within the replica's folder.</summary>
    public const string Name = "chunks";

    /// <summary>Its path within the data directory.</summary>
    public static string Of(ShardId volume) => $"{ReplicaStore.DirectoryOf(volume)}/{Name}";
}
