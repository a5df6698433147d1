using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Host;
using Quorate.Node.Encryption;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>The form of <c>quorate restore</c> that creates the data directory of a member of a new cluster.</summary>
internal sealed class OfflineRestore
{
    private static readonly SettingKey[] Keys =
    [
        SettingKeys.Name, SettingKeys.DataDir, SettingKeys.InitialCluster, SettingKeys.InitialClusterToken,
        SettingKeys.AdvertisePeerUrls,
    ];

    // This command opens no port and takes no certificates, but the checks of an https:// peer URL ask for both.
    private static readonly RawSetting[] AnyTls =
    [
        new(SettingKeys.ListenPeerUrls, "https://localhost:2380", "--listen-peer-urls"),
        new(SettingKeys.PeerAutoTls, "true", "--peer-auto-tls"),
    ];

    // What a member keeps about itself. The restored member would take such a file for its own.
    private static readonly string[] MemberFiles =
    [
        "identity", "wal", "shards", "peers", "runs", "told", "given-up", "in-doubt", "forced", "removed", "standby",
        "known-members",
    ];

    private readonly Option<string[]> _others = new("--keyspace-from")
    {
        Description = "Restore another keyspace, of any protocol, under this name. Repeat the flag for each "
            + "keyspace, and give the same ones for every member.",
        HelpName = "name=source",
    };

    private readonly Option<bool> _asDefault = new("--as-default")
    {
        Description = "Restore into the default keyspace although the source was taken from another keyspace.",
    };

    private readonly (SettingKey Key, Option<string?> Option)[] _flags =
    [
        .. Keys.Select(static key =>
            (key, new Option<string?>("--" + key.Flag) { Description = key.Help, HelpName = key.Value })),
    ];

    /// <summary>The options that only this form has.</summary>
    public Option[] Options => [.. _flags.Select(static flag => flag.Option), _others, _asDefault];

    /// <summary><c>--keyspace-from</c>.</summary>
    public Option OtherSources => _others;

    /// <summary>The value of <c>--data-dir</c>; null if it was not given.</summary>
    public string? DataDirectory(ParseResult parsed) =>
        parsed.GetValue(_flags.Single(static flag => flag.Key == SettingKeys.DataDir).Option);

    /// <summary>Reads those options, and adds what is wrong with them to the problems.</summary>
    public Target Read(ParseResult parsed, RestoreRequest request, List<string> problems)
    {
        RawSetting[] given =
        [
            .. _flags.Where(flag => parsed.GetResult(flag.Option) is { Implicit: false })
                .Select(flag => new RawSetting(flag.Key, parsed.GetValue(flag.Option) ?? "", "--" + flag.Key.Flag)),
        ];
        bool hasTls = given.Any(static raw =>
            raw.Key == SettingKeys.AdvertisePeerUrls && raw.Value.StartsWith("https://", StringComparison.Ordinal));
        ServerSettings settings = SettingsBuilder.Build(SettingsDefaults.Start, problems, given, hasTls ? AnyTls : []);
        ImmutableArray<(string Name, string Source)> named = Named(parsed.GetValue(_others) ?? [], problems);
        if (request.Source is null && named.IsEmpty)
        {
            problems.Add("nothing to restore; give a source or --keyspace-from NAME=SOURCE.");
        }

        if (request.Source is null && (request.Revision != 0 || parsed.GetValue(_asDefault)))
        {
            problems.Add(
                "--revision and --as-default apply only to the source of the default keyspace, and none was given.");
        }

        return new(settings, named);
    }

