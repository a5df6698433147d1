using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Backup;

/// <summary>Stores backups in a directory, which the first write creates.</summary>
internal sealed class DirectoryBackupStore(string path) : IBackupStore
{
    /// <summary>Ends the name of a file while it is being written.</summary>
    public const string PartSuffix = ".part";

    /// <inheritdoc/>
    public string Place => path;

    /// <inheritdoc/>
    public bool IsDirectory => true;

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(CancellationToken stop)
    {
        List<string> names = [];
        if (Directory.Exists(path))
        {
            names.AddRange(Directory.EnumerateFiles(path).Select(static file => Path.GetFileName(file)));
            foreach (string folder in Directory.EnumerateDirectories(path))
            {
                string id = Path.GetFileName(folder);
                names.AddRange(FilesIn(folder, isBackup: BackupShelf.StartOf(id) is not null)
                    .Select(file => $"{id}/{Path.GetFileName(file)}"));
            }
        }

        return Task.FromResult<IReadOnlyList<string>>(names);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop) =>
        !Directory.Exists(Path.Combine(path, folder))
            ? AsyncEnumerable.Empty<StoredFile>()
            : Directory.EnumerateFiles(Path.Combine(path, folder), "*", SearchOption.AllDirectories)
                .Select(static file => new FileInfo(file)).Where(static file => file.Exists)
                .Select(file => new StoredFile(
                    Path.GetRelativePath(path, file.FullName).Replace(Path.DirectorySeparatorChar, '/'), file.Length,
                    file.LastWriteTimeUtc))
                .ToAsyncEnumerable();

    /// <inheritdoc/>
    public Task<Stream> OpenAsync(string name, CancellationToken stop)
    {
        try
        {
            return Task.FromResult<Stream>(File.OpenRead(Path.Combine(path, name)));
        }
        catch (DirectoryNotFoundException e)
        {
            throw new FileNotFoundException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public async Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop)
    {
        var files = new RealFileSystem(path);
        (string folder, string part) = (FolderOf(name), name + PartSuffix);
        files.CreateDirectory(folder);
        if (files.Exists(part)) { files.Delete(part); }
        try
        {
            using IFile file = files.Open(part, OpenMode.Create);
            if (!Platform.IsWindows)
            {
                // A backup contains all values and the hashes of all passwords.
                File.SetUnixFileMode(Path.Combine(path, part), UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            long length = 0;
            await using var stream = new CallbackStream((bytes, _) =>
            {
                file.Write(length, bytes.Span);
                length += bytes.Length;
                return ValueTask.CompletedTask;
            });
            await write(stream);
            file.Sync();
        }
        catch
        {
            await DeleteAsync(part, CancellationToken.None);
            throw;
        }

        files.Rename(part, name);
        SyncUpFrom(files, folder);
    }

    /// <inheritdoc/>
    public string IdentityOf(string name) => OpenFileIdentity.IdOf(Path.Combine(path, name))?.ToString() ?? name;

    /// <inheritdoc/>
    public bool CanLink(string id)
    {
        var files = new RealFileSystem(path);
        (string first, string second) = ($"{id}/link-1{PartSuffix}", $"{id}/link-2{PartSuffix}");
        files.CreateDirectory(id);
        files.Open(first, OpenMode.Create).Dispose();
        bool canLink = TryLink(files, first, second);
        if (canLink) { files.Delete(second); }
        files.Delete(first);
        return canLink;
    }

    /// <inheritdoc/>
    public void Link(IEnumerable<string> files, string folder)
    {
        var disk = new RealFileSystem(path);
        disk.CreateDirectory(folder);
        foreach (string file in files) { _ = TryLink(disk, file, $"{folder}/{Path.GetFileName(file)}"); }
        SyncUpFrom(disk, folder);
    }

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken stop)
    {
        if (!File.Exists(Path.Combine(path, name))) { return Task.CompletedTask; }
        var files = new RealFileSystem(path);
        string folder = FolderOf(name);
        files.Delete(name);
        files.SyncDirectory(folder);

        // The folders of the pool stay, because other backups may be writing to them.
        bool isOwn = !name.StartsWith(ChunkPool.Folder + "/", StringComparison.Ordinal);
        for (; isOwn && folder.Length > 0 && IsEmpty(folder); folder = FolderOf(folder))
        {
            files.DeleteDirectory(folder);
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private static string FolderOf(string name) => name[..Math.Max(0, name.LastIndexOf('/'))];

    private bool IsEmpty(string folder) => !Directory.EnumerateFileSystemEntries(Path.Combine(path, folder)).Any();

    private static void SyncUpFrom(RealFileSystem files, string folder)
    {
        for (; folder.Length > 0; folder = FolderOf(folder)) { files.SyncDirectory(folder); }
        files.SyncDirectory("");
    }

    // File systems without hard links refuse them with various errors.
    private static bool TryLink(RealFileSystem files, string existing, string added)
    {
        try
        {
            files.HardLink(existing, added);
            return true;
        }
        catch (DiskException)
        {
            return false;
        }
    }

    // Another folder may be a renamed backup, or unreadable like lost+found.
    private static string[] FilesIn(string folder, bool isBackup)
    {
        try
        {
            return isBackup
                ? Directory.GetFiles(folder)
                : [.. Directory.EnumerateFiles(folder, "*", new EnumerationOptions()).Where(ChunkPruning.IsList)];
        }
        catch (DirectoryNotFoundException)
        {
            return []; // Another process has just deleted this backup.
        }
    }
}
