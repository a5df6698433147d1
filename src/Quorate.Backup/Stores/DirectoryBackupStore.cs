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
    public IAsyncEnumerable<string> ListAsync(string folder, CancellationToken stop) =>
        !Directory.Exists(Path.Combine(path, folder))
            ? AsyncEnumerable.Empty<string>()
            : Directory.EnumerateFiles(Path.Combine(path, folder), "*", SearchOption.AllDirectories)
                .Select(file => Path.GetRelativePath(path, file).Replace(Path.DirectorySeparatorChar, '/'))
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
        for (; folder.Length > 0; folder = FolderOf(folder)) { files.SyncDirectory(folder); }
        files.SyncDirectory("");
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
        bool isOwn = folder.Length > 0 && FolderOf(folder).Length == 0;
        if (isOwn && files.List(folder).Count == 0) { files.DeleteDirectory(folder); }
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private static string FolderOf(string name) => name[..Math.Max(0, name.LastIndexOf('/'))];

    // Another folder may be a renamed backup, or unreadable like lost+found.
    private static string[] FilesIn(string folder, bool isBackup)
    {
        try
        {
            return isBackup
                ? Directory.GetFiles(folder)
                : Directory.GetFiles(folder, "*" + ChunkList.Suffix, new EnumerationOptions());
        }
        catch (DirectoryNotFoundException)
        {
            return []; // Another process has just deleted this backup.
        }
    }
}
