using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Keyspaces;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>quorate restore</c>, into a running cluster or into the data directory of a new member.</summary>
internal sealed class RestoreCommand
{
    private const long MaxBump = long.MaxValue / 2; // Leaves room for the source's revisions, and for new ones.

    private readonly Argument<string?> _source = new("source")
    {
        Description = "A place with cluster backups, a directory with the backups of one keyspace, a Quorate or etcd "
            + "snapshot, or the data directory of a stopped member.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _id = Places.IdOption("the newest");
    private readonly AsOfOption _asOf = new();
    private readonly Option<long> _revision = new("--revision")
    {
        Description = "Restore the state at this revision. Default: the latest.",
        HelpName = "revision",
    };

    private readonly Option<bool> _skipHash = new("--skip-hash-check")
    {
        Description = "Accept a snapshot without a valid SHA-256, such as a database file copied from a disk.",
    };

    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description = "Raise the revision by this amount, so that clients never see a revision twice. Requires "
            + "--mark-compacted.",
        HelpName = "revisions",
    };

    private readonly Option<bool> _mark = new("--mark-compacted")
    {
        Description = "Mark the history as compacted, so that earlier watches have to start over.",
    };

    private readonly Option<bool> _allowReuse = new("--allow-id-reuse")
    {
        Description = "Restore into a cluster below feature level 18, which reuses the identifiers of lost writes.",
    };

    private readonly Option<bool> _withCredentials = new(RestoreAccess.Flag)
    {
        Description = "Also restore users, access keys, ACLs and policies, including those that were revoked since the "
            + "backup. Default: only when a whole backup is restored into a new cluster.",
    };

    private readonly Option<bool> _ignoreClock = new("--ignore-clock")
    {
        Description = "Restore although the clock is earlier than the backup, because the backup's time is wrong.",
    };

    private readonly Option<string?> _keyspace = new("--keyspace")
    {
        Description = "Restore only this keyspace, from the newest backup that has it. Default: all keyspaces.",
        HelpName = "name",
    };

    private readonly Option<string?> _as = new("--as")
    {
        Description = "Give the restored keyspace this name. Default: the name that it has in the source.",
        HelpName = "name",
    };

    private readonly Option<string> _replicas = new("--replicas")
    {
        Description = "Replication factor of the restored keyspaces: 1, 3, 5, 7 or all. Default: as in the source.",
        HelpName = "number",
    };

    private readonly Option<bool> _noLabel = new("--no-label")
    {
        Description = "Do not tie the restored keyspaces to the labels that they have in the source.",
    };

    private readonly Option<bool> _allowPlaintext = new("--allow-unencrypted")
    {
        Description = "Restore encrypted data into a cluster or directory that does not encrypt at rest. Also accept "
            + "a plaintext backup although a backup key is given.",
    };

    private readonly BackupKeyOptions _keys = new();
    private readonly EndpointsOption _endpoints = Common.ClusterEndpoints();
    private readonly EncryptionKeyOptions _encryption = new();
    private readonly OfflineRestore _offline = new();
    private readonly Catalog _catalog;

    private RestoreCommand(Catalog catalog) => _catalog = catalog;

    private Option[] OnlineOptions => [_keyspace, _as, _replicas, _allowReuse, _withCredentials];

    /// <summary>Creates the command.</summary>
    public static Command Create(Catalog catalog) => new RestoreCommand(catalog).Build();

    private static Option? FirstGiven(ParseResult parsed, IEnumerable<Option> options) =>
        options.FirstOrDefault(option => parsed.GetResult(option) is { Implicit: false });

    private static async Task<ChosenBackup?> OpenAsync(
        string source, string? id, AsOf? asOf, string? only, BackupKeys keys, CancellationToken stop)
    {
        (string place, id) = Places.Locate(source, id);
        if (asOf is not null && id is not null) { throw AsOfOption.NoPlace(source); }
        ChosenBackup? backup = await ChosenBackup.OpenAsync(Places.Open(place, keys), id, asOf, only, stop);
        return asOf is not null && backup is null ? throw AsOfOption.NoPlace(source) : backup;
    }

