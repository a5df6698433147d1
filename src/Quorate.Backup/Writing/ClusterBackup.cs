using System.Globalization;
using System.Security.Cryptography;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary>Writes one backup of a whole cluster.</summary>
internal sealed class ClusterBackup
{
    // The pauses add up to half a minute, which outlasts an election and the restart of a member.
    private const int MaxAttempts = 10;
    private const int MaxHeaderBytes = 1024;

    private readonly IBackupSource _source;
    private readonly IBackupStore _store;
    private readonly string _id;
    private readonly List<string> _files = [];
    private readonly List<string> _notes = [];
    private readonly HashSet<ulong> _generations = [];
    private EarlierBackups? _earlier;

    private ClusterBackup(IBackupSource source, IBackupStore store, string id) =>
        (_source, _store, _id) = (source, store, id);

    /// <summary>Writes a backup. If that fails, no manifest exists, and the files written so far are deleted.</summary>
    /// <param name="source">The cluster.</param>
    /// <param name="store">The place.</param>
    /// <param name="id">An unused id from <see cref="BackupShelf"/>.</param>
    /// <param name="origin">As <see cref="BackupManifest.Origin"/>.</param>
    /// <param name="progress">Is called for every piece, so it must be quick.</param>
    /// <param name="firstNotes">The notes with which the manifest begins.</param>
    /// <param name="stop">Cancels the backup.</param>
    public static async Task<BackupManifest> WriteAsync(
        IBackupSource source, IBackupStore store, string id, string origin, IProgress<BackupProgress>? progress,
        string[] firstNotes, CancellationToken stop)
    {
        var backup = new ClusterBackup(source, store, id);
        try
        {
            return await backup.RunAsync(origin, progress, firstNotes, stop);
        }
        catch
        {
            await backup.DiscardAsync();
            throw;
        }
    }

    private DateTime Now => _source.Clock.GetUtcNow().UtcDateTime;

    private Task PauseAsync(int attempt, CancellationToken stop) =>
        Task.Delay(TimeSpan.FromMilliseconds(Math.Min(5000, 250 << attempt)), _source.Clock, stop);

    private async Task<BackupManifest> RunAsync(
        string origin, IProgress<BackupProgress>? progress, string[] firstNotes, CancellationToken stop)
    {
        DateTime started = Now;
        ClusterContents contents = await _source.DescribeAsync(stop);
        DateTime? moment = _source.IsOneMoment ? Now : null;
        List<KeyspaceBackup> keyspaces = [];
        _notes.AddRange([.. firstNotes, .. contents.Notes]);
        _earlier = new(_store, contents.Cluster);
        bool allowsPacks = _source.StartsIncrements || await _earlier.AllowPacksAsync(stop);
        long done = 0;
        foreach ((int index, KeyspaceSettings keyspace) in contents.Keyspaces.Index())
        {
            void Report(long bytes) =>
                progress?.Report(new(keyspace.Name, index + 1, contents.Keyspaces.Length, done + bytes));

            KeyspaceBackup? written = _source.IsOneMoment
                ? (allowsPacks ? await WriteRowsAsync(contents.Cluster, keyspace, Report, stop) : null)
                    ?? await WriteDumpAsync(contents.Cluster, keyspace, attempt: 0, Report, stop)
                : await WriteKeyspaceAsync(contents.Cluster, keyspace, Report, stop);
            if (written is not null)
            {
                keyspaces.Add(written);
                done += written.Bytes;
            }
            else { _notes.Add($"Keyspace {keyspace.Name} was deleted during the backup, and is not included."); }
        }

        // The chunks come last, so that no view stays pinned while they are copied.
        for (int i = 0; _source.IsOneMoment && i < keyspaces.Count; i++)
        {
            (KeyspaceSettings keyspace, int number) = (keyspaces[i].Settings, i + 1);
            done -= keyspaces[i].Bytes;
            keyspaces[i] = await AddChunksAsync(
                contents.Cluster, keyspaces[i],
                bytes => progress?.Report(new(keyspace.Name, number, keyspaces.Count, done + bytes)), stop);
            done += keyspaces[i].Bytes;
        }

        string[] losses =
        [
            .. keyspaces.SelectMany(
                one => _source.SkippedIn(one.Settings),
                static (one, lost) => $"Damaged data of keyspace {one.Settings.Name} was skipped: {lost}."),
        ];
        _notes.AddRange(losses);
        if (await _store.FindHostAsync(stop) == contents.Cluster)
        {
            _notes.Add(
                $"{_store.Place} is in an S3 keyspace of the cluster itself. The backup is lost with the cluster, and "
                + "later backups contain it. Use storage outside the cluster.");
        }

        var manifest = new BackupManifest(
            keyspaces.Any(static one => one.Rows is not null) ? BackupManifest.PackFormat : BackupManifest.DumpFormat,
            _id, contents.Cluster.ToString("x16", CultureInfo.InvariantCulture),
            $"quorate {BuildInfo.Version}", origin, started, Now, [.. _notes], [.. keyspaces])
        {
            Together = _source.IsOneMoment,
            Moment = moment,
            LacksData = losses.Length > 0,
            AllowsPacks = allowsPacks,
            Key = _store.Keys.Current,
            SeedSteps = contents.SeedSteps,
        };

        await DemandFilesAsync(keyspaces, stop);

        // From here on, another backup may see this one and use its packs, so only a pruning may delete them.
        _generations.Clear();
        await WriteFileAsync(BackupShelf.ManifestOf(_id), to => to.WriteAsync(manifest.Encode(), stop).AsTask(), stop);
        return manifest;
    }

