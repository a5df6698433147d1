using Quorate.Core;

namespace Quorate.Checking.Disk;

/// <summary>
/// An in-memory disk that can lose unsynced state in a crash, as a real disk may. Without faults, it also serves as the
/// plain in-memory file system for tests.
/// </summary>
/// <remarks>
/// The disk tracks durable and pending state separately. Bytes are pending until their file is synced, and names until
/// their directory is synced. A new directory is a name in its parent, and the root, "", always exists. Reads see the
/// pending state. The disk is deterministic and thread-safe; with several threads, the numbering of I/O events depends
/// on their scheduling.
/// </remarks>
public sealed partial class SimDisk : IFileSystem
{
    private readonly Lock _lock = new();
    private readonly SimDirectoryNode _root;
    private readonly List<NameChange> _pendingNames = [];
    private readonly List<SimFile> _open = [];

    /// <summary>An empty disk without faults.</summary>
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

    /// <summary>Paths of the files that are open, as they were opened.</summary>
    public IReadOnlyList<string> OpenFiles
    {
        get { lock (_lock) { return [.. _open.Select(static file => file.Path)]; } }
    }

    /// <inheritdoc/>
    public IFile Open(string path, OpenMode mode)
    {
        lock (_lock)
        {
            bool crash = Begin(mode == OpenMode.Create ? SimIoKind.Create : SimIoKind.Open, "open", path, 0);
            (SimDirectoryNode directory, string name) = Slot("open", path);
            Inode? found = directory.Now.GetValueOrDefault(name);
            if (mode == OpenMode.Create)
            {
                if (found is not null) { throw Refused(DiskFault.Exists, "open", path); }
                found = new SimFileNode();
                Change(new NameChange(null, "", directory, name, found));
                CrashIf(crash);
            }

            return found switch
            {
                SimFileNode file => Opened(new SimFile(this, file, path, mode != OpenMode.Read)),
                null => throw Refused(DiskFault.NotFound, "open", path),
                _ => throw Refused(DiskFault.Failed, "open", path, "it is a directory"),
            };
        }
    }