    private Verb Build()
    {
        var verb = new Verb(
            "restore",
            "Restore a cluster or one keyspace from a backup. With --endpoints or --keyspace, the command restores "
            + "into a running cluster. It never overwrites data, and you can repeat it after an interruption. "
            + "Otherwise it creates the data directory of a member of a new cluster: run it for each member with the "
            + "same source and --initial-cluster. Exit code 3 if the target has data, 12 if the source is damaged; "
            + "nothing is restored in these cases.",
            "quorate restore ./backups --endpoints http://127.0.0.1:2379",
            "quorate restore ./backups --keyspace team-a --as team-a-restored --as-of 2026-03-13T14:30Z",
            "quorate restore backup.db --data-dir ./restored",
            "quorate restore ./backups --revision 1000 --name a --initial-cluster "
            + "a=http://127.0.0.1:2380,b=http://127.0.0.1:22380 --initial-advertise-peer-urls http://127.0.0.1:2380 "
            + "--data-dir ./a",
            "quorate restore ./backups --keyspace-from team-a=./team-a --data-dir ./restored")
        {
            _source, _id, _asOf, _revision, _skipHash, _bump, _mark, _ignoreClock, _noLabel, _keys, _allowPlaintext,
        };
        verb.AddGroup("Options for a running cluster", OnlineOptions);
        verb.AddGroup("Options for a data directory", _offline.Options);
        verb.AddGroup("Options for encryption at rest", _encryption.File, _encryption.Command);
        verb.Add(_endpoints);
        verb.SetAction((parsed, _) => Interruptible.RunAsync(stop => RunAsync(parsed, stop)));
        return verb;
    }

    private async Task<ExitCode> RunAsync(ParseResult parsed, CancellationToken stop)
    {
        Option? online = FirstGiven(parsed, [_endpoints, .. OnlineOptions, .. _endpoints.Companions]);
        List<string> problems = [.. Problems(parsed, online)];
        AsOf? asOf = _asOf.Read(parsed);
        string? dataDirectory = _offline.DataDirectory(parsed);
        BackupKeys keys = _keys.Read(parsed, dataDirectory);
        keys = keys with { RefusesPlaintext = keys.Current is not null && !parsed.GetValue(_allowPlaintext) };
        var request = new RestoreRequest(
            parsed.GetValue(_source), parsed.GetValue(_revision), parsed.GetValue(_skipHash), parsed.GetValue(_bump),
            parsed.GetValue(_ignoreClock), parsed.GetValue(_noLabel), keys);
        OfflineRestore.Target? target = online is null ? _offline.Read(parsed, request, problems) : null;
        if (problems.Count > 0) { throw new CliException(ExitCode.Usage, string.Join(Environment.NewLine, problems)); }

        TextWriter error = parsed.InvocationConfiguration.Error;
        using var progress = new ProgressLine(error);
        bool isMember = request.Source is not null && StoppedMemberSource.IsDataDirectory(request.Source);
        if (isMember && asOf is not null) { throw AsOfOption.NoPlace(request.Source!); }
        RefuseUnusable(parsed, request, target, isMember);
        if (isMember) { target?.DemandUsable(); }
        bool usesDirectory = target is not null || isMember;
        if (!usesDirectory && FirstGiven(parsed, [_encryption.File, _encryption.Command]) is not null)
        {
            throw new CliException(
                ExitCode.Usage,
                $"{KeysFile.FlagPrefix}-file and {KeysFile.FlagPrefix}-command apply only to data directories.");
        }

        MasterKeys? masters = usesDirectory ? _encryption.Load(parsed, target?.Settings.DataDir) : null;

        // While plaintext is refused, every source that is a backup must be encrypted.
        if (keys.RefusesPlaintext && masters is null && target is not null && (!isMember || !target.Named.IsEmpty))
        {
            throw new CliException(
                ExitCode.Precondition,
                "A backup key was given, but no master key, so the new data directory would be plaintext. Nothing was "
                + $"restored. Pass {KeysFile.FlagPrefix}-file or {KeysFile.FlagPrefix}-command, or "
                + "add --allow-unencrypted. This "
                + "command does not read a member's settings file.");
        }

        if (target is null && !parsed.GetValue(_allowPlaintext)
            && (isMember ? KeysFile.Read(new RealFileSystem(request.Source!), masters) is { IsThrowaway: false }
                : keys.RefusesPlaintext))
        {
            using RpcClient client = Common.Client(parsed, _endpoints);
            await OnlineRestore.DemandEncryptionAsync(client, stop);
        }

        target = target is null ? null : target with { EncryptionKeys = masters };
        DirectoryInfo? export = isMember ? Directory.CreateTempSubdirectory("quorate-restore-") : null;
        try
        {
            using ChosenBackup? backup =
                export is not null ? await ExportAsync(request.Source!, masters, export.FullName, progress, stop)
                : request.Source is null ? null
                : await OpenAsync(request.Source, parsed.GetValue(_id), asOf, parsed.GetValue(_keyspace), keys, stop);
            progress.Clear();
            if (backup is not null && (asOf is not null || parsed.GetValue(_keyspace) is not null))
            {
                string moment = asOf is null ? "" : $", as of {BackupChoice.TimeOf(backup.Manifest):u}";
                parsed.InvocationConfiguration.Output.WriteLine($"Using backup {backup.Manifest.Id}{moment}.");
            }

            if (backup is not null) { ClusterBackupListing.PrintNotes(backup.Manifest, error); }
            if (target is null) { await RestoreOnlineAsync(parsed, request, backup, progress, stop); }
            else { _offline.Run(parsed, request, target, backup, _catalog, progress, stop); }
            return ExitCode.Ok;
        }
        finally
        {
            export?.Delete(recursive: true);
        }
    }

