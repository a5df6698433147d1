using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Migrate;

namespace Quorate.Redis.Verbs;

/// <summary><c>quorate migrate from-redis</c>.</summary>
internal static class MigrateRedisCommand
{
    /// <summary>Creates the verb.</summary>
    public static Verb Create()
    {
        var from = new MigrationSideOptions(
            "from",
            "The source: redis://[user:password@]host:port, HOST:PORT, or the path of an RDB file. Use rediss:// for "
            + "TLS, and append /N to copy only database N. For a Redis Cluster, name one or more of its nodes.",
            "with all permissions");
        var to = new MigrationSideOptions(
            "to",
            "The destination: redis://host:port, HOST:PORT, HOST or PORT. Give several members, separated by commas, "
            + "for failover.",
            "with all permissions");
        var once = new Option<bool>("--until-caught-up")
        {
            Description = "Exit when the destination has caught up. Default: follow changes until Ctrl+C.",
        };
        Option<string> format = Common.Format();
        var verb = new Verb(
            "from-redis",
            "Copy all keys and functions from a running Redis or Redis Cluster into an empty keyspace and follow its "
            + "changes. At the end, the command compares both sides key by key. If the source does not allow "
            + "replication, the command copies it without following. ACL users are not copied. No other client may "
            + "write to the destination during the migration. Exit code 3 if the destination has data, 12 if the two "
            + "sides differ or a file is damaged.",
            "quorate migrate from-redis --from redis://:password@redis:6379 --to redis://127.0.0.1:6379",
            "quorate migrate from-redis --from dump.rdb --to redis://127.0.0.1:6379")
        {
            once, format,
        };
        from.AddTo(verb);
        to.AddTo(verb);
        verb.SetAction(parsed =>
        {
            TextWriter error = TextWriter.Synchronized(parsed.InvocationConfiguration.Error);
            RedisServer[]? source = IsAddress(from.Urls(parsed)) ? Servers(parsed, from) : null;
            RedisServer[] destination = Servers(parsed, to);
            if (destination.Any(static server => server.Database is not null))
            {
                throw new CliException(
                    ExitCode.Usage, $"{to.Name} names a database; remove it, because keys keep their database number.");
            }

            if (source is null && !File.Exists(from.Urls(parsed)))
            {
                throw new CliException(
                    ExitCode.Usage,
                    $"{from.Name} is '{from.Urls(parsed)}': there is no such file, and it is not a URL or HOST:PORT.");
            }

            using var signals = new StopSignals();
            using var migration = new RedisMigration(destination, error.WriteLine);
            try
            {
                RedisReport report = source is null
                    ? migration.Run(from.Urls(parsed), signals.Token)
                    : migration.Run(source, parsed.GetValue(once), signals.Token);
                if (report.MissingUsers.Count > 0)
                {
                    string names = TerminalText.Clean(string.Join(", ", report.MissingUsers));
                    error.WriteLine($"ACL users are not copied. Create these with ACL SETUSER: {names}");
                }

                parsed.InvocationConfiguration.Output.WriteLine(
                    Common.IsJson(parsed, format) ? report.ToJson() : report.ToText());
                return (int)(report.IsEqual ? ExitCode.Ok : ExitCode.Integrity);
            }
            catch (OperationCanceledException e)
            {
                throw new CliException(
                    ExitCode.Failed, "stopped before everything was copied; start again with an empty keyspace", e);
            }
            catch (IOException e)
            {
                throw new CliException(ExitCode.CannotConnect, e.Message, e);
            }
        });
        return verb;
    }

    // A bare name is taken for a file, so that a mistyped file name is not looked up as a host.
    private static bool IsAddress(string text) => !File.Exists(text) && !Path.IsPathRooted(text)
        && text.Split(',', StringSplitOptions.TrimEntries).Any(static one =>
            one.Contains(':', StringComparison.Ordinal) || one == "localhost" || ushort.TryParse(one, out _));

    private static RedisServer[] Servers(ParseResult parsed, MigrationSideOptions side)
    {
        UserLogin? user = side.User(parsed);
        return [.. side.Urls(parsed).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(url =>
        {
            RedisServer server = RedisServer.Parse(side.Name, url, side.Tls(parsed));
            return user is null ? server : server with { User = user.Name, Password = user.Password };
        })];
    }
}