    // A pruning deletes the files of a backup that has been stalled for a day.
    private async Task DemandFilesAsync(List<KeyspaceBackup> keyspaces, CancellationToken stop)
    {
        HashSet<string> stored =
            await _store.ListAsync(_id, stop).Select(static file => file.Name).ToHashSetAsync(comparer: null, stop);
        foreach (KeyspaceBackup keyspace in keyspaces)
        {
            string name = keyspace.Rows is null
                ? BackupShelf.DumpOf(_id, keyspace.Settings.Name)
                : BackupShelf.MapOf(_id, keyspace.Settings.Name);
            if (stored.Contains(name)) { continue; }
            throw new IOException(
                $"{BackupShelf.PathOf(_store, name)} was deleted during the backup. No backup was written.");
        }
    }

    // Returns null if the keyspace was deleted after the backup began.
    private async Task<KeyspaceBackup?> WriteKeyspaceAsync(
        ulong cluster, KeyspaceSettings keyspace, Action<long> report, CancellationToken stop)
    {
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                report(0);
                await using IChunkSource? chunks = _source.Begin(keyspace, attempt, stop);
                if (chunks is not null) { await chunks.HoldAsync(stop); }
                KeyspaceBackup dump = await WriteDumpAsync(cluster, keyspace, attempt, report, stop);
                return chunks is null ? dump : await WriteChunksAsync(dump, chunks, report, stop);
            }
            catch (BackupInterruptedException e)
            {
                if (attempt + 1 == MaxAttempts)
                {
                    throw new BackupInterruptedException(
                        $"Keyspace {keyspace.Name} could not be read in {MaxAttempts} attempts, and may have no "
                        + $"quorum: {e.Message}", e);
                }
            }