    /// <summary>Verifies the sources, and creates the data directory.</summary>
    public void Run(
        ParseResult parsed, RestoreRequest request, Target target, ChosenBackup? backup, Catalog catalog,
        ProgressLine progress, CancellationToken stop)
    {
        var plans = new SortedDictionary<string, RestorePlan>(StringComparer.Ordinal);
        if (backup is not null)
        {
            RefuseUnusable(parsed, request, backup);
            target.DemandUsable();
        }
        else if (request.Source is not null)
        {
            plans[KeyspaceRules.DefaultName] = PlanDefault(parsed, request, catalog);
        }

        // A keyspace of --keyspace-from takes the place of the backup's keyspace of that name.
        foreach ((string name, string source) in target.Named)
        {
            plans[name] = RestorePlan.Of(source, name, revision: 0, request.SkipHash, catalog, request.Keys);
        }

        foreach (KeyspaceBackup keyspace in backup?.Manifest.Keyspaces ?? [])
        {
            string name = keyspace.Settings.Name;
            long revision = name == KeyspaceRules.DefaultName ? request.Revision : 0;
            if (!plans.ContainsKey(name)) { plans[name] = backup!.Plan(keyspace, revision, catalog, progress, stop); }
        }

        ServerSettings settings = target.Settings;
        if (settings.WrittenAs.ContainsKey(SettingKeys.InitialClusterToken.Flag)
            && plans.Values.Any(plan => plan.Continued == settings.Cluster.Value))
        {
            throw new CliException(
                ExitCode.Usage,
                "The new cluster would have the same ID as the one that was backed up "
                + $"({settings.Cluster.Value:x16}), so its backups would be mistaken for a continuation of the old "
                + "history. Give a different --initial-cluster-token.");
        }

        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (!request.IgnoresClock && plans.Values.Any(plan => plan.NotBefore > now.ToUnixTimeMilliseconds()))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"This machine's clock ({now:u}) is earlier than the backup, so identifiers could be used twice. "
                + "Nothing was restored. Correct the clock, or add --ignore-clock if the backup's time is wrong.");
        }

        if (!request.DropsLabels && plans.FirstOrDefault(static one => MemberLabels.IsValidLabel(one.Value.Label))
            is { Key: { } tied, Value.Label: var label })
        {
            throw new CliException(
                ExitCode.Precondition,
                $"Keyspace {tied} is tied to the label {label}, but a restore into data directories puts it on every "
                + "member. Nothing was restored. Restore into a running cluster with --endpoints, or add --no-label.");
        }

        RestorePlan main = plans.Remove(KeyspaceRules.DefaultName, out RestorePlan? own) ? own : new EmptyRestorePlan();
        ImmutableArray<(string Name, RestorePlan Plan)> others = [.. plans.Select(static one => (one.Key, one.Value))];
        DemandEmpty(settings.DataDir);
        ClusterStart start = ClusterStart.Founding(settings) with
        {
            Cluster = ClusterOf(settings, [main, .. plans.Values], request.BumpRevision),
        };
        NodeConfig config = ServerHost.NodeOptions(
            settings, start, catalog, ServerHost.PeerOptions(settings, tls: null)).Node;
        var run = new RestoreRun(settings.DataDir, config, request.BumpRevision, stop)
        {
            EncryptionKeys = target.EncryptionKeys,
            Clock = Invocation.ClockOf(parsed),
        };
        IEnumerable<string> lines =
        [
            .. run.Make(main, others),
            .. others.Prepend((Name: KeyspaceRules.DefaultName, Plan: main))
                .SelectMany(one => Notes(one.Name, one.Plan, catalog)),
        ];
        progress.Clear();
        foreach (string line in lines) { parsed.InvocationConfiguration.Output.WriteLine(line); }
        if (main.Advice is { } advice) { parsed.InvocationConfiguration.Error.WriteLine(advice); }
        if (plans.Values.Append(main).OfType<DumpRestorePlan>()
            .Any(static plan => plan.Access.HasFlag(DumpedAccess.Credentials)))
        {
            parsed.InvocationConfiguration.Error.WriteLine(RestoreAccess.Warning);
        }
    }

    // Like a new member, this accepts a directory with unrelated files, such as lost+found.
    private static void DemandEmpty(string path)
    {
        string? objection = File.Exists(path) ? "it is a file"
            : MemberFiles.FirstOrDefault(name => Path.Exists(Path.Combine(path, name))) is { } found
                ? $"it has '{found}' of a member or of an interrupted restore; use a new directory"
                : ForeignData.Objection(path);
        if (objection is not null)
        {
            throw new CliException(
                ExitCode.Precondition, $"data-dir \"{path}\" not empty or could not be read: {objection}");
        }
    }

    // With the settings of the source's cluster, the new one would have its id, and their members would mix. All
    // members are restored from the same sources as of the same revisions, so they derive the same id.
    private static ClusterId ClusterOf(ServerSettings settings, RestorePlan[] plans, long skipped)
    {
        bool isSameSettings = plans.Any(
            plan => plan.Newest is { } dump && ClusterIdentity.AreRelated(new(dump.Cluster), settings.Cluster));
        IEnumerable<string> sources = plans.Select(plan => string.Create(
            CultureInfo.InvariantCulture, $"{plan.Newest?.Cluster ?? 0:x16} {plan.Revision} {skipped}"));
        return isSameSettings
            ? ClusterIdentity.RestoredId(settings.Cluster, string.Join(' ', sources))
            : settings.Cluster;
    }

    // A new cluster has no placement map yet, so it cannot start with a replication factor.
    private static IEnumerable<string> Notes(string name, RestorePlan plan, Catalog catalog)
    {
        if (plan.Newest is { } from && (from.Keyspace != name || plan.IsOneOfSeveral))
        {
            yield return $"Note: keyspace {name} now holds the data of {BackupOrigin.Describe(from, catalog)}."
                + (plan.IsOneOfSeveral ? " Its directory also has backups of other keyspaces or clusters." : "");
        }

        if (plan.Kind.RestoreWarning is { } loss) { yield return $"Warning: keyspace {name}: {loss}"; }
        string tie = MemberLabels.IsValidLabel(plan.Label) ? $" --label {plan.Label}" : "";
        if (!plan.Sites.IsEmpty)
        {
            yield return $"Note: each site of keyspace {name} is now on all members, so none works without a quorum. "
                + $"After the start, run 'quorate keyspace update {name} --replicas {Math.Max(1, plan.Replicas)}"
                + $"{tie}'.";
        }
        else if (plan.Replicas > 0)
        {
            yield return $"Note: keyspace {name} had a replication factor of {plan.Replicas}, but all members now hold "
                + $"copies of it. After the start, run 'quorate keyspace update {name} --replicas {plan.Replicas}"
                + $"{tie}'.";
        }

        if (!plan.Erasure.IsNone)
        {
            yield return $"Note: keyspace {name} uses the erasure code {plan.Erasure} only for new data. To code the "
                + "restored data too, restore into a running cluster with --endpoints.";
        }

        if (plan.Changes)
        {
            yield return $"Note: keyspace {name} had a change topic. After the start, run "
                + $"'quorate keyspace update {name} --changes on'.";
        }
    }

    private void RefuseUnusable(ParseResult parsed, RestoreRequest request, ChosenBackup backup)
    {
        if (parsed.GetValue(_asDefault))
        {
            throw new CliException(
                ExitCode.Usage,
                "--as-default applies to the backup of one keyspace, but the source has a whole cluster. Nothing was "
                + "restored. Give that keyspace's file as the source, or restore it into a running cluster with "
                + "--keyspace NAME --as default.");
        }

        if (request.Revision != 0) { _ = backup.Find(KeyspaceRules.DefaultName); }
    }

    private RestorePlan PlanDefault(ParseResult parsed, RestoreRequest request, Catalog catalog)
    {
        string source = request.Source!;
        var plan = RestorePlan.Of(
            source, KeyspaceRules.DefaultName, request.Revision, request.SkipHash, catalog, request.Keys);
        if (plan.Kind != Catalog.KeyValue)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{source} has a {plan.Kind.Name} keyspace, but default is an etcd keyspace; give "
                + $"--keyspace-from NAME={source}.");
        }

        if (plan.Newest is { Keyspace: not KeyspaceRules.DefaultName } other && !parsed.GetValue(_asDefault))
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{source} holds {BackupOrigin.Describe(other, catalog)}, not default. Nothing was restored. Give "
                + $"--keyspace-from {other.Keyspace ?? "NAME"}={source}, or add --as-default.");
        }

        return plan;
    }

    // In order of name, so that each has the same shard on all members.
    private static ImmutableArray<(string Name, string Source)> Named(string[] texts, List<string> problems)
    {
        var named = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string text in texts)
        {
            int end = text.IndexOf('=', StringComparison.Ordinal);
            if (end < 0 || end == text.Length - 1 || !KeyspaceRules.IsName(text.AsSpan(0, end))
                || text[..end] == KeyspaceRules.DefaultName)
            {
                problems.Add(
                    $"--keyspace-from is '{text}'; it must be NAME=SOURCE, with the name of a keyspace other than "
                    + "default.");
            }
            else if (!named.TryAdd(text[..end], text[(end + 1)..]))
            {
                problems.Add($"--keyspace-from names {text[..end]} twice.");
            }
        }

        return [.. named.Select(static one => (one.Key, one.Value))];
    }

    /// <summary>The member to create.</summary>
    /// <param name="Settings">Its name, directory and cluster.</param>
    /// <param name="Named">The sources of --keyspace-from.</param>
    internal sealed record Target(ServerSettings Settings, ImmutableArray<(string Name, string Source)> Named)
    {
        /// <summary>The master keys with which its directory is encrypted; null if it is not.</summary>
        public MasterKeys? EncryptionKeys { get; init; }

        /// <summary>Checks the directory before a whole cluster is read, which may take long.</summary>
        /// <exception cref="CliException">No directory was given, or it is not empty.</exception>
        public void DemandUsable()
        {
            if (!Settings.WrittenAs.ContainsKey(SettingKeys.DataDir.Flag))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "Give --endpoints to restore into a running cluster, or --data-dir to create the data directory "
                    + "of a new member.");
            }

            DemandEmpty(Settings.DataDir);
        }
    }
}