    /// <inheritdoc/>
    public bool Exists(string path)
    {
        lock (_lock)
        {
            FailIfDown();
            return Find(path) is not null;
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        lock (_lock)
        {
            Begin(SimIoKind.List, "list", directory, 0);
            return [.. Directory("list", directory).Now.Keys];
        }
    }

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        lock (_lock)
        {
            FailIfDown();
            SimDirectoryNode directory = _root;
            foreach (string name in Parts(path))
            {
                Inode? next = directory.Now.GetValueOrDefault(name);
                if (next is null)
                {
                    bool crash = Begin(SimIoKind.CreateDirectory, "create", path, 0);
                    next = new SimDirectoryNode();
                    Change(new NameChange(null, "", directory, name, next));
                    CrashIf(crash);
                }

                directory = next as SimDirectoryNode ?? throw Refused(DiskFault.Exists, "create", path, "it is a file");
            }
        }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        lock (_lock)
        {
            FailIfDown();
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
            bool crash = Begin(SimIoKind.Delete, "delete", path, 0);
            (SimDirectoryNode directory, string name) = Slot("delete", path);
            if (!directory.Now.TryGetValue(name, out Inode? node)) { throw Refused(DiskFault.NotFound, "delete", path); }
            if (node is not SimFileNode) { throw Refused(DiskFault.Failed, "delete", path, "it is a directory"); }
            Unlinking?.Invoke(path);
            Change(new NameChange(directory, name, null, "", node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        lock (_lock)
        {
            bool crash = Begin(SimIoKind.Rename, "rename", from, 0);
            (SimDirectoryNode fromDirectory, string fromName) = Slot("rename", from);
            (SimDirectoryNode toDirectory, string toName) = Slot("rename", to);
            Inode node = fromDirectory.Now.GetValueOrDefault(fromName) ?? throw Refused(DiskFault.NotFound, "rename", from);
            Inode? replaced = toDirectory.Now.GetValueOrDefault(toName);
            if (replaced == node) { return; }
            if (replaced is not null && (node is not SimFileNode || replaced is not SimFileNode))
            {
                throw Refused(DiskFault.Exists, "rename", to);
            }

            FailIfOpenBelow(node, from);
            Renaming?.Invoke(from, to);
            Change(new NameChange(fromDirectory, fromName, toDirectory, toName, node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void HardLink(string existing, string added)
    {
        lock (_lock)
        {
            bool crash = Begin(SimIoKind.Link, "link", added, 0);
            Inode? node = Find(existing);
            (SimDirectoryNode directory, string name) = Slot("link", added);
            if (node is not SimFileNode) { throw Refused(DiskFault.NotFound, "link", existing); }
            if (directory.Now.ContainsKey(name)) { throw Refused(DiskFault.Exists, "link", added); }
            Change(new NameChange(null, "", directory, name, node));
            CrashIf(crash);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        lock (_lock)
        {
            bool crash = Begin(SimIoKind.SyncDirectory, "sync", directory, 0);
            SimDirectoryNode synced = Directory("sync", directory);
            CrashIf(crash);
            if (!OnlySaysThatItSyncs) { NameChange.Commit(_pendingNames, change => change.From == synced || change.To == synced); }
        }
    }

    /// <summary>
    /// Returns a file's synced contents, or null if a power failure could remove its name. It is not an I/O event.
    /// </summary>
    internal byte[]? ReadSynced(string path)
    {
        lock (_lock)
        {
            Inode? node = _root;
            foreach (string name in Parts(path)) { node = (node as SimDirectoryNode)?.Durable.GetValueOrDefault(name); }
            return Find(path) is null ? null : (node as SimFileNode)?.ReadSynced();
        }
    }

    /// <summary>Removes a file from both the durable and the pending state. It is not an I/O event.</summary>
    internal void Lose(string path)
    {
        lock (_lock)
        {
            (SimDirectoryNode directory, string name) = Slot("lose", path);
            directory.Now.Remove(name);
            directory.Durable.Remove(name);
        }
    }

    internal void Closed(SimFile file)
    {
        lock (_lock) { _open.Remove(file); }
    }

    internal int Read(SimFile file, long offset, Span<byte> buffer)
    {
        lock (_lock)
        {
            Begin(SimIoKind.Read, "read", file.Path, buffer.Length);
            return file.Node.Read(offset, buffer);
        }
    }

    internal void ForgetCached(SimFile file, long offset, long length)
    {
        if (HasWindowsRules) { return; }
        lock (_lock) { file.Node.ForgetCached(offset, length); }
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
                crash = Begin(SimIoKind.Write, "write", file.Path, bytes.Length);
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
            bool crash = Begin(SimIoKind.SetLength, "write", file.Path, 0);
            if (QuotaBytes != long.MaxValue && UsedBytes() + length - file.Node.Length > QuotaBytes)
            {
                throw Injected(DiskFault.Full, "write", file.Path);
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
                crash = Begin(SimIoKind.Sync, "sync", file.Path, 0);
            }
            catch (DiskException)
            {
                // Linux marks the pages clean: a later sync "succeeds" and the bytes are gone (Rebello et al., ATC
                // 2020).
                file.Node.ForgetPending();
                throw;
            }

            CrashIf(crash);
            if (!OnlySaysThatItSyncs) { file.Node.Sync(); }
        }
    }

    internal long Length(SimFile file)
    {
        lock (_lock)
        {
            FailIfDown();
            return file.Node.Length;
        }
    }

    private SimFile Opened(SimFile file)
    {
        _open.Add(file);
        return file;
    }

    private static string[] Parts(string path)
    {
        string[] parts = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return parts.Contains(".") ? [.. parts.Where(static part => part != ".")] : parts;
    }

    private static DiskException Refused(DiskFault fault, string operation, string path, string? detail = null) =>
        new(fault, operation, path, detail ?? $"simulated {fault}");

    private static void RequireWritable(SimFile file, string operation)
    {
        if (!file.Writable) { throw Refused(DiskFault.Failed, operation, file.Path, "it was opened for reading"); }
    }

    // Makes a directory change visible. It stays pending until the directory is synced.
    private void Change(NameChange change)
    {
        change.ApplyTo(static directory => directory.Now);
        _pendingNames.Add(change);
    }

    private Inode? Find(string path) => Find(Parts(path));

    private Inode? Find(ReadOnlySpan<string> names)
    {
        Inode? node = _root;
        foreach (string name in names)
        {
            node = (node as SimDirectoryNode)?.Now.GetValueOrDefault(name);
            if (node is null) { return null; }
        }

        return node;
    }

    private SimDirectoryNode Directory(string operation, string path) =>
        Find(path) as SimDirectoryNode ?? throw Refused(DiskFault.NotFound, operation, path);

    // The directory that holds the last part of a path, and that part.
    private (SimDirectoryNode Directory, string Name) Slot(string operation, string path)
    {
        string[] parts = Parts(path);
        Invariant.Holds(parts.Length > 0, $"{operation} of the root");
        return (Find(parts.AsSpan(..^1)) as SimDirectoryNode ?? throw Refused(DiskFault.NotFound, operation, path), parts[^1]);
    }

    private void DeleteTree(string path, SimDirectoryNode directory)
    {
        foreach ((string name, Inode node) in directory.Now.ToArray())
        {
            string below = $"{path}/{name}";
            if (node is SimDirectoryNode child) { DeleteTree(below, child); }
            else { Delete(below); }
        }

        bool crash = Begin(SimIoKind.DeleteDirectory, "delete", path, 0);
        (SimDirectoryNode above, string own) = Slot("delete", path);
        Change(new NameChange(above, own, null, "", directory));
        CrashIf(crash);
    }
}
