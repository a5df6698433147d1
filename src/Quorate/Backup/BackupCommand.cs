using System.CommandLine;
using System.Globalization;
using System.Net.Security;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Placements;
using Quorate.Settings;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>quorate backup</c> and <c>quorate backup list|verify|prune|export</c>.</summary>
internal static class BackupCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        Option<string?> to = To();
        var all = new Option<bool>("--all")
        {
            Description = "Back up the whole cluster: every keyspace with its settings and users, as of one moment. "
                + "Writes pause briefly, and for 2 s at most. Exit code 4 if no moment can be found.",
        };
        var together = new Option<bool>("--together")
        {
            Description = "Like --all, but also fail if the members are too old for transactions, and therefore for a "
                + "backup as of one moment.",
        };
        var inconsistent = new Option<bool>("--allow-inconsistent")
        {
            Description = "With --all, read the shards one after another if no moment can be found. The backup may "
                + "then have only a part of a transaction.",
        };
        var full = new Option<bool>("--full")
        {
            Description = "With --all, write each keyspace as one snapshot file, even if the place is incremental.",
        };
        Option<bool> incremental = Places.IncrementalOption();
        var only = new Option<string[]>("--only")
        {
            Description = "With --all or --together, include only this keyspace and default. Repeat the flag for each "
                + "one.",
            HelpName = "keyspace",
        };
        var every = new Option<string?>("--every")
        {
            Description = "Keep running, and take a backup at this interval, such as 10m or 1h. An outage of the "
                + "cluster or the storage does not end the command. Default: take one backup.",
            HelpName = "duration",
        };
        var exclude = new Option<string[]>("--exclude")
        {
            Description = "With --all, leave out this keyspace, for example because it has no quorum. Repeat the flag "
                + "for each one.",
            HelpName = "keyspace",
        };
        var logins = new KeyspaceLoginOption();
        var skipDamaged = new SkipDamagedOption();
        var keyOptions = new BackupKeyOptions();
        Option<bool> unencrypted = BackupKeyOptions.AllowUnencrypted();
        EndpointsOption endpoints = Common.Endpoints();
        var verb = new Verb(
            "backup",
            "Back up a running cluster, or one of its keyspaces. With --all, each backup is a folder that "
            + "restores the whole cluster. Without it, the first backup of the keyspace is full, and later ones "
            + "are incremental. "
            + "Existing backups are never changed. If a run is interrupted, run it again.",
            "quorate backup --all --to ./backups", "quorate backup --all --incremental --to ./hourly --every 1h",
            "quorate backup --to ./backups-default --every 10m", "quorate backup list ./backups",
            "quorate backup verify ./backups")
        {
            to, all, together, incremental, full, inconsistent, every, only, exclude, logins, keyOptions, unencrypted,
            skipDamaged, endpoints, List(), Verify(), Prune(), Export(), ScheduleCommand.Create(),
        };
        verb.SetAction(async (parsed, stop) =>
        {
            string place = PlaceOf(parsed, to);
            TimeSpan? pause = parsed.GetValue(every) is { } text ? Pause(text) : null;
            string[] excluded = parsed.GetValue(exclude) ?? [];
            string[] named = parsed.GetValue(only) ?? [];
            bool isCluster = parsed.GetValue(all) || parsed.GetValue(together);
            if (named.Length > 0 && (!isCluster || excluded.Length > 0))
            {
                throw new CliException(
                    ExitCode.Usage, "--only needs --all or --together, and cannot be combined with --exclude.");
            }

            if (excluded.Contains(KeyspaceRules.DefaultName) || (excluded.Length > 0 && !isCluster))
            {
                throw new CliException(
                    ExitCode.Usage, "--exclude needs --all, and cannot name default, which has the cluster's users.");
            }

            if (parsed.GetValue(full) && !isCluster)
            {
                throw new CliException(ExitCode.Usage, "--full needs --all or --together.");
            }

            if (parsed.GetValue(inconsistent) && (!isCluster || parsed.GetValue(together)))
            {
                throw new CliException(
                    ExitCode.Usage, "--allow-inconsistent needs --all, and cannot be combined with --together.");
            }

            if (parsed.GetValue(incremental) && (!isCluster || parsed.GetValue(full)))
            {
                throw new CliException(
                    ExitCode.Usage, "--incremental needs --all or --together, and cannot be combined with --full.");
            }

            if (parsed.GetValue(skipDamaged) && (!isCluster || pause is not null || parsed.GetValue(incremental)))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "--skip-damaged needs --all, and cannot be combined with --every or --incremental.");
            }

            BackupKeys keys = keyOptions.Read(parsed, Places.IsRemote(place) ? null : place);
            bool allowsUnencrypted = parsed.GetValue(unencrypted);
            TextWriter error = parsed.InvocationConfiguration.Error;
            if (!isCluster)
            {
                await DemandOneKeyspaceAsync(parsed, place, logins, stop);
                return (int)await BackupLoop.RunAsync(
                    pause, error, () => KeyspaceAsync(parsed, endpoints, place, keys, allowsUnencrypted, stop), stop);
            }

            if (endpoints.NamesKeyspace(parsed))
            {
                throw new CliException(
                    ExitCode.Usage,
                    parsed.GetValue(together)
                        ? "--together does not take --keyspace. Name the keyspaces with --only."
                        : "--all backs up every keyspace. Leave out --keyspace or --all.");
            }

            using IBackupStore store = OpenForCluster(place, keys);
            Func<string, EndpointAccess> access = logins.Access(parsed, endpoints);
            if (logins.Keyspaces(parsed).FirstOrDefault(IsLeftOut) is { } unused)
            {
                throw new CliException(
                    ExitCode.Usage, $"{logins.Name} names keyspace {unused}, which this backup leaves out.");
            }

            (string, string)[] expected =
            [
                .. excluded.Select(name => (exclude.Name, name)),
                .. logins.Keyspaces(parsed).Select(name => (logins.Name, name)),
            ];
            MomentFallback fallback = parsed.GetValue(together) ? MomentFallback.Never
                : parsed.GetValue(inconsistent) ? MomentFallback.Always
                : MomentFallback.WithoutTransactions;
            return await Interruptible.RunAsync(
                signal => BackupLoop.RunAsync(pause, error, () => BackUpAsync(signal), signal));

            bool IsLeftOut(string name) => excluded.Contains(name)
                || (named.Length > 0 && name != KeyspaceRules.DefaultName && !named.Contains(name));

            async Task BackUpAsync(CancellationToken signal)
            {
                await ClusterAsync(parsed, Source(), fallback, store, signal);
                expected = []; // The names were no typing errors, so their deletion must not end the backups.
            }

            RpcBackupSource Source()
            {
                SslClientAuthenticationOptions? renewed = endpoints.Tls(parsed);
                Uri[] members = Common.EndpointUris(parsed, endpoints);
                return new(
                    members, keyspace => access(keyspace) with { Tls = renewed }, DoorTable.Kinds.Catalog,
                    QuorumAdvice.FindLossAsync, excluded, named)
                {
                    SkipsDamage = parsed.GetValue(skipDamaged),
                    RefusesEncrypted = keys.Current is null && !allowsUnencrypted,
                    IsFull = parsed.GetValue(full),
                    StartsIncrements = parsed.GetValue(incremental),
                    Expected = expected,
                };
            }
        });
        return verb;
    }

    // Each run has a new client, because certificates are renewed while the command runs.
    private static async Task KeyspaceAsync(
        ParseResult parsed, EndpointsOption endpoints, string directory, BackupKeys keys, bool allowsUnencrypted,
        CancellationToken stop)
    {
        using RpcClient client = Common.Client(parsed, endpoints);
        InvocationConfiguration console = parsed.InvocationConfiguration;
        var download = new DumpDownload(
            client, () => Common.Client(parsed, endpoints, KeyspaceRules.DefaultName), console.Error)
        {
            Keys = keys,
            AllowsUnencrypted = allowsUnencrypted,
        };
        var run = new BackupRun(client, download, DoorTable.Kinds.Catalog);
        BackupEntry entry = await Calls.RunAsync(() => run.OnceAsync(directory, stop));
        console.Output.WriteLine(Text(entry, keys.Current?.Id));
    }

    private static async Task ClusterAsync(
        ParseResult parsed, RpcBackupSource source, MomentFallback fallback, IBackupStore store, CancellationToken stop)
    {
        try
        {
            string id = await BackupShelf.NextIdAsync(store, stop);
            bool suggestsIncrements = !source.IsFull && !source.StartsIncrements
                && !(await BackupShelf.ListAsync(store, stop)).Any(static one => one.IsComplete);
            await WriteAsync(
                parsed, suggestsIncrements,
                progress => MomentSource.WriteAsync(
                    source, store, id, BackupManifest.Manual, fallback, progress, stop));
        }
        catch (MomentUnsupportedException e)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{e.Message}. No backup was written. Upgrade all members first, or use --all.", e);
        }
        catch (BackupInterruptedException e)
        {
            string lastResort = fallback == MomentFallback.Always || e.IsFinal
                ? ""
                : " With --all, --allow-inconsistent accepts a backup that may have only a part of a transaction.";
            throw new CliException(
                ExitCode.CannotConnect,
                $"{e.Message}. No backup was written. Give several members as --endpoints. If 'quorate cluster "
                + $"status' shows a keyspace without a quorum, --exclude leaves it out.{lastResort}", e);
        }
    }

    private static async Task WriteAsync(
        ParseResult parsed, bool suggestsIncrements, Func<ProgressLine, Task<BackupManifest>> write)
    {
        InvocationConfiguration console = parsed.InvocationConfiguration;
        using var progress = new ProgressLine(console.Error);
        BackupManifest backup = await write(progress);
        progress.Clear();
        ClusterBackupListing.Print(backup, console.Output, console.Error, suggestsIncrements);
        SkipDamagedOption.DemandWhole(backup);
    }

    private static async Task DemandOneKeyspaceAsync(
        ParseResult parsed, string place, Option logins, CancellationToken stop)
    {
        if (Places.IsRemote(place) || parsed.GetResult(logins) is { Implicit: false })
        {
            throw new CliException(
                ExitCode.Usage, $"A URL in --to, and {logins.Name}, need --all. Nothing was backed up.");
        }

        using var store = new DirectoryBackupStore(place);
        if (BackupDirectory.IsAt(place) || (await BackupShelf.ListAsync(store, stop)).Count == 0) { return; }
        throw new CliException(
            ExitCode.Precondition, $"{place} holds cluster backups. Add --all, or give another directory with --to.");
    }

    private static IBackupStore OpenForCluster(string place, BackupKeys keys) =>
        !Places.IsRemote(place) && BackupDirectory.IsAt(place)
            ? throw new CliException(
                ExitCode.Precondition, $"{place} holds the backups of one keyspace. Give another directory with --to.")
            : Places.Open(place, keys);

    private static Verb Export()
    {
        var directory = new Argument<string>("directory") { Description = "The data directory of a stopped member." };
        Option<string?> to = To();
        var keyOptions = new BackupKeyOptions();
        var keys = new EncryptionKeyOptions();
        var skipDamaged = new SkipDamagedOption();
        Option<bool> unencrypted = BackupKeyOptions.AllowUnencrypted();
        var verb = new Verb(
            "export",
            "Write the data of a stopped member as a cluster backup. The command applies the member's whole log, names "
            + "the shards that the member does not hold, and never changes the directory. Exit code 3 if the member is "
            + "running, 12 if its files are damaged.",
            "quorate backup export ./default.quorate --to ./backups")
        {
            directory, to, keys.File, keys.Command, keyOptions, unencrypted, skipDamaged,
        };
        verb.SetAction((parsed, _) => Interruptible.RunAsync(async stop =>
        {
            (string from, string place) = (parsed.GetValue(directory)!, PlaceOf(parsed, to));
            if (from.Length > 0 && !Places.IsRemote(place) && WithSeparator(place).StartsWith(
                WithSeparator(from), StringComparison.Ordinal))
            {
                throw new CliException(ExitCode.Usage, "--to is inside the data directory. Give a place outside it.");
            }

            MasterKeys? masters = keys.Load(parsed);
            BackupKeys backupKeys = keyOptions.Read(parsed, Places.IsRemote(place) ? null : place);
            if ((parsed.GetResult(keys.File) ?? parsed.GetResult(keys.Command)) is { Implicit: false } given
                && StoppedMemberSource.IsDataDirectory(from)
                && KeysFile.Read(new RealFileSystem(from), masters) is null)
            {
                throw new CliException(
                    ExitCode.Usage,
                    $"{given.Option.Name} does not apply, because {from} is not encrypted. To encrypt the export, "
                    + $"give {BackupKeys.Flag}-file or {BackupKeys.Flag}-command.");
            }

            if (backupKeys.Current is null && !parsed.GetValue(unencrypted) && StoppedMemberSource.IsDataDirectory(from)
                && KeysFile.Read(new RealFileSystem(from), masters) is { IsThrowaway: false })
            {
                throw BackupKeys.Unprotected();
            }

            using IBackupStore store = OpenForCluster(place, backupKeys);
            Catalog catalog = DoorTable.Kinds.Catalog;
            await WriteAsync(parsed, suggestsIncrements: false, progress => StoppedMemberSource.ExportAsync(
                from, masters, store, catalog, progress, parsed.GetValue(skipDamaged), stop));
            return ExitCode.Ok;
        }));
        return verb;

        static string WithSeparator(string path) => Path.GetFullPath(path + Path.DirectorySeparatorChar);
    }

    private static Verb List()
    {
        var path = new Argument<string>("directory") { Description = "The place that holds the backups." };
        Option<string> format = Common.Format();
        var keyOptions = new BackupKeyOptions();
        var verb = new Verb("list", "List the backups in a place, oldest first.", "quorate backup list ./backups")
        {
            path, format, keyOptions,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            (string place, string? id) = Places.Locate(parsed.GetValue(path)!, id: null);
            (TextWriter output, bool asJson) = (parsed.InvocationConfiguration.Output, Common.IsJson(parsed, format));
            BackupKeys keys = keyOptions.Read(parsed);
            BackupDirectory? directory = Existing(place, id, keys);
            foreach (BackupEntry entry in directory?.Entries ?? [])
            {
                ulong? keyId = DumpFile.KeyIdOf(directory!.PathOf(entry));
                output.WriteLine(asJson ? Json(entry, keyId).ToJsonString() : Text(entry, keyId));
            }

            using IBackupStore store = Places.Open(place, keys);
            IEnumerable<StoredBackup> backups = await FindAsync(store, id, stop);
            return (int)await ClusterBackupListing.ListAsync(store, backups, asJson, output, stop);
        });
        return verb;
    }

    private static Verb Verify()
    {
        var path = new Argument<string>("directory") { Description = "The place that holds the backups." };
        Option<string?> only = Places.IdOption("all backups");
        var keyOptions = new BackupKeyOptions();
        var verb = new Verb(
            "verify",
            "Read all files of the backups and verify their checksums. Exit code 3 if the place has no complete backup "
            + "or a backup's key is missing, 12 if a file is damaged or missing.",
            "quorate backup verify ./backups")
        {
            path, only, keyOptions,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            (string place, string? id) = Places.Locate(parsed.GetValue(path)!, parsed.GetValue(only));
            InvocationConfiguration console = parsed.InvocationConfiguration;
            BackupKeys keys = keyOptions.Read(parsed);
            BackupDirectory? directory = Existing(place, id, keys);
            ExitCode own = directory is null ? ExitCode.Ok : Verify(directory, console.Output, console.Error);
            using IBackupStore store = Places.Open(place, keys);
            IReadOnlyList<StoredBackup> backups = await FindAsync(store, id, stop);
            ExitCode code = await ClusterBackupListing.VerifyAsync(store, backups, console.Output, console.Error, stop);
            if (directory is not { Entries.IsEmpty: false } && !backups.Any(static one => one.IsComplete))
            {
                throw new CliException(ExitCode.Precondition, $"{store.Place} has no complete backup.");
            }

            return Math.Max((int)own, (int)code);
        });
        return verb;
    }

    private static Verb Prune()
    {
        var path = new Argument<string>("directory") { Description = "The place that holds the backups." };
        var keyOptions = new BackupKeyOptions();
        var verb = new Verb(
            "prune",
            "Delete the shared rows and chunks that no backup in a place needs. Run it after you delete backups. "
            + "It also deletes incomplete backups that have written nothing for a day. "
            + "Other backups may run meanwhile. Exit code 3 if a backup's key is missing, 12 if its manifest or list "
            + "of shared files is damaged.",
            "quorate backup prune ./backups")
        {
            path, keyOptions,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            string place = parsed.GetValue(path)!;
            BackupKeys keys = keyOptions.Read(parsed);
            _ = Existing(place, id: null, keys);
            if (Places.Locate(place, id: null).Id is not null
                || (!Places.IsRemote(place) && BackupDirectory.IsAt(place)))
            {
                throw new CliException(
                    ExitCode.Precondition, $"{place} is no place of cluster backups. Nothing was deleted.");
            }

            using IBackupStore store = Places.Open(place, keys);
            TextWriter output = parsed.InvocationConfiguration.Output;
            List<string> abandoned = await DeleteAbandonedAsync(store, output, stop);
            long count = await ChunkPruning.RunAsync(store, stop);
            output.WriteLine($"Deleted {count} unused chunk{(count == 1 ? "" : "s")}.");

            // This comes last, because it needs a permission that operators easily forget.
            foreach (string id in abandoned) { await store.AbortUploadsAsync(id, stop); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // Returns the ids of the deleted backups.
    private static async Task<List<string>> DeleteAbandonedAsync(
        IBackupStore store, TextWriter output, CancellationToken stop)
    {
        IReadOnlyList<StoredBackup> backups = await BackupShelf.ListAsync(store, stop);
        List<string> deleted = [];
        foreach ((int index, StoredBackup backup) in backups.Index().Where(static one => !one.Item.IsComplete))
        {
            bool isOvertaken = backups.Skip(index).Any(static one => one.IsComplete);
            if (await BackupShelf.IsAbandonedAsync(store, backup, isOvertaken, stop))
            {
                await BackupShelf.DeleteAsync(store, backup, stop);
                deleted.Add(backup.Id);
                output.WriteLine($"Deleted the incomplete backup {backup.Id}.");
            }
            else { output.WriteLine($"Kept the incomplete backup {backup.Id} for a day, because it may be running."); }
        }

        return deleted;
    }

    private static ExitCode Verify(BackupDirectory directory, TextWriter output, TextWriter error)
    {
        ExitCode code = ExitCode.Ok;
        foreach (BackupEntry entry in directory.Entries)
        {
            try
            {
                directory.Verify(entry, DoorTable.Kinds.Catalog);
                output.WriteLine($"{entry.Name} good");
                if (directory.Keys.Current is not null && DumpFile.KeyIdOf(directory.PathOf(entry)) is null)
                {
                    error.WriteLine($"  {ClusterBackupListing.PlaintextWarning}");
                }
            }
            catch (CorruptFileException e)
            {
                code = ExitCode.Integrity;
                output.WriteLine($"{entry.Name} damaged: {e.Message}");
            }
            catch (BackupKeyException e)
            {
                if (code == ExitCode.Ok) { code = ExitCode.Precondition; }
                output.WriteLine($"{entry.Name} not verified: {e.Message}");
            }
        }

        return code;
    }

    private static async Task<IReadOnlyList<StoredBackup>> FindAsync(
        IBackupStore store, string? id, CancellationToken stop) =>
        id is null ? await BackupShelf.ListAsync(store, stop)
        : await store.ListAsync(id, stop).AnyAsync(stop) ? [new(id, default, IsComplete: true, [])]
        : throw new CliException(ExitCode.Precondition, $"{store.Place} has no cluster backup with the id {id}.");

    private static Option<string?> To() => new("--to")
    {
        Description = "The place for the backups. A directory is created if it does not exist.",
        HelpName = "directory",
    };

    private static string PlaceOf(ParseResult parsed, Option<string?> to) =>
        parsed.GetValue(to) is { Length: > 0 } place
            ? place
            : throw new CliException(ExitCode.Usage, "--to is missing; give the backup directory.");

    // The backups of one keyspace in a place; null if it is remote, or if a cluster backup was named.
    private static BackupDirectory? Existing(string place, string? id, BackupKeys keys) =>
        Places.IsRemote(place) || id is not null ? null
        : Directory.Exists(place) ? BackupDirectory.Read(place, keys)
        : throw new CliException(ExitCode.Precondition, $"there is no directory {place}");

    private static TimeSpan Pause(string text) =>
        DurationText.TryParse(text, out TimeSpan pause) && pause is { TotalMilliseconds: >= 100, TotalDays: <= 365 }
            ? pause
            : throw new CliException(
                ExitCode.Usage,
                $"--every is '{text}'; it must be a duration from 100ms to 365d, such as 10m or 1h30m.");

    private static string Text(BackupEntry entry, ulong? keyId)
    {
        DumpHeader header = entry.Header;
        string unit = header.Machine == Catalog.KeyValue.Id
            ? "revision"
            : $"{DoorTable.Kinds.Catalog.NameOf(header.Machine)} entry";
        string content = header.IsIncrement
            ? $"revisions {header.Since + 1} to {header.Revision}"
            : $"full backup as of {unit} {header.Revision}";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{entry.Name}  {content}{(header.Group == default ? "" : $" in {header.Group.Count} shards")}, "
            + $"{entry.Bytes} bytes, {entry.Taken:u}, of {BackupOrigin.Describe(header, DoorTable.Kinds.Catalog)}"
            + $"{ClusterBackupListing.Encryption(keyId)}");
    }

    private static JsonObject Json(BackupEntry entry, ulong? keyId) => new()
    {
        ["file"] = entry.Name,
        ["keyspace"] = entry.Header.Keyspace,
        ["shard"] = entry.Header.Shard.Value,
        ["kind"] = DoorTable.Kinds.Catalog.NameOf(entry.Header.Machine),
        ["since"] = entry.Header.Since,
        ["revision"] = entry.Header.Revision,
        ["compacted"] = entry.Header.Compacted,
        ["cluster"] = entry.Header.Cluster.ToString("x16", CultureInfo.InvariantCulture),
        ["bytes"] = entry.Bytes,
        ["sha256"] = entry.Sha256,
        ["taken"] = entry.Taken.ToString("u", CultureInfo.InvariantCulture),
        ["keyId"] = keyId is { } key ? MasterKey.Format(key) : null,
    };
}