    private IEnumerable<string> Problems(ParseResult parsed, Option? online)
    {
        long bump = parsed.GetValue(_bump);
        if (bump is < 0 or > MaxBump) { yield return $"--bump-revision is {bump}; it must be from 0 to {MaxBump}."; }
        if (parsed.GetValue(_revision) < 0) { yield return "--revision must not be negative."; }
        if (bump > 0 != parsed.GetValue(_mark)) { yield return "--mark-compacted required if --bump-revision"; }
        if (parsed.GetValue(_asOf) is not null
            && FirstGiven(parsed, [_id, _revision, _offline.OtherSources]) is { } rival)
        {
            yield return $"--as-of and {rival.Name} both choose the state to restore. Give only one of them.";
        }

        if (online is null) { yield break; }
        if (parsed.GetValue(_source) is null) { yield return "Nothing to restore. Give the backup as an argument."; }
        if (FirstGiven(parsed, _offline.Options) is { } offline)
        {
            yield return $"{Common.TypedName(parsed, online)} restores into a running cluster, and {offline.Name} into "
                + "a data directory. Give only one of them.";
        }

        foreach (Option<string?> option in new[] { _keyspace, _as })
        {
            if (parsed.GetValue(option) is not { } name || KeyspaceRules.IsName(name)) { continue; }
            yield return $"{option.Name} is '{name}'; a keyspace name has 1 to {KeyspaceRules.MaxNameLength} "
                + "characters (a-z, 0-9, '.', '-' and '_') and starts with a letter or digit.";
        }
    }

    // These options belong to some kinds of source only.
    private void RefuseUnusable(
        ParseResult parsed, RestoreRequest request, OfflineRestore.Target? target, bool isMember)
    {
        string?[] sources = [request.Source, .. target?.Named.Select(static one => one.Source) ?? []];
        string? problem =
            parsed.GetValue(_id) is not null && (request.Source is null || isMember || File.Exists(request.Source))
                ? "--backup selects one of the cluster backups in a place, but the source is no such place."
            : request.SkipHash && !sources.Any(MayBeFile)
                ? "--skip-hash-check applies only to a snapshot file, and no source is one."
            : isMember && sources.Length == 1 && FirstGiven(parsed, _keys.Options) is { } key
                ? $"{key.Name} decrypts backups, but the source is a data directory. Its key is "
                    + $"{KeysFile.FlagPrefix}-file."
            : null;
        if (problem is not null) { throw new CliException(ExitCode.Usage, $"{problem} Nothing was restored."); }

        static bool MayBeFile(string? source) =>
            source is not null && !Directory.Exists(source) && !Places.IsRemote(source);
    }

