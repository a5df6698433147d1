using System.CommandLine;
using Quorate.Backup;
using Quorate.Cli;
using Quorate.Core;
using Quorate.Node.Encryption;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary><c>quorate start</c>.</summary>
internal static class StartCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var options = new SettingOptions();
        var check = new Option<bool>("--check")
        {
            Description = "Validate the settings and print their effective values without starting the server. "
                + "The exit code is 0 or 2.",
        };
        var withInput = new Option<bool>("--stop-with-stdin") { Description = "Stop when stdin ends.", Hidden = true };
        var withLab = new Option<bool>("--lab")
        {
            Description = "Accept disk and clock faults on stdin. 'quorate dev' uses this for its servers.",
            Hidden = true,
        };
        var serviceLog = new Option<string?>("--service-log")
        {
            Description = "Run under the Windows service manager, and append stderr to this file.",
            HelpName = "file",
            Hidden = !Platform.IsWindows,
        };
        var verb = new Verb(
            "start",
            "Run one server, alone or as a member of a cluster. Each setting is a flag, an environment variable "
            + "(--data-dir is QUORATE_DATA_DIR) and a key in the settings file (dataDir). Flags override variables, "
            + "and variables override the file.",
            "quorate start --data-dir /var/lib/quorate",
            "quorate start --redis-listen 6379 --kafka-listen 9092 --listen-admin-urls 2378",
            "quorate start --config /etc/quorate.json --check",
            "quorate start --name a --listen-peer-urls http://127.0.0.1:2380 "
            + "--initial-cluster a=http://127.0.0.1:2380,b=http://127.0.0.1:22380,c=http://127.0.0.1:32380")
        {
            check, withInput, withLab, serviceLog,
        };
        options.AddTo(verb);
        verb.SetAction(parsed =>
        {
            TextWriter error = parsed.InvocationConfiguration.Error;
            if (parsed.GetValue(serviceLog) is not { } log) { return StartAsync(parsed, error, CancellationToken.None); }
            if (Platform.IsWindows) { return Task.FromResult(WindowsService.Run(log, (stderr, stop) => StartAsync(parsed, stderr, stop))); }
            error.WriteLine("--service-log is only for the Windows service manager. Use --log-outputs for a log file.");
            return Task.FromResult((int)ExitCode.Usage);
        });
        return verb;

        async Task<int> StartAsync(ParseResult parsed, TextWriter error, CancellationToken stop)
        {
            var problems = new List<string>();
            if (parsed.GetValue(withLab) && !parsed.GetValue(withInput))
            {
                problems.Add("--lab is for the servers that 'quorate dev' starts. It needs --stop-with-stdin.");
            }

            ServerSettings settings = options.Read(parsed, problems, out bool isComplete);
            bool isRunning = parsed.GetValue(check) && MachineProbe.IsInUse(settings.DataDir);
            if (isComplete) { problems.AddRange(MachineProbe.Problems(settings, allowsTakenPorts: isRunning)); }
            if (problems.Count == 0 && parsed.GetValue(check) && KeyProblem(settings) is { } key) { problems.Add(key); }
            if (problems.Count > 0)
            {
                error.WriteLine($"The settings have {problems.Count} {(problems.Count == 1 ? "error" : "errors")}:");
                foreach (string problem in problems) { error.WriteLine("  " + problem); }
                return (int)ExitCode.Usage;
            }

            if (parsed.GetValue(check))
            {
                SettingsCheck.Write(settings, parsed.InvocationConfiguration.Output, error);
                return (int)ExitCode.Ok;
            }

            using var signals = new StopSignals();
            using CancellationTokenRegistration asked = stop.Register(signals.Request);
            LabSurroundings? lab = parsed.GetValue(withLab) ? new() : null;
            if (parsed.GetValue(withInput)) { signals.RequestWhenInputEnds(lab is null ? null : lab.Take); }
            return (int)await RunAsync(settings, signals, settings.Warnings(), lab);
        }
    }

    /// <summary>Runs a server with its log where the settings say.</summary>
    /// <param name="settings">Without problems.</param>
    /// <param name="signals">When to stop.</param>
    /// <param name="warnings">For the log's first lines.</param>
    /// <param name="lab">What is to be done to disk and clock; null: nothing ever.</param>
    public static async Task<ExitCode> RunAsync(ServerSettings settings, StopSignals signals, IEnumerable<string> warnings, LabSurroundings? lab = null)
    {
        using var outputs = new LogOutputs(settings);
        using var log = new LineLog(outputs.Streams, LogOutputs.Format(settings.Door), LogOutputs.Least(settings.Door));
        log.Write(
            LogSeverity.Info, "starting", new LogField("name", settings.Name), new LogField("version", BuildInfo.Version),
            new LogField("commit", BuildInfo.Commit), new LogField("pid", Environment.ProcessId));
        foreach (string warning in warnings) { log.Write(LogSeverity.Warning, "setting", new LogField("message", warning)); }
        if (!Platform.IsLinux)
        {
            const string Message = "The durability of acknowledged writes after a power loss is tested only on Linux.";
            log.Write(LogSeverity.Warning, "untested-system", new LogField("message", Message));
        }

        if (lab is not null) { lab.Log = log; }
        var surroundings = new ServerSurroundings
        {
            Machine = lab?.Node,
            BeforeRound = lab is null ? null : lab.BeforeRound,
            OpenBackupStore = S3BackupStore.Open,
        };
        return await ServerHost.RunAsync(settings, log, signals.Token, surroundings);
    }

    // Reads all keys, and tries the master keys on the data directory, as a start would.
    private static string? KeyProblem(ServerSettings settings)
    {
        try
        {
            _ = ServerEncryption.LoadBackupKeys(settings);
            MasterKeys? masters = ServerEncryption.LoadKeys(settings);
            if (Directory.Exists(settings.DataDir)) { KeysFile.Check(new RealFileSystem(settings.DataDir), masters); }
            return null;
        }
        catch (IOException e) when (e is MasterKeyException or WrongDataDirectoryException or CorruptFileException)
        {
            return e.Message;
        }
    }
}
