using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Dev;
using Quorate.Doors;
using Quorate.Doors.Kinds;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Lab.Processes;

/// <summary>One child process: a server of the cluster. Its log goes to a file beside its data. What is wrong with its disk and clock outlives it, as in life.</summary>
internal sealed partial class DevNode : IDisposable
{
    /// <summary>The cluster token, from which the ids of members derive.</summary>
    public const string Token = "quorate-dev";

    private static readonly TimeSpan LongestEnd = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(800);

    private readonly string[] _arguments;
    private readonly string _tokenFile;
    private readonly string _logPath;
    private readonly Dictionary<string, int> _labPorts;
    private readonly RpcClient _client;
    private readonly ConcurrentDictionary<string, RpcClient> _keyspaceClients = [];
    private readonly Way _answers = new();
    private readonly Dictionary<string, Relay> _loadRelays = []; // By keyspace.
    private Process? _process;
    private Process? _guard;
    private Task _asking = Task.CompletedTask;
    private Task _logging = Task.CompletedTask;
    private string? _startFailure;
    private volatile bool _hasLoggedReady;

    /// <summary>Prepares a node; <see cref="Start"/> runs it.</summary>
    public DevNode(
        string name, NodePorts ports, DevPorts held, string directory, string initialCluster, LabExperiment experiment,
        bool isDirect, bool isTraced, DevAddresses addresses)
    {
        Name = name;
        ClientUrl = $"http://127.0.0.1:{ports.Client}";
        ClientPort = ports.Client;
        PeerUrl = PeerUrlOf(ports);
        KindPorts = [.. DoorTable.Kinds.All.Zip(ports.Kinds)];
        (AwsPort, RegistryPort) = (ports.Aws, ports.Registry);
        Id = ClusterIdentity.MemberId([PeerUrl], Token);
        _labPorts = experiment.Keyspaces.ToDictionary(static keyspace => keyspace, _ => held.HoldAny());
        PeerPort = isDirect ? ports.Peer : held.HoldAny();
        AdminUrl = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{held.HoldAny()}");
        _logPath = Path.Combine(directory, name + ".log");
        _tokenFile = Path.Combine(directory, name, DashboardSettings.TokenFile);
        _client = new RpcClient([new Uri(ClientUrl)], TimeSpan.FromMilliseconds(500));
        _arguments =
        [
            "start", "--stop-with-stdin", "--lab", "--name", name, "--data-dir", Path.Combine(directory, name),
            .. addresses.ArgumentsOf(ports), "--initial-advertise-peer-urls", PeerUrl,
            .. _labPorts.SelectMany(one =>
                new[] { "--keyspace-listen", $"{one.Key}={experiment.Scheme}://127.0.0.1:{one.Value}" }),
            "--listen-peer-urls", string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{PeerPort}"), "--listen-admin-urls", AdminUrl, "--admin-actions",
            "--initial-cluster", initialCluster, "--initial-cluster-token", Token, "--allow-reset",
            // Three nodes share a laptop's disk: a quarter of the usual log.
            "--wal-segment-bytes", "16777216",
            .. isTraced ? Traced() : [],
        ];
    }

    /// <summary>n1, n2, ...</summary>
    public string Name { get; }

    /// <summary>As the cluster knows it.</summary>
    public NodeId Id { get; private set; }

    /// <summary>For clients on this machine.</summary>
    public string ClientUrl { get; }

    /// <summary>The port of the etcd API.</summary>
    public int ClientPort { get; }

    /// <summary>For the lab's own load, whose answers can be lost. Users' clients do not come this way, so it costs them nothing.</summary>
    public string LoadUrl => $"http://127.0.0.1:{LoadPortOf(KeyspaceRules.DefaultName)}";

    /// <summary>Where the other nodes know it.</summary>
    public string PeerUrl { get; }

    /// <summary>Where it listens for them: there, or behind the relay that has that port, where nobody else has to know it.</summary>
    public int PeerPort { get; }

    /// <summary>Where the clients of each kind connect.</summary>
    public IReadOnlyList<(DoorKind Kind, int Port)> KindPorts { get; }

