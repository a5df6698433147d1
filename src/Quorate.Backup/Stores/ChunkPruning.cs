using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.Backup;

/// <summary>Deletes the chunks that no backup needs. Chunks.md explains why that needs no lock.</summary>
internal static class ChunkPruning
{
    private const string Notices = ChunkPool.Folder + "/pruning";
    private const int FilesAtOnce = 100_000;

    /// <summary>Prunes the pool of a place, and returns the number of deleted files.</summary>
    /// <exception cref="CorruptFileException">A list of chunks is damaged or missing.</exception>
    /// <exception cref="BackupKeyException">A backup's key is missing, so its chunks are unknown.</exception>
    public static async Task<long> RunAsync(IBackupStore store, CancellationToken stop)
    {
        long deleted = 0;
        while (await FindUnusedAsync(store, stop) is { Count: > 0 } unused)
        {
            string notice = $"{Notices}/{RandomNumberGenerator.GetHexString(16, lowercase: true)}";
            byte[] text = Encoding.UTF8.GetBytes(string.Join('\n', unused));
            await store.WriteAsync(notice, to => to.WriteAsync(text, stop).AsTask(), stop);

            // A backup that has missed the notice has stored its list by now.
            HashSet<UInt128> needed = await FindNeededAsync(store, stop);
            foreach (string name in unused.Where(name => IsUnused(name, needed)))
            {
                await store.DeleteAsync(name, stop);
                deleted++;
            }

            // After a failure the notice stays, because a deletion without a response may still take effect.
            await store.DeleteAsync(notice, stop);
            if (unused.Count < FilesAtOnce) { break; }
        }

        return deleted;
    }

    /// <summary>Reads the notices of unfinished prunings, each with the names of the files that may go.</summary>
    public static async Task<Dictionary<string, HashSet<string>>> ReadNoticesAsync(
        IBackupStore store, CancellationToken stop)
    {
        Dictionary<string, HashSet<string>> notices = [];
        await foreach (string name in store.ListAsync(Notices, stop))
        {
            if (name.EndsWith(DirectoryBackupStore.PartSuffix, StringComparison.Ordinal)) { continue; }
            try
            {
                using var text = new StreamReader(await store.OpenAsync(name, stop));
                notices[name] = [.. (await text.ReadToEndAsync(stop)).Split('\n')];
            }
            catch (FileNotFoundException)
            {
                // That pruning has just finished.
            }
        }

        return notices;
    }

    // A killed backup may have left a part of a file.
    private static bool IsUnused(string name, HashSet<UInt128> needed) =>
        PooledFile.Parse(name.Replace(DirectoryBackupStore.PartSuffix, "", StringComparison.Ordinal)) is { } file
        && !needed.Contains(file.Key);

    // This also removes the notices of interrupted prunings whose files are all gone.
    private static async Task<List<string>> FindUnusedAsync(IBackupStore store, CancellationToken stop)
    {
        List<KeyValuePair<string, HashSet<string>>> obsolete = [.. await ReadNoticesAsync(store, stop)];
        HashSet<UInt128>? needed = null;
        List<string> unused = [];
        await foreach (string name in store.ListAsync(ChunkPool.Folder, stop))
        {
            needed ??= await FindNeededAsync(store, stop);
            obsolete.RemoveAll(notice => notice.Value.Contains(name));
            if (unused.Count < FilesAtOnce && IsUnused(name, needed)) { unused.Add(name); }
        }

        foreach ((string notice, _) in obsolete) { await store.DeleteAsync(notice, stop); }
        return unused;
    }

    private static async Task<HashSet<UInt128>> FindNeededAsync(IBackupStore store, CancellationToken stop)
    {
        HashSet<string> lists =
        [
            .. (await store.ListAsync(stop))
                .Where(static name => name.EndsWith(ChunkList.Suffix, StringComparison.Ordinal)),
        ];

        // A complete backup that has lost its list must stop the pruning.
        foreach (StoredBackup backup in (await BackupShelf.ListAsync(store, stop)).Where(static one => one.IsComplete))
        {
            lists.UnionWith((await BackupShelf.ReadAsync(store, backup.Id, stop)).Keyspaces
                .Where(static keyspace => keyspace.Chunks is not null)
                .Select(keyspace => ChunkList.NameOf(backup.Id, keyspace.Settings.Name)));
        }

        HashSet<UInt128> needed = [];
        foreach (string list in lists)
        {
            try
            {
                await foreach ((_, UInt128 key) in ChunkList.ReadAsync(store, list, stop)) { needed.Add(key); }
            }
            catch (BackupKeyException e)
            {
                throw new BackupKeyException(
                    $"{e.Message} If that backup is incomplete and no longer running, delete its folder instead.",
                    e.KeyId);
            }
        }

        return needed;
    }
}
