using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Xunit;

namespace Quorate.TestKit;

/// <summary>One server: the real binary in a process of its own, started with etcd's flags.</summary>
public sealed class ServerProcess : IDisposable
{
    private const int LeastPort = 24_001;
    private const int Blocks = 16;
    private const int Ports = 500; // In a block.
    private const int RecentLines = 40;

    // Test processes run side by side: each has a block to itself for as long as it listens at its first port. Else one would give away what a server of another listens at again soon.
    private static readonly TcpListener Block = TakeBlock();

    // Servers that were started and not yet disposed of.
    private static readonly ConcurrentDictionary<ServerProcess, bool> InUse = new();

    private static readonly string[] DevPortNames =
        ["client", "peer", "redis", "kafka", "s3", "dynamodb", "amqp", "aws", "registry"];

    // The default ports of the second member of "dev" that lie within the blocks. No block starts with one of them.
    private static readonly int[] DefaultDevPorts = [24_566, 25_672, 26_379, 28_000, 28_081, 29_000, 29_092];

    private static int _lastPort;

    private readonly string[] _arguments;
    private readonly StringBuilder _log = new();
    private readonly ErrorWatch _errors = ErrorWatch.Current;
    private Process? _process;
    private volatile bool _isReady;

    public ServerProcess(string name, int clientPort, int peerPort, params IEnumerable<string> arguments)
    {
        Name = name;
        ClientPort = clientPort;
        PeerPort = peerPort;
        _arguments = [.. arguments];
    }

    /// <summary>The binary under test: the one built together with these tests, or the one whose whole path TESTED_BINARY says.</summary>
    public static string Binary { get; } =
        Environment.GetEnvironmentVariable("TESTED_BINARY") is { Length: > 0 } named ? named : Path.Combine(AppContext.BaseDirectory, "quorate");

    /// <summary>The loops of each member whose test chooses none, from TESTED_LOOPS; null if that is not set.</summary>
    public static int? TestedLoops { get; } = Environment.GetEnvironmentVariable("TESTED_LOOPS") is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : null;

    public string Name { get; }

    /// <summary>Its loops from the next start on; null for the default. Releases and the verb etcd ignore it.</summary>
    public int? Loops { get; set; } = TestedLoops;

    /// <summary>What runs; another release than the one under test, if a test says so before a start.</summary>
    public string Build { get; set; } = Binary;

    /// <summary>What it is started with, the verb first.</summary>
    public IReadOnlyList<string> Arguments => _arguments;

    public int ClientPort { get; }

    public int PeerPort { get; }

    /// <summary>Where clients reach it.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>Hears each line as it is printed: for who must act sooner than <see cref="WaitForLog"/> looks.</summary>
    public Action<string>? Hears { get; set; }

    /// <summary>Starts its process; a test may do so elsewhere than in its own network, or with another environment.</summary>
    public Func<ProcessStartInfo, Process> Launch { get; set; } = start => Process.Start(start)!;

    public Uri Endpoint => new($"http://{Host}:{ClientPort}");

    /// <summary>It has said that it serves, in this life.</summary>
    public bool IsReady => _isReady;

    public bool IsRunning => _process is { HasExited: false };

    public int ExitCode => _process!.ExitCode;

    public int ProcessId => _process!.Id;

    /// <summary>All that it has printed, in all its lives.</summary>
    public string Log
    {
        get { lock (_log) { return _log.ToString(); } }
    }

    /// <summary>
    /// Ports that are free, and that nobody else gets: each is given once in a long while, and they lie below those that the kernel takes for outgoing connections, which
    /// could else have one while its server is down.
    /// </summary>
    public static int[] FreePorts(int count)
    {
        int[] ports = new int[count];
        for (int i = 0; i < count;)
        {
            int port = ((IPEndPoint)Block.LocalEndpoint).Port + 1 + (int)((uint)Interlocked.Increment(ref _lastPort) % (Ports - 1));
            if (DefaultDevPorts.Contains(port)) { continue; }
            try
            {
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
                ports[i++] = port;
            }
            catch (SocketException)
            {
                // Somebody's.
            }
        }

        return ports;
    }

    /// <summary>
    /// Gives the nodes of a <c>dev</c> such ports, in the file where it remembers its own. Of those that it would choose, the kernel gives some to others while a node is dead, which
    /// then cannot come back.
    /// </summary>
    /// <remarks>It also watches the logs of those members for errors.</remarks>
    public static void ChooseDevPorts(string directory, int nodes = 3)
    {
        File.WriteAllText(
            Path.Combine(directory, "dev.json"),
            JsonSerializer.Serialize(FreePorts(DevPortNames.Length * nodes).Chunk(DevPortNames.Length)
                .Select(static ports => DevPortNames.Zip(ports).ToDictionary())));
        for (int i = 1; i <= nodes; i++) { ErrorWatch.Current.Follow(Path.Combine(directory, $"n{i}.log")); }
    }

