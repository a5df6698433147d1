using Quorate.Backup;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Node;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Doctor;

/// <summary>Verifies the chunk files of a stopped server against the states of its volumes.</summary>
internal static class ChunkAudit
{
    /// <summary>Yields null or the damage for each file. The states come from a replay of the log on a copy.</summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="keys">Its data keys, if it is encrypted.</param>
    /// <param name="audit">Has found the rest of the directory intact.</param>
    public static IEnumerable<string?> Run(RealFileSystem directory, DataKeys? keys, DirectoryAudit audit)
    {
        IFileSystem files = keys?.WrapFileSystem(directory) ?? directory;
        Catalog catalog = DoorTable.Kinds.Catalog;
        (ShardId Shard, ReplicaId Self, IChunkLayout Layout)[] volumes =
        [
            .. from replica in audit.Replicas
               from kind in catalog.All
               where kind.Volumes?.Id == replica.Shard.Machine && kind.Dumps.Chunks is not null
               select (replica.Shard.Shard, replica.Self, kind.Dumps.Chunks!),
        ];
        if (volumes.Length == 0 || NodeCore.OwnerOf(files) is not { } owner) { yield break; }

        using var copy = DirectoryCopy.Of(directory.Root, keys);
        using var node = StoppedNode.Open(
            files, copy.Files, StoppedMemberSource.ConfigOf(owner, catalog), static work => new ThreadFiber(work),
            static _ => { }, new Dictionary<ShardId, LogEntry>());
        foreach ((ShardId shard, ReplicaId self, IChunkLayout layout) in volumes)
        {
            if (node.Find(shard) is not { WasRemoved: false }) { continue; }
            using IReadView view = node.OpenView(shard);
            foreach (string? damage in layout.Verify(files, ChunkDirectory.Of(shard), view, self))
            {
                yield return damage;
            }
        }
    }
}
