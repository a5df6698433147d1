using System.Collections.Immutable;
using System.CommandLine;
using System.Text.RegularExpressions;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Client;
using Quorate.Migrate;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary><c>quorate migrate from-kafka</c>.</summary>
internal static class MigrateKafkaCommand
{
    /// <summary>Creates the command.</summary>
    public static Verb Create()
    {
        var from = new MigrationSideOptions(
            "from", "Bootstrap servers of the source, separated by commas: HOST:PORT, or kafkas://HOST:PORT for TLS.",
            "that may read all topics, their settings and all groups");
        var to = new MigrationSideOptions(
            "to", "Kafka listeners of the destination, in the same form. Give several members for failover.",
            "with all permissions for topics and groups");
        var fromRegistry = new MigrationSideOptions(
            "from-registry", "URLs of the source's schema registry, separated by commas. Default: copy no schemas.",
            "that may read all subjects and their settings", isRequired: false);
        var toRegistry = new MigrationSideOptions(
            "to-registry", "URLs of the destination's schema registry. Its user and TLS default to those of --to.",
            "with all permissions for topics, and AlterConfigs on the cluster,", isRequired: false);
        var mechanism = new Option<string>("--from-sasl-mechanism")
        {
            Description = "How --from-user logs in. PLAIN sends the password, so use it with TLS. "
                + $"Default: {StreamLogin.DefaultMechanism}.",
            DefaultValueFactory = static _ => StreamLogin.DefaultMechanism,
        };
        mechanism.AcceptOnlyFromAmong(StreamLogin.Mechanisms);
        var topics = new Option<string?>("--topics")
        {
            Description = "Copy only the topics whose whole name matches this regular expression. Default: all.",
            HelpName = "regex",
        };
        var visible = new Option<bool>("--visible-only")
        {
            Description = "Copy only the topics and groups that the user of the source may describe. Default: refuse "
                + "a user that may not describe all.",
        };
        var once = new Option<bool>("--until-caught-up")
        {
            Description = "Exit when the destination has caught up. Default: follow changes until Ctrl+C.",
        };
        Option<double> timeout = Common.Timeout(120, "for a side that is unavailable");
        Option<string> format = Common.Format();
        var verb = new Verb(
            "from-kafka",
            "Copy the topics, settings, records and committed offsets of a running Kafka cluster, and follow its "
            + "changes. Records keep their offsets and timestamps. At the end, the command compares both sides record "
            + "by record. Run it again to continue an interrupted migration. Exit code 3 if a topic of the destination "
            + "has other records, 12 if the two sides differ. With --from-registry and --to-registry, it also brings "
            + "along the schemas with their ids.",
            "quorate migrate from-kafka --from kafka-1:9092,kafka-2:9092 --to 127.0.0.1:9092",
            "quorate migrate from-kafka --from kafka-1:9092 --to 127.0.0.1:9092 --topics 'orders.*'")
        {
            topics, visible, once, mechanism, timeout, format,
        };
        from.AddTo(verb);
        to.AddTo(verb);
        fromRegistry.AddTo(verb);
        toRegistry.AddTo(verb);
        verb.SetAction(parsed =>
        {
            Regex wanted = Pattern(parsed.GetValue(topics) ?? ".*");
            TimeSpan limit = Common.TimeoutOf(parsed, timeout);
            var login = new SourceLogin(from.Tls(parsed) ?? new(), from.User(parsed), parsed.GetValue(mechanism)!);
            using var source = new SourceCluster(Servers(parsed, from), login, limit);
            UserLogin? user = to.User(parsed);
            bool hasRegistry = fromRegistry.IsUsed(parsed) || toRegistry.IsUsed(parsed);
            using RegistryLink? schemas = !hasRegistry ? null : new(
                fromRegistry.Name, fromRegistry.Urls(parsed), fromRegistry.Tls(parsed),
                fromRegistry.User(parsed), limit);
            using RegistryLink? copies = !hasRegistry ? null : new(
                toRegistry.Name, toRegistry.Urls(parsed), toRegistry.Tls(parsed) ?? to.Tls(parsed),
                toRegistry.User(parsed) ?? user, limit);
            using var target = new StreamClient(Servers(parsed, to), to.Tls(parsed) ?? new(), user, limit)
            {
                AttemptTimeout = limit / 4,
                LoginOptions = "--to-user or --to-cert",
            };
            InvocationConfiguration console = parsed.InvocationConfiguration;
            Action<string> log = line => console.Error.WriteLine(TerminalText.Clean(line));
            var migration = new KafkaMigration(new(source, target, limit, log), wanted.IsMatch)
            {
                Registry = hasRegistry ? new(schemas!, copies!, log) : null,
                AcceptsHidden = parsed.GetValue(visible),
            };

            // The action is synchronous, because the parser ends an asynchronous one soon after Ctrl+C.
            MigrationReport report = RunAsync(migration, follows: !parsed.GetValue(once)).GetAwaiter().GetResult();
            console.Output.WriteLine(Common.IsJson(parsed, format) ? report.ToJson() : report.ToText());
            return (int)(report.Differences.Count == 0 ? ExitCode.Ok : ExitCode.Integrity);
        });
        return verb;
    }

    private static async Task<MigrationReport> RunAsync(KafkaMigration migration, bool follows)
    {
        using var signals = new StopSignals();
        try
        {
            await migration.CheckAsync(signals.Token);
            await migration.CopyAsync(signals.Token);
            if (follows) { await migration.FollowAsync(signals.Token); }
            return await migration.CompareAsync(follows ? CancellationToken.None : signals.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new CliException(ExitCode.Failed, "the migration was stopped. Run it again to continue.", e);
        }
        catch (StreamException e)
        {
            throw new CliException(ExitCode.Failed, $"--to: {TerminalText.Clean(e.Message)}", e);
        }
    }

    private static Regex Pattern(string text)
    {
        try
        {
            return new($"^(?:{text})$", RegexOptions.CultureInvariant);
        }
        catch (ArgumentException e)
        {
            throw new CliException(ExitCode.Usage, "--topics needs a regular expression, such as 'orders|logs.*'.", e);
        }
    }

    private static ImmutableArray<ServerUrl> Servers(ParseResult parsed, MigrationSideOptions side)
    {
        var form = new AddressForm(KafkaDoorKind.Scheme) { PrefersTls = side.Tls(parsed) is not null };
        return AddressText.TryParseList(
            side.Name, side.Urls(parsed), form, out ImmutableArray<ServerUrl> urls, out string? problem)
            ? urls
            : throw new CliException(ExitCode.Usage, problem);
    }
}
