using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Keyspaces;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>Prints, lists and verifies cluster backups.</summary>
internal static class ClusterBackupListing
{
    /// <summary>The warning for a plaintext backup that a command has read with a key.</summary>
    public const string PlaintextWarning = "Warning: This backup is not encrypted.";

    /// <summary>Prints a backup that was just written.</summary>
    public static void Print(
        BackupManifest backup, TextWriter output, TextWriter error, bool suggestsIncrements = false)
    {
        Table.Write(
            output,
            [
                ["KEYSPACE", "KIND", "SHARDS", "REPLICAS", "QUOTA", "CHANGES", "SIZE"],
                .. backup.Keyspaces.Select(static keyspace => Row(keyspace)),
            ]);
        foreach (KeyspaceBackup keyspace in backup.Keyspaces.Where(static one => one.Chunks?.Bytes > 0))
        {
            output.WriteLine(
                $"Keyspace {keyspace.Settings.Name} has {Table.Size(keyspace.Chunks!.Bytes)} in chunks, of which "
                + $"{Table.Size(keyspace.Chunks.CopiedBytes)} had to be copied.");
        }

        if (backup.CopiedBytes < backup.Bytes)
        {
            output.WriteLine($"Copied {Table.Size(backup.CopiedBytes)}. Earlier backups had the rest.");
        }

        if (backup.SharedSince is { } since && since.Date < backup.Started.Date)
        {
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"Note: This backup needs shared files from as early as {since:yyyy-MM-dd}. Lifecycle rules and tools "
                + $"that delete or archive files by age count from that day."));
        }

        if (suggestsIncrements && !backup.AllowsPacks)
        {
            output.WriteLine("Backups in this place are full. To copy only what has changed, add --incremental.");
        }

        PrintNotes(backup, error);
        output.WriteLine(
            $"Backup {backup.Id} is {(backup.LacksData ? "INCOMPLETE" : "complete")}: {Summary(backup)}.");
    }

    /// <summary>Prints what the operator must know before relying on a backup.</summary>
    public static void PrintNotes(BackupManifest backup, TextWriter error)
    {
        foreach (string line in Remarks(backup)) { error.WriteLine(line); }
    }

    /// <summary>The size, time and cluster of a backup.</summary>
    public static string Summary(BackupManifest backup) => string.Create(
        CultureInfo.InvariantCulture,
        $"{backup.Keyspaces.Length} keyspace{(backup.Keyspaces.Length == 1 ? "" : "s")}"
        + $"{(backup.Together ? " as of one moment" : " NOT as of one moment")}, "
        + $"{Table.Size(backup.Bytes)}, {BackupChoice.TimeOf(backup):u}, cluster {TerminalText.Clean(backup.Cluster)}"
        + $"{Encryption(backup.Key?.Id)}");

    /// <summary>The end of a line that describes a backup with this key; empty if it has none.</summary>
    public static string Encryption(ulong? keyId) =>
        keyId is { } id ? $", encrypted with key {MasterKey.Format(id)}" : "";

    /// <summary>Prints one line for each backup. Damage decides the exit code first.</summary>
    public static async Task<ExitCode> ListAsync(
        IBackupStore store, IEnumerable<StoredBackup> backups, bool asJson, TextWriter output, CancellationToken stop)
    {
        (bool isGood, bool hasFailed) = (true, false);
        HashSet<string> filledFolders = [];
        foreach (StoredBackup stored in backups)
        {
            (BackupManifest? backup, string state, string reason) = (null, "incomplete", "");
            ulong? keyId = null;
            try
            {
                if (stored.IsComplete) { backup = await BackupShelf.ReadAsync(store, stored.Id, stop); }
                if (backup is not null && await LacksSharedFilesAsync(store, backup, filledFolders, stop))
                {
                    if (await WasDeletedAsync(store, stored, stop)) { continue; }
                    (isGood, backup, state) = (false, null, "damaged");
                    reason = $": its shared files are missing; copy its subfolders and the folder {ChunkPool.Folder}";
                }
            }
            catch (CorruptFileException)
            {
                if (await WasDeletedAsync(store, stored, stop)) { continue; }
                (isGood, state) = (false, "damaged");
            }
            catch (BackupKeyException e)
            {
                (keyId, state) = (e.KeyId, "key missing");
            }
            catch (Exception e) when (BackupShelf.IsUnreadable(e))
            {
                (hasFailed, backup, state, reason) = (true, null, "unreadable", $": {e.Message}");
            }

            if (asJson)
            {
                JsonObject json = backup is null ? new() { ["id"] = stored.Id, ["state"] = state } : Json(backup);
                json["keyId"] = (keyId ?? backup?.Key?.Id) is { } key ? MasterKey.Format(key) : null;
                output.WriteLine(json.ToJsonString());
            }
            else if (backup is null) { output.WriteLine($"{stored.Id}  {state}{reason}{Encryption(keyId)}"); }
            else
            {
                string sharing = IsIncremental(backup) ? ", incremental" : "";
                output.WriteLine($"{backup.Id}  {TerminalText.Clean(backup.Origin)}, {Summary(backup)}{sharing}");
                foreach (string line in Remarks(backup)) { output.WriteLine($"  {line}"); }
            }
        }

        return !isGood ? ExitCode.Integrity : hasFailed ? ExitCode.Failed : ExitCode.Ok;
    }

    /// <summary>Reads backups in full. Damage decides the exit code before a missing key does.</summary>
    public static async Task<ExitCode> VerifyAsync(
        IBackupStore store, IEnumerable<StoredBackup> backups, TextWriter output, TextWriter error,
        CancellationToken stop)
    {
        using var progress = new ProgressLine(error);
        var pool = new ChunkPool(store);
        var packs = new PackVerifier(store, pool, DoorTable.Kinds.Catalog);
        (bool isGood, bool lacksKey, bool hasSkipped, bool hasVerified) = (true, false, false, false);
        bool hasFailed = false;
        foreach (StoredBackup stored in backups)
        {
            BackupManifest? backup;
            List<string> damage;
            try
            {
                (backup, damage) = stored.IsComplete
                    ? await FindDamageAsync(store, pool, packs, stored.Id, progress, stop)
                    : (null, []);
            }
            catch (Exception e) when (BackupShelf.IsUnreadable(e))
            {
                progress.Clear();
                output.WriteLine($"{stored.Id} not verified: {e.Message}");
                lacksKey |= e is BackupKeyException;
                hasFailed |= e is not BackupKeyException;
                continue;
            }

            progress.Clear();
            if (damage.Count > 0 && await WasDeletedAsync(store, stored, stop))
            {
                output.WriteLine($"{stored.Id} was deleted meanwhile");
                hasSkipped = true;
                continue;
            }

            hasVerified |= stored.IsComplete;
            foreach (string defect in damage) { output.WriteLine($"{stored.Id} damaged: {defect}"); }
            if (damage.Count == 0) { output.WriteLine($"{stored.Id} {(stored.IsComplete ? "good" : "incomplete")}"); }
            foreach (string line in backup is null ? [] : Remarks(backup)) { error.WriteLine($"  {line}"); }
            if (backup is { Key: null } && store.Keys.Current is not null)
            {
                error.WriteLine($"  {PlaintextWarning}");
            }

            isGood &= damage.Count == 0;
        }

        return !isGood ? ExitCode.Integrity
            : hasFailed ? ExitCode.Failed
            : lacksKey || (hasSkipped && !hasVerified) ? ExitCode.Precondition
            : ExitCode.Ok;
    }

    private static bool IsIncremental(BackupManifest backup) => backup.Format == BackupManifest.PackFormat;

    // This finds the copy of a backup's folder that was made without the shared files. Only "verify" finds all damage.
    private static async Task<bool> LacksSharedFilesAsync(
        IBackupStore store, BackupManifest backup, HashSet<string> filledFolders, CancellationToken stop)
    {
        foreach (KeyspaceBackup keyspace in backup.Keyspaces)
        {
            string packs = $"keyspace-{keyspace.Settings.Name}{PackList.FolderSuffix}";
            if (keyspace.Chunks?.Bytes > 0 && !await HasFilesAsync(ChunkPool.Folder)) { return true; }
            if (keyspace.Rows?.Bytes > 0 && !await HasFilesAsync($"{ChunkPool.Folder}/{packs}")
                && !await HasFilesAsync($"{backup.Id}/{packs}"))
            {
                return true;
            }
        }

        return false;

        async Task<bool> HasFilesAsync(string folder) => filledFolders.Contains(folder)
            || (await store.ListAsync(folder, stop).AnyAsync(stop) && filledFolders.Add(folder));
    }

    // A schedule's retention may run meanwhile. A backup that the operator has named was not listed, and has no files.
    private static async Task<bool> WasDeletedAsync(IBackupStore store, StoredBackup backup, CancellationToken stop) =>
        !backup.Files.IsEmpty && !(await store.ListAsync(stop)).Contains(BackupShelf.ManifestOf(backup.Id));

    // The manifests of earlier releases get the warning too.
    private static IEnumerable<string> Remarks(BackupManifest backup)
    {
        if (!backup.Together)
        {
            yield return "Warning: This backup is not as of one moment. It may have only a part of a transaction, even "
                + "of an acknowledged one.";
        }

        if (backup.LacksData) { yield return "Warning: This backup is incomplete, because it skipped damaged data."; }
        foreach (string note in backup.Notes) { yield return $"Note: {TerminalText.Clean(note)}"; }
    }

    private static async Task<(BackupManifest? Manifest, List<string> Damage)> FindDamageAsync(
        IBackupStore store, ChunkPool pool, PackVerifier packs, string id, ProgressLine progress,
        CancellationToken stop)
    {
        ChosenBackup backup;
        try
        {
            // The caller disposes of the store.
            backup = new(store, await BackupShelf.ReadAsync(store, id, stop)) { Pool = pool };
        }
        catch (CorruptFileException e)
        {
            return (null, [e.Message]);
        }

        List<string> damage = [];
        foreach (KeyspaceBackup keyspace in backup.Manifest.Keyspaces)
        {
            try
            {
                if (keyspace.Rows is null) { backup.Verify(keyspace, DoorTable.Kinds.Catalog, progress, stop); }
                else
                {
                    string action = $"Verifying {keyspace.Settings.Name}";
                    await packs.VerifyAsync(
                        backup.Manifest, keyspace, bytes => progress.Show(action, bytes, keyspace.Bytes), stop);
                }

                if (keyspace.Chunks is null) { continue; }
                string list = ChunkList.NameOf(id, keyspace.Settings.Name);
                _ = await ChunkList.ReadAsync(store, list, stop).LongCountAsync(stop);
            }
            catch (CorruptFileException e) { damage.Add(e.Message); }
        }

        return (backup.Manifest, damage);
    }

    private static string[] Row(KeyspaceBackup keyspace)
    {
        (string name, string kind, _, int replicas, long quota, bool changes) = keyspace.Settings;
        return
        [
            name, kind, keyspace.Shards.ToString(CultureInfo.InvariantCulture),
            replicas == 0 ? "all" : replicas.ToString(CultureInfo.InvariantCulture),
            quota == 0 ? "-" : Table.Size(quota), changes ? "on" : "-", Table.Size(keyspace.Bytes),
        ];
    }

    private static JsonObject Json(BackupManifest backup) => new()
    {
        ["id"] = backup.Id,
        ["state"] = "complete",
        ["origin"] = backup.Origin,
        ["together"] = backup.Together,
        ["incremental"] = IsIncremental(backup),
        ["lacksData"] = backup.LacksData,
        ["cluster"] = backup.Cluster,
        ["started"] = backup.Started.ToString("u", CultureInfo.InvariantCulture),
        ["asOf"] = BackupChoice.TimeOf(backup).ToString("u", CultureInfo.InvariantCulture),
        ["finished"] = backup.Finished.ToString("u", CultureInfo.InvariantCulture),
        ["bytes"] = backup.Bytes,
        ["copiedBytes"] = backup.CopiedBytes,
        ["sharedSince"] = backup.SharedSince?.ToString("u", CultureInfo.InvariantCulture),
        ["notes"] = new JsonArray([.. backup.Notes.Select(static note => (JsonNode)note)]),
        ["keyspaces"] = new JsonArray([.. backup.Keyspaces.Select(static keyspace => new JsonObject
        {
            ["name"] = keyspace.Settings.Name,
            ["kind"] = keyspace.Settings.Kind,
            ["shards"] = keyspace.Shards,
            ["replicas"] = keyspace.Settings.Replicas,
            ["quotaBytes"] = keyspace.Settings.QuotaBytes,
            ["limits"] = LimitOptions.Json(keyspace.Settings.Limits ?? KeyspaceLimits.None),
            ["changes"] = keyspace.Settings.Changes,
            ["revision"] = keyspace.Revision,
            ["bytes"] = keyspace.Bytes,
        })]),
    };
}
