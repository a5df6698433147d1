using Quorate.Core;

namespace Quorate.Checking.Disk;

/// <summary>
/// An in-memory disk that can lose unsynced state in a crash, as a real disk may. Without faults, it also serves as the
/// plain in-memory file system for tests.
/// </summary>
/// <remarks>
/// The disk tracks durable and pending state separately. Bytes are pending until their file is synced, and directory
/// entries are pending until their directory is synced. A new directory is an entry in its parent. The root directory
/// has the empty path and always exists. Reads see the pending state. The disk is deterministic and thread-safe; with
/// several threads, the numbering of I/O events depends on thread scheduling.
/// </remarks>
public sealed partial class SimDisk : IFileSystem
{
    private readonly Lock _lock = new();
    private readonly SimDirectoryNode _root;
    private readonly List<DirectoryChange> _pendingNames = [];
    private readonly List<SimFile> _openFiles = [];

    /// <summary>Creates an empty disk without faults.</summary>
    public SimDisk()
        : this(new SimDirectoryNode())
    {
    }

    private SimDisk(SimDirectoryNode root) => _root = root;

    /// <summary>Raised with the path of a file that is about to be deleted.</summary>
    internal event Action<string>? Unlinking;

    /// <summary>Raised with the old and the new path of a file or directory that is about to be renamed.</summary>
    internal event Action<string, string>? Renaming;

    /// <summary>Raised with the path, the offset and the bytes of a write that is about to happen.</summary>
    internal event Action<string, long, ReadOnlySpan<byte>>? Writing;

    /// <summary>The paths through which the currently open files were opened.</summary>
    public IReadOnlyList<string> OpenFiles
    {
        get { lock (_lock) { return [.. _openFiles.Select(static file => file.Path)]; } }
    }

    /// <inheritdoc/>
    public IFile Open(string path, OpenMode mode)
    {
        lock (_lock)
        {
            bool crash = BeginIo(mode == OpenMode.Create ? SimIoKind.Create : SimIoKind.Open, "open", path, 0);
            (SimDirectoryNode directory, string name) = ResolveParent("open", path);
            Inode? found = directory.Current.GetValueOrDefault(name);
            if (mode == OpenMode.Create)
            {
                if (found is not null) { throw DiskError(DiskFault.Exists, "open", path); }
                found = new SimFileNode();
                ApplyPending(new DirectoryChange(null, "", directory, name, found));
                CrashIf(crash);
            }

            return found switch
            {
                SimFileNode file => TrackOpen(new SimFile(this, file, path, mode != OpenMode.Read)),
                null => throw DiskError(DiskFault.NotFound, "open", path),
                _ => throw DiskError(DiskFault.Failed, "open", path, "it is a directory"),
            };
        }
    }

