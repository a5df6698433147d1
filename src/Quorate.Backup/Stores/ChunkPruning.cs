using System.Security.Cryptography;
using System.Text;
using Quorate.Core;

namespace Quorate.Backup;

/// <summary>Deletes the chunks and packs that no backup needs. Chunks.md explains why that needs no lock.</summary>
internal static class ChunkPruning
{
    private const string Notices = ChunkPool.Folder + "/pruning";
    private const int FilesAtOnce = 100_000;

    /// <summary>Prunes the pool of a place, and returns the number of deleted files.</summary>
    /// <exception cref="CorruptFileException">A list of chunks or packs is damaged or missing.</exception>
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
            Needs needed = await FindNeededAsync(store, stop);
            foreach (string name in unused.Where(needed.IsUnused))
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

    /// <summary>True for a file that protects chunks or packs from pruning.</summary>
    public static bool IsList(string name) =>
        name.EndsWith(ChunkList.Suffix, StringComparison.Ordinal)
        || name.EndsWith(PackList.Suffix, StringComparison.Ordinal);

    /// <summary>Returns the names of the files that unfinished prunings may delete.</summary>
    public static async Task<HashSet<string>> ReadCondemnedAsync(IBackupStore store, CancellationToken stop) =>
        [.. (await ReadNoticesAsync(store, stop)).Values.SelectMany(static names => names)];

    private static async Task<Dictionary<string, HashSet<string>>> ReadNoticesAsync(
        IBackupStore store, CancellationToken stop)
    {
        Dictionary<string, HashSet<string>> notices = [];
        await foreach ((string name, _, _) in store.ListAsync(Notices, stop))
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

    // This also removes the notices of interrupted prunings whose files are all gone.
    private static async Task<List<string>> FindUnusedAsync(IBackupStore store, CancellationToken stop)
    {
        List<KeyValuePair<string, HashSet<string>>> obsolete = [.. await ReadNoticesAsync(store, stop)];
        Needs? needed = null;
        List<string> unused = [];
        await foreach ((string name, _, _) in store.ListAsync(ChunkPool.Folder, stop))
        {
            needed ??= await FindNeededAsync(store, stop);
            obsolete.RemoveAll(notice => notice.Value.Contains(name));
            if (unused.Count < FilesAtOnce && needed.IsUnused(name)) { unused.Add(name); }
        }

        foreach ((string notice, _) in obsolete) { await store.DeleteAsync(notice, stop); }
        return unused;
    }

    private static async Task<Needs> FindNeededAsync(IBackupStore store, CancellationToken stop)
    {
        while (true)
        {
            IReadOnlyList<string> files = await store.ListAsync(stop);
            try
            {
                return await ReadListsAsync(store, [.. files.Where(IsList)], stop);
            }
            catch (CorruptFileException)
            {
                // It is no damage if another process has just deleted a backup.
                if (!files.Except(await store.ListAsync(stop)).Any()) { throw; }
            }
        }
    }

    private static async Task<Needs> ReadListsAsync(IBackupStore store, HashSet<string> lists, CancellationToken stop)
    {
        // A complete backup that has lost its list must stop the pruning.
        foreach (StoredBackup backup in (await BackupShelf.ListAsync(store, stop)).Where(static one => one.IsComplete))
        {
            foreach (KeyspaceBackup keyspace in (await BackupShelf.ReadAsync(store, backup.Id, stop)).Keyspaces)
            {
                string name = keyspace.Settings.Name;
                if (keyspace.Chunks is not null) { lists.Add(ChunkList.NameOf(backup.Id, name)); }
                if (keyspace.Rows is not null) { lists.Add(PackList.NameOf(backup.Id, name)); }
            }
        }

        var needed = new Needs();
        foreach (string list in lists)
        {
            try
            {
                await needed.AddAsync(store, list, stop);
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

    // What the lists of a place protect.
    private sealed class Needs
    {
        private readonly HashSet<UInt128> _chunks = [];
        private readonly HashSet<(ulong Generation, int Number)> _packs = [];
        private readonly HashSet<ulong> _generations = []; // A running backup does not know its new packs yet.

        public async Task AddAsync(IBackupStore store, string name, CancellationToken stop)
        {
            if (name.EndsWith(ChunkList.Suffix, StringComparison.Ordinal))
            {
                await foreach ((_, UInt128 key) in ChunkList.ReadAsync(store, name, stop)) { _chunks.Add(key); }
                return;
            }

            PackList list = await PackList.ReadAsync(store, name, stop);
            _generations.Add(list.Generation);
            _packs.UnionWith(list.Packs.Select(static pack => (pack.Generation, pack.Number)));
        }

        // A killed backup may have left a part of a file.
        public bool IsUnused(string name) => Pack.Parse(name) is { } pack
            ? !_packs.Contains(pack) && !_generations.Contains(pack.Generation)
            : PooledFile.Parse(name.Replace(DirectoryBackupStore.PartSuffix, "", StringComparison.Ordinal)) is { } file
                && !_chunks.Contains(file.Key);
    }
}