    /// <summary>Where the clients of all AWS services connect.</summary>
    public int AwsPort { get; }

    /// <summary>Where the clients of the schema registry connect.</summary>
    public int RegistryPort { get; }

    /// <summary>Its own dashboard, for <see cref="KeyRelay"/>.</summary>
    public string AdminUrl { get; }

    /// <summary>What opens that.</summary>
    public string AdminToken => File.ReadAllText(_tokenFile).Trim();

    /// <summary>Where its log is.</summary>
    public string LogPath => _logPath;

    /// <summary>Last answer to a question for its status; null if it does not answer.</summary>
    public StatusResponse? Status { get; private set; }

    /// <summary>Process id, or 0.</summary>
    public int Pid => IsRunning ? _process!.Id : 0;

    /// <summary>True while the process lives.</summary>
    public bool IsRunning => _process is { HasExited: false };

    /// <summary>It stands still.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>How much longer each sync of its disk takes, in milliseconds.</summary>
    public int SyncDelay { get; private set; }

    /// <summary>How far its wall clock is ahead of this machine's, in milliseconds.</summary>
    public long ClockAhead { get; private set; }

    /// <summary>What it answers to the lab's load is lost.</summary>
    public bool LosesAnswers => _answers.Fault is not null;

    /// <summary>How the process ended, if it did by itself.</summary>
    public int? ExitCode => _process is { HasExited: true } ended ? ended.ExitCode : null;

    /// <summary>The URL under which the others know a node with these ports.</summary>
    public static string PeerUrlOf(NodePorts ports) => $"http://127.0.0.1:{ports.Peer}";

    /// <summary>Where it serves a keyspace of the <see cref="LabExperiment"/>.</summary>
    public Uri UrlOf(string keyspace) => new($"http://127.0.0.1:{_labPorts[keyspace]}");

    /// <summary>Returns the port of the default keyspace or of a kind's keyspace.</summary>
    public int PortOf(string keyspace) =>
        keyspace == KeyspaceRules.DefaultName ? ClientPort : KindPorts.Single(one => one.Kind.Name == keyspace).Port;

    /// <summary>Returns the port of a relay in front of <see cref="PortOf"/>, which can drop replies.</summary>
    public int LoadPortOf(string keyspace)
    {
        lock (_loadRelays)
        {
            if (_loadRelays.TryGetValue(keyspace, out Relay? known)) { return known.Port; }
            int port = PortOf(keyspace);
            var link = new RelayedLink(new Way(), _answers, IsSingle: false) { EndsWithCaller = true };
            return (_loadRelays[keyspace] = new Relay(port: 0, () => port, _ => link)).Port;
        }
    }

    /// <summary>Returns the term in which it claims to lead a keyspace, or 0. It waits for at most 800 ms.</summary>
    public async Task<ulong> LeadingTermAsync(string keyspace)
    {
        if (!IsRunning || IsPaused) { return 0; }
        RpcClient client = keyspace == KeyspaceRules.DefaultName
            ? _client
            : _keyspaceClients.GetOrAdd(keyspace, name => new([new Uri(ClientUrl)], keyspace: name));
        try
        {
            StatusResponse status = await client.CallAsync(Rpcs.Status, new StatusRequest(), StatusTimeout);
            return status.Leader == status.Header.MemberId ? status.RaftTerm : 0;
        }
        catch (RpcFailure)
        {
            return 0;
        }
    }

    /// <summary>Starts the process.</summary>
    public void Start()
    {
        string program = Environment.ProcessPath!;
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true, // Its end tells the child that we are gone, however we went.
            RedirectStandardError = true,
            StandardErrorEncoding = Encoding.UTF8,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };

