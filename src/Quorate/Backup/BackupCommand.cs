using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Settings;
using Quorate.StateMachines;

namespace Quorate.Backup;

/// <summary><c>quorate backup</c>, <c>quorate backup list|verify</c>.</summary>
internal static class BackupCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var to = new Option<string?>("--to")
        {
            Description = "Backup directory. It is created if it does not exist.",
            HelpName = "directory",
        };
        var every = new Option<string?>("--every")
        {
            Description = "Keep running, and take a backup at this interval, such as 10m or 1h. Default: take one "
                + "backup.",
            HelpName = "duration",
        };
        EndpointsOption endpoints = Common.Endpoints();
        var verb = new Verb(
            "backup",
            "Back up a keyspace of a running cluster to a directory. The first backup is full, and later ones are "
            + "incremental. If the history since the last backup has been compacted, the backup is full again. "
            + "Existing backups are never changed. If a run is interrupted, run it again.",
            "quorate backup --to ./backups", "quorate backup --to ./backups --every 10m", "quorate backup list ./backups",
            "quorate backup verify ./backups")
        {
            to, every, endpoints, List(), Verify(),
        };
        verb.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(to) is not { Length: > 0 } directory)
            {
                throw new CliException(ExitCode.Usage, "--to is missing; give the backup directory.");
            }

            TimeSpan? pause = parsed.GetValue(every) is { } text ? Pause(text) : null;
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (pause is not { } wait)
            {
                using RpcClient client = Common.Client(parsed, endpoints);
                Print(output, await BackupRun.OnceAsync(client, directory, stop));
                return (int)ExitCode.Ok;
            }

            for (bool isFirst = true; !stop.IsCancellationRequested; isFirst = false)
            {
                try
                {
                    // Another client each time: certificates and authorities are renewed while this runs.
                    using RpcClient client = Common.Client(parsed, endpoints);
                    Print(output, await BackupRun.OnceAsync(client, directory, stop));
                }
                catch (CliException e) when (e.Code is ExitCode.CannotConnect or ExitCode.Failed || (e.Code == ExitCode.Usage && !isFirst))
                {
                    // A cluster that is away for a while is no reason to stop backing it up, nor are files that are being replaced.
                    parsed.InvocationConfiguration.Error.WriteLine(e.Message);
                }
                catch (OperationCanceledException)
                {
                    break;
                }

                await Task.Delay(wait, stop).ContinueWith(static _ => { }, TaskScheduler.Default);
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb List()
    {
        var path = new Argument<string>("directory") { Description = "The backup directory." };
        Option<string> format = Common.Format();
        var verb = new Verb("list", "List the backups in a directory.", "quorate backup list ./backups")
        {
            path, format,
        };
        verb.SetAction(parsed =>
        {
            BackupDirectory directory = Existing(parsed.GetValue(path)!);
            foreach (BackupEntry entry in directory.Entries)
            {
                parsed.InvocationConfiguration.Output.WriteLine(
                    Common.IsJson(parsed, format) ? Json(entry).ToJsonString() : Text(entry));
            }

            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static Verb Verify()
    {
        var path = new Argument<string>("directory") { Description = "The backup directory." };
        var verb = new Verb(
            "verify",
            "Read every backup in full and verify its checksums. Exit code 12 if a file is damaged or missing.",
            "quorate backup verify ./backups")
        {
            path,
        };
        verb.SetAction(parsed =>
        {
            BackupDirectory directory = Existing(parsed.GetValue(path)!);
            bool isWhole = true;
            foreach (BackupEntry entry in directory.Entries)
            {
                try
                {
                    directory.Verify(entry);
                    parsed.InvocationConfiguration.Output.WriteLine($"{entry.Name} good");
                }
                catch (CorruptFileException e)
                {
                    isWhole = false;
                    parsed.InvocationConfiguration.Output.WriteLine($"{entry.Name} damaged: {e.Message}");
                }
            }

            return (int)(isWhole ? ExitCode.Ok : ExitCode.Integrity);
        });
        return verb;
    }

    private static BackupDirectory Existing(string path) => Directory.Exists(path)
        ? BackupDirectory.Read(path)
        : throw new CliException(ExitCode.Precondition, $"there is no directory {path}");

    private static TimeSpan Pause(string text) =>
        DurationText.TryParse(text, out TimeSpan pause) && pause is { TotalMilliseconds: >= 100, TotalDays: <= 365 }
            ? pause
            : throw new CliException(
                ExitCode.Usage,
                $"--every is '{text}'; it must be a duration from 100ms to 365d, such as 10m or 1h30m.");

    private static void Print(TextWriter output, BackupEntry entry) => output.WriteLine(Text(entry));

    private static string Text(BackupEntry entry)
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
            + $"{entry.Bytes} bytes, {entry.Taken:u}, of {BackupOrigin.Describe(header)}");
    }

    private static JsonObject Json(BackupEntry entry) => new()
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
    };
}
