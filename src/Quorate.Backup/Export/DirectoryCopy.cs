using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Replication;

namespace Quorate.Backup;

/// <summary>
/// A temporary copy of the replicas in a data directory, on which the log can be replayed. The storage engine never
/// changes a table or a value file, so those are symbolic links and take no space.
/// </summary>
internal sealed class DirectoryCopy : IDisposable
{
    private readonly RealFileSystem _disk;

    private DirectoryCopy(string path, DataKeys? keys)
    {
        _disk = new(path);
        Files = keys?.WrapFileSystem(_disk) ?? _disk;
    }

    /// <summary>The copy. It is encrypted if the directory is.</summary>
    public IFileSystem Files { get; }

    /// <summary>Copies a data directory into the system's temporary directory.</summary>
    public static DirectoryCopy Of(string directory, DataKeys? keys)
    {
        var copy = new DirectoryCopy(Directory.CreateTempSubdirectory("quorate-export-").FullName, keys);
        try
        {
            string peers = Path.Combine(directory, "peers");
            if (File.Exists(peers)) { CopyContent(peers, Path.Combine(copy._disk.Root, "peers")); }
            CopyFolder(Path.Combine(Path.GetFullPath(directory), "shards"), Path.Combine(copy._disk.Root, "shards"));
        }
        catch
        {
            copy.Dispose();
            throw;
        }

        return copy;
    }

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(_disk.Root, recursive: true);

    private static void CopyFolder(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string entry in Directory.EnumerateFileSystemEntries(from))
        {
            if (Path.GetFileName(entry) == ChunkDirectory.Name) { continue; } // Chunks are read in place.
            string target = Path.Combine(to, Path.GetFileName(entry));
            if (Directory.Exists(entry)) { CopyFolder(entry, target); }
            else if (IsImmutable(entry) && !Platform.IsWindows) { File.CreateSymbolicLink(target, entry); }
            else { CopyContent(entry, target); } // On Windows, only administrators may create symbolic links.
        }
    }

    private static bool IsImmutable(string path) => Path.GetExtension(path) is ".sst" or ".val";

    // Unlike File.Copy, this does not make the copy of a read-only file read-only.
    private static void CopyContent(string from, string to)
    {
        using FileStream source = File.OpenRead(from);
        using FileStream target = File.Create(to);
        source.CopyTo(target);
    }
}
