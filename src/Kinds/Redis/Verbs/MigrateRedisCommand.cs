using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Host;
using Quorate.Migrate;

namespace Quorate.Redis.Verbs;

/// <summary><c>quorate migrate from-redis</c>.</summary>
internal static class MigrateRedisCommand
{
    /// <summary>Creates the verb.</summary>
    public static Verb Create()
    {
        var from = new MigrationSideOptions("from", "The Redis: redis://[user:password@]host:port, rediss:// with TLS, /N behind it for one database only. Or the path of an RDB file.", "that may do all");
        var to = new MigrationSideOptions("to", "The Quorate: redis://host:port. Several members, separated by commas, may take over from each other.", "that may do all");
        var once = new Option<bool>("--until-caught-up") { Description = "End when everything is there. Default: follow until Ctrl+C." };
        Option<string> format = Common.Format();
        var verb = new Verb(
            "from-redis",
            "Copy all keys of a Redis into an empty keyspace and follow its changes, while both run; at the end compare both, key by key. Where the source allows no replicas, it is "
            + "copied without following. Nobody else may write to the destination until then. Exit code 3 if it has data, 12 if the two differ or a file is damaged.",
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
            RedisServer? source = from.Urls(parsed).Contains("://", StringComparison.Ordinal) ? Servers(parsed, from)[0] : null;
            RedisServer[] destination = Servers(parsed, to);
            if (destination.Any(static server => server.Database is not null)) { throw new CliException(ExitCode.Usage, $"{to.Name} names a database; keys stay in the one they are in."); }
            if (source is null && !File.Exists(from.Urls(parsed))) { throw new CliException(ExitCode.Usage, $"{from.Name} is '{from.Urls(parsed)}': there is no such file, and it is no URL."); }
            using var signals = new StopSignals();
            using var migration = new RedisMigration(source, destination, error.WriteLine);
            try
            {
                if (source is null)
                {
                    migration.Copy(from.Urls(parsed), signals.Token);
                    return Report(parsed, format, migration, comparison: null);
                }

                migration.Copy(signals.Token);
                if (migration.CanFollow) { migration.Follow(parsed.GetValue(once), signals.Token); }
                migration.End();
                error.WriteLine("comparing both");
                using var comparison = new RedisComparison(source, migration.Connect);
                comparison.Run();
                return Report(parsed, format, migration, comparison);
            }
            catch (OperationCanceledException e)
            {
                throw new CliException(ExitCode.Failed, "stopped before everything was copied; begin again with an empty keyspace", e);
            }
            catch (IOException e)
            {
                throw new CliException(ExitCode.CannotConnect, e.Message, e);
            }
        });
        return verb;
    }

    private static RedisServer[] Servers(ParseResult parsed, MigrationSideOptions side)
    {
        UserLogin? user = side.User(parsed);
        return [.. side.Urls(parsed).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(url =>
        {
            RedisServer server = RedisServer.Parse(side.Name, url, side.Tls(parsed));
            return user is null ? server : server with { User = user.Name, Password = user.Password };
        })];
    }

    private static int Report(ParseResult parsed, Option<string> format, RedisMigration migration, RedisComparison? comparison)
    {
        TextWriter output = parsed.InvocationConfiguration.Output;
        long different = comparison?.Different ?? migration.Lost + migration.Refused;
        long keys = comparison?.Keys ?? migration.Keys;
        if (Common.IsJson(parsed, format))
        {
            output.WriteLine(new JsonObject
            {
                ["equal"] = different == 0,
                ["followed"] = migration.CanFollow,
                ["keys"] = keys,
                ["different"] = different,
                ["tooLargeToCompare"] = comparison?.TooLarge ?? 0,
                ["leftOut"] = migration.Lost,
            }.ToJsonString());
        }
        else if (different > 0)
        {
            output.WriteLine(comparison is null
                ? $"{keys} keys copied, but {different} could not be taken along"
                : $"DIFFERENT: {different} keys, such as {string.Join(", ", comparison.Examples)}; the destination has {keys}. Did somebody write to one of them meanwhile?");
        }
        else
        {
            output.WriteLine(comparison is null ? $"{keys} keys copied" : $"equal: {keys} keys{(comparison.TooLarge > 0 ? $", {comparison.TooLarge} of them too large to be compared" : "")}");
        }

        return (int)(different == 0 ? ExitCode.Ok : ExitCode.Integrity);
    }
}
