using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Doors;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>quorate snapshot save|status</c>.</summary>
internal static class SnapshotCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "snapshot",
        "Save and inspect snapshot files. A snapshot holds a whole keyspace with its history since the last "
        + "compaction.",
        "quorate snapshot save backup.db", "quorate snapshot status backup.db")
    {
        Save(), Status(),
    };

    private static Verb Save()
    {
        var path = new Argument<string>("file") { Description = "The file to create. It must not exist." };
        EndpointsOption endpoints = Common.Endpoints();
        Option<bool> unencrypted = BackupKeyOptions.AllowUnencrypted();
        var keyOptions = new BackupKeyOptions();
        var verb = new Verb(
            "save", "Save a snapshot from a running server. The file is verified before it gets its final name.",
            "quorate snapshot save backup.db")
        {
            path, keyOptions, unencrypted, endpoints,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            if (Places.IsRemote(parsed.GetValue(path)!))
            {
                throw new CliException(
                    ExitCode.Usage,
                    "A snapshot is saved to a local file, not to a URL. To write to S3, use 'quorate backup --all'.");
            }

            string full = Path.GetFullPath(parsed.GetValue(path)!);
            if (Path.Exists(full))
            {
                throw new CliException(ExitCode.Precondition, $"{full} already exists; choose another file name.");
            }

            using RpcClient client = Common.Client(parsed, endpoints);
            var files = new RealFileSystem(Path.GetDirectoryName(full)!);
            string name = Path.GetFileName(full);
            var download = new DumpDownload(
                client, () => Common.Client(parsed, endpoints, KeyspaceRules.DefaultName),
                parsed.InvocationConfiguration.Error)
            {
                AcceptsStale = true,
                AllowsUnencrypted = parsed.GetValue(unencrypted),
                Keys = keyOptions.Read(parsed),
            };
            DumpHeader header = await Calls.RunAsync(() => download.FetchAsync(files, name, since: 0, stop));
            DumpDownload.Keep(files, name);
            parsed.InvocationConfiguration.Output.WriteLine(
                $"Snapshot of revision {header.Revision} saved at {parsed.GetValue(path)}"
                + ClusterBackupListing.Encryption(download.Keys.Current?.Id));
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    // Other sources of a restore must not be reported as missing or damaged.
    private static string Locate(string path)
    {
        if (Places.IsRemote(path) || Directory.Exists(path))
        {
            throw new CliException(
                ExitCode.Usage,
                $"{path} is no local file. To check the backups in a place, use 'quorate backup verify'.");
        }

        string file = PackedKeyspace.Locate(path);
        return File.Exists(file) && DumpFile.KeyIdOf(file) is null && EtcdSnapshotFile.Claims(file)
            ? throw new CliException(
                ExitCode.Precondition,
                $"{path} is a snapshot of etcd. Check it with 'etcdutl snapshot status'. 'quorate restore' verifies "
                + "it too.")
            : file;
    }

    private static Verb Status()
    {
        var path = new Argument<string>("file") { Description = "The snapshot file." };
        Option<string> format = Common.Format();
        var keyOptions = new BackupKeyOptions();
        var verb = new Verb(
            "status", "Verify a snapshot file and print a summary. Exit code 12 if it is damaged.",
            "quorate snapshot status backup.db", "quorate snapshot status backup.db --format json")
        {
            path, format, keyOptions,
        };
        verb.SetAction(parsed =>
        {
            string file = Locate(parsed.GetValue(path)!);
            BackupKeys keys = keyOptions.Read(parsed);
            using DumpFile dump = PackedKeyspace.OpenFile(file, keys: keys);
            (DumpHeader header, ulong records) = dump.ReadToEnd(catalog: null);
            string? key = DumpFile.KeyIdOf(file) is { } id ? MasterKey.Format(id) : null;
            if (key is null && keys.Current is not null)
            {
                parsed.InvocationConfiguration.Error.WriteLine(ClusterBackupListing.PlaintextWarning);
            }

            long bytes = new FileInfo(file).Length;
            TextWriter output = parsed.InvocationConfiguration.Output;
            string cluster = header.Cluster.ToString("x16", CultureInfo.InvariantCulture);
            if (Common.IsJson(parsed, format))
            {
                output.WriteLine(new JsonObject
                {
                    ["cluster"] = cluster,
                    ["keyspace"] = header.Keyspace,
                    ["kind"] = DoorTable.Kinds.Catalog.NameOf(header.Machine),
                    ["since"] = header.Since,
                    ["revision"] = header.Revision,
                    ["compacted"] = header.Compacted,
                    ["records"] = records,
                    ["bytes"] = bytes,
                    ["program"] = header.Program,
                    ["keyId"] = key,
                }.ToJsonString());
                return (int)ExitCode.Ok;
            }

            output.WriteLine($"cluster    {cluster}");
            output.WriteLine($"keyspace   {header.Keyspace ?? $"of shard {header.Shard.Value}"}");
            output.WriteLine($"kind       {DoorTable.Kinds.Catalog.NameOf(header.Machine)}");
            output.WriteLine(header.IsIncrement ? $"revisions  {header.Since + 1} to {header.Revision}" : $"revision   {header.Revision}");
            output.WriteLine($"compacted  {header.Compacted}");
            output.WriteLine($"records    {records}");
            output.WriteLine($"bytes      {bytes}");
            output.WriteLine($"written by {header.Program}");
            if (key is not null) { output.WriteLine($"key id     {key}"); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }
}
