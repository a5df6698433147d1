using System.CommandLine;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Storage.Engine;

namespace Quorate.Inspect;

/// <summary><c>quorate inspect wal|sst|manifest</c>: reads files of a stopped server. Changes nothing.</summary>
internal static class InspectCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "inspect", "Examine the files of a stopped server without changing them. Exit code 12 if a file is damaged.",
        "quorate inspect wal ./default.quorate", "quorate inspect manifest ./default.quorate/shards/1/gen-000001/MANIFEST",
        "quorate inspect sst ./default.quorate/shards/1/gen-000001/0000000000000001.sst --records")
    {
        Wal(), Table(), Manifest(), Token(),
    };

    private static Verb Wal()
    {
        var path = new Argument<string>("path") { Description = "A data directory, or its 'wal' subdirectory." };
        var records = new Option<bool>("--records") { Description = "Also print each record." };
        Option<string> format = Common.Format();
        var keys = new EncryptionKeyOptions();
        var verb = new Verb(
            "wal", "Print the segments and batches of the write-ahead log (WAL), and whether a server would accept it.",
            "quorate inspect wal ./default.quorate", "quorate inspect wal ./default.quorate --records --format json")
        {
            path, records, format, keys.File, keys.Command,
        };
        verb.SetAction(parsed =>
        {
            string directory = Existing(parsed.GetValue(path)!);
            if (Directory.Exists(Path.Combine(directory, "wal"))) { directory = Path.Combine(directory, "wal"); }
            IFileSystem files = Open(
                Path.GetDirectoryName(directory)!, Directory.EnumerateFiles(directory, "*.wal"), keys.Load(parsed));
            using IDisposable? held = Hold(Path.GetDirectoryName(directory)!);
            var writer = new WalOutput(parsed.InvocationConfiguration.Output, Common.IsJson(parsed, format), parsed.GetValue(records));
            return (int)writer.Write(files, Path.GetFileName(directory));
        });
        return verb;
    }

    private static Verb Table()
    {
        var path = new Argument<string>("path")
        {
            Description = "A table file (*.sst), or a value file (*.val) that tables refer to.",
        };
        var records = new Option<bool>("--records") { Description = "Also print each record." };
        Option<string> format = Common.Format();
        var keys = new EncryptionKeyOptions();
        var verb = new Verb(
            "sst", "Print a table's properties and blocks, and verify its checksums.",
            "quorate inspect sst ./default.quorate/shards/1/gen-000001/0000000000000001.sst --records")
        {
            path, records, format, keys.File, keys.Command,
        };
        verb.SetAction(parsed =>
        {
            bool isJson = Common.IsJson(parsed, format);
            TextWriter output = parsed.InvocationConfiguration.Output;
            (IFileSystem files, string name) = ExistingFile(parsed.GetValue(path)!, keys.Load(parsed));
            if (ValueInspector.IsValueFileName(name)) { return (int)EngineOutput.Values(output, ValueInspector.Inspect(files, name), isJson); }
            TableReport report = TableInspector.Inspect(
                files, name, parsed.GetValue(records) ? record => EngineOutput.Record(output, record, isJson) : null);
            return (int)EngineOutput.Table(output, report, isJson);
        });
        return verb;
    }

    private static Verb Manifest()
    {
        var path = new Argument<string>("path") { Description = "The MANIFEST file of a shard's storage engine." };
        Option<string> format = Common.Format();
        var keys = new EncryptionKeyOptions();
        var verb = new Verb(
            "manifest", "Print the edits in a manifest and the resulting tables.",
            "quorate inspect manifest ./default.quorate/shards/1/gen-000001/MANIFEST")
        {
            path, format, keys.File, keys.Command,
        };
        verb.SetAction(parsed =>
        {
            (IFileSystem files, string name) = ExistingFile(parsed.GetValue(path)!, keys.Load(parsed));
            return (int)EngineOutput.Manifest(
                parsed.InvocationConfiguration.Output, ManifestInspector.Inspect(files, name), Common.IsJson(parsed, format));
        });
        return verb;
    }

    private static Verb Token()
    {
        var path = new Argument<string>("path") { Description = "A data directory." };
        var verb = new Verb(
            "token",
            "Print the console's login token, for example in a container without a shell. The server may be running.",
            "quorate inspect token ./default.quorate")
        {
            path,
        };
        verb.SetAction(parsed =>
        {
            string file = Path.Combine(parsed.GetValue(path)!, DashboardSettings.TokenFile);
            string token = DashboardSettings.ReadToken(file) ?? throw new CliException(
                ExitCode.Precondition,
                $"{file} cannot be read. A server writes this file when it starts with --listen-admin-urls.");
            parsed.InvocationConfiguration.Output.WriteLine(token);
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static (IFileSystem Files, string Name) ExistingFile(string path, MasterKeys? masters)
    {
        string full = Path.GetFullPath(path);
        return File.Exists(full)
            ? (Open(Path.GetDirectoryName(full)!, [full], masters), Path.GetFileName(full))
            : throw new CliException(ExitCode.Precondition, $"there is no file {path}");
    }

    // The data keys are in the nearest data directory at or above the files.
    private static IFileSystem Open(string directory, IEnumerable<string> paths, MasterKeys? masters)
    {
        var files = new RealFileSystem(directory);
        string? root = directory;
        while (root is not null && !Directory.Exists(Path.Combine(root, "shards")))
        {
            root = Path.GetDirectoryName(root);
        }

        DataKeys? keys = root is null ? null : KeysFile.Read(new RealFileSystem(root), masters);
        if (keys is not null) { return keys.WrapFileSystem(files); }
        if (paths.FirstOrDefault(IsEncrypted) is { } encrypted)
        {
            throw new CliException(
                ExitCode.Precondition,
                $"{encrypted} is encrypted, and is outside the data directory that has its data keys. Inspect it in "
                + $"that directory, or in a copy of the whole directory, with {KeysFile.FlagPrefix}-file or "
                + $"{KeysFile.FlagPrefix}-command");
        }

        return root is not null || masters is null ? files : throw new CliException(
            ExitCode.Precondition, $"{directory} is not in a data directory, which has the data keys for its files");
    }

    // Recognizes a file of encrypted pages, and version 2 of a manifest or a log segment.
    private static bool IsEncrypted(string path)
    {
        try
        {
            using FileStream file = File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            Span<byte> start = stackalloc byte[12];
            start = start[..file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)];
            return start.StartsWith("QRLMENC1"u8) || start.StartsWith("QRLMNFT1\u0002\0\0\0"u8)
                || start.StartsWith("QWAL\u0002\0"u8);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // The inspection reports it.
        }
    }

    private static string Existing(string path)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        return Directory.Exists(full) ? full : throw new CliException(ExitCode.Precondition, $"there is no directory {path}");
    }

    // A running server changes what is being read. The lock file of a copied directory is absent or free.
    private static DataDirectoryLock? Hold(string dataDirectory)
    {
        if (!File.Exists(Path.Combine(dataDirectory, DataDirectoryLock.FileName))) { return null; }
        try
        {
            return DataDirectoryLock.Acquire(dataDirectory);
        }
        catch (DataDirectoryInUseException e)
        {
            throw new CliException(ExitCode.Precondition, $"{e.Message}; stop the server, or inspect a copy", e);
        }
        catch (DiskException)
        {
            return null; // Read-only media have no writer either.
        }
    }
}
