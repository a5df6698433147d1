using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Verbs.Migrate;
using Quorate.Redis.Verbs;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Migrate;

/// <summary><c>quorate migrate</c>, and of it <c>from-etcd</c>.</summary>
internal static class MigrateCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "migrate", "Migrate data from a running etcd, Redis or Kafka to Quorate.",
        "quorate migrate from-etcd --from http://etcd:2379 --to http://127.0.0.1:2379 --until-caught-up",
        "quorate migrate from-redis --from redis://:password@redis:6379 --to redis://127.0.0.1:6379",
        "quorate migrate from-kafka --from kafka-1:9092 --to 127.0.0.1:9092")
    {
        FromEtcd(), MigrateRedisCommand.Create(), MigrateKafkaCommand.Create(),
    };

    private static Verb FromEtcd()
    {
        const string Rights = "with the role root";
        var from = new MigrationSideOptions("from", "Comma-separated addresses of the source etcd.", Rights);
        var to = new MigrationSideOptions(
            "to", "Comma-separated addresses of the destination Quorate cluster.", Rights);
        var once = new Option<bool>("--until-caught-up")
        {
            Description = "Exit when the destination has caught up. Default: follow changes until Ctrl+C.",
        };
        Option<string> format = Common.Format();
        var verb = new Verb(
            "from-etcd",
            "Copy all keys from a running etcd and follow its changes. At the end, the command compares both sides by "
            + "hash. If the destination was restored from a snapshot of that etcd, keys keep their revisions. If it is "
            + "empty, only keys, values and leases are copied. No other client may write to the destination during the "
            + "migration. Exit code 3 if the destination has other data, 12 if the two sides differ.",
            "quorate migrate from-etcd --from http://etcd:2379 --to http://127.0.0.1:2379 --until-caught-up",
            "quorate migrate from-etcd --from https://etcd:2379 --from-cacert etcd-ca.pem --to http://127.0.0.1:2379")
        {
            once, format,
        };
        from.AddTo(verb);
        to.AddTo(verb);

        // The action is synchronous, because the parser ends an asynchronous one soon after Ctrl+C.
        verb.SetAction(parsed => RunAsync(parsed).GetAwaiter().GetResult());
        return verb;

        async Task<int> RunAsync(ParseResult parsed)
        {
            using var signals = new StopSignals();
            CancellationToken stop = signals.Token;
            TextWriter error = parsed.InvocationConfiguration.Error;
            using RpcClient source = from.Connect(parsed);
            using RpcClient destination = to.Connect(parsed);
            var (etcd, quorate) = (new MigrationSide("etcd", source), new MigrationSide("Quorate", destination));
            using var migration = new Migration(etcd, quorate, line => error.WriteLine(line));
            try
            {
                await migration.Begin(stop);
                await migration.Follow(parsed.GetValue(once), stop);

                // Stopped while it followed: what was reached is compared, unless a second signal ends the process.
                (ContentHash theirs, ContentHash ours) = await migration.Verify(CancellationToken.None);
                bool isBehind = await migration.IsBehind(CancellationToken.None);
                if (!migration.IsByRevision) { error.WriteLine("Users and roles are not copied."); }
                TextWriter output = parsed.InvocationConfiguration.Output;
                Report(output, migration, theirs, ours, isBehind, Common.IsJson(parsed, format));
                return (int)(theirs.Sha256 == ours.Sha256 && !isBehind ? ExitCode.Ok : ExitCode.Integrity);
            }
            catch (Exception e) when (migration.Applied == 0 && stop.IsCancellationRequested && e is OperationCanceledException or RpcFailure { Status: StatusCode.Canceled })
            {
                throw new CliException(
                    ExitCode.Failed, "stopped before everything was copied; start again with an empty cluster", e);
            }
            catch (RpcFailure e)
            {
                throw new CliException(CliException.CodeOf(e, isWrite: false), e.Message, e);
            }
        }
    }

    private static void Report(
        TextWriter output, Migration migration, ContentHash theirs, ContentHash ours, bool isBehind, bool isJson)
    {
        bool isEqual = theirs.Sha256 == ours.Sha256;
        if (isJson)
        {
            output.WriteLine(new JsonObject
            {
                ["equal"] = isEqual && !isBehind,
                ["behind"] = isBehind,
                ["byRevision"] = migration.IsByRevision,
                ["revision"] = migration.Applied,
                ["keys"] = ours.Keys,
                ["sha256"] = ours.Sha256,
                ["etcdKeys"] = theirs.Keys,
                ["etcdSha256"] = theirs.Sha256,
            }.ToJsonString());
            return;
        }

        if (isEqual && isBehind)
        {
            output.WriteLine(
                $"DIFFERENT: a client has written to etcd after revision {migration.Applied}. Stop all writers, and "
                + $"run this again{(migration.IsByRevision ? "" : " with an empty cluster")}.");
            return;
        }

        output.WriteLine(isEqual
            ? $"equal at etcd's revision {migration.Applied}: {ours.Keys} keys{(migration.IsByRevision ? " with their revisions" : "")}, SHA-256 {ours.Sha256}"
            : $"DIFFERENT at etcd's revision {migration.Applied}: etcd has {theirs.Keys} keys, SHA-256 {theirs.Sha256}; Quorate {ours.Keys}, {ours.Sha256}. "
                + "Check whether another client wrote to Quorate.");
    }
}
