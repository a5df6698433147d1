using Quorate.Core;
using Quorate.Node.Files;

namespace Quorate.Backup;

/// <summary>Stores backups in a directory, which the first write creates.</summary>
internal sealed class DirectoryBackupStore(string path) : IBackupStore
{
    /// <inheritdoc/>
    public string Place => path;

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
                if (BackupShelf.StartOf(id) is null) { continue; } // Such as lost+found, which may be unreadable.
                names.AddRange(FilesIn(folder).Select(file => $"{id}/{Path.GetFileName(file)}"));
            }
        }

        return Task.FromResult<IReadOnlyList<string>>(names);
    }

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
        (string folder, string part) = (FolderOf(name), name + ".part");
        files.CreateDirectory(folder);
        if (files.Exists(part)) { files.Delete(part); }
        try
        {
            using IFile file = files.Open(part, OpenMode.Create);
            if (!OperatingSystem.IsWindows())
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
        files.SyncDirectory(folder);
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
        if (folder.Length > 0 && files.List(folder).Count == 0) { files.DeleteDirectory(folder); }
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private static string FolderOf(string name) => name[..Math.Max(0, name.LastIndexOf('/'))];

    private static string[] FilesIn(string folder)
    {
        try
        {
            return Directory.GetFiles(folder);
        }
        catch (DirectoryNotFoundException)
        {
            return []; // Another process has just deleted this backup.
        }
    }
}
