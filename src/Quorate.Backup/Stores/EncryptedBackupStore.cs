namespace Quorate.Backup;

/// <summary>
/// Encrypts the files of a store if there is a key, and decrypts those that are encrypted. Chunks and notices are
/// passed through, because <see cref="ChunkPool"/> encrypts its own files.
/// </summary>
/// <param name="store">The store, which this object owns.</param>
/// <param name="keys">The keys, if there are any.</param>
internal sealed class EncryptedBackupStore(IBackupStore store, BackupKeys keys) : IBackupStore
{
    /// <inheritdoc/>
    public string Place => store.Place;

    /// <inheritdoc/>
    public bool IsDirectory => store.IsDirectory;

    /// <inheritdoc/>
    public bool ChecksItsFiles => store.ChecksItsFiles;

    /// <inheritdoc/>
    public BackupKeys Keys => keys;

    /// <inheritdoc/>
    public Task<ulong?> FindHostAsync(CancellationToken stop) => store.FindHostAsync(stop);

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(CancellationToken stop) => store.ListAsync(stop);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop) =>
        store.ListAsync(folder, stop);

    /// <inheritdoc/>
    public string IdentityOf(string name) => store.IdentityOf(name);

    /// <inheritdoc/>
    public bool CanLink(string id) => store.CanLink(id);

    /// <inheritdoc/>
    public void Link(IEnumerable<string> files, string folder) => store.Link(files, folder);

    /// <inheritdoc/>
    /// <exception cref="BackupKeyException">The keys do not fit the file.</exception>
    public async Task<Stream> OpenAsync(string name, CancellationToken stop)
    {
        Stream file = await store.OpenAsync(name, stop);
        if (IsRaw(name)) { return file; }
        try
        {
            string path = BackupShelf.PathOf(store, name);
            byte[] start = await BackupReader.ReadStartAsync(file, stop);
            return new BackupReader(file, start, keys.KeyFor(start, path), context: "", path);
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop) => store.WriteAsync(
        name, file => BackupCipher.WriteAsync(file, IsRaw(name) ? null : keys.Current, context: "", write, stop),
        stop);

    /// <inheritdoc/>
    public Task<bool> LastsAsLongAsync(string oldFile, string newFile, CancellationToken stop) =>
        store.LastsAsLongAsync(oldFile, newFile, stop);

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken stop) => store.DeleteAsync(name, stop);

    /// <inheritdoc/>
    public Task AbortUploadsAsync(string id, CancellationToken stop) => store.AbortUploadsAsync(id, stop);

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();

    /// <summary>A view that also reads plaintext. It shares the store, so the caller must not dispose of it.</summary>
    public EncryptedBackupStore AcceptingPlaintext() => new(store, keys with { RefusesPlaintext = false });

    private static bool IsRaw(string name) =>
        name.StartsWith(ChunkPool.Folder + "/", StringComparison.Ordinal) && Pack.Parse(name) is null;
}
