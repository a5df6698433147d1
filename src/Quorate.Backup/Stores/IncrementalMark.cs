namespace Quorate.Backup;

/// <summary>
/// The file that makes the location of a schedule incremental. A command needs none, because it takes the backup
/// itself, and each manifest passes the choice on to the next.
/// </summary>
internal static class IncrementalMark
{
    private const string Name = ChunkPool.Folder + "/incremental";

    private static readonly byte[] Text = [.. "The backups in this place are incremental.\n"u8];

    /// <summary>Marks a place.</summary>
    public static Task WriteAsync(IBackupStore store, CancellationToken stop) =>
        store.WriteAsync(Name, to => to.WriteAsync(Text, stop).AsTask(), stop);

    /// <summary>True if a place has a readable mark.</summary>
    public static async Task<bool> ExistsAsync(IBackupStore store, CancellationToken stop)
    {
        try
        {
            await using Stream file = await store.OpenAsync(Name, stop);
            return true;
        }
        catch (Exception e) when (BackupShelf.IsUnreadable(e))
        {
            return false;
        }
    }
}