    /// <inheritdoc/>
    public bool Exists(string path)
    {
        lock (_lock)
        {
            FailIfPoweredOff();
            return Find(path) is not null;
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        lock (_lock)
        {
            BeginIo(SimIoKind.List, "list", directory, 0);
            return [.. Directory("list", directory).Current.Keys];
        }
    }

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        lock (_lock)
        {
            FailIfPoweredOff();
            SimDirectoryNode directory = _root;
            foreach (string name in SplitPath(path))
            {
                Inode? next = directory.Current.GetValueOrDefault(name);
                if (next is null)
                {
                    bool crash = BeginIo(SimIoKind.CreateDirectory, "create", path, 0);
                    next = new SimDirectoryNode();
                    ApplyPending(new DirectoryChange(null, "", directory, name, next));
                    CrashIf(crash);
                }

                directory =
                    next as SimDirectoryNode ?? throw DiskError(DiskFault.Exists, "create", path, "it is a file");
            }
        }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        lock (_lock)
        {
            FailIfPoweredOff();
            if (Find(path) is SimDirectoryNode directory)
            {
                Invariant.Holds(directory != _root, $"the root cannot be deleted");
                DeleteTree(path, directory);
            }
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        lock (_lock)
        {
            bool crash = BeginIo(SimIoKind.Delete, "delete", path, 0);
            (SimDirectoryNode directory, string name) = ResolveParent("delete", path);
            if (!directory.Current.TryGetValue(name, out Inode? node)) { throw DiskError(DiskFault.NotFound, "delete", path); }
            if (node is not SimFileNode) { throw DiskError(DiskFault.Failed, "delete", path, "it is a directory"); }
            Unlinking?.Invoke(path);
            ApplyPending(new DirectoryChange(directory, name, null, "", node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        lock (_lock)
        {
            bool crash = BeginIo(SimIoKind.Rename, "rename", from, 0);
            (SimDirectoryNode fromDirectory, string fromName) = ResolveParent("rename", from);
            (SimDirectoryNode toDirectory, string toName) = ResolveParent("rename", to);
            Inode node = fromDirectory.Current.GetValueOrDefault(fromName) ?? throw DiskError(DiskFault.NotFound, "rename", from);
            Inode? replaced = toDirectory.Current.GetValueOrDefault(toName);
            if (replaced == node) { return; }
            if (replaced is not null && (node is not SimFileNode || replaced is not SimFileNode))
            {
                throw DiskError(DiskFault.Exists, "rename", to);
            }

            FailIfDescendantIsOpen(node, from);
            Renaming?.Invoke(from, to);
            ApplyPending(new DirectoryChange(fromDirectory, fromName, toDirectory, toName, node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void HardLink(string existing, string added)
    {
        lock (_lock)
        {
            bool crash = BeginIo(SimIoKind.Link, "link", added, 0);
            Inode? node = Find(existing);
            (SimDirectoryNode directory, string name) = ResolveParent("link", added);
            if (node is not SimFileNode) { throw DiskError(DiskFault.NotFound, "link", existing); }
            if (directory.Current.ContainsKey(name)) { throw DiskError(DiskFault.Exists, "link", added); }
            ApplyPending(new DirectoryChange(null, "", directory, name, node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        lock (_lock)
        {
            bool crash = BeginIo(SimIoKind.SyncDirectory, "sync", directory, 0);
            SimDirectoryNode synced = Directory("sync", directory);
            CrashIf(crash);
            if (!IgnoresSyncs) { DirectoryChange.Commit(_pendingNames, change => change.From == synced || change.To == synced); }
        }
    }

    /// <summary>
    /// Returns a file's synced contents, or null if the file does not exist or its directory entry is not durable. The
    /// call does not count as an I/O event.
    /// </summary>
    internal byte[]? ReadSynced(string path)
    {
        lock (_lock)
        {
            Inode? node = _root;
            foreach (string name in SplitPath(path))
            {
                node = (node as SimDirectoryNode)?.Durable.GetValueOrDefault(name);
            }

            return Find(path) is null ? null : (node as SimFileNode)?.ReadSynced();
        }
    }

    /// <summary>
    /// Removes a file from both the durable and the pending state. The call does not count as an I/O event.
    /// </summary>
    internal void LoseFile(string path)
    {
        lock (_lock)
        {
            (SimDirectoryNode directory, string name) = ResolveParent("lose", path);
            directory.Current.Remove(name);
            directory.Durable.Remove(name);
        }
    }

    internal void OnClosed(SimFile file)
    {
        lock (_lock) { _openFiles.Remove(file); }
    }

    internal int Read(SimFile file, long offset, Span<byte> buffer)
    {
        lock (_lock)
        {
            BeginIo(SimIoKind.Read, "read", file.Path, buffer.Length);
            return file.Node.Read(offset, buffer);
        }
    }

    internal void DropPageCache(SimFile file, long offset, long length)
    {
        if (HasWindowsRules) { return; }
        lock (_lock) { file.Node.DropPageCache(offset, length); }
    }

    internal void Write(SimFile file, long offset, ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            RequireWritable(file, "write");
            Writing?.Invoke(file.Path, offset, bytes);
            bool crash;
            try
            {
                crash = BeginIo(SimIoKind.Write, "write", file.Path, bytes.Length);
            }
            catch (DiskException)
            {
                // A failed write may be partial.
                file.Node.Write(offset, bytes[..(bytes.Length / 2)]);
                throw;
            }

            RequireSpace(file, offset, bytes);
            file.Node.Write(offset, bytes);
            CrashIf(crash);
        }
    }

    internal void SetLength(SimFile file, long length)
    {
        lock (_lock)
        {
            RequireWritable(file, "write");
            bool crash = BeginIo(SimIoKind.SetLength, "write", file.Path, 0);
            if (QuotaBytes != long.MaxValue && UsedBytes() + length - file.Node.Length > QuotaBytes)
            {
                throw InjectFailure(DiskFault.Full, "write", file.Path);
            }


            file.Node.SetLength(length);
            CrashIf(crash);
        }
    }

    internal void Sync(SimFile file)
    {
        lock (_lock)
        {
            bool crash;
            try
            {
                crash = BeginIo(SimIoKind.Sync, "sync", file.Path, 0);
            }
            catch (DiskException)
            {
                // After a failed sync, Linux marks the pages clean. A later sync then succeeds without writing them,
                // and the data is lost (Rebello et al., ATC 2020).
                file.Node.MarkPagesClean();
                throw;
            }

            CrashIf(crash);
            if (!IgnoresSyncs) { file.Node.Sync(); }
        }
    }

    internal long Length(SimFile file)
    {
        lock (_lock)
        {
            FailIfPoweredOff();
            return file.Node.Length;
        }
    }

    private SimFile TrackOpen(SimFile file)
    {
        _openFiles.Add(file);
        return file;
    }

    private static string[] SplitPath(string path)
    {
        string[] parts = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return parts.Contains(".") ? [.. parts.Where(static part => part != ".")] : parts;
    }

    private static DiskException DiskError(DiskFault fault, string operation, string path, string? detail = null) =>
        new(fault, operation, path, detail ?? $"simulated {fault}");

    private static void RequireWritable(SimFile file, string operation)
    {
        if (!file.Writable) { throw DiskError(DiskFault.Failed, operation, file.Path, "it was opened for reading"); }
    }

    // Makes a directory change visible. The change stays pending until the directory is synced.
    private void ApplyPending(DirectoryChange change)
    {
        change.ApplyTo(static directory => directory.Current);
        _pendingNames.Add(change);
    }

    private Inode? Find(string path) => Find(SplitPath(path));

    private Inode? Find(ReadOnlySpan<string> names)
    {
        Inode? node = _root;
        foreach (string name in names)
        {
            node = (node as SimDirectoryNode)?.Current.GetValueOrDefault(name);
            if (node is null) { return null; }
        }

        return node;
    }

    private SimDirectoryNode Directory(string operation, string path) =>
        Find(path) as SimDirectoryNode ?? throw DiskError(DiskFault.NotFound, operation, path);

    // Returns the parent directory of a path, and the last component of the path.
    private (SimDirectoryNode Directory, string Name) ResolveParent(string operation, string path)
    {
        string[] parts = SplitPath(path);
        Invariant.Holds(parts.Length > 0, $"{operation} of the root");
        return (Find(parts.AsSpan(..^1)) as SimDirectoryNode ?? throw DiskError(DiskFault.NotFound, operation, path), parts[^1]);
    }

    private void DeleteTree(string path, SimDirectoryNode directory)
    {
        foreach ((string name, Inode node) in directory.Current.ToArray())
        {
            string childPath = $"{path}/{name}";
            if (node is SimDirectoryNode child) { DeleteTree(childPath, child); }
            else { Delete(childPath); }
        }

        bool crash = BeginIo(SimIoKind.DeleteDirectory, "delete", path, 0);
        (SimDirectoryNode parent, string entryName) = ResolveParent("delete", path);
        ApplyPending(new DirectoryChange(parent, entryName, null, "", directory));
        CrashIf(crash);
    }
}
