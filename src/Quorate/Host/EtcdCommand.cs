using System.CommandLine;
using System.Runtime.InteropServices;
using Quorate.Cli;
using Quorate.Rpc;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary><c>quorate etcd</c>: the same server, started with etcd's own flags.</summary>
internal static class EtcdCommand
{
    private static readonly string Called = ProgramName.IsEtcd ? "etcd" : "quorate etcd";

    private const string Summary =
        "Run one server with etcd's flags and ETCD_* variables, as a drop-in replacement for etcd.";

    /// <summary>The verb in the tree of verbs, for help only: <see cref="RunAsync"/> reads its arguments by Go's rules.</summary>
    public static Command Create() => new Verb("etcd", Summary) { TreatUnmatchedTokensAsErrors = false };

    /// <summary>Runs the verb.</summary>
    /// <param name="args">What follows the verb.</param>
    /// <param name="output">For help and version.</param>
    /// <param name="error">For problems and warnings.</param>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter error)
    {
        EtcdFlagsResult flags = EtcdFlags.Parse(args, SettingOptions.EnvironmentNow());
        if (flags.WantsHelp)
        {
            WriteHelp(output);
            return (int)ExitCode.Ok;
        }

        if (flags.WantsVersion)
        {
            // etcd's lines, which scripts cut the version out of; then who it really is.
            output.WriteLine($"etcd Version: {EtcdVersion.Server}");
            output.WriteLine($"Git SHA: {BuildInfo.Commit}");
            output.WriteLine($"Go Version: none, {RuntimeInformation.FrameworkDescription}");
            output.WriteLine($"Go OS/Arch: {Platform.Name}/{GoArchitecture}");
            output.WriteLine($"Quorate Version: {BuildInfo.Version}");
            return (int)ExitCode.Ok;
        }

        if (flags.Problems.Count > 0)
        {
            foreach (string problem in flags.Problems) { error.WriteLine(problem); }
            error.WriteLine("Usage:");
            error.WriteLine();
            error.WriteLine($"  {Called} [flags]");
            error.WriteLine($"    Start a server. See '{Called} --help' for the flags.");
            return (int)ExitCode.Usage;
        }

        var problems = new List<string>();
        ServerSettings settings = MemberSettings.Build(
            SettingsDefaults.Etcd, problems, [flags.Settings, OtelVariables.Read(SettingOptions.EnvironmentNow())]);
        problems.AddRange(MachineProbe.Problems(settings));
        if (problems.Count > 0)
        {
            foreach (string problem in problems) { error.WriteLine($"error verifying flags, {problem}"); }
            error.WriteLine($"See '{Called} --help'.");
            return (int)ExitCode.Usage;
        }

        List<string> warnings = [.. flags.Warnings, .. PlaintextWarnings(settings), .. settings.Warnings()];
        using var signals = new StopSignals();
        ExitCode code = await StartCommand.RunAsync(settings, signals, warnings);
        if (ProgramName.IsEtcd && code == ExitCode.Ok) { signals.EndAsEtcd(); }
        return (int)code;
    }

    private static string GoArchitecture => RuntimeInformation.OSArchitecture switch
    {
        Architecture.X64 => "amd64",
        Architecture other => other.ToString().ToLowerInvariant(),
    };

    // etcd listens wherever it is told to; so do we here, but not silently.
    private static IEnumerable<string> PlaintextWarnings(ServerSettings settings) =>
        settings.Listeners.Select(static listener => listener.Url).Where(static url => !url.IsLoopback && !url.IsTls)
            .Select(static url => $"{url} is not encrypted, and other machines can reach it.");

    private static void WriteHelp(TextWriter output)
    {
        output.WriteLine(Summary);
        output.WriteLine();
        output.WriteLine("Usage:");
        output.WriteLine("  quorate etcd [flags]");
        output.WriteLine("  etcd [flags]            through a link named etcd to this program");
        output.WriteLine();
        output.WriteLine("A flag takes one dash or two, as --flag=value or --flag value.");
        output.WriteLine("Each flag is also an environment variable: --data-dir is ETCD_DATA_DIR.");
        output.WriteLine();
        output.WriteLine("Options:");
        HelpPage.WriteEntry(
            output, "--config-file <path>", "An etcd YAML file. If it is set, other flags and variables are ignored.");
        HelpPage.WriteEntry(
            output, "--feature-gates <list>",
            "etcd's feature gates, as Name=true. Only CompactHashCheck and InitialCorruptCheck have an effect.");
        HelpPage.WriteEntry(output, "--version", "Print the version of the etcd API and of Quorate.");
        output.WriteLine();
        SettingHelp.Write(
            output, EtcdFlags.Supported.Select(static key => key with { Default = key.EtcdDefault ?? key.Default }));
        output.WriteLine("Aliases:");
        foreach ((string flag, SettingKey key) in EtcdFlags.Renamed)
        {
            output.WriteLine($"  --{flag}: {(EtcdFlags.Supported.Contains(key) ? $"--{key.Flag}" : key.Help)}");
        }

        output.WriteLine();
        output.WriteLine("Accepted, but without effect:");
        foreach ((string flag, (bool _, string why)) in EtcdFlags.Pointless) { output.WriteLine($"  --{flag}: {why}"); }
        output.WriteLine();
        output.WriteLine("Not supported:");
        foreach ((string flag, (bool _, string why)) in EtcdFlags.Refused) { output.WriteLine($"  --{flag}: {why}"); }
        output.WriteLine();
        output.WriteLine("Examples:");
        output.WriteLine("  quorate etcd --name a --data-dir a.etcd");
        output.WriteLine("  ETCD_NAME=a quorate etcd -listen-client-urls=http://127.0.0.1:2379 -advertise-client-urls=http://127.0.0.1:2379");
    }
}
