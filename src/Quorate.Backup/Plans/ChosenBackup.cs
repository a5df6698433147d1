using System.Security.Cryptography;
using System.Text;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>One cluster backup that a command reads. It owns its store.</summary>
internal sealed class ChosenBackup(IBackupStore store, BackupManifest manifest) : IDisposable
{
    /// <summary>Describes the backup.</summary>
    public BackupManifest Manifest => manifest;

    /// <summary>The chunks of its place. Backups that share this object verify each chunk once.</summary>
    public ChunkPool Pool { get; init; } = new(store);

    /// <summary>Chooses a backup by its id or time, or else the newest. The result owns the store.</summary>
    /// <inheritdoc cref="BackupChoice.ChooseAsync"/>
    public static async Task<ChosenBackup?> OpenAsync(
        IBackupStore store, string? id, AsOf? asOf, string? only, CancellationToken stop)
    {
        BackupManifest? manifest = null;
        try
        {
            manifest = await BackupChoice.ChooseAsync(store, id, asOf, only, stop);
            return manifest is null ? null : new(store, manifest);
        }
        finally
        {
            if (manifest is null) { store.Dispose(); }
        }
    }

    /// <summary>Finds a keyspace.</summary>
    /// <exception cref="CliException">The backup does not have it.</exception>
    public KeyspaceBackup Find(string keyspace) =>
        manifest.Keyspaces.FirstOrDefault(one => one.Settings.Name == keyspace) ?? throw new CliException(
            ExitCode.Precondition,
            $"Backup {manifest.Id} has no keyspace {keyspace}. Nothing was restored. It has "
            + $"{string.Join(", ", manifest.Keyspaces.Select(static one => one.Settings.Name))}. Choose an earlier "
            + "backup with --as-of or --backup if the keyspace had already been deleted.");

    /// <summary>A number that identifies a keyspace of this backup, and is never 0.</summary>
    public ulong IdentityOf(KeyspaceBackup keyspace) =>
        BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"{manifest.Id} {keyspace.File.Sha256}"))) | 1;

    /// <summary>Reads a keyspace's dump in full, and verifies all checksums and records.</summary>
    /// <exception cref="CorruptFileException">The dump is damaged or missing.</exception>
    public DumpSummary Verify(KeyspaceBackup keyspace, Catalog catalog, IProgressLine progress, CancellationToken stop)
    {
        using DumpFile file = Open(keyspace, "Verifying", Pool.VerifyAsync, progress, stop);
        return file.ReadToEnd(catalog);
    }

    /// <summary>Verifies a keyspace's dump, and plans its restore.</summary>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="revision">The revision to restore; 0 for the newest.</param>
    /// <param name="catalog">The kinds of keyspace.</param>
    /// <param name="progress">Shows how much was read, now and during the restore.</param>
    /// <param name="stop">Cancels the reads, now and during the restore.</param>
    public RestorePlan Plan(
        KeyspaceBackup keyspace, long revision, Catalog catalog, IProgressLine progress, CancellationToken stop) =>
        RestorePlan.OfDump(
            $"keyspace {keyspace.Settings.Name} of backup {manifest.Id}", Verify(keyspace, catalog, progress, stop),
            revision, () => Open(keyspace, "Restoring", Pool.ReadAsync, progress, stop), catalog) with
        {
            Replicas = keyspace.Settings.Replicas,
            QuotaBytes = keyspace.Settings.QuotaBytes,
            Limits = keyspace.Settings.Limits ?? KeyspaceLimits.None,
            Changes = keyspace.Settings.Changes,
            SeedSteps = manifest.SeedSteps,
            Started = (long)(manifest.Started - DateTime.UnixEpoch).TotalMilliseconds,
        };

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();

    // The readers of dumps are synchronous. The command has a thread to spare for the wait.
    private DumpFile Open(
        KeyspaceBackup keyspace, string action,
        Func<ExternalChunk, MasterKey?, Memory<byte>, CancellationToken, Task> readChunk, IProgressLine progress,
        CancellationToken stop)
    {
        string name = BackupShelf.DumpOf(manifest.Id, keyspace.Settings.Name);
        (long dumpBytes, long chunkBytes) = (0, 0);
        DumpFile dump = keyspace.Rows is not null
            ? PackedDump.Open(store, manifest.Id, keyspace.Settings.Name, keyspace.File.Sha256, ShowDump, stop)
            : DumpFile.Open(
                BackupShelf.OpenAsync(store, name, stop).GetAwaiter().GetResult(), keyspace.File,
                BackupShelf.PathOf(store, name), ShowDump);
        if (keyspace.Chunks is null) { return dump; }
        dump.Dump.ChunkSource = (chunk, bytes) =>
        {
            readChunk(chunk, manifest.Key, bytes, stop).GetAwaiter().GetResult();
            Show(dumpBytes + (chunkBytes += chunk.Length));
        };
        return dump;

        void ShowDump(long bytes) => Show((dumpBytes = bytes) + chunkBytes);

        void Show(long bytes)
        {
            stop.ThrowIfCancellationRequested();
            progress.Show($"{action} {keyspace.Settings.Name}", bytes, keyspace.Bytes);
        }
    }
}
