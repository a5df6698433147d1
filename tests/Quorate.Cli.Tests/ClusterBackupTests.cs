using System.Security.Cryptography;
using Quorate.Backup;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Node.Files;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Wal;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>Cluster backups and exports, without a running server.</summary>
public sealed class ClusterBackupTests : IDisposable
{
    private static readonly KeyspaceSettings Default = new("default", "etcd", 1, 0, 0, Changes: false);
    private static readonly KeyspaceSettings Team = new("team", "etcd", 2, 3, 1_000_000, Changes: true);
    private static readonly KeyspaceSettings Cache = new("cache", "redis", 3, 0, 0, Changes: false);

    private readonly string _path = Directory.CreateTempSubdirectory("quorate-cluster-backup-").FullName;

    private string Place => In("place");

    public void Dispose() => Directory.Delete(_path, recursive: true);

    [Fact]
    public async Task An_interrupted_dump_is_repeated_and_a_failed_backup_leaves_nothing()
    {
        var source = new Source();
        source.AfterFrame = (keyspace, attempt) =>
        {
            if (keyspace == Cache) { source.Keyspaces.Remove(Cache); }
            if (keyspace != Default && attempt == 0) { throw new BackupInterruptedException("the member is gone"); }
        };
        BackupManifest backup = await WriteAsync(source);
        Assert.Equal([Default, Team], backup.Keyspaces.Select(static keyspace => keyspace.Settings));
        Assert.Equal(["Keyspace cache was deleted during the backup, and is not included."], backup.Notes);
        Assert.Matches(
            $"^  Warning: This backup is not as of one moment.*\n  Note: {backup.Notes[0]}\n{backup.Id} good\n$",
            await ExpectAsync(ExitCode.Ok, "backup", "verify", Place));
        Assert.Equal("team", DumpFile.Verify(Path.Combine(Place, backup.Id, "keyspace-team.dump")).Header.Keyspace);

        source.AfterFrame = static (keyspace, _) =>
        {
            if (keyspace == Team) { throw new IOException("refused"); }
        };
        await Assert.ThrowsAsync<IOException>(() => WriteAsync(source));
        Assert.Equal([Path.Combine(Place, backup.Id)], Directory.GetFileSystemEntries(Place));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_failed_moment_is_repeated_unless_a_member_is_too_old(bool isOneMoment)
    {
        BackupManifest backup =
            await WriteMomentAsync(new Source { IsTooOld = !isOneMoment }, MomentFallback.WithoutTransactions);
        Assert.Equal((isOneMoment, 3), (backup.Together, backup.Keyspaces.Length));
        string listed = await ExpectAsync(ExitCode.Ok, "backup", "list", Place);
        Assert.Equal(!isOneMoment, listed.Contains("Note: A member is too old.", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_backup_without_a_moment_is_written_and_restored_only_by_choice()
    {
        await Assert.ThrowsAsync<MomentUnsupportedException>(
            () => WriteMomentAsync(new Source { IsTooOld = true }, MomentFallback.Never));
        await Assert.ThrowsAsync<BackupInterruptedException>(
            () => WriteMomentAsync(new Source { FailedPins = int.MaxValue }, MomentFallback.WithoutTransactions));
        Assert.False(Directory.Exists(Place));

        BackupManifest good = await WriteMomentAsync(new Source(), MomentFallback.Never);
        BackupManifest torn = await WriteMomentAsync(new Source { FailedPins = int.MaxValue }, MomentFallback.Always);
        string[] restore = ["restore", Place, "--data-dir", In("a")];
        Assert.Contains($"{good.Id} is as of one moment", await ExpectAsync(ExitCode.Precondition, restore));
        Assert.Contains("not as of one moment", await ExpectAsync(ExitCode.Ok, [.. restore, "--backup", torn.Id]));
    }

    [Fact]
    public async Task A_backup_that_a_wrong_clock_dated_ahead_does_not_stay_the_newest()
    {
        string member = await CreateMemberAsync();
        await WriteAsync(new Source(), BackupShelf.NewId(at: DateTimeOffset.UtcNow.AddDays(1)));
        for (int i = 0; i < 2; i++)
        {
            string output = await ExpectAsync(ExitCode.Ok, "backup", "export", member, "--to", Place);
            IReadOnlyList<StoredBackup> all =
                await BackupShelf.ListAsync(new DirectoryBackupStore(Place), TestContext.Current.CancellationToken);
            Assert.Contains($"Backup {all[^1].Id} is complete", output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_backup_that_retention_deletes_during_a_verification_is_not_damaged()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        await WriteAsync(new Source());
        await WriteAsync(new Source());
        using var store = new DirectoryBackupStore(Place);
        IReadOnlyList<StoredBackup> listed = await BackupShelf.ListAsync(store, stop);
        foreach ((StoredBackup backup, ExitCode code) in listed.Zip([ExitCode.Ok, ExitCode.Precondition]))
        {
            await BackupShelf.DeleteAsync(store, backup, stop);
            Assert.Equal(
                ExitCode.Ok, await ClusterBackupListing.ListAsync(store, listed, asJson: false, TextWriter.Null, stop));
            Assert.Equal(
                code, await ClusterBackupListing.VerifyAsync(store, listed, TextWriter.Null, TextWriter.Null, stop));
        }
    }

    [Fact]
    public async Task A_pruning_deletes_a_killed_backup_after_a_day_and_a_stalled_one_then_fails()
    {
        string[] ids = ["20260101T000000Z-good", "20260102T000000Z-killed", "20260103T000000Z-running"];
        foreach (string id in ids) { await WriteAsync(new Source(), id); }
        foreach (string id in ids[1..]) { File.Delete(Path.Combine(Place, BackupShelf.ManifestOf(id))); }
        foreach (string file in Directory.GetFiles(Place, "*", SearchOption.AllDirectories))
        {
            File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddHours(-25));
        }

        File.WriteAllText(Path.Combine(Place, ids[2], "keyspace-more.dump.part"), "");
        string said = await ExpectAsync(ExitCode.Ok, "backup", "prune", Place);
        Assert.Contains($"Kept the incomplete backup {ids[2]}", said);
        var stalled = new Source
        {
            AfterFrame = (keyspace, _) =>
            {
                if (keyspace == Cache) { File.Delete(Path.Combine(Place, BackupShelf.DumpOf("stalled", "team"))); }
            },
        };
        await Assert.ThrowsAsync<IOException>(() => WriteAsync(stalled, "stalled"));
        Assert.Equal(
            [ids[0], ids[2]], Directory.GetDirectories(Place).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Any_damage_is_reported_and_nothing_is_restored()
    {
        BackupManifest backup = await WriteAsync(new Source());
        byte[] manifest = File.ReadAllBytes(Path.Combine(Place, backup.Id, "manifest.json"));
        Assert.Equal(backup.Keyspaces, BackupManifest.Decode(manifest, "m").Keyspaces.ToArray());
        for (int i = 0; i < manifest.Length; i++)
        {
            Assert.Throws<CorruptFileException>(() => BackupManifest.Decode(Flipped(manifest, i), "m"));
        }

        KeyspaceBackup outside = backup.Keyspaces[0] with { Settings = Default with { Name = "../other" } };
        foreach (BackupManifest invalid in new[] { backup with { Format = 3 }, backup with { Keyspaces = [outside] } })
        {
            Assert.Throws<CorruptFileException>(() => BackupManifest.Decode(invalid.Encode(), "m"));
        }

        string file = Path.Combine(Place, backup.Id, "keyspace-team.dump");
        byte[] good = File.ReadAllBytes(file);
        byte[] other = File.ReadAllBytes(Path.Combine(Place, backup.Id, "keyspace-default.dump"));
        byte[]?[] damaged = [Flipped(good, 20), Flipped(good, good.Length - 1), good[..^40], [.. good, 0], other, null];
        foreach (byte[]? content in damaged)
        {
            if (content is null) { File.Delete(file); }
            else { File.WriteAllBytes(file, content); }
            Assert.Contains("keyspace-team.dump", await ExpectAsync(ExitCode.Integrity, "backup", "verify", Place));
            await ExpectAsync(ExitCode.Integrity, "restore", Place, "--data-dir", In("data"));
            Assert.False(Directory.Exists(In("data")));
        }
    }

    [Fact]
    public async Task A_restore_takes_the_newest_complete_backup_and_never_guesses_the_cluster()
    {
        await WriteAsync(new Source { Revision = 5 }, "20260101T000000Z-a");
        await WriteAsync(new Source { Revision = 6 }, "20260102T000000Z-a");
        await WriteAsync(new Source { Revision = 7 }, "20260103T000000Z-a");
        File.Delete(Path.Combine(Place, "20260103T000000Z-a", "manifest.json"));
        Assert.EndsWith("20260103T000000Z-a  incomplete\n", await ExpectAsync(ExitCode.Ok, "backup", "list", Place));
        string restored = await ExpectAsync(ExitCode.Ok, "restore", Place, "--data-dir", In("a"));
        Assert.Contains("as of revision 6", restored);
        Assert.Contains("'quorate keyspace update team --replicas 3'", restored);
        Assert.Contains("'quorate keyspace update team --changes on'", restored);

        await WriteAsync(new Source { Cluster = 0xC2 }, "20260104T000000Z-a");
        string[] restore = ["restore", Place, "--data-dir", In("b")];
        Assert.Contains("several clusters", await ExpectAsync(ExitCode.Precondition, restore));
        await ExpectAsync(ExitCode.Precondition, [.. restore, "--backup", "20260103T000000Z-a"]);
        Assert.Contains("revision 5", await ExpectAsync(ExitCode.Ok, [.. restore, "--backup", "20260101T000000Z-a"]));
        await ExpectAsync(ExitCode.Ok, "restore", Path.Combine(Place, "20260104T000000Z-a"), "--data-dir", In("c"));
        await ExpectAsync(ExitCode.Usage, "restore", Place, "--data-dir", In("d"), "--keyspace", "team");
    }

    [Fact]
    public async Task A_cluster_restore_does_not_choose_a_backup_that_leaves_out_a_keyspace_of_an_earlier_one()
    {
        await WriteAsync(new Source(), "20260101T000000Z-a");
        var source = new Source { Notes = ["Keyspace team is not included, because --only did not name it."] };
        source.Keyspaces.Remove(Team);
        string id = (await WriteAsync(source, "20260102T000000Z-a")).Id;
        string[] restore = ["restore", Place, "--data-dir", In("a")];
        Assert.Contains("leaves out keyspace team", await ExpectAsync(ExitCode.Precondition, restore));
        await ExpectAsync(ExitCode.Ok, [.. restore, "--backup", id]);
        using var store = new DirectoryBackupStore(Place);
        Assert.Equal((id, "20260101T000000Z-a"), (await ChoiceForAsync("cache"), await ChoiceForAsync("team")));

        // Now the keyspace was deleted.
        source.Notes = [];
        await WriteAsync(source, "20260103T000000Z-a");
        await ExpectAsync(ExitCode.Ok, "restore", Place, "--data-dir", In("b"));
        Assert.Equal("20260101T000000Z-a", await ChoiceForAsync("team"));

        async Task<string?> ChoiceForAsync(string keyspace) => (await BackupChoice.ChooseAsync(
            store, id: null, asOf: null, keyspace, TestContext.Current.CancellationToken))?.Id;
    }

    [Fact]
    public async Task The_last_backup_of_a_keyspace_outlasts_the_first_without_it_by_a_week()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        var source = new Source();
        await WriteAsync(source, "20260101T000000Z-a");
        string last = (await WriteAsync(source, "20260102T000000Z-a")).Id;

        // Backups have failed for a month. Then the keyspace was deleted, and an empty one has taken its name.
        source.Keyspaces[1] = Team with { Shard = 9 };
        string next = (await WriteAsync(source, "20260201T000000Z-a")).Id;
        await WriteAsync(source, "20260202T000000Z-a");
        using var store = new DirectoryBackupStore(Place);
        IReadOnlyList<StoredBackup> all = await BackupShelf.ListAsync(store, stop);
        string[] expired = [.. all.SkipLast(1).Select(static one => one.Id)];
        var end = new DateTime(2026, 2, 8, 0, 0, 0, DateTimeKind.Utc);

        Assert.Equal(
            [new(last, next, "team", end)], await LastBackups.FindAsync(store, all, expired, end.AddSeconds(-1), stop));
        Assert.Empty(await LastBackups.FindAsync(store, all, expired, end, stop));
    }

    [Fact]
    public async Task An_unreadable_manifest_affects_only_its_own_backup()
    {
        string old = (await WriteAsync(new Source(), "20260101T000000Z-a")).Id;
        string newest = (await WriteAsync(new Source(), "20260102T000000Z-a")).Id;
        using FileStream held = File.Open(
            Path.Combine(Place, BackupShelf.ManifestOf(old)), FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        await ExpectAsync(ExitCode.Ok, "restore", Place, "--data-dir", In("a"));
        string listed = await ExpectAsync(ExitCode.Failed, "backup", "list", Place);
        Assert.Matches($"^{old}  unreadable.*\n{newest}  ", listed);
        Assert.EndsWith($"{newest} good\n", await ExpectAsync(ExitCode.Failed, "backup", "verify", Place));
    }

    [Fact]
    public async Task A_restore_does_not_prefer_older_writes_with_a_later_date()
    {
        await WriteAsync(new Source { Revision = 5 }, "20260102T000000Z-a");
        await WriteAsync(new Source { Revision = 6 }, "20260101T000000Z-a");
        string[] restore = ["restore", Place, "--data-dir", In("a")];
        Assert.Contains("20260101T000000Z-a has later writes", await ExpectAsync(ExitCode.Precondition, restore));
        await WriteAsync(new Source { Revision = 6 }, "20260103T000000Z-a");
        Assert.Contains("as of revision 6", await ExpectAsync(ExitCode.Ok, restore));
    }

    [Theory]
    [InlineData("2026-01-01T12:00:05Z", ExitCode.Ok, "as of revision 11")] // The next backup had only begun.
    [InlineData("2026-01-01 12:00:06Z", ExitCode.Ok, "as of revision 12")] // The list shows this time.
    [InlineData("2026-01-01T13:30+02:00", ExitCode.Ok, "20260101T110000Z-a, as of 2026-01-01 11:00:06Z.")]
    [InlineData("20260101T120000Z", ExitCode.Ok, "as of revision 12")] // The id begins with this time.
    [InlineData("2026-01-01T12:00:00Z", ExitCode.Ok, "as of revision 11")]
    [InlineData("20260101T120000Z-a", ExitCode.Usage, "Give it as --backup")]
    [InlineData("2026-01-01 13:00:06 +0100", ExitCode.Ok, "as of revision 12")]
    [InlineData("2026-01-01 12:00:06 UTC", ExitCode.Ok, "as of revision 12")]
    [InlineData("2026-01-01T13:00:05,600000000+01:00", ExitCode.Ok, "as of revision 12")] // From "date -Ins".
    [InlineData("20260101T140030Z", ExitCode.Integrity, "20260101T130000Z-a")]
    [InlineData("2026-01-01T14:01:00.123456789-00:00", ExitCode.Ok, "as of revision 14")]
    [InlineData("2026-01-01T16:00Z", ExitCode.Precondition, "several clusters")]
    [InlineData("2026-01-01T11:00Z", ExitCode.Precondition, "Its oldest is 20260101T110000Z-a")]
    [InlineData("2026-01-01T12:30", ExitCode.Usage, "ambiguous")]
    [InlineData("2026-01-01", ExitCode.Usage, "ambiguous")]
    [InlineData("01/02/2026 12:30Z", ExitCode.Usage, "no valid time")]
    internal async Task A_time_selects_the_newest_backup_without_later_writes(string time, ExitCode code, string text)
    {
        // The backup of 13:00 is damaged, that of 14:00 records no moment, and the last is of another cluster.
        for (int hour = 11; hour <= 15; hour++)
        {
            var start = new DateTime(2026, 1, 1, hour, 0, 0, DateTimeKind.Utc);
            BackupManifest backup = await WriteAsync(
                new Source { Revision = hour, Cluster = hour < 15 ? 0xC1UL : 0xC2 }, BackupShelf.NewId("a", start));
            DateTime? moment = hour == 14 ? null : start.AddSeconds(5.5);
            byte[] bytes = (backup with { Started = start, Moment = moment, Finished = start.AddMinutes(1) }).Encode();
            File.WriteAllBytes(Path.Combine(Place, BackupShelf.ManifestOf(backup.Id)), hour == 13 ? bytes[1..] : bytes);
        }

        Assert.Contains("2026-01-01 12:00:06Z", await ExpectAsync(ExitCode.Integrity, "backup", "list", Place));
        Assert.Contains(text, await ExpectAsync(code, "restore", Place, "--as-of", time, "--data-dir", In("a")));
    }

    [Fact]
    public async Task A_time_is_refused_where_it_would_not_decide_the_state()
    {
        string member = await CreateMemberAsync();
        string folder = Path.Combine(Place, (await WriteAsync(new Source())).Id);
        string[] restore = ["restore", "--as-of", "2999-01-01T00:00Z", "--data-dir", In("a")];
        foreach (string source in (string[])[member, folder, Directory.GetFiles(folder)[0], In("missing")])
        {
            Assert.Contains("no such place", await ExpectAsync(ExitCode.Usage, [.. restore, source]));
        }

        foreach (string rival in (string[])["--backup=a", "--revision=1", "--keyspace-from=a=b"])
        {
            Assert.Contains("only one of them", await ExpectAsync(ExitCode.Usage, [.. restore, Place, rival]));
        }
    }

    [Fact]
    public async Task A_place_without_backups_does_not_pass_the_verification() =>
        Assert.Contains("no complete backup", await ExpectAsync(ExitCode.Precondition, "backup", "verify", _path));

    // No server listens on port 1, so a command that ran would exit with CannotConnect.
    [Theory]
    [InlineData("backup --all --to s3:/bucket/prefix")]
    [InlineData("backup --to s3:bucket")]
    [InlineData("snapshot save s3://bucket/file")]
    public async Task A_url_is_never_taken_for_a_local_path(string line) => Assert.Contains(
        "URL", await ExpectAsync(ExitCode.Usage, [.. line.Split(' '), "--endpoints", "127.0.0.1:1"]));

    [Theory]
    [InlineData("--incremental", "--incremental needs --all")]
    [InlineData("--all --incremental --full", "cannot be combined with --full")]
    [InlineData("--allow-inconsistent", "--allow-inconsistent needs --all")]
    [InlineData("--together --allow-inconsistent", "cannot be combined with --together")]
    [InlineData("--all --exclude a --keyspace-user a=root:x", "which this backup leaves out")]
    [InlineData("--all --only a --keyspace-user b=root:x", "which this backup leaves out")]
    [InlineData("--all --keyspace-user a=root:x --keyspace-user a=other:x", "names keyspace a twice")]
    public async Task An_option_of_a_backup_that_cannot_apply_is_refused(string options, string text) =>
        Assert.Contains(
            text,
            await ExpectAsync(ExitCode.Usage, ["backup", .. options.Split(' '), "--to", Place, "-e", "127.0.0.1:1"]));

    [Fact]
    public async Task A_subcommand_refuses_what_does_not_apply_to_its_source()
    {
        string member = await CreateMemberAsync();
        File.WriteAllText(In("key"), Convert.ToBase64String(new byte[32]));
        string[] export = ["backup", "export", member, "--to", In("exported"), "--encryption-key-file", In("key")];
        Assert.Contains("is not encrypted", await ExpectAsync(ExitCode.Usage, export));

        string chain = Directory.CreateDirectory(In("chain")).FullName;
        File.WriteAllText(Path.Combine(chain, BackupDirectory.CatalogueName), BackupDirectory.Write([]));
        foreach (string source in (string[])[chain, Directory.GetDirectories(Place)[0]])
        {
            Assert.Contains("no place of", await ExpectAsync(ExitCode.Precondition, "backup", "prune", source));
            string[] verify = ["backup", "verify", source, "--backup", "20260101T000000Z-a"];
            Assert.Contains("no cluster backup with", await ExpectAsync(ExitCode.Precondition, verify));
        }
    }

    [Theory]
    [InlineData("lost+found/#12", true)]
    [InlineData("quorate.json", true)]
    [InlineData("identity", false)]
    [InlineData("wal/1.wal", false)]
    [InlineData("peers", false)]
    [InlineData("member/snap/db", false)]
    [InlineData("n0/identity", false)]
    public async Task A_restore_accepts_a_directory_that_a_new_member_accepts(string file, bool isAccepted)
    {
        await WriteAsync(new Source());
        string path = In($"data/{file}");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, "kept");
        await ExpectAsync(isAccepted ? ExitCode.Ok : ExitCode.Precondition, "restore", Place, "--data-dir", In("data"));
        Assert.Equal("kept", File.ReadAllText(path));
        Assert.Equal(isAccepted, Directory.Exists(In("data/shards")));
    }

    [Fact]
    public async Task An_export_applies_the_whole_log_and_changes_nothing()
    {
        string data = await CreateMemberAsync();
        using (var log = WriteAheadLog.Open(new RealFileSystem(data), "wal", new WalOptions(), out WalRecovery _))
        {
            var batch = new WalBatch();
            batch.AddReset(ShardId.First, new(new(1), new(1)));
            batch.AddEntry(ShardId.First, Put(2));
            batch.AddEntry(ShardId.First, Put(3));
            batch.AddHardState(ShardId.First, new(new Term(1), ReplicaId.None, new LogIndex(2)));
            log.Write(batch);
            log.Sync();
        }

        string[] export = ["backup", "export", data, "--to", In("exported")];
        using (DataDirectoryLock.Acquire(data))
        {
            Assert.Contains("is in use", await ExpectAsync(ExitCode.Precondition, export));
        }

        string[] before = Fingerprint(data);
        Assert.Contains("It includes 1 of its log entries", await ExpectAsync(ExitCode.Ok, export));
        await ExpectAsync(ExitCode.Usage, "backup", "export", data, "--to", Path.Combine(data, "inside"));
        string restored = await ExpectAsync(ExitCode.Ok, "restore", data, "--data-dir", In("again"));

        // The member was made by a restore, so its first entry has begun an epoch. That entry has no stamp.
        long first = default(HistoryEpoch).Next(now: 0).FirstId;
        Assert.Contains($"Restored 2 versions as of revision {first + 1}", restored);
        Assert.Equal(before, Fingerprint(data));
    }

    [Fact]
    public async Task An_export_names_the_shards_that_the_member_lacks()
    {
        // The restore numbers shards by name: cache has 2 to 4, and team has 5.
        string data = await CreateMemberAsync();
        Directory.Delete(Path.Combine(data, "shards", "3"), recursive: true);
        Directory.Delete(Path.Combine(data, "shards", "5"), recursive: true);
        string said = await ExpectAsync(ExitCode.Ok, "backup", "export", data, "--to", In("exported"));
        SlotRange lost = SlotRange.Part(1, 3);
        Assert.Contains($"Keyspace cache lacks the keys of slots {lost.First} to {lost.Last}", said);
        Assert.Contains("Keyspace team is missing", said);
        string restored = await ExpectAsync(ExitCode.Ok, "restore", In("exported"), "--data-dir", In("again"));
        Assert.Contains("in 3 shards as the redis keyspace cache", restored);
        Assert.Contains("Keyspace team is missing", restored);
    }

    private static FakeMemberClock NewClock() => FakeMemberClock.WithoutPauses(maxMilliseconds: 5000);

    private static LogEntry Put(ulong index)
    {
        var command = new ByteWriter();
        new KvCommand.Put("key"u8.ToArray(), "value"u8.ToArray()).Encode(command);
        var payload = new ByteWriter();
        EntryPayload.WriteHeader(payload, default, elapsed: 0, timerTime: 0, FeatureLevel.First, count: 1);
        EntryPayload.WriteCommand(payload, new QueuedCommand(7, index, new(1), command.ToArray()));
        return new LogEntry(new LogIndex(index), new Term(1), EntryKind.Command, payload.ToArray());
    }

    private static byte[] Flipped(byte[] bytes, int at) =>
        [.. bytes[..at], (byte)(bytes[at] ^ 1), .. bytes[(at + 1)..]];

    private static string[] Fingerprint(string directory) =>
    [
        .. Directory.GetFiles(directory, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Select(
            static file => $"{file} {File.GetLastWriteTimeUtc(file).Ticks} "
                + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))),
    ];

    private static async Task<string> ExpectAsync(ExitCode expected, params string[] args)
    {
        var output = new StringWriter();
        var error = new StringWriter();
        var code = (ExitCode)await CommandLine.RunAsync(args, output, error, clock: NewClock());
        Assert.True(code == expected, $"exit code {code}: {output}{error}");
        return $"{error}{output}";
    }

    private string In(string name) => Path.Combine(_path, name);

    private async Task<string> CreateMemberAsync()
    {
        await WriteAsync(new Source());
        await ExpectAsync(ExitCode.Ok, "restore", Place, "--data-dir", In("data"));
        return In("data");
    }

    private Task<BackupManifest> WriteAsync(Source source, string? id = null) => ClusterBackup.WriteAsync(
        source, new DirectoryBackupStore(Place), id ?? BackupShelf.NewId(), BackupManifest.Manual, progress: null,
        firstNotes: [], TestContext.Current.CancellationToken);

    private async Task<BackupManifest> WriteMomentAsync(Source source, MomentFallback fallback)
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        using var store = new DirectoryBackupStore(Place);
        string id = await BackupShelf.NextIdAsync(store, stop);
        return await MomentSource.WriteAsync(source, store, id, BackupManifest.Manual, fallback, progress: null, stop);
    }

    private sealed class Views(Source source) : IMomentViews
    {
        public Task DumpAsync(KeyspaceSettings keyspace, Stream to, CancellationToken stop) =>
            source.DumpAsync(keyspace, attempt: 0, to, stop);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    // A cluster whose keyspaces have no records. Its first attempt at a moment fails.
    private sealed class Source : IRunningCluster
    {
        private int _pins;

        public TimeProvider Clock { get; } = NewClock();

        public bool IsTooOld { get; init; }

        public int FailedPins { get; init; } = 1;

        public ulong Cluster { get; init; } = 0xC1;

        public long Revision { get; init; } = 1;

        public List<KeyspaceSettings> Keyspaces { get; } = [Default, Team, Cache];

        public string[] Notes { get; set; } = [];

        public Action<KeyspaceSettings, int>? AfterFrame { get; set; }

        public Task<ClusterContents> DescribeAsync(CancellationToken stop) =>
            Task.FromResult(new ClusterContents(Cluster, [.. Keyspaces]) { Notes = [.. Notes] });

        public Task<IMomentViews> PinAsync(ClusterContents contents, CancellationToken stop) =>
            _pins++ >= FailedPins ? Task.FromResult<IMomentViews>(new Views(this))
            : IsTooOld ? throw new MomentUnsupportedException("A member is too old")
            : throw new BackupInterruptedException("a shard did not answer");

        public async Task DumpAsync(KeyspaceSettings keyspace, int attempt, Stream to, CancellationToken stop)
        {
            int shards = keyspace == Cache ? 3 : 1;
            for (int i = 0; i < shards; i++)
            {
                using var writer = new DumpWriter(new DumpHeader(Cluster, 0, Revision, -1, "test")
                {
                    Machine = keyspace == Cache ? RedisKind.Machine.Id : Catalog.KeyValue.Id,
                    Shard = new(keyspace.Shard + (ulong)i),
                    Group = shards == 1 ? default : new(i, shards, SlotRange.Part(i, shards)),
                }.Named(keyspace.Name));
                for (var frame = new ByteWriter(); writer.MoveNext(frame); frame.Clear())
                {
                    await to.WriteAsync(frame.WrittenMemory, stop);
                    AfterFrame?.Invoke(keyspace, attempt);
                }
            }
        }
    }
}
