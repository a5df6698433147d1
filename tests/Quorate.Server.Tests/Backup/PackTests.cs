using Quorate.Backup;
using Quorate.Core;
using Quorate.Simulation;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Server.Tests.Backup.BackedUpShard;

namespace Quorate.Server.Tests.Backup;

/// <summary>Backups that copy only the changed rows, with a real engine and without a server.</summary>
public sealed class PackTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-packs-").FullName;
    private readonly SimBackupStore _bucket = new();
    private readonly Random _random = new(2);
    private int _backups;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        Directory.Delete(_path, recursive: true);
        _bucket.Dispose();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_backup_equals_its_view_whatever_is_written_flushed_or_deleted()
    {
        using var shard = new BackedUpShard(rows: 200, valueBytes: 20);
        var place = new SimBackupPlace(_bucket, segmentWeight: 16 * 1024);
        for (int round = 0; round < 400; round++)
        {
            Change();
            if (_random.Next(40) == 0) { shard.Restart(); }
            SimRowSource view = shard.Pin();
            Change(); // Only the next backup has these writes.
            Assert.Null(place.BackUp(Name, view));
        }

        void Change()
        {
            for (int left = _random.Next(6); left > 0; left--)
            {
                int row = _random.Next(200);
                switch (_random.Next(16))
                {
                    case 0: shard.Engine.DeleteRange(KeyOf(row), KeyOf(row + _random.Next(20))); break;
                    case 1: shard.Engine.Delete(KeyOf(row)); break;
                    case 2 or 3: shard.Flush(); break;
                    default: shard.Put(row, _random.Next(3) * 300); break;
                }
            }
        }
    }

    // Segments of one or two rows begin between the versions of a key.
    [Fact]
    public void A_compaction_of_history_changes_segments_without_a_write_to_them()
    {
        using var shard = new BackedUpShard(rows: 0, valueBytes: 0);
        var machine = new KeyValueMachine(new(1_000_000, secret: 1));
        machine.Open(shard.Engine);
        for (byte i = 0; i < 30; i++)
        {
            (var command, byte[] key) = (new ByteWriter(), [(byte)(1 + (i % 3))]);
            KvCommand write = i % 7 == 6 ? new KvCommand.DeleteRange(key, default) : new KvCommand.Put(key, key);
            write.Encode(command);
            machine.Apply(new(new(i + 1UL), default, command.Written, 0), shard.Engine, new ByteWriter());
        }

        machine.FlushBufferedWrites(shard.Engine);
        shard.Flush();
        var place = new SimBackupPlace(_bucket, segmentWeight: 2048);
        using IReadView view = shard.Engine.OpenReadView();
        for (int compacted = 1; compacted <= 31; compacted++)
        {
            var header = new DumpHeader(Cluster: 1, Since: 0, Revision: 31, compacted, "test");
            Assert.Null(place.BackUp(Name, new([new(view, header)], Catalog.KeyValue.Dumps)));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [Trait("Category", "Slow")]
    public async Task A_long_schedule_has_no_costly_backup_and_bounded_storage_and_requests(int changes)
    {
        const int Rows = 10_000;
        using var shard = new BackedUpShard(Rows, valueBytes: 2000);
        BackupManifest last = await BackUpAsync(shard, _bucket);
        (long first, int requests) = (_bucket.WrittenBytes, 0);
        _bucket.BeforeRequest = () => requests++;
        for (int round = 0; round < 150; round++)
        {
            for (int i = 0; i < changes; i++) { shard.Put(_random.Next(Rows), 2000); }
            (long before, requests) = (_bucket.WrittenBytes, 0);
            last = await BackUpAsync(shard, _bucket);
            Assert.InRange(_bucket.WrittenBytes - before, 0, first / 20);
            Assert.InRange(requests, 0, 200);
            await DeleteOldestAsync(_bucket);
            await ChunkPruning.RunAsync(_bucket, Stop);
            Assert.InRange(_bucket.Files.Sum(static file => file.Value.Content.Length), 0, first * 17 / 10);
        }

        PackList list = await PackList.ReadAsync(_bucket, PackList.NameOf(last.Id, Name), Stop);
        Assert.InRange(list.Packs.DistinctBy(static pack => pack.Generation).Count(), 1, changes == 1 ? 15 : 75);
        Assert.InRange(_bucket.WrittenBytes - first, 0, 150 * (10_000 + (4 * changes * 2000)));
        AssertRestores(shard, _bucket, last);
    }

    [Fact]
    public async Task A_backup_reads_only_written_segments_and_after_a_restart_no_unchanged_value()
    {
        using var shard = new BackedUpShard(rows: 20_000, valueBytes: 600);
        shard.Flush();
        await BackUpAsync(shard, _bucket);
        shard.Put(7, 600);
        shard.Engine.RequestFullCompaction();
        shard.Flush();
        long before = shard.Counter.Rows;
        Assert.Equal(605, CopiedBy(await BackUpAsync(shard, _bucket)));
        Assert.InRange(shard.Counter.Rows - before, 1, 1000);

        shard.Restart();
        shard.DestroyValues();
        Assert.Equal(0, CopiedBy(await BackUpAsync(shard, _bucket)));
    }

    [Theory]
    [InlineData(".rows")]
    [InlineData(".hashes")]
    [InlineData(".rowmap")]
    [InlineData(".packlist")]
    public async Task A_backup_does_not_depend_on_a_damaged_or_missing_file(string suffix)
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        foreach (string fault in (string[])["missing", "changed", "cut"])
        {
            _bucket.Files.Clear();
            await BackUpAsync(shard, _bucket);
            (string name, (byte[] content, _)) = _bucket.Files.Single(file => Path.GetExtension(file.Key) == suffix);
            if (fault == "changed") { content[^20] ^= 1; }
            _bucket.Files[name] = (fault == "cut" ? content[..^8] : content, DateTime.MaxValue);
            if (fault == "missing") { _bucket.Files.Remove(name); }
            BackupManifest next = await BackUpAsync(shard, _bucket);
            Assert.Single(next.Notes);
            Assert.Equal(60_500, CopiedBy(next));
            AssertRestores(shard, _bucket, next);
        }
    }

    [Fact]
    public async Task Every_damaged_byte_of_a_map_or_list_and_rows_of_another_backup_are_found()
    {
        using var shard = new BackedUpShard(rows: 30, valueBytes: 600);
        BackupManifest backup = await BackUpAsync(shard, _bucket);
        foreach (string name in (string[])[BackupShelf.MapOf(backup.Id, Name), PackList.NameOf(backup.Id, Name)])
        {
            byte[] content = _bucket.Files[name].Content;
            for (int at = 0; at < content.Length; content[at++] ^= 0x80)
            {
                content[at] ^= 0x80;
                Assert.Throws<CorruptFileException>(Verify);
                await Assert.ThrowsAsync<CorruptFileException>(() => VerifyAsync(_bucket, backup));
            }
        }

        // These rows have good checksums, so only the digest shows that they are not those of the cluster.
        shard.Put(3, 600);
        var other = new RowCopy(shard.Pin(), _bucket, Stop);
        await other.BeginAsync();
        PackList list = await PackList.ReadAsync(_bucket, PackList.NameOf(backup.Id, Name), Stop);
        await other.WriteAsync("other", Name, list.Generation, earlier: null);
        Assert.Contains("not those", Assert.Throws<CorruptFileException>(Verify).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<CorruptFileException>(() => VerifyAsync(_bucket, backup));

        void Verify()
        {
            using DumpFile file = PackedDump.Open(_bucket, backup.Id, Name, sha256: null, static _ => { }, Stop);
            file.ReadToEnd(catalog: null);
        }
    }

    [Fact]
    public async Task A_verification_reads_each_shared_file_once_and_finds_damage_in_any()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        var backups = new BackupManifest[6];
        for (int i = 0; i < backups.Length; i++)
        {
            shard.Put(i, 600);
            backups[i] = await BackUpAsync(shard, _bucket);
        }

        List<string> opened = [];
        _bucket.Opened = opened.Add;
        await VerifyAsync(_bucket, backups);
        string[] files = [.. _bucket.Files.Keys.Where(static name => Path.GetExtension(name) != ".json")];
        Assert.Equal(files, opened.Order(StringComparer.Ordinal));
        foreach (string name in files)
        {
            _bucket.Files[name].Content[^12] ^= 1;
            await Assert.ThrowsAsync<CorruptFileException>(() => VerifyAsync(_bucket, backups));
            _bucket.Files[name].Content[^12] ^= 1;
        }

        // These rows are no records of etcd, which the header claims.
        var strict = new PackVerifier(_bucket, new(_bucket), new Catalog());
        CorruptFileException malformed = await Assert.ThrowsAsync<CorruptFileException>(
            () => strict.VerifyAsync(backups[0], backups[0].Keyspaces[0], static _ => { }, Stop));
        Assert.Contains("is malformed", malformed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_verification_tells_a_hard_link_from_a_damaged_copy_with_the_same_date()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        using var store = new EncryptedBackupStore(new DirectoryBackupStore(_path), BackupKeys.None);
        BackupManifest[] backups = [await BackUpAsync(shard, store), await BackUpAsync(shard, store)];
        string[] links =
        [
            .. Directory.GetFiles(_path, "*.rows", SearchOption.AllDirectories).Order(StringComparer.Ordinal),
        ];
        if (OperatingSystem.IsLinux()) { Assert.Equal(store.IdentityOf(links[0]), store.IdentityOf(links[1])); }
        await VerifyAsync(store, backups);

        byte[] content = await File.ReadAllBytesAsync(links[1], Stop);
        content[100] ^= 1;
        File.Delete(links[1]);
        await File.WriteAllBytesAsync(links[1], content, Stop);
        File.SetLastWriteTimeUtc(links[1], File.GetLastWriteTimeUtc(links[0]));
        await VerifyAsync(store, backups[0]);
        await Assert.ThrowsAsync<CorruptFileException>(() => VerifyAsync(store, backups));
    }

    [Fact]
    public async Task A_folder_in_a_directory_is_complete_by_itself_and_silent_damage_is_not_inherited()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        using var store = new DirectoryBackupStore(Path.Combine(_path, "place"));
        await BackUpAsync(shard, store);
        string pack = Assert.Single(Directory.GetFiles(_path, "*.rows", SearchOption.AllDirectories));
        (byte[] content, DateTime written) = (await File.ReadAllBytesAsync(pack, Stop), File.GetLastWriteTimeUtc(pack));
        content[100] ^= 1;
        await File.WriteAllBytesAsync(pack, content, Stop);
        File.SetLastWriteTimeUtc(pack, written);
        Assert.Equal(60_500, CopiedBy(await BackUpAsync(shard, store)));

        shard.Put(1, 600);
        BackupManifest last = await BackUpAsync(shard, store);
        Assert.Equal(605, CopiedBy(last));
        Directory.Move(Path.Combine(store.Place, last.Id), Path.Combine(_path, "moved"));
        await DeleteOldestAsync(store);
        await DeleteOldestAsync(store);
        Assert.Empty(Directory.GetFileSystemEntries(store.Place));
        (string map, string alone) = (Path.Combine(_path, BackupShelf.MapOf("moved", Name)), Path.Combine(_path, "a"));
        using DumpFile file = PackedKeyspace.OpenFile(map);
        Assert.Null(shard.Pin().FindDifference(file.Dump, []));
        Assert.Empty(Directory.GetFiles(_path, "*.dump", SearchOption.AllDirectories));
        using DumpFile byDumpName = PackedKeyspace.OpenFile(Path.ChangeExtension(map, ".dump"));
        Assert.Null(shard.Pin().FindDifference(byDumpName.Dump, []));
        File.Copy(map, alone);
        Assert.Contains(
            "--full", Assert.Throws<CorruptFileException>(() => PackedKeyspace.OpenFile(alone)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_changes_no_earlier_file_and_shares_none_that_is_older_than_a_week()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        using var store = new EncryptedBackupStore(new DirectoryBackupStore(_path), BackupKeys.None);
        await BackUpAsync(shard, store);
        foreach ((int days, int copied) in ((int, int)[])[(5, 0), (8, 60_500)])
        {
            (List<string> earlier, DateTime date) = (Files(), DateTime.UtcNow.Date.AddDays(-days));
            earlier.ForEach(file => File.SetLastWriteTimeUtc(file, date));
            BackupManifest last = await BackUpAsync(shard, store);
            Assert.All(earlier, file => Assert.Equal(date, File.GetLastWriteTimeUtc(file)));
            Assert.Equal((copied, copied == 0 ? date : null), (CopiedBy(last), last.SharedSince));
            Files().FindAll(static file => File.GetLastWriteTimeUtc(file) < DateTime.UtcNow.AddDays(-7.5))
                .ForEach(File.Delete);
            AssertRestores(shard, store, last);
        }

        List<string> Files() => [.. Directory.GetFiles(_path, "*", SearchOption.AllDirectories)];
    }

    [Fact]
    public async Task A_backup_needs_no_pack_that_expires_before_it()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        await BackUpAsync(shard, _bucket);
        _bucket.Expiring.AddRange(_bucket.Files.Keys);
        Assert.Single((await BackUpAsync(shard, _bucket)).Notes);
        BackupManifest last = await BackUpAsync(shard, _bucket);
        Assert.Equal(0, CopiedBy(last));
        _bucket.Expiring.ForEach(name => _bucket.Files.Remove(name));
        AssertRestores(shard, _bucket, last);
    }

    [Fact]
    public async Task No_backup_after_a_full_one_has_a_value_that_was_deleted_before_it()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        shard.Engine.Put(KeyOf(7), "a secret"u8);
        await BackUpAsync(shard, _bucket);
        Assert.True(HasSecret());
        shard.Engine.Delete(KeyOf(7));
        shard.IsFull = true;
        await BackUpAsync(shard, _bucket);
        shard.IsFull = false;
        BackupManifest last = await BackUpAsync(shard, _bucket);
        await DeleteOldestAsync(_bucket);
        await ChunkPruning.RunAsync(_bucket, Stop);
        Assert.False(HasSecret());
        AssertRestores(shard, _bucket, last);

        bool HasSecret() => _bucket.Files.Values.Any(static file => file.Content.AsSpan().IndexOf("a secret"u8) >= 0);
    }

    [Fact]
    public async Task Each_key_and_each_cluster_has_its_own_packs()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600);
        using var first = new EncryptedBackupStore(_bucket, BackupKeys.Temporary());
        using var second = new EncryptedBackupStore(_bucket, BackupKeys.Temporary());
        (IBackupStore Store, ulong Cluster)[] writers = [(first, 1), (second, 1), (first, 2)];
        foreach (int copied in (int[])[60_500, 0])
        {
            foreach ((IBackupStore store, ulong cluster) in writers)
            {
                shard.Cluster = cluster;
                BackupManifest backup = await BackUpAsync(shard, store);
                Assert.Equal(copied, CopiedBy(backup));
                AssertRestores(shard, store, backup);
            }
        }

        Assert.All(_bucket.Files, static file => Assert.NotNull(BackupCipher.KeyIdIn(file.Value.Content, file.Key)));
    }

    [Fact]
    public async Task A_place_is_incremental_only_by_a_choice_that_its_backups_pass_on()
    {
        using var shard = new BackedUpShard(rows: 100, valueBytes: 600) { StartsIncrements = false };
        Assert.False(await IsIncrementalAsync());
        Assert.False(await IsIncrementalAsync());
        foreach (string name in _bucket.Files.Keys.ToArray()) { _bucket.Files[name] = ([], default); }
        Assert.False(await IsIncrementalAsync());

        shard.StartsIncrements = true;
        Assert.True(await IsIncrementalAsync());
        shard.StartsIncrements = false;
        Assert.True(await IsIncrementalAsync());

        _bucket.Files.Clear();
        Assert.False(await IsIncrementalAsync());
        await IncrementalMark.WriteAsync(_bucket, Stop);
        await ChunkPruning.RunAsync(_bucket, Stop);
        Assert.True(await IsIncrementalAsync());

        async Task<bool> IsIncrementalAsync()
        {
            BackupManifest backup = await BackUpAsync(shard, _bucket);
            Assert.Empty(backup.Notes);
            return !_bucket.Files.ContainsKey(BackupShelf.DumpOf(backup.Id, Name));
        }
    }

    // A pruning starts at each request of a backup in turn. It dies at each of its own requests in turn, and the
    // deletions that it has announced take effect after the backup.
    [Fact]
    public async Task Pruning_never_takes_a_pack_from_a_running_backup()
    {
        using var shard = new BackedUpShard(rows: 30, valueBytes: 600);
        for (int step = 0, requests = 1; step < requests; step++)
        {
            for ((int death, bool hasDied) = (0, true); hasDied; death++)
            {
                _bucket.Files.Clear();
                await BackUpAsync(shard, _bucket);
                shard.Put(1, 600);
                (requests, hasDied) = (0, false);
                _bucket.BeforeRequest = () => hasDied |= requests++ == step && PruneUntil(death);
                BackupManifest backup = await BackUpAsync(shard, _bucket);
                _bucket.BeforeRequest = null;
                foreach (string late in await ChunkPruning.ReadCondemnedAsync(_bucket, Stop))
                {
                    _bucket.Files.Remove(late);
                }

                AssertRestores(shard, _bucket, backup);
            }
        }

        // The map stays, as it does for a backup that has opened it.
        bool PruneUntil(int death)
        {
            string id = _bucket.Files.Keys.First().Split('/')[0];
            _bucket.Files.Remove(BackupShelf.ManifestOf(id));
            _bucket.Files.Remove(PackList.NameOf(id, Name));
            Action? outer = _bucket.BeforeRequest;
            _bucket.BeforeRequest = () => new CancellationToken(death-- == 0).ThrowIfCancellationRequested();
            Task pruning = ChunkPruning.RunAsync(_bucket, Stop);
            _bucket.BeforeRequest = outer;
            Assert.Null(pruning.Exception);
            return pruning.IsCanceled;
        }
    }

    [Fact]
    public async Task A_failed_backup_leaves_no_file_and_keys_that_cannot_be_divided_are_dumped()
    {
        using var shard = new BackedUpShard(rows: 2000, valueBytes: 600);
        _bucket.BeforeRequest = () =>
        {
            if (_bucket.Files.Count < 4) { return; }
            _bucket.BeforeRequest = null;
            throw new IOException("full");
        };
        await Assert.ThrowsAsync<IOException>(() => BackUpAsync(shard, _bucket));
        Assert.Empty(_bucket.Files);

        for (byte i = 0; i < 34; i++) { shard.Engine.Put([2, .. new byte[40_000], i], new byte[1 << 20]); }
        BackupManifest backup = await BackUpAsync(shard, _bucket);
        Assert.Equal(BackupManifest.DumpFormat, backup.Format);
        Assert.InRange(backup.Keyspaces[0].File.Bytes, 34 << 20, 40 << 20);
    }

    private static long CopiedBy(BackupManifest backup) => backup.Keyspaces[0].Rows!.CopiedBytes;

    private static async Task DeleteOldestAsync(IBackupStore store) =>
        await BackupShelf.DeleteAsync(store, (await BackupShelf.ListAsync(store, Stop))[0], Stop);

    private static async Task VerifyAsync(IBackupStore store, params BackupManifest[] backups)
    {
        var verifier = new PackVerifier(store, new(store), catalog: null);
        foreach (BackupManifest backup in backups)
        {
            await verifier.VerifyAsync(backup, backup.Keyspaces[0], static _ => { }, Stop);
        }
    }

    private static void AssertRestores(BackedUpShard shard, IBackupStore store, BackupManifest backup)
    {
        using DumpFile file =
            PackedDump.Open(store, backup.Id, Name, backup.Keyspaces[0].File.Sha256, static _ => { }, Stop);
        Assert.Null(shard.Pin().FindDifference(file.Dump, []));
    }

    private Task<BackupManifest> BackUpAsync(BackedUpShard shard, IBackupStore store) => ClusterBackup.WriteAsync(
        shard, store, BackupShelf.NewId("a", DateTimeOffset.UnixEpoch.AddSeconds(++_backups)), BackupManifest.Manual,
        progress: null, firstNotes: [], Stop);
}