        // Run by `dotnet quorate.dll`, the program is dotnet and needs to be told the assembly.
        if (Path.GetFileNameWithoutExtension(program) == "dotnet") { start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, "quorate.dll")); }
        foreach (string argument in _arguments) { start.ArgumentList.Add(argument); }
        foreach (SettingKey key in SettingKeys.All.SelectMany(static key => key.Spellings))
        {
            start.Environment.Remove(key.Variable);
        }

        start.Environment.Remove("QUORATE_CONFIG");
        (_hasLoggedReady, _startFailure) = (false, null);
        Process process = Process.Start(start)!;
        _process = process; // The one before is not disposed of: other threads may be asking whether it runs.
        // Unbuffered: people read it while the node runs, and after it died.
        var log = new FileStream(_logPath, FileMode.Append, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        _logging = CopyAsync(process, log);
        if (SyncDelay > 0) { SlowDisk(SyncDelay); }
        if (ClockAhead != 0) { TurnClock(ClockAhead); }
    }

    /// <summary>SIGKILL: what a crash is. It has ended when this returns.</summary>
    public void Kill()
    {
        if (IsRunning)
        {
            _process!.Kill();
            _process.WaitForExit(LongestEnd);
        }

        EndPause();
        Status = null;
    }

    /// <summary>Deletes the data directory of a stopped member. It starts as its successor from now on.</summary>
    public void DeleteData(NodeId successor)
    {
        Directory.Delete(Path.GetDirectoryName(_tokenFile)!, recursive: true);
        Id = successor;
    }

    /// <summary>SIGSTOP: it stands still and does not know it.</summary>
    public void Pause()
    {
        if (!IsRunning || IsPaused) { return; }

        // Who stands still does not see that its stdin ends, and would outlive us: a shell sees it, and lets it go on.
        // The image has no shell and needs none, because all processes end with their container.
        string[] script = ["-c", $"trap '' INT; read end; kill -CONT {Pid}"];
        var guard = new ProcessStartInfo("/bin/sh", script) { RedirectStandardInput = true };
        _guard = File.Exists(guard.FileName) ? Process.Start(guard) : null;
        Signal(Platform.Constants.StopSignal);
        IsPaused = true;
        Status = null;
    }

    /// <summary>SIGCONT.</summary>
    public void Resume()
    {
        if (IsRunning && IsPaused) { Signal(Platform.Constants.ContinueSignal); }
        EndPause();
    }

    /// <summary>Each sync of its disk takes so much longer.</summary>
    public void SlowDisk(int milliseconds)
    {
        SyncDelay = milliseconds;
        Say("sync-delay", milliseconds);
    }

    /// <summary>
    /// It kills itself before a round of its next transaction. Returns once it has logged that order.
    /// </summary>
    public async Task DieBeforeAsync(int round, CancellationToken stop)
    {
        using var log = new FileStream(_logPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        log.Seek(0, SeekOrigin.End);
        using var reader = new StreamReader(log);
        Say("die-before", round);
        string since = "";
        while (!(since += await reader.ReadToEndAsync(stop)).Contains("die-before", StringComparison.Ordinal))
        {
            await Task.Delay(20, stop);
        }
    }

    /// <summary>Its wall clock is so far ahead from now on.</summary>
    public void TurnClock(long milliseconds)
    {
        ClockAhead = milliseconds;
        Say("wall-clock", milliseconds);
    }

    /// <summary>Answers to the lab's load are lost, or are not any more.</summary>
    public void LoseAnswers(bool isOn)
    {
        if (LosesAnswers == isOn) { return; }
        _answers.Fault = isOn ? new WayFault { LosesAll = true } : null;
        if (isOn) { return; }
        lock (_loadRelays)
        {
            foreach (Relay relay in _loadRelays.Values) { relay.Reset(); } // What was sent there has a hole.
        }
    }

    /// <summary>Asks for a graceful stop.</summary>
    public void BeginStop()
    {
        if (!IsRunning) { return; }
        Resume();
        try
        {
            _process!.StandardInput.Close();
        }
        catch (IOException)
        {
            // It has gone meanwhile.
        }
    }

    /// <summary>Waits for the end; after the timeout makes it.</summary>
    public async Task EndAsync(TimeSpan timeout)
    {
        if (_process is null) { return; }
        try
        {
            using var late = new CancellationTokenSource(timeout);
            await _process.WaitForExitAsync(late.Token);
        }
        catch (OperationCanceledException)
        {
            Kill();
        }
    }

    /// <summary>Asks for its status, for at most 800 ms. While a question is under way there is no other.</summary>
    public Task AskAsync()
    {
        if (_asking.IsCompleted) { _asking = AskOnceAsync(); }
        return _asking;
    }

    /// <summary>True once it serves clients of all protocols.</summary>
    public async Task<bool> IsReadyAsync()
    {
        if (!_hasLoggedReady) { return false; } // Earlier requests would take the processor from the starting members.
        try
        {
            var request = new HealthCheckRequest { Service = "readyz/linearizable_read" }; // Also on a full disk.
            HealthCheckResponse answer = await _client.CallAsync(Rpcs.HealthCheck, request, TimeSpan.FromSeconds(1));
            return answer.Status == HealthCheckResponse.Types.ServingStatus.Serving;
        }
        catch (RpcFailure)
        {
            return false;
        }
    }

    /// <summary>Returns why a member has exited during its start: the error, or else the end of its log.</summary>
    public async Task<string> ExitReasonAsync()
    {
        await _logging;
        if (_startFailure is not null) { return _startFailure; }
        try
        {
            using var reader = new StreamReader(new FileStream(_logPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
            string log = await reader.ReadToEndAsync();
            return string.Join('\n', log.Split('\n', StringSplitOptions.RemoveEmptyEntries).TakeLast(5));
        }
        catch (IOException)
        {
            return "";
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Relay relay in _loadRelays.Values) { relay.Dispose(); }
        _process?.Dispose();
        _client.Dispose();
        foreach (RpcClient client in _keyspaceClients.Values) { client.Dispose(); }
    }

    // The page shows traces; whoever has named a collector in OpenTelemetry's way gets them there too.
    private static IEnumerable<string> Traced() =>
    [
        "--enable-distributed-tracing", "--distributed-tracing-sampling-rate", "1000000",
        .. OtelVariables.Read(SettingOptions.EnvironmentNow()).Count > 0
            ? (string[])[]
            : ["--distributed-tracing-address", TraceSettings.Nowhere],
    ];

    private async Task AskOnceAsync()
    {
        Process? asked = _process;
        StatusResponse? status = null;
        try
        {
            if (IsRunning && !IsPaused) { status = await _client.CallAsync(Rpcs.Status, new StatusRequest(), StatusTimeout); }
        }
        catch (RpcFailure)
        {
            // It does not answer.
        }

        if (status is null || !IsRunning || IsPaused || asked != _process)
        {
            Status = null;
            return;
        }

        Status = status;
        Id = new NodeId(status.Header.MemberId); // Not the one of its URL if it has been replaced.
    }

    private void Say(string what, long milliseconds)
    {
        if (!IsRunning) { return; } // It hears it when it starts.
        try
        {
            _process!.StandardInput.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{what} {milliseconds}"));
            _process.StandardInput.Flush();
        }
        catch (IOException)
        {
            // It has gone meanwhile.
        }
    }

    private void EndPause()
    {
        IsPaused = false;
        _guard?.StandardInput.Close();
        _guard?.Dispose();
        _guard = null;
    }

    private void Signal(int number) => _ = SendSignal(Pid, number);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int SendSignal(int process, int number);

    private async Task CopyAsync(Process process, FileStream log)
    {
        await using (log)
        {
            try
            {
                while (await process.StandardError.ReadLineAsync() is { } line)
                {
                    if (line.Contains(" event=ready ", StringComparison.Ordinal)) { _hasLoggedReady = true; }
                    if (line.Contains(" event=start-failed ", StringComparison.Ordinal)) { _startFailure = line; }
                    Append(log, line);
                }
            }
            catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException)
            {
                // The process has been disposed of.
            }
        }
    }

    private static void Append(FileStream log, string line)
    {
        try
        {
            log.Write(Encoding.UTF8.GetBytes(line + "\n"));
        }
        catch (IOException)
        {
            // The disk is full. The log is for people; the member continues without it.
        }
    }
}
