using System.Globalization;

namespace Quorate.Backup;

/// <summary>Finds the newest backup of each keyspace that has this cluster and the current key.</summary>
internal sealed class EarlierBackups(IBackupStore store, ulong cluster)
{
    // This bounds the requests for a keyspace that no backup has.
    private const int MaxManifests = 1000;

    private readonly Dictionary<string, (string Id, KeyspaceBackup Keyspace)> _newest = [];
    private Stack<string>? _unread;
    private bool? _allowsPacks;

    /// <summary>True if the place is incremental. In any other, scripts may rely on independent files.</summary>
    public async Task<bool> AllowPacksAsync(CancellationToken stop) =>
        (await SearchAsync(() => _allowsPacks is not null, stop) && _allowsPacks == true)
        || await IncrementalMark.ExistsAsync(store, stop);

    /// <summary>
    /// Returns the packs of a keyspace in its newest backup, or null. A dump ends all sharing, so that no backup after
    /// a full one has the rows that were deleted before it.
    /// </summary>
    /// <exception cref="InvalidDataException">Its list of packs cannot be read.</exception>
    public async Task<PackedKeyspace?> FindRowsAsync(string keyspace, CancellationToken stop)
    {
        if (!await SearchAsync(() => _newest.ContainsKey(keyspace), stop)) { return null; }
        (string id, KeyspaceBackup found) = _newest[keyspace];
        if (found.Rows is null) { return null; }
        try
        {
            return await PackedKeyspace.ReadAsync(store, id, keyspace, found.File.Sha256, stop);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    /// <summary>When the last backup of a keyspace ended, by the store's clock; null if there is none.</summary>
    public async Task<DateTime?> FindEndAsync(string keyspace, CancellationToken stop)
    {
        if (!await SearchAsync(() => _newest.ContainsKey(keyspace), stop)) { return null; }
        string id = _newest[keyspace].Id;
        await foreach (StoredFile file in store.ListAsync(id, stop))
        {
            if (file.Name == BackupShelf.ManifestOf(id)) { return file.Modified; }
        }

        return null;
    }

    private async Task<bool> SearchAsync(Func<bool> isFound, CancellationToken stop)
    {
        _unread ??= new((await BackupShelf.ListAsync(store, stop)).Where(static one => one.IsComplete)
            .Select(static one => one.Id).TakeLast(MaxManifests));
        while (!isFound() && _unread.TryPop(out string? id))
        {
            try
            {
                Add(await BackupShelf.ReadAsync(store, id, stop));
            }
            catch (Exception e) when (BackupShelf.IsUnreadable(e))
            {
                // A backup that is damaged, archived or has another key must not prevent a new one.
            }
        }

        return isFound();
    }

    private void Add(BackupManifest manifest)
    {
        _allowsPacks ??= manifest.AllowsPacks;
        bool isOwn = manifest.Cluster == cluster.ToString("x16", CultureInfo.InvariantCulture);
        if (!isOwn || manifest.Key?.Id != store.Keys.Current?.Id) { return; }
        foreach (KeyspaceBackup keyspace in manifest.Keyspaces)
        {
            _newest.TryAdd(keyspace.Settings.Name, (manifest.Id, keyspace));
        }
    }
}
