using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using Quorate.Core;

namespace Quorate.Backup;

/// <summary>A backup's folder in a store.</summary>
/// <param name="Id">The name of the folder.</param>
/// <param name="Started">When the backup started, in UTC, to the second.</param>
/// <param name="IsComplete">False if it has no manifest: it is still being written, or a crash interrupted it.</param>
/// <param name="Files">The names of its files in the store.</param>
internal sealed record StoredBackup(string Id, DateTime Started, bool IsComplete, ImmutableArray<string> Files);

/// <summary>Names, lists and deletes the cluster backups of a store.</summary>
internal static class BackupShelf
{
    /// <summary>Ends the name of every map of rows.</summary>
    public const string MapSuffix = ".rowmap";

    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z-'";
    private const int TimeLength = 17;

    // Several times the manifest of a cluster with the maximum number of keyspaces.
    private const int MaxManifestBytes = 32 * 1024 * 1024;

    /// <summary>Creates the id of a backup that starts now. Ids sort by time.</summary>
    /// <param name="label">Ends the id: a-z, 0-9 and '-'. Default: the milliseconds and a random number.</param>
    /// <param name="at">The time. Default: that of this machine.</param>
    public static string NewId(string? label = null, DateTimeOffset? at = null)
    {
        DateTime now = at?.UtcDateTime ?? DateTime.UtcNow;
        label ??= now.ToString("fff", CultureInfo.InvariantCulture)
            + RandomNumberGenerator.GetHexString(5, lowercase: true);
        return now.ToString(TimeFormat, CultureInfo.InvariantCulture) + label;
    }

    /// <summary>
    /// Creates an id that sorts after those of a place, so that the newest backup comes last even if this machine's
    /// clock is behind, or an earlier backup was dated ahead.
    /// </summary>
    /// <exception cref="BackupKeyException">The store has no key, but its newest backup is encrypted.</exception>
    public static async Task<string> NextIdAsync(IBackupStore store, CancellationToken stop)
    {
        await DemandKeyAsync(store, stop);
        IReadOnlyList<StoredBackup> stored = await ListAsync(store, stop);
        string id = NewId();
        return stored is [.., var last] && string.CompareOrdinal(last.Id, id) >= 0
            && last.Started.Year < DateTime.MaxValue.Year
                ? NewId(at: last.Started.AddSeconds(1))
                : id;
    }

    /// <summary>When the backup with an id started; null if the text is no id.</summary>
    public static DateTime? StartOf(string id) =>
        id.Length > TimeLength
        && id[TimeLength..].All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-')
        && DateTime.TryParseExact(
            id.AsSpan(0, TimeLength), TimeFormat, CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out DateTime started)
            ? started
            : null;

    /// <summary>The name of a backup's manifest.</summary>
    public static string ManifestOf(string id) => $"{id}/manifest.json";

    /// <summary>The name of a keyspace's dump.</summary>
    public static string DumpOf(string id, string keyspace) => $"{id}/keyspace-{keyspace}.dump";

    /// <summary>The name of a keyspace's map, which a backup with packs has instead of a dump.</summary>
    public static string MapOf(string id, string keyspace) => $"{id}/keyspace-{keyspace}{MapSuffix}";

    /// <summary>A file of a store, for messages.</summary>
    public static string PathOf(IBackupStore store, string name) => $"{store.Place.TrimEnd('/')}/{name}";

    /// <summary>Lists the backups, oldest first, without reading a file.</summary>
    public static async Task<IReadOnlyList<StoredBackup>> ListAsync(IBackupStore store, CancellationToken stop)
    {
        List<StoredBackup> backups = [];
        IEnumerable<IGrouping<string, string>> folders = (await store.ListAsync(stop))
            .Where(static name => name.Count(static c => c == '/') == 1)
            .GroupBy(static name => name[..name.IndexOf('/', StringComparison.Ordinal)])
            .OrderBy(static folder => folder.Key, StringComparer.Ordinal);
        foreach (IGrouping<string, string> folder in folders)
        {
            if (StartOf(folder.Key) is not { } started) { continue; }
            backups.Add(new(folder.Key, started, folder.Contains(ManifestOf(folder.Key)), [.. folder]));
        }

        return backups;
    }