    private async Task<ChosenBackup> ExportAsync(
        string directory, MasterKeys? masters, string place, ProgressLine progress, CancellationToken stop)
    {
        var store = new EncryptedBackupStore(new DirectoryBackupStore(place), BackupKeys.Temporary());
        BackupManifest backup = await StoppedMemberSource.ExportAsync(
            directory, masters, store, _catalog, progress, skipsDamage: false, stop);
        return new(store, backup);
    }

    private async Task RestoreOnlineAsync(
        ParseResult parsed, RestoreRequest request, ChosenBackup? backup, ProgressLine progress, CancellationToken stop)
    {
        (string? keyspace, string? name) = (parsed.GetValue(_keyspace), parsed.GetValue(_as));
        InvocationConfiguration console = parsed.InvocationConfiguration;
        using RpcClient client = Common.Client(parsed, _endpoints);
        var restore = new OnlineRestore(client, console.Output, console.Error, progress)
        {
            Replicas = parsed.GetValue(_replicas) is null ? null : KeyspaceCommand.CopiesOf(parsed, _replicas),
            DropsLabels = request.DropsLabels,
            BumpRevision = request.BumpRevision,
            IgnoresClock = request.IgnoresClock,
            AllowsReuse = parsed.GetValue(_allowReuse),
            RestoresCredentials = parsed.GetValue(_withCredentials),
        };
        RestorePlan plan;
        if (backup is null) { (plan, keyspace) = PlanOfOne(request, keyspace, name, progress); }
        else if (keyspace is not null)
        {
            plan = backup.Plan(backup.Find(keyspace), request.Revision, _catalog, progress, stop);
        }
        else if (name is null && request.Revision == 0)
        {
            await restore.ClusterAsync(backup, _catalog, stop);
            return;
        }
        else
        {
            throw new CliException(
                ExitCode.Usage, "--as and --revision apply to one keyspace of a cluster backup. Add --keyspace NAME.");
        }

        name ??= keyspace;
        if (plan.Changes && name != keyspace)
        {
            // Other users may have the right to read the topic of the new name.
            progress.Clear();
            console.Error.WriteLine($"Note: Keyspace {keyspace} had a change topic. Keyspace {name} gets none.");
            plan = plan with { Changes = false };
        }

        await restore.KeyspaceAsync(plan, name, showsRecords: backup is null, stop);
    }

    // Plans the restore of a source that holds one keyspace, and returns that keyspace's name.
    private (RestorePlan Plan, string Keyspace) PlanOfOne(
        RestoreRequest request, string? keyspace, string? name, ProgressLine progress)
    {
        progress.Show($"Verifying {request.Source}");
        RestorePlan plan = RestorePlan.Of(
            request.Source!, keyspace ?? KeyspaceRules.DefaultName, request.Revision, request.SkipHash, _catalog,
            request.Keys);
        string? recorded = plan.Newest is { } dump ? dump.Keyspace : keyspace ?? KeyspaceRules.DefaultName;
        if (keyspace is not null && recorded is not null && recorded != keyspace)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{request.Source} holds {BackupOrigin.Describe(plan.Newest!, _catalog)}, not {keyspace}. Nothing was "
                + $"restored. To rename it, give --keyspace {recorded} --as {name ?? keyspace}.");
        }

        return (plan, keyspace ?? recorded ?? name ?? throw new CliException(
            ExitCode.Usage, $"{request.Source} does not record the name of its keyspace. Give it with --keyspace."));
    }
}

/// <summary>What both forms of <c>quorate restore</c> take from the command line.</summary>
/// <param name="Source">The argument; null if none was given.</param>
/// <param name="Revision">The revision to restore; 0 for the latest.</param>
/// <param name="SkipHash">True if a snapshot may lack a valid SHA-256.</param>
/// <param name="BumpRevision">The revisions to skip. If it is above 0, the history is marked as compacted.</param>
/// <param name="IgnoresClock">True to restore even if the clock is earlier than the source.</param>
/// <param name="DropsLabels">True to restore keyspaces without their ties to labels.</param>
/// <param name="Keys">The keys that decrypt the sources.</param>
internal sealed record RestoreRequest(
    string? Source, long Revision, bool SkipHash, long BumpRevision, bool IgnoresClock, bool DropsLabels,
    BackupKeys Keys);
