namespace Quorate.Backup;

/// <summary>The last backup that has a keyspace which is gone.</summary>
/// <param name="Id">The backup.</param>
/// <param name="Next">The first backup without the keyspace. It stays too, because it dates the loss.</param>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Until">When the retention may delete both.</param>
internal sealed record KeptBackup(string Id, string Next, string Keyspace, DateTime Until)
{
    /// <summary>The sentence for the operator.</summary>
    public string Note =>
        $"Backup {Id} is the last with keyspace {Keyspace}, so it and the next one stay until {Until:u}.";

    /// <summary>True for either of the two backups.</summary>
    public bool Needs(string backup) => backup == Id || backup == Next;
}

/// <summary>
/// Finds the expired backups that the retention must still keep. A restore begins with the deletion of its keyspace,
/// and one that fails leaves no trace, so every keyspace that is gone may yet be needed.
/// </summary>
internal static class LastBackups
{
    /// <summary>How long the last backup of a keyspace outlasts the first backup without it.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromDays(7);

    /// <summary>Reads the manifests of the expired backups, and of those that follow them.</summary>
    /// <param name="store">The location.</param>
    /// <param name="backups">The complete backups of the schedule, oldest first.</param>
    /// <param name="expired">The ids of those that the retention would delete.</param>
    /// <param name="now">The time in UTC.</param>
    /// <param name="stop">Cancels the reads.</param>
    public static async Task<List<KeptBackup>> FindAsync(
        IBackupStore store, IReadOnlyList<StoredBackup> backups, IReadOnlyCollection<string> expired, DateTime now,
        CancellationToken stop)
    {
        List<KeptBackup> found = [];
        foreach ((StoredBackup backup, StoredBackup next) in backups.Zip(backups.Skip(1)))
        {
            if (!expired.Contains(backup.Id) || (now - next.Started).Duration() >= GracePeriod) { continue; }

            // The shard tells a keyspace from a later one of the same name, which may be empty.
            if ((await KeyspacesAsync(backup)).Except(await KeyspacesAsync(next)).ToArray() is [var gone, ..])
            {
                found.Add(new(backup.Id, next.Id, gone.Name, next.Started + GracePeriod));
            }
        }

        return found;

        async Task<(string Name, ulong Shard)[]> KeyspacesAsync(StoredBackup backup)
        {
            try
            {
                BackupManifest manifest = await BackupShelf.ReadAsync(store, backup.Id, stop);
                return [.. manifest.Keyspaces.Select(static one => (one.Settings.Name, one.Settings.Shard))];
            }
            catch (Exception e) when (BackupShelf.IsUnreadable(e))
            {
                return []; // A backup that is damaged or has a retired key must not stop the retention.
            }
        }
    }
}
