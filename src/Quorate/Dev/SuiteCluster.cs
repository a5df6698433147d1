using System.CommandLine;
using Quorate.Backup;
using Quorate.Cli;
using Quorate.Host;
using Quorate.Lab.Processes;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Settings;

namespace Quorate.Dev;

/// <summary><c>dev</c> for a test suite: its members run in this process, without the console and the lab.</summary>
/// <param name="Members">Their number.</param>
/// <param name="PortOffset">As <c>--port-offset</c>; null for free ports.</param>
/// <param name="DataDir">A directory that is kept; null for a temporary one.</param>
/// <param name="Addresses">Where clients connect.</param>
internal sealed record SuiteCluster(int Members, int? PortOffset, string? DataDir, DevAddresses Addresses)
{
    /// <summary>The AWS region that the seed declares. Default: null.</summary>
    public string? SeededRegion { get; init; }

    /// <summary>Starts the members, and stops them when their use has ended.</summary>
    /// <param name="suite">Ends the start early, and is stopped if a member ends.</param>
    /// <param name="use">Runs once all members are ready, and returns the exit code.</param>
    public async Task<int> RunAsync(SuiteProcess suite, Func<SuiteVariables, Task<int>> use)
    {
        using ScratchDirectory? scratch = DataDir is null ? new() : null;
        using var log = new LineLog([Console.OpenStandardError()], LogFormat.Logfmt, LogSeverity.Error);
        using var stop = new CancellationTokenSource();
        using var held = new DevPorts();
        List<(Task Ready, Task<ExitCode> Ended)> members = [];
        try
        {
            // Ports that are held from the moment of their choice need no turn.
            bool areFree = PortOffset is null && DataDir is null;
            using FileStream? turn =
                areFree && Platform.CanReservePorts ? null : await DevPorts.TakeTurnAsync(stop.Token);
            NodePorts[] ports = areFree ? held.ChooseAny(Members) : held.Choose(Members, PortOffset ?? 0, DataDir);
            for (int i = 0; i < Members; i++)
            {
                members.Add(Start(SettingsOf(i, ports, scratch?.Root ?? DataDir!), isFirst: i == 0, log, stop.Token));
            }

            Task ended = Task.WhenAny(members.Select(static one => one.Ended));
            _ = ended.ContinueWith(_ => suite.Stop(), TaskScheduler.Default);
            await Task.WhenAny(Task.WhenAll(members.Select(static one => one.Ready)), suite.Stopped);
            turn?.Dispose();
            var variables = new SuiteVariables(ports, Addresses, SeededRegion);
            int code = await (suite.Stopped.IsCompleted ? suite.Stopped : use(variables));
            return ended.IsCompleted
                ? throw new CliException(ExitCode.Failed, "a member has stopped; the line above has the reason.")
                : code;
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(members.Select(static one => one.Ended));
        }
    }

    private (Task Ready, Task<ExitCode> Ended) Start(
        ServerSettings settings, bool isFirst, INodeLog log, CancellationToken stop)
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var surroundings = new ServerSurroundings
        {
            // Temporary data need not survive a power cut.
            Machine = new NodeEnvironment
            {
                Files = DataDir is null ? static root => new RealFileSystem(root) { Durability = SyncMode.None } : null,
                UsesThrowawayKey = true,
            },
            IsGuest = !isFirst,
            SeedRegion = SuiteVariables.OwnRegion,
            OpenBackupStore = S3BackupStore.Open,
            Ready = ready.SetResult,
        };
        return (ready.Task, Task.Run(() => ServerHost.RunAsync(settings, log, stop, surroundings), default));
    }

    private ServerSettings SettingsOf(int member, NodePorts[] ports, string directory)
    {
        string name = $"n{member + 1}";
        string[] arguments =
        [
            "--name", name, "--data-dir", Path.Combine(directory, name), .. Addresses.ArgumentsOf(ports[member]),
            "--listen-peer-urls", DevNode.PeerUrlOf(ports[member]),
            "--initial-advertise-peer-urls", DevNode.PeerUrlOf(ports[member]),
            "--initial-cluster", DevCluster.FoundersOf(ports), "--initial-cluster-token", DevNode.Token,
            "--allow-reset", "--wal-segment-bytes", "4194304",
        ];
        var (options, verb, problems) = (new SettingOptions(), new Verb("start", ""), new List<string>());
        options.AddTo(verb);
        ParseResult parsed = verb.Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        ServerSettings settings = MemberSettings.Build(SettingsDefaults.Start, problems, [options.FlagsOf(parsed)]);
        return problems.Count == 0 ? settings : throw new CliException(ExitCode.Usage, string.Join('\n', problems));
    }
}
