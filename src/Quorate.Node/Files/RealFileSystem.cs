using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Files;

/// <summary>The capacity and free space of the disk that holds the data directory.</summary>
/// <param name="TotalBytes">
/// The size of the file system, excluding the space that is reserved for privileged users. This is the sum of the
/// columns "Used" and "Available" of df.
/// </param>
/// <param name="FreeBytes">The bytes that this process may still use.</param>
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes)
{
    /// <summary>The number of inodes; 0 if the file system has no such limit.</summary>
    public long TotalInodes { get; init; }

    /// <summary>The inodes that this process may still use.</summary>
    public long FreeInodes { get; init; }

    /// <summary>The number of free inodes below which the disk counts as nearly full.</summary>
    public long ReservedInodes => Math.Min(4096, TotalInodes / 4);

    /// <summary>
    /// The free bytes, reduced if inodes are scarcer than bytes. For example, if only a tenth of the inodes are free,
    /// not counting <see cref="ReservedInodes"/>, at most a tenth of the disk counts as usable.
    /// </summary>
    public long UsableBytes => TotalInodes == 0 ? FreeBytes : Math.Min(
        FreeBytes, (long)((double)TotalBytes * Math.Max(0, FreeInodes - ReservedInodes) / TotalInodes));
}

/// <summary>The files of one data directory on a real disk. Thread-safe.</summary>
/// <remarks>
/// Paths are relative and separated by '/'; "" and "." are the data directory itself. A path that could lead outside
/// the data directory (an absolute path, or a path with "..") is rejected before any system call. Every disk error
/// becomes a <see cref="DiskException"/>.
/// </remarks>
public sealed class RealFileSystem : IFileSystem
{
    // Read-only files may use a quarter of the process's file descriptors. Client connections may use half (see
    // ConnectionBudget).
    private const int ReadFilesDivisor = 4;

    private readonly string _root;
    private readonly ReadLatencyMonitor _readLatency = new();
    private readonly FileHandleCache _handles;

    /// <summary>Opens a data directory. If it does not exist, it is created with access for its owner only.</summary>
    /// <param name="root">The path of the directory, absolute or relative to the current directory.</param>
    /// <exception cref="DiskException">The directory cannot be created, or the path is not a directory.</exception>
    public RealFileSystem(string root)
        : this(root, OpenFiles.Limit() is > 0 and var limit ? limit / ReadFilesDivisor : long.MaxValue)
    {
    }

