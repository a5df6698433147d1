using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>A file without which the node could not start again with all its data.</summary>
/// <param name="Path">The file's path within the data directory.</param>
/// <param name="IsConstant">True if the node never replaces the file.</param>
public readonly record struct RequiredFile(string Path, bool IsConstant)
{
    /// <summary>
    /// The replica that needs the file. A later replica of the same shard has different files under the same paths.
    /// </summary>
    internal Replica? Owner { get; init; }
}

/// <summary>Lists the files that the host monitors, to detect their loss while the node runs.</summary>
public sealed partial class NodeCore
{
    /// <summary>
    /// Lists the identity file, the encryption keys, and each replica's descriptor and manifest. Thread-safe.
    /// </summary>
    public IEnumerable<RequiredFile> RequiredFiles()
    {
        IEnumerable<RequiredFile> files = _replicas.Values.SelectMany(FilesOf);
        if (Files.IsEncrypted) { files = files.Prepend(new(KeysFileName, IsConstant: true)); }
        return files.Prepend(new(NodeIdentity.FileName, IsConstant: true));
    }

    /// <summary>False if the node no longer uses the file, and may have deleted it. Thread-safe.</summary>
    public bool Requires(RequiredFile file) =>
        file.Owner is not { } owner || (FindUnchecked(owner.Shard) == owner && FilesOf(owner).Contains(file));

    private static RequiredFile[] FilesOf(Replica replica)
    {
        string manifest = EngineAudit.ManifestPath(ReplicaStore.Generation(replica.Directory, replica.Generation));
        return
        [
            new(ReplicaStore.DescriptorOf(replica.Shard), IsConstant: true) { Owner = replica },
            new(manifest, IsConstant: false) { Owner = replica },
        ];
    }
}