    /// <summary>Reads the manifest of a complete backup.</summary>
    /// <exception cref="CorruptFileException">The manifest is damaged or missing.</exception>
    public static async Task<BackupManifest> ReadAsync(IBackupStore store, string id, CancellationToken stop)
    {
        string path = PathOf(store, ManifestOf(id));
        await using Stream file = await OpenAsync(store, ManifestOf(id), stop);
        using var content = new MemoryStream();
        byte[] buffer = new byte[16 * 1024];
        for (int count; (count = await file.ReadAsync(buffer, stop)) > 0;)
        {
            content.Write(buffer, 0, count);
            if (content.Length > MaxManifestBytes) { throw new CorruptFileException(path, 0, "it is too long"); }
        }

        // The folder may have been renamed.
        return BackupManifest.Decode(content.ToArray(), path) with { Id = id, Key = (file as BackupReader)?.Key };
    }

    /// <summary>True if a read has failed because of its file, which may be damaged, archived or forbidden.</summary>
    public static bool IsUnreadable(Exception e) =>
        e is (IOException and not StorageOutageException) or UnauthorizedAccessException;

    /// <summary>Opens a file that a backup must have.</summary>
    /// <exception cref="CorruptFileException">The file is missing.</exception>
    public static async Task<Stream> OpenAsync(IBackupStore store, string name, CancellationToken stop)
    {
        try
        {
            return await store.OpenAsync(name, stop);
        }
        catch (FileNotFoundException)
        {
            throw new CorruptFileException(PathOf(store, name), 0, "it is missing");
        }
    }

    /// <summary>Deletes a backup. The manifest goes first, so that a partly deleted backup is incomplete.</summary>
    public static async Task DeleteAsync(IBackupStore store, StoredBackup backup, CancellationToken stop)
    {
        string manifest = ManifestOf(backup.Id);

        // Only a directory has packs below the folder. They go first, because listings would not show them alone.
        List<StoredFile> all = store.IsDirectory ? await store.ListAsync(backup.Id, stop).ToListAsync(stop) : [];
        IEnumerable<string> packs =
            all.Select(static file => file.Name).Where(static name => Pack.Parse(name) is not null);
        foreach (string name in packs.Concat(backup.Files.Remove(manifest)).Prepend(manifest))
        {
            await store.DeleteAsync(name, stop);
        }
    }

    /// <summary>True if an incomplete backup has written nothing for a day, so that its process must be gone.</summary>
    /// <param name="store">The place.</param>
    /// <param name="backup">The backup.</param>
    /// <param name="isOvertaken">True if a later one is complete, so that this one has no chunks left to copy.</param>
    /// <param name="stop">Cancels the listings.</param>
    public static async Task<bool> IsAbandonedAsync(
        IBackupStore store, StoredBackup backup, bool isOvertaken, CancellationToken stop)
    {
        DateTime limit = DateTime.UtcNow.AddDays(-1);
        IAsyncEnumerable<StoredFile> files = store.ListAsync(backup.Id, stop);
        if (!isOvertaken) { files = files.Concat(store.ListAsync(ChunkPool.Folder, stop)); }
        return await files.AllAsync(file => file.Modified < limit && file.Name != ManifestOf(backup.Id), stop);
    }

    /// <summary>Refuses a store without a key if its newest readable backup is encrypted.</summary>
    /// <exception cref="BackupKeyException">The key is missing.</exception>
    public static async Task DemandKeyAsync(IBackupStore store, CancellationToken stop)
    {
        if (store.Keys.Current is not null) { return; }
        foreach (StoredBackup backup in (await ListAsync(store, stop)).Where(static one => one.IsComplete).Reverse())
        {
            try
            {
                _ = await ReadAsync(store, backup.Id, stop);
                return;
            }
            catch (BackupKeyException e) when (e.KeyId is { } key)
            {
                throw BackupKeys.Forgotten(store.Place, key);
            }
            catch (Exception e) when (IsUnreadable(e))
            {
                // A damaged or archived backup must not prevent a new one, so the backup before it decides.
            }
        }
    }
}
