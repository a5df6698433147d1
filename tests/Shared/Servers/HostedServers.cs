using System.Collections.Concurrent;
using Quorate.Backup;
using Quorate.Client.Calls;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>Whole servers in this process, started with an operator's settings. Each place has its own ports.</summary>
internal sealed class HostedServers : IAsyncDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("quorate-hosted-").FullName;
    private readonly Dictionary<string, int> _ports = [];
    private readonly List<HostedServer> _servers = [];

    /// <summary>Replaces the disk and the clock of the servers that start from now on.</summary>
    public NodeEnvironment? Machine { get; set; }

    /// <summary>Opens the place of scheduled backups. Default: null, the servers take none.</summary>
    public Func<S3Folder, IBackupStore>? BackupStore { get; set; }

    /// <summary>The errors that any of its servers has logged.</summary>
    public IEnumerable<string> Errors => _servers.SelectMany(static server => server.Errors);

    public int Port(string place)
    {
        if (!_ports.TryGetValue(place, out int port)) { _ports[place] = port = ServerProcess.FreePorts(1)[0]; }
        return port;
    }

    public string ClientUrl(string place) => $"http://127.0.0.1:{Port(place)}";

    public string PeerUrl(string place) => ClientUrl($"{place} peer");

    public string DirectoryOf(string place) => Path.Combine(_path, place);

    public (SettingKey, string) Founders(params string[] names) =>
        (SettingKeys.InitialCluster, string.Join(',', names.Select(name => $"{name}={PeerUrl(name)}")));

    public RpcClient Client(params string[] places) =>
        new(places.Select(place => new Uri(ClientUrl(place))), Eventually.Deadline, new RetryRules());

    /// <summary>Starts a server that is named after its place, unless the settings say otherwise.</summary>
    public HostedServer Start(string place, params (SettingKey Key, string Value)[] more)
    {
        (SettingKey Key, string Value)[] flags =
        [
            (SettingKeys.Name, place), (SettingKeys.DataDir, DirectoryOf(place)),
            (SettingKeys.ListenClientUrls, ClientUrl(place)), (SettingKeys.ListenPeerUrls, PeerUrl(place)),
            (SettingKeys.WalSegmentBytes, "1048576"), .. more,
        ];
        if (ServerProcess.TestedLoops is { } loops && !more.Any(static one => one.Key == SettingKeys.Loops))
        {
            flags = [.. flags, (SettingKeys.Loops, $"{loops}")];
        }

        // At the default cost, each password hash takes a large part of a second.
        if (!more.Any(static one => one.Key == SettingKeys.BcryptCost))
        {
            flags = [.. flags, (SettingKeys.BcryptCost, "4")];
        }

        var problems = new List<string>();
        ServerSettings settings = MemberSettings.Build(
            SettingsDefaults.Start, problems, [flags.Select(static f => new RawSetting(f.Key, f.Value, f.Key.Flag))]);
        Assert.Empty(problems);
        _servers.Add(new HostedServer(settings, Machine, BackupStore));
        return _servers[^1];
    }

    /// <summary>Replaces the data directory of one place with a copy of another's.</summary>
    public void Copy(string from, string to)
    {
        (string source, string target) = (DirectoryOf(from), DirectoryOf(to));
        if (Directory.Exists(target)) { Directory.Delete(target, recursive: true); }
        foreach (string file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));
        Directory.Delete(_path, recursive: true);
    }
}

/// <summary>One run of a server, and its log.</summary>
internal sealed class HostedServer : INodeLog, IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _lines = [];
    private readonly ErrorWatch _watch = ErrorWatch.Current;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task<ExitCode> _running;

    public HostedServer(
        ServerSettings settings, NodeEnvironment? machine = null,
        Func<S3Folder, IBackupStore>? backupStore = null) => _running = Task.Run(
        () => ServerHost.RunAsync(settings, this, _stop.Token, new()
        {
            IsGuest = true,
            Machine = machine,
            OpenBackupStore = backupStore,
            Listening = node => Node = node,
            Ready = _ready.SetResult,
        }));

    /// <summary>The server's node, once it listens.</summary>
    public NodeRuntime? Node { get; private set; }

    public string Log => string.Join('\n', _lines);

    public ConcurrentQueue<string> Errors { get; } = [];

    // The gate repeats only the first lines of a failure, so the errors come before the log.
    private string Explanation => string.Join('\n', [$"It has ended: {_running.IsCompleted}", .. Errors, Log]);

    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
        string line = $"{name} {string.Join(' ', fields.ToArray().Select(static field => field.Value))}";
        _lines.Enqueue(line);
        if (severity != LogSeverity.Error) { return; }
        Errors.Enqueue(line);
        _watch.Add(name, line);
    }

    public async Task<HostedServer> ReadyAsync()
    {
        await Ended(Task.WhenAny(_ready.Task, _running));
        Assert.True(_ready.Task.IsCompleted, $"The server did not become ready. {Explanation}");
        return this;
    }

    /// <summary>Expects the server to end with exit code 3, and returns the log line with the words.</summary>
    public async Task<string> RefusedAsync(string words)
    {
        await Ended(_running);
        Assert.True(
            _running.IsCompleted && await _running == ExitCode.Precondition,
            $"The server was not refused. {Explanation}");
        Assert.Contains(words, Log, StringComparison.Ordinal);
        return _lines.First(line => line.Contains(words, StringComparison.Ordinal));
    }

    public async Task StopAsync()
    {
        if (!_running.IsCompleted) { await _stop.CancelAsync(); }
        await _running;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private static async Task Ended(Task task) =>
        await task.WaitAsync(Eventually.Deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