    /// <summary>The end of the log of every server that a test is using, for the message of a failure.</summary>
    public static string RecentLogs() => string.Concat(
        from server in InUse.Keys
        orderby server.Name, server.ClientPort
        select $"--- {server.Name}\n{string.Join('\n', server.Log.Split('\n').TakeLast(RecentLines))}\n");

    public void Start()
    {
        Assert.False(IsRunning, $"{Name} runs already");
        var start = new ProcessStartInfo(Build) { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (string argument in _arguments) { start.ArgumentList.Add(argument); }
        Tool.RemoveOurVariables(start);
        start.Environment["ETCD_LOG_FORMAT"] = "text"; // Tests read the lines of either verb.
        if (Loops is not null && Build == Binary) { start.Environment["QUORATE_LOOPS"] = $"{Loops}"; }
        _isReady = false;
        _process?.Dispose();
        _process = Launch(start);
        InUse[this] = true;
        _process.OutputDataReceived += Take;
        _process.ErrorDataReceived += Take;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Starts those that do not run, and waits until all are ready. If one is not, none is left: who starts them in a constructor cannot dispose of them.</summary>
    public static void StartAll(IReadOnlyCollection<ServerProcess> servers)
    {
        try
        {
            foreach (ServerProcess server in servers.Where(static server => !server.IsRunning)) { server.Start(); }
            foreach (ServerProcess server in servers) { server.WaitUntilReady(); }
        }
        catch
        {
            foreach (ServerProcess server in servers.Where(static server => server.IsRunning)) { server.Kill(); }
            throw;
        }
    }

    /// <summary>Starts it, waits for its end, and tells how it ended and what it said in this life.</summary>
    public (int ExitCode, string Log) StartAndFail()
    {
        int start = Log.Length;
        Start();
        int code = WaitForExit();
        return (code, Log[start..]);
    }

    /// <summary>Waits until it has printed a text behind a place in its log.</summary>
    public void WaitForLog(string text, int from = 0) =>
        Eventually.True(() => Log[from..].Contains(text, StringComparison.Ordinal), $"{Name} to log '{text}'");

    /// <summary>Memory it holds, in bytes.</summary>
    public long ResidentBytes => BytesInStatus("VmRSS:");

    /// <summary>The most memory that it has held, in bytes.</summary>
    public long PeakResidentBytes => BytesInStatus("VmHWM:");

    /// <summary>Stops it gracefully.</summary>
    public void Stop()
    {
        Signal("TERM");
        Assert.Equal(0, WaitForExit());
    }

    public void WaitUntilReady()
    {
        Eventually.True(() => _isReady || !IsRunning, $"{Name} to become ready");
        Assert.True(_isReady, $"{Name} ended with {(_process is { HasExited: true } ? ExitCode : -1)}:\n{Log}");
    }

    /// <summary>SIGKILL: nothing of it runs any more when this returns.</summary>
    public void Kill()
    {
        _process!.Kill();
        _process.WaitForExit();
    }

    /// <summary>A signal by name, as kill(1) sends it.</summary>
    public void Signal(string name) =>
        Tool.Run("/bin/kill", [$"-{name}", ProcessId.ToString(CultureInfo.InvariantCulture)]).Succeeded();

    /// <summary>Waits for its end and gives its exit code.</summary>
    public int WaitForExit()
    {
        Assert.True(_process!.WaitForExit(Eventually.Deadline), $"{Name} did not end:\n{Log}");
        _process.WaitForExit(); // The last of its output too.
        return ExitCode;
    }

    public void Dispose()
    {
        InUse.TryRemove(this, out _);
        if (IsRunning) { Kill(); }
        _process?.Dispose();
    }

    private static TcpListener TakeBlock()
    {
        for (int i = 0; i < Blocks; i++)
        {
            var listener = new TcpListener(IPAddress.Loopback, LeastPort + (Ports * ((Environment.ProcessId + i) % Blocks)));
            try
            {
                listener.Start();
                return listener;
            }
            catch (SocketException)
            {
                listener.Dispose(); // Another test process has it.
            }
        }

        throw new InvalidOperationException($"{Blocks} test processes have all ports for servers");
    }

    private void Take(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null) { return; }
        lock (_log) { _log.AppendLine(line.Data); }
        if (line.Data.Contains("ready to serve client requests", StringComparison.Ordinal)) { _isReady = true; }
        if (Build == Binary) { _errors.Read(line.Data); }
        Hears?.Invoke(line.Data);
    }

    private long BytesInStatus(string name)
    {
        string line =
            File.ReadLines($"/proc/{ProcessId}/status").First(one => one.StartsWith(name, StringComparison.Ordinal));
        return 1024 * long.Parse(line.AsSpan(name.Length..^"kB".Length), CultureInfo.InvariantCulture);
    }
}
