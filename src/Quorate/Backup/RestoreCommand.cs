using System.Collections.Immutable;
using System.CommandLine;
using Quorate.Cli;
using Quorate.Settings;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>quorate restore</c>: the data directory of one member of a new cluster, from snapshots (etcd's too) and directories of backups.</summary>
internal static class RestoreCommand
{
    private static readonly SettingKey[] Keys =
    [
        SettingKeys.Name, SettingKeys.DataDir, SettingKeys.InitialCluster, SettingKeys.InitialClusterToken, SettingKeys.AdvertisePeerUrls,
    ];

    /// <summary>Creates the verb.</summary>
    public static Command Create(Catalog catalog)
    {
        var source = new Argument<string?>("source")
        {
            Description = "The source of the default keyspace: a Quorate or etcd snapshot, or a directory written by "
                + "'quorate backup'.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var others = new Option<string[]>("--keyspace-from")
        {
            Description = "Restore another keyspace, of any protocol, under this name. Repeat the flag for each "
                + "keyspace, and give the same ones for every member.",
            HelpName = "name=source",
        };
        var asDefault = new Option<bool>("--as-default")
        {
            Description = "Restore into the default keyspace although the source was taken from another keyspace.",
        };
        var revision = new Option<long>("--revision")
        {
            Description = "Restore the state at this revision. Default: the latest.",
            HelpName = "revision",
        };
        var skipHash = new Option<bool>("--skip-hash-check")
        {
            Description = "Accept a snapshot without a valid SHA-256, such as a database file copied from a disk.",
        };
        var bump = new Option<long>("--bump-revision")
        {
            Description = "Raise the revision by this amount, so that clients never see a revision twice. Requires "
                + "--mark-compacted.",
            HelpName = "revisions",
        };
        var mark = new Option<bool>("--mark-compacted")
        {
            Description = "Mark the history as compacted, so that earlier watches have to start over.",
        };
        var verb = new Verb(
            "restore",
            "Restore a snapshot or backup into the data directory of a member of a new cluster. Run it for each member "
            + "with the same source and the same --initial-cluster, then start the members. Exit code 12 if the source "
            + "is damaged; nothing is restored in that case.",
            "quorate restore backup.db --data-dir ./restored",
            "quorate restore ./backups --revision 1000 --name a --initial-cluster a=http://127.0.0.1:2380,b=http://127.0.0.1:22380 "
            + "--initial-advertise-peer-urls http://127.0.0.1:2380 --data-dir ./a",
            "quorate restore ./backups --keyspace-from team-a=./team-a --data-dir ./restored")
        {
            source, others, asDefault, revision, skipHash, bump, mark,
        };
        var flags = new List<(SettingKey Key, Option<string?> Option)>();
        foreach (SettingKey key in Keys)
        {
            var option = new Option<string?>("--" + key.Flag) { Description = key.Help, HelpName = key.Value };
            flags.Add((key, option));
            verb.Add(option);
        }

        verb.SetAction(parsed =>
        {
            var problems = new List<string>();
            RawSetting[] given =
            [
                .. flags.Where(flag => parsed.GetResult(flag.Option) is { Implicit: false })
                    .Select(flag => new RawSetting(flag.Key, parsed.GetValue(flag.Option) ?? "", "--" + flag.Key.Flag)),
            ];
            ServerSettings settings = SettingsBuilder.Build(SettingsDefaults.Start, problems, given);
            long skipped = parsed.GetValue(bump);
            if (skipped < 0) { problems.Add($"--bump-revision is {skipped}; it must be at least 0."); }
            if (skipped > 0 != parsed.GetValue(mark)) { problems.Add("--mark-compacted required if --bump-revision"); }
            ImmutableArray<(string Name, string Source)> named = Named(parsed.GetValue(others) ?? [], problems);
            if (parsed.GetValue(source) is null && named.IsEmpty)
            {
                problems.Add("nothing to restore; give a source or --keyspace-from NAME=SOURCE.");
            }

            if (parsed.GetValue(source) is null && (parsed.GetValue(revision) != 0 || parsed.GetValue(asDefault)))
            {
                problems.Add(
                    "--revision and --as-default apply only to the source of the default keyspace, and none was "
                    + "given.");
            }

            if (problems.Count > 0) { throw new CliException(ExitCode.Usage, string.Join(Environment.NewLine, problems)); }

            bool skips = parsed.GetValue(skipHash);
            RestorePlan main = parsed.GetValue(source) is { } path
                ? RestorePlan.Of(path, KeyspaceRules.DefaultName, parsed.GetValue(revision), skips, catalog)
                : new EmptyRestorePlan();
            if (main.Kind != Catalog.KeyValue)
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{parsed.GetValue(source)} has a {main.Kind.Name} keyspace, but default is an etcd keyspace; give "
                    + $"--keyspace-from NAME={parsed.GetValue(source)}.");
            }

            if (main.Newest is { Keyspace: not KeyspaceRules.DefaultName } other && !parsed.GetValue(asDefault))
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{parsed.GetValue(source)} holds {BackupOrigin.Describe(other)}, not default. "
                    + $"Nothing was restored. Give --keyspace-from {other.Keyspace ?? "NAME"}="
                    + $"{parsed.GetValue(source)}, or add --as-default.");
            }

            ImmutableArray<(string Name, RestorePlan Plan)> keyspaces =
                [.. named.Select(one => (one.Name, RestorePlan.Of(one.Source, one.Name, revision: 0, skips, catalog)))];
            RestorePlan[] plans = [main, .. keyspaces.Select(static one => one.Plan)];
            if (settings.WrittenAs.ContainsKey(SettingKeys.InitialClusterToken.Flag)
                && plans.Any(plan => plan.Continued == settings.Cluster.Value))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "The new cluster would have the same ID as the one that was backed up "
                    + $"({settings.Cluster.Value:x16}), so its backups would be mistaken for a continuation of the old "
                    + "history. Give a different --initial-cluster-token.");
            }

            new RestoreRun(settings, catalog, skipped, parsed.GetValue(mark)).Make(main, keyspaces, parsed.InvocationConfiguration.Output);
            foreach ((string name, RestorePlan plan) in keyspaces.Prepend((KeyspaceRules.DefaultName, main)))
            {
                if (plan.Newest is not { } from || (from.Keyspace == name && !plan.IsOneOfSeveral)) { continue; }
                parsed.InvocationConfiguration.Output.WriteLine(
                    $"Note: keyspace {name} now holds the data of {BackupOrigin.Describe(from)}."
                    + (plan.IsOneOfSeveral ? " Its directory also has backups of other keyspaces or clusters." : ""));
            }

            if (main.Advice is { } advice) { parsed.InvocationConfiguration.Error.WriteLine(advice); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // In order of name, so that each has the same shard on all members.
    private static ImmutableArray<(string Name, string Source)> Named(string[] texts, List<string> problems)
    {
        var named = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string text in texts)
        {
            int end = text.IndexOf('=', StringComparison.Ordinal);
            if (end < 0 || end == text.Length - 1 || !KeyspaceRules.IsName(text.AsSpan(0, end)) || text[..end] == KeyspaceRules.DefaultName)
            {
                problems.Add($"--keyspace-from is '{text}'; it must be NAME=SOURCE, with the name of a keyspace other than default.");
            }
            else if (!named.TryAdd(text[..end], text[(end + 1)..])) { problems.Add($"--keyspace-from names {text[..end]} twice."); }
        }

        return [.. named.Select(static one => (one.Key, one.Value))];
    }
}