            await PauseAsync(attempt, stop);
            if (await FindAgainAsync(cluster, keyspace, stop) is not { } current) { return null; }
            keyspace = current;
        }
    }

    // Chunks never change, so any member can continue the copy, and a failure needs no new moment.
    private async Task<KeyspaceBackup> AddChunksAsync(
        ulong cluster, KeyspaceBackup dump, Action<long> report, CancellationToken stop)
    {
        KeyspaceSettings keyspace = dump.Settings;
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                await using IChunkSource? chunks = _source.Begin(keyspace, attempt, stop);
                if (chunks is null) { return dump; }
                await chunks.HoldAsync(stop);
                return await WriteChunksAsync(dump, chunks, report, stop);
            }
            catch (BackupInterruptedException e)
            {
                if ((await FindAgainAsync(cluster, keyspace, stop))?.Shard != keyspace.Shard) { throw; }
                if (attempt + 1 == MaxAttempts)
                {
                    throw new BackupInterruptedException(
                        $"The chunks of keyspace {keyspace.Name} could not be read in {MaxAttempts} attempts: "
                        + $"{e.Message.TrimEnd('.')}. If a single member has lost them, stop it. Then "
                        + $"{DumpSalvage.Advice("backup export")}.", e)
                    {
                        IsFinal = true,
                    };
                }
            }

            await PauseAsync(attempt, stop);
        }
    }

    private async Task<KeyspaceSettings?> FindAgainAsync(
        ulong cluster, KeyspaceSettings keyspace, CancellationToken stop)
    {
        try
        {
            ClusterContents now = await _source.DescribeAsync(stop);
            return now.Cluster == cluster ? now.Keyspaces.FirstOrDefault(one => one.Name == keyspace.Name) : keyspace;
        }
        catch (BackupInterruptedException)
        {
            return keyspace; // The next attempt reports the failure if it lasts.
        }
    }

    private async Task<KeyspaceBackup> WriteDumpAsync(
        ulong cluster, KeyspaceSettings keyspace, int attempt, Action<long> report, CancellationToken stop)
    {
        KeyspaceBackup? written = null;
        await WriteFileAsync(BackupShelf.DumpOf(_id, keyspace.Name), WriteContentAsync, stop);
        return written!;

        async Task WriteContentAsync(Stream file)
        {
            using var sha = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            using var start = new MemoryStream();
            long length = 0;
            await using var dump = new CallbackStream((bytes, _) =>
            {
                stop.ThrowIfCancellationRequested();
                start.Write(bytes.Span[..Math.Min(bytes.Length, MaxHeaderBytes - (int)start.Length)]);
                sha.AppendData(bytes.Span);
                length += bytes.Length;
                report(length);
                return file.WriteAsync(bytes, stop);
            });
            await _source.DumpAsync(keyspace, attempt, dump, stop);
            await dump.WriteAsync(sha.GetCurrentHash(), stop); // The file is a snapshot, which ends in its SHA-256.
            start.Position = 0;
            DumpHeader header = new DumpReader(start, $"the dump of keyspace {keyspace.Name}").Header;
            var summary = new BackupFile(length, Convert.ToHexStringLower(sha.GetCurrentHash()));
            written = Describe(cluster, keyspace, header, summary);
        }
    }

    private static KeyspaceBackup Describe(
        ulong cluster, KeyspaceSettings keyspace, DumpHeader first, BackupFile file) =>
        first.Cluster == cluster && first.Shard.Value == keyspace.Shard
            ? new(keyspace, Math.Max(1, first.Group.Count), first.Revision, file)
            : throw new BackupInterruptedException("the member sent another keyspace of the same name");

    // Returns null if the keyspace needs a dump. A failed comparison keeps the views, and thus the moment.
    private async Task<KeyspaceBackup?> WriteRowsAsync(
        ulong cluster, KeyspaceSettings keyspace, Action<long> report, CancellationToken stop)
    {
        await using IRowSource? source = _source.Compare(keyspace, stop);
        for (bool isFirst = true; source is not null; isFirst = false)
        {
            var copy = new RowCopy(source, _store, stop) { Report = report };
            try
            {
                if (!await copy.BeginAsync()) { break; }
                return await CopyRowsAsync(cluster, keyspace, copy, isFirst, stop);
            }
            catch (Exception e) when (e is InvalidDataException or NotSupportedException)
            {
                _notes.Add($"All rows of keyspace {keyspace.Name} were copied, because {e.Message.TrimEnd('.')}.");
                if (!isFirst || e is NotSupportedException) { break; }
            }
        }

        return null;
    }

    private async Task<KeyspaceBackup> CopyRowsAsync(
        ulong cluster, KeyspaceSettings keyspace, RowCopy copy, bool usesEarlier, CancellationToken stop)
    {
        string name = keyspace.Name;
        PackedKeyspace? earlier = usesEarlier ? await _earlier!.FindRowsAsync(name, stop) : null;
        ulong generation = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        _generations.Add(generation);
        _files.AddRange([PackList.NameOf(_id, name), BackupShelf.MapOf(_id, name)]);
        (BackupFile map, BackupChunks rows) = await copy.WriteAsync(_id, name, generation, earlier);
        if (copy.HasFoundDamage)
        {
            _notes.Add(
                $"Some files of keyspace {name} in backup {earlier!.Id} were missing or unusable, so their rows were "
                + "copied again. Check the earlier backups with 'quorate backup verify'.");
        }

        if (copy.OutlivesPacks)
        {
            _notes.Add(
                $"The rows of keyspace {name} were copied again, because a lifecycle rule or object lock would expire, "
                + "archive or unlock their shared files before this backup.");
        }

        if (copy.Chunks.Count > 0)
        {
            await WriteFileAsync(ChunkList.NameOf(_id, name), to => ChunkList.WriteAsync(to, copy.Chunks, stop), stop);
        }

        return Describe(cluster, keyspace, copy.Headers[0], map) with { Rows = rows };
    }

    // The stored dump decides which chunks the backup needs. A comparison has listed them already.
    private async Task<KeyspaceBackup> WriteChunksAsync(
        KeyspaceBackup keyspace, IChunkSource source, Action<long> report, CancellationToken stop)
    {
        string name = BackupShelf.DumpOf(_id, keyspace.Settings.Name);
        string list = ChunkList.NameOf(_id, keyspace.Settings.Name);
        if (keyspace.Rows is null)
        {
            using var file = DumpFile.Open(
                await _store.OpenAsync(name, stop), keyspace.File, BackupShelf.PathOf(_store, name),
                _ => stop.ThrowIfCancellationRequested());
            await WriteFileAsync(list, to => ChunkList.WriteAsync(to, file.Dump.ListChunks(source.Layout), stop), stop);
        }
        else if (!_files.Contains(list)) { return keyspace; }

        var pool = new ChunkPool(_store) { LastBackup = await _earlier!.FindEndAsync(keyspace.Settings.Name, stop) };
        BackupChunks chunks = await pool.FillAsync(list, source, bytes => report(keyspace.Bytes + bytes), stop);
        if (pool.OldestShared is { } oldest && !await _store.LastsAsLongAsync(oldest.Name, list, stop))
        {
            _notes.Add(
                $"Keyspace {keyspace.Settings.Name} needs old objects in the folder {ChunkPool.Folder}, which a "
                + "lifecycle rule or object lock will expire, archive or unlock before this backup. Exempt that folder "
                + "from lifecycle rules, or start a new place.");
        }

        return keyspace with { Chunks = chunks with { SharedSince = pool.OldestShared?.Modified } };
    }

    // The name is noted first, because a write whose response was lost may have succeeded.
    private Task WriteFileAsync(string name, Func<Stream, Task> write, CancellationToken stop)
    {
        _files.Add(name);
        return _store.WriteAsync(name, write, stop);
    }

    // Deletes the links in a folder of this backup, and its new packs in the pool's folder of the same name.
    private async Task DiscardPacksAsync(string folder, CancellationToken stop)
    {
        IAsyncEnumerable<StoredFile> pooled = _store.ListAsync(ChunkPool.Folder + folder[_id.Length..], stop)
            .Where(file => Pack.Parse(file.Name) is { } pack && _generations.Contains(pack.Generation));
        foreach (StoredFile file in await _store.ListAsync(folder, stop).Concat(pooled).ToListAsync(stop))
        {
            await _store.DeleteAsync(file.Name, stop);
        }
    }

    private async Task DiscardAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10), _source.Clock);
        try
        {
            foreach (string name in Enumerable.Reverse(_files))
            {
                if (name.EndsWith(PackList.Suffix, StringComparison.Ordinal))
                {
                    await DiscardPacksAsync(Path.ChangeExtension(name, PackList.FolderSuffix), limit.Token);
                }

                await _store.DeleteAsync(name, limit.Token);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            // The caller reports the first failure. What remains is listed as an incomplete backup.
        }
    }
}
