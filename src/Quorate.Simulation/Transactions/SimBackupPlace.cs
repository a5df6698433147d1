using Quorate.Backup;
using Quorate.Core;

namespace Quorate.Simulation;

/// <summary>Stores each backup of a keyspace as its differences, prunes the one before, and reads it back.</summary>
/// <param name="store">The place.</param>
/// <param name="segmentWeight">As <see cref="RowCopy.SegmentWeight"/>.</param>
internal sealed class SimBackupPlace(SimBackupStore store, int segmentWeight)
{
    private readonly Dictionary<string, PackedKeyspace> _newest = [];
    private ulong _backups;

    /// <summary>Takes a backup. Returns what is wrong with it, or null.</summary>
    public string? BackUp(string keyspace, SimRowSource source)
    {
        try
        {
            return BackUpAsync(keyspace, source).GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is CorruptFileException or InvalidDataException)
        {
            return e.Message;
        }
    }

    private async Task<string?> BackUpAsync(string keyspace, SimRowSource source)
    {
        string id = $"backup-{++_backups}";
        PackedKeyspace? earlier = _newest.GetValueOrDefault(keyspace);
        var copy = new RowCopy(source, store, default) { SegmentWeight = segmentWeight };
        _ = await copy.BeginAsync().ConfigureAwait(false);
        string sha256 = (await copy.WriteAsync(id, keyspace, _backups, earlier).ConfigureAwait(false)).Map.Sha256;
        _newest[keyspace] = await PackedKeyspace.ReadAsync(store, id, keyspace, sha256, default).ConfigureAwait(false);
        if (earlier is not null)
        {
            store.Files.Remove(BackupShelf.MapOf(earlier.Id, keyspace));
            store.Files.Remove(PackList.NameOf(earlier.Id, keyspace));
            await ChunkPruning.RunAsync(store, default).ConfigureAwait(false);
        }

        using DumpFile file = PackedDump.Open(store, id, keyspace, sha256, static _ => { }, default);
        return source.FindDifference(file.Dump, copy.Chunks);
    }
}
