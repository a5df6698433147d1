using Quorate.Cli;

namespace Quorate.Backup;

/// <summary>The value of <c>--as-of</c>.</summary>
/// <param name="Time">In UTC.</param>
/// <param name="IsLikeId">True if it was written as ids begin. It then selects a backup whose id has it.</param>
internal sealed record AsOf(DateTime Time, bool IsLikeId);

/// <summary>Decides which backup of a place a restore reads.</summary>
internal static class BackupChoice
{
    /// <summary>The first whole second that no write of a backup follows. As a time, it selects that backup.</summary>
    public static DateTime TimeOf(BackupManifest backup) =>
        MomentOf(backup) is var moment && moment.Ticks % TimeSpan.TicksPerSecond is > 0 and var part
        && moment.Year < DateTime.MaxValue.Year
            ? moment.AddTicks(TimeSpan.TicksPerSecond - part)
            : moment;

    /// <summary>Chooses the backup with an id, or the newest that has no write after a time, or the newest.</summary>
    /// <param name="store">The place.</param>
    /// <param name="id">The backup; null to choose one.</param>
    /// <param name="asOf">The time; null for now.</param>
    /// <param name="only">The keyspace to restore; null for all. By default, the newest backup with it counts.</param>
    /// <param name="stop">Cancels the reads.</param>
    /// <returns>Null if the store is a file, or a directory without cluster backups.</returns>
    /// <exception cref="CliException">There is no such backup, or the operator must choose one.</exception>
    public static async Task<BackupManifest?> ChooseAsync(
        IBackupStore store, string? id, AsOf? asOf, string? only, CancellationToken stop)
    {
        bool isLocal = store.IsDirectory;
        if (isLocal && id is null && BackupDirectory.IsAt(store.Place)) { return null; }
        if (isLocal && id is not null && File.Exists(Path.Combine(store.Place, BackupShelf.ManifestOf(id))))
        {
            return await BackupShelf.ReadAsync(store, id, stop); // The folder may have a name that is no id.
        }

        IReadOnlyList<StoredBackup> all = await BackupShelf.ListAsync(store, stop);
        if (all.Count == 0 && id is null && isLocal) { return null; }
        StoredBackup[] fitting = [.. all.Where(backup => backup.IsComplete && backup.Id == (id ?? backup.Id))];
        if (fitting.Length == 0)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{store.Place} has no complete backup{(id is null ? "" : $" with the id {id}")}. "
                + $"'quorate backup list {store.Place}' lists its backups.");
        }

        // Only the chosen manifest must be authentic. Forging another one gains no more than deleting it.
        IBackupStore lenient = store is EncryptedBackupStore encrypted ? encrypted.AcceptingPlaintext() : store;
        List<Candidate> candidates = [];
        foreach (StoredBackup backup in fitting)
        {
            candidates.Add(new(backup, await TryReadAsync(lenient, backup.Id, stop)));
        }

        if (asOf is not null) { candidates = Before(asOf, candidates, store.Place); }

        // Backups go on while a keyspace is deleted or half restored, and its restore must stay repeatable.
        if (asOf is null && only is not null && candidates.FindLastIndex(one => one.MayHave(only)) is >= 0 and var last
            && candidates.Select(static one => one.Manifest?.Cluster).OfType<string>().Distinct().Count() == 1)
        {
            candidates = candidates[..(last + 1)];
        }

        BackupManifest chosen = await BackupShelf.ReadAsync(store, candidates[^1].Stored.Id, stop);
        foreach (BackupManifest other in candidates.Select(static one => one.Manifest).OfType<BackupManifest>()
            .Reverse())
        {
            string? doubt = other.Cluster != chosen.Cluster ? $"{store.Place} has backups of several clusters"
                : IsAhead(other, chosen) ? $"Backup {chosen.Id} has the latest date, but {other.Id} has later writes"
                : other.Together && !chosen.Together && chosen.Origin != BackupManifest.Exported
                    ? $"Backup {chosen.Id} may have only a part of a transaction, but {other.Id} is as of one moment"
                : chosen.LacksData && !other.LacksData
                    ? $"Backup {chosen.Id} lacks damaged data, which {other.Id} may have"
                : only is null && FindLeftOut(chosen, other) is { } keyspace
                    ? $"Backup {chosen.Id} leaves out keyspace {keyspace}, which {other.Id} has"
                : null;
            if (doubt is not null)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{doubt}. Nothing was restored. Choose one with --backup; "
                    + $"'quorate backup list {store.Place}' lists them.");
            }
        }

        return chosen;
    }

    // A backup that records no moment may have any write until its end.
    private static DateTime MomentOf(BackupManifest backup) => backup.Moment ?? backup.Finished;

    private static List<Candidate> Before(AsOf asOf, List<Candidate> all, string place)
    {
        DateTime time = asOf.Time;
        int named = asOf.IsLikeId ? all.FindLastIndex(one => one.Stored.Started == time) : -1;
        if (named >= 0) { return [all[named]]; }
        List<Candidate> before = [.. all.Where(one => one.Moment <= time).OrderBy(static one => one.Moment)];
        if (before.Count > 0) { return before; }
        Candidate oldest = all.MinBy(static one => one.Moment)!;
        throw new CliException(
            ExitCode.Precondition,
            $"{place} has no backup from before {time:u}. Nothing was restored. Its oldest is {oldest.Stored.Id}"
            + $"{(oldest.Manifest is { } known ? $", as of {TimeOf(known):u}" : "")}.");
    }

    // Only the notes tell a keyspace that was left out from one that had been deleted.
    private static string? FindLeftOut(BackupManifest backup, BackupManifest other) =>
        other.Keyspaces.Select(static one => one.Settings.Name).FirstOrDefault(name => backup.Notes.Any(
            note => note.StartsWith(ClusterContents.LeftOutNote(name, reason: ""), StringComparison.Ordinal)));

    // The date of a backup misleads if its machine had a wrong clock, or if it is the export of a member that lagged.
    private static bool IsAhead(BackupManifest one, BackupManifest other)
    {
        int[] orders =
        [
            .. one.Keyspaces.Join(
                other.Keyspaces, IdOf, IdOf, static (first, second) => first.Revision.CompareTo(second.Revision)),
        ];
        return orders.Any(static order => order > 0) && orders.All(static order => order >= 0);

        static (string, ulong) IdOf(KeyspaceBackup keyspace) => (keyspace.Settings.Name, keyspace.Settings.Shard);
    }

    private static async Task<BackupManifest?> TryReadAsync(IBackupStore store, string id, CancellationToken stop)
    {
        try
        {
            return await BackupShelf.ReadAsync(store, id, stop);
        }
        catch (Exception e) when (BackupShelf.IsUnreadable(e))
        {
            return null; // Another backup that is damaged, archived or has a retired key must not block the restore.
        }
    }

    // An unreadable backup counts from its start, so that a restore fails and does not silently take an older one.
    private sealed record Candidate(StoredBackup Stored, BackupManifest? Manifest)
    {
        public DateTime Moment => Manifest is null ? Stored.Started : MomentOf(Manifest);

        public bool MayHave(string keyspace) => Manifest?.Keyspaces.Any(one => one.Settings.Name == keyspace) != false;
    }
}
