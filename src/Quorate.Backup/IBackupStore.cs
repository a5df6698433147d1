namespace Quorate.Backup;

/// <summary>A file in the listing of a store.</summary>
/// <param name="Name">Its name in the store.</param>
/// <param name="Bytes">Its length as it is stored.</param>
/// <param name="Modified">When it was last written, by the clock of the store.</param>
internal readonly record struct StoredFile(string Name, long Bytes, DateTime Modified);

/// <summary>The storage as a whole is unavailable for now, which says nothing about the file in question.</summary>
internal sealed class StorageOutageException(string message, Exception? inner = null) : IOException(message, inner);

/// <summary>
/// A place that holds backups, such as a directory or a bucket. File names are relative and use '/'. Every failure is
/// an <see cref="IOException"/> with a message for the operator.
/// </summary>
internal interface IBackupStore : IDisposable
{
    /// <summary>The place as the operator named it, without secrets.</summary>
    string Place { get; }

    /// <summary>True if <see cref="Place"/> is a local path.</summary>
    bool IsDirectory => false;

    /// <summary>The keys with which the files are encrypted and decrypted.</summary>
    BackupKeys Keys => BackupKeys.None;

    /// <summary>True if the storage finds and repairs damage itself, and reads are expensive.</summary>
    bool ChecksItsFiles => false;

    /// <summary>The id of the Quorate cluster that serves the place; null if there is none, or it is unknown.</summary>
    Task<ulong?> FindHostAsync(CancellationToken stop) => Task.FromResult<ulong?>(null);

    /// <summary>Lists the files of the backups, and all lists of shared files. A missing place is empty.</summary>
    Task<IReadOnlyList<string>> ListAsync(CancellationToken stop);

    /// <summary>Lists all files below a folder. It misses none that exists from its start to its end.</summary>
    IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop);

    /// <summary>Opens a file for sequential reads, synchronous or asynchronous.</summary>
    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    Task<Stream> OpenAsync(string name, CancellationToken stop);

    /// <summary>Writes a file of unknown length. It appears, durably, only if <paramref name="write"/> ends.</summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="write">Writes the content asynchronously. If it throws, the store discards it and rethrows.</param>
    /// <param name="stop">Cancels the write.</param>
    Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop);

    /// <summary>Returns a text that two names have in common only if they lead to the same file.</summary>
    string IdentityOf(string name) => name;

    /// <summary>True if the folder of a backup can have hard links to the files of another.</summary>
    bool CanLink(string id) => false;

    /// <summary>Adds durable hard links to a folder. It skips the files that cannot get one.</summary>
    void Link(IEnumerable<string> files, string folder) => throw new NotSupportedException();

    /// <summary>False if a rule of the storage will expire, archive or unlock a file before a new one.</summary>
    /// <param name="oldFile">The file.</param>
    /// <param name="newFile">A file that was just written.</param>
    /// <param name="stop">Cancels the requests.</param>
    Task<bool> LastsAsLongAsync(string oldFile, string newFile, CancellationToken stop) => Task.FromResult(true);

    /// <summary>Deletes a file, if it exists.</summary>
    Task DeleteAsync(string name, CancellationToken stop);

    /// <summary>Discards the unlisted parts of files that a killed process was writing for a backup.</summary>
    Task AbortUploadsAsync(string id, CancellationToken stop) => Task.CompletedTask;
}