    /// <summary>Opens a data directory, with a limit on the descriptors of read-only files.</summary>
    internal RealFileSystem(string root, long maxReadFiles)
    {
        _handles = new(maxReadFiles, path => OpenHandle(path, FileMode.Open, FileAccess.Read, isReopened: true));
        if (!Platform.IsSupported)
        {
            throw new PlatformNotSupportedException(
                "the server runs on Linux, and for development on macOS and Windows; on other systems, use a "
                + "container");
        }

        _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        Reserve = new(_root);
        bool isTemporary = _root.StartsWith(Path.GetTempPath(), StringComparison.Ordinal);
        Durability = isTemporary ? SyncMode.Temporary : SyncMode.Durable;
        try
        {
            if (Platform.IsWindows) { WindowsFiles.CreatePrivateDirectory(_root); }
            else if (!Directory.Exists(_root))
            {
                Directory.CreateDirectory(_root, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

                // Syncing the parent makes the new directory's name durable. That is impossible if the parent is not
                // readable.
                using SafeFileHandle parent = Libc.OpenDirectory(Path.GetDirectoryName(_root) ?? "/");
                if (!parent.IsInvalid && Libc.Flush(parent, Durability) != 0)
                {
                    throw DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "sync", root);
                }
            }
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "create", root); }
    }

    /// <summary>
    /// Returns the reason why a path cannot be a data directory, or null if the path is usable. The check does not
    /// modify the file system.
    /// </summary>
    /// <param name="root">Path of the directory, which need not exist.</param>
    public static DiskException? CheckDataDirectory(string root)
    {
        string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        if (Platform.IsWindows) { return WindowsFiles.CheckDataDirectory(path); }

        // A missing directory would be created in its nearest existing ancestor.
        while (Libc.Access(path, mode: 0) != 0 && Marshal.GetLastPInvokeError() == Libc.NoEntry
            && Path.GetDirectoryName(path) is { } parent)
        {
            path = parent;
        }

        if (File.Exists(path)) { return DiskExceptions.FromErrno(Libc.NotDirectory, "use", path); }
        return Libc.Access(path, Libc.WriteAndSearch) == 0
            ? null
            : DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "use", path);
    }

    /// <inheritdoc/>
    // Prefetching needs posix_fadvise.
    public bool BenefitsFromPrefetch => Platform.HasFileAdvice && _readLatency.ReadsOftenWait;

    /// <summary>Absolute path of the data directory.</summary>
    public string Root => _root;

    /// <summary>
    /// The durability that a sync provides. The default is <see cref="SyncMode.Temporary"/> if the data directory is
    /// inside the system's temporary directory.
    /// </summary>
    internal SyncMode Durability { get; init; }

    /// <summary>The ballast file, which is deleted when a write fails because the disk is full.</summary>
    internal ReserveFile Reserve { get; }

    /// <summary>
    /// Called when the write-ahead log or a reopened read-only file needs a file descriptor and none is left. Returns
    /// true if the open should be retried.
    /// </summary>
    internal Func<DiskException, bool>? WaitForDescriptor { get; set; }

    /// <summary>Measures the disk's capacity and free space.</summary>
    /// <exception cref="DiskException">The measurement failed.</exception>
    public DiskSpace GetDiskSpace()
    {
        if (Platform.IsWindows) { return WindowsFiles.GetDiskSpace(_root); }
        try
        {
            var drive = new DriveInfo(_root);
            (long total, long free) = Libc.CountInodes(_root);
            return new(drive.TotalSize - drive.TotalFreeSpace + drive.AvailableFreeSpace, drive.AvailableFreeSpace)
            {
                TotalInodes = total,
                FreeInodes = free,
            };
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "measure", _root); }
    }

    /// <inheritdoc/>
    public IFile Open(string path, OpenMode mode)
    {
        if (mode == OpenMode.Read)
        {
            var file = new ReadOnlyFile(path, OpenHandle(path, FileMode.Open, FileAccess.Read), _readLatency, _handles)
            {
                Durability = Durability,
            };
            _handles.Add(file);
            return file;
        }

        FileMode fileMode = mode == OpenMode.Create ? FileMode.CreateNew : FileMode.Open;
        SafeFileHandle handle = OpenHandle(path, fileMode, FileAccess.ReadWrite);
        if (!path.Contains('/', StringComparison.Ordinal)) { RestrictToOwner(path); }
        return mode == OpenMode.ReadWrite && IsWalPath(path)
            ? new WalSegmentFile(path, FullPath(path), handle, _readLatency, Reserve) { Durability = Durability }
            : new RealFile(path, handle, _readLatency, Reserve) { Durability = Durability };
    }

    /// <inheritdoc/>
    public bool Exists(string path)
    {
        // File.Exists returns false for every error, and a failed lookup must not be mistaken for a missing file.
        if (Platform.IsWindows)
        {
            try { return WindowsFiles.Exists(FullPath(path)); }
            catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "look up", path); }
        }

        if (Libc.Access(FullPath(path), mode: 0) == 0) { return true; }
        int errno = Marshal.GetLastPInvokeError();
        return errno is Libc.NoEntry or Libc.NotDirectory ? false : throw DiskExceptions.FromErrno(errno, "look up", path);
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        try
        {
            string[] names = Directory.GetFileSystemEntries(FullPath(directory));
            for (int i = 0; i < names.Length; i++) { names[i] = Path.GetFileName(names[i]); }
            Array.Sort(names, string.CompareOrdinal);
            return names;
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "list", directory); }
    }

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        int releaseCount = Reserve.ReleaseCount;
        try { Directory.CreateDirectory(FullPath(path)); }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            DiskException error = DiskExceptions.FromException(e, "create", path);
            if (!Reserve.TryRelease(error, releaseCount)) { throw error; }
            CreateDirectory(path);
        }

        // The node calls this method at every start, so this call also restricts the permissions of directories that
        // earlier releases created.
        if (path.Split('/')[0] is not ("" or ".") and var topLevelName) { RestrictToOwner(topLevelName); }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        if (path is "" or ".") { throw new ArgumentException("the data directory itself is never deleted", nameof(path)); }
        _handles.Pin(path);
        try
        {
            if (Platform.IsWindows) { WindowsFiles.DeleteDirectory(FullPath(path), path); }
            else { Directory.Delete(FullPath(path), recursive: true); }
        }
        catch (DirectoryNotFoundException) { }
        catch (Exception e) when (DiskExceptions.IsDiskError(e)) { throw DiskExceptions.FromException(e, "delete", path); }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        _handles.Pin(path);

        // File.Delete is avoided, because it succeeds if the file does not exist.
        if (Platform.IsWindows) { WindowsFiles.Delete(FullPath(path), path); }
        else if (Libc.Unlink(FullPath(path)) != 0)
        {
            throw DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "delete", path);
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        _handles.Pin(from);
        _handles.Pin(to);
        if (Platform.IsWindows) { WindowsFiles.Rename(FullPath(from), FullPath(to), from); }
        else if (Libc.Rename(FullPath(from), FullPath(to)) != 0)
        {
            throw DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "rename", from);
        }
    }

    /// <inheritdoc/>
    public void HardLink(string existing, string added)
    {
        if (Platform.IsWindows) { WindowsFiles.Link(FullPath(existing), FullPath(added), existing); }
        else if (Libc.Link(FullPath(existing), FullPath(added)) != 0)
        {
            throw DiskExceptions.FromLinkError(Marshal.GetLastPInvokeError(), existing);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        if (Durability == SyncMode.None) { return; }
        if (Platform.IsWindows)
        {
            WindowsFiles.SyncDirectory(FullPath(directory), directory);
            return;
        }

        using SafeFileHandle handle = OpenDirectory(directory);
        if (Libc.Flush(handle, Durability) != 0)
        {
            throw DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "sync", directory);
        }
    }

    private static bool IsWalPath(string path) => path.StartsWith(NodeCore.WalDirectory, StringComparison.Ordinal)
        && path.AsSpan(NodeCore.WalDirectory.Length) is [] or ['/', ..];

    // Frees a file descriptor or waits for a free descriptor, and returns true if the caller should retry. Only opens
    // of the write-ahead log and reopens of read-only files wait. A failed flush or compaction is retried later, but a
    // failure in the log, or in a read while an entry is applied, would be fatal.
    private bool TryFreeOrAwaitDescriptor(DiskException error, bool isReopened = false) =>
        error.Fault == DiskFault.TooManyFiles && (_handles.TryFreeDescriptor()
            || ((isReopened || IsWalPath(error.FilePath)) && WaitForDescriptor?.Invoke(error) == true));

    private SafeFileHandle OpenHandle(string path, FileMode fileMode, FileAccess access, bool isReopened = false)
    {
        string fullPath = FullPath(path);
        while (true)
        {
            int releaseCount = Reserve.ReleaseCount;
            try
            {
                // With these sharing flags, .NET takes only a shared lock. The directory's lock excludes
                // other nodes.
                return Platform.IsWindows ? WindowsFiles.Open(fullPath, fileMode, access) : File.OpenHandle(fullPath, fileMode, access, FileShare.ReadWrite | FileShare.Delete);
            }
            catch (Exception e) when (DiskExceptions.IsDiskError(e))
            {
                DiskException error = DiskExceptions.FromException(e, "open", path);
                if (!Reserve.TryRelease(error, releaseCount) && !TryFreeOrAwaitDescriptor(error, isReopened))
                {
                    throw error;
                }
            }
        }
    }

    // The data directory may be a mount point that all users can access, so each top-level entry gets owner-only
    // permissions.
    private void RestrictToOwner(string name)
    {
        if (Platform.IsWindows) { return; }
        const UnixFileMode GroupAndOthers = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
            | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        try
        {
            UnixFileMode mode = File.GetUnixFileMode(FullPath(name));
            if ((mode & GroupAndOthers) != 0) { File.SetUnixFileMode(FullPath(name), mode & ~GroupAndOthers); }
        }
        catch (Exception e) when (DiskExceptions.IsDiskError(e))
        {
            // Another user owns the entry and controls its permissions, or the file system does not support
            // permissions.
        }
    }

    private SafeFileHandle OpenDirectory(string directory)
    {
        while (true)
        {
            SafeFileHandle handle = Libc.OpenDirectory(FullPath(directory));
            if (!handle.IsInvalid) { return handle; }
            DiskException error = DiskExceptions.FromErrno(Marshal.GetLastPInvokeError(), "open", directory);
            handle.Dispose();
            if (!TryFreeOrAwaitDescriptor(error)) { throw error; }
        }
    }

    private string FullPath(string path)
    {
        if (path is "" or ".") { return _root; }
        foreach (Range part in path.AsSpan().Split('/'))
        {
            if (path.AsSpan()[part] is "" or "." or ".." || path.Contains('\0', StringComparison.Ordinal))
            {
                throw new ArgumentException($"'{path}' is not a path inside the data directory", nameof(path));
            }
        }

        if (!Platform.IsWindows) { return $"{_root}/{path}"; }
        return path.AsSpan().ContainsAny('\\', ':')
            ? throw new ArgumentException($"'{path}' is not a path inside the data directory", nameof(path))
            : Path.Join(_root, path.Replace('/', '\\'));
    }
}
