using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>
/// Servers in a network lab, and an operator who starts again whatever ended, as a service manager does. An end that no fault of
/// the run explains is noted.
/// </summary>
internal sealed partial class FaultCluster : IDisposable
{
    /// <summary>The commit of the release that <see cref="FaultNeeds.LastRelease"/> starts.</summary>
    public const string LastRelease = Release.Fifth;

    private const int DiskMegabytes = 96;

    private static readonly string[] ExplainedEnds = ["No space left on device", "Input/output error"];

    private readonly NetworkLab? _lab;
    private readonly FaultNeeds _needs;
    private readonly SmallDisk[] _disks;
    private readonly LoopDisk[] _loopDisks;
    private readonly Shim[] _shims;
    private readonly Lock[] _locks;
    private readonly Life[] _lives;
    private readonly int[] _keptDown;
    private readonly int[] _endsExpected;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _operator = Task.CompletedTask;

    /// <summary>Starts the servers and waits until they are ready.</summary>
    /// <param name="lab">Their network. With null they use loopback addresses, which is faster.</param>
    /// <param name="directory">Holds their data.</param>
    /// <param name="needs">What the faults to come need.</param>
    /// <param name="settings">Flags for each of them.</param>
    /// <param name="shape">The kind of cluster. <see cref="PrepareAsync"/> completes it.</param>
    public FaultCluster(NetworkLab? lab, string directory, FaultNeeds needs, string[] settings, ClusterShape shape)
    {
        _lab = lab;
        Directory = directory;
        Shape = shape;
        _needs = needs;
        Marks = new(this);
        _http = new(NewHttpClient);
        _wasErased = new bool[shape.Members];
        _adminClients =
            [.. AddressesOf(ServedProtocol.Transactions).Select(url => new Lazy<RpcClient>(() => Connect([url])))];
        HasOldFeatureLevel = needs.HasFlag(FaultNeeds.LastRelease);
        string build = HasOldFeatureLevel ? Release.Build(LastRelease) : ServerProcess.Binary;
        Commands = new(Path.Combine(directory, "commands.log"), Initialize());
        int[] nodes = [.. Enumerable.Range(0, shape.Members)];
        _disks = needs.HasFlag(FaultNeeds.SmallDisk) ? [.. nodes.Select(node => new SmallDisk(DataDirectoryOf(node), DiskMegabytes))] : [];
        _loopDisks = needs.HasFlag(FaultNeeds.LoopDisk) ? [.. nodes.Select(node => new LoopDisk(DataDirectoryOf(node), DiskMegabytes))] : [];
        _shims = needs.HasFlag(FaultNeeds.Shim) ? [.. nodes.Select(node => new Shim(DataDirectoryOf(node)))] : [];
        Servers = [.. nodes.Select(node => NewServer(node, build, settings))];
        _locks = [.. Servers.Select(_ => new Lock())];
        _lives = [.. Servers.Select(_ => new Life(build))];
        _keptDown = new int[Servers.Length];
        _endsExpected = new int[Servers.Length];
        try
        {
            foreach (ServerProcess server in Servers) { server.Start(); }
            foreach (ServerProcess server in Servers) { server.WaitUntilReady(); }
        }
        catch
        {
            Dispose();
            throw;
        }

        _operator = Task.Run(OperateAsync);
    }

    public NetworkLab Lab => _lab ?? throw new InvalidOperationException("This cluster uses loopback addresses.");

    public ImmutableArray<ServerProcess> Servers { get; }

    /// <summary>The directory of the round, which has the data and the logs.</summary>
    public string Directory { get; }

    /// <summary>Ends of servers that were neither wanted nor the right answer to a fault of the disk, and the like.</summary>
    public ConcurrentQueue<string> Complaints { get; } = new();

    /// <summary>Where a server keeps its data.</summary>
    public string DataDirectoryOf(int node) => Path.Combine(Directory, $"n{node}");

    /// <summary>SIGKILL, if it runs; false if it does not. It is started again once nobody keeps it down.</summary>
    public bool Kill(int node)
    {
        lock (_locks[node])
        {
            if (!Servers[node].IsRunning) { return false; }
            _lives[node].EndIsWanted = true;
            Servers[node].Kill();
            return true;
        }
    }

    /// <summary>What a server has printed behind a place in its log.</summary>
    public bool HasSaid(int node, int from, params ReadOnlySpan<string> words)
    {
        string log = Servers[node].Log;
        foreach (string word in words)
        {
            if (log.AsSpan(from).Contains(word, StringComparison.Ordinal)) { return true; }
        }

        return false;
    }

    /// <summary>While this is held, the server may end at any moment though nobody here kills it. A kill that was under way then may come, or be seen, a little later.</summary>
    public IDisposable ExpectEnds(int node)
    {
        Interlocked.Increment(ref _endsExpected[node]);
        lock (_locks[node]) { _lives[node].MayBeKilled = true; }
        return new Undo(() => Interlocked.Decrement(ref _endsExpected[node]));
    }

    /// <summary>Number of the life that a server lives, or lived last.</summary>
    public int LifeOf(int node)
    {
        lock (_locks[node]) { return _lives[node].Number; }
    }

    /// <summary>True while the process of that life runs.</summary>
    public bool Runs(int node, int life)
    {
        lock (_locks[node]) { return _lives[node].Number == life && Servers[node].IsRunning; }
    }

    /// <summary>Orders to a server's disk and clock.</summary>
    public Shim ShimOf(int node) => _shims[node];

    /// <summary>The disk of a server, if it can be filled.</summary>
    public SmallDisk DiskOf(int node) => _disks[node];

    /// <summary>The disk of a server, if a power cut can be made of it.</summary>
    public LoopDisk LoopDiskOf(int node) => _loopDisks[node];

    /// <summary>Notes what a server did that it must not do.</summary>
    public void Complain(string problem) => Complaints.Enqueue(problem);

    /// <summary>SIGTERM, if it runs; false if it does not. A server that does not end with exit code 0 then is noted as an unexplained end.</summary>
    public bool Terminate(int node)
    {
        lock (_locks[node])
        {
            // A second signal would end it at once, as the server says it does.
            if (!Servers[node].IsRunning || _lives[node].IsTerminated) { return false; }
            _lives[node].IsTerminated = true;
            return Native.Kill(Servers[node].ProcessId, Native.SignalTerminate) == 0;
        }
    }

    /// <summary>While this is held, the server is not started again.</summary>
    public IDisposable KeepDown(int node)
    {
        Interlocked.Increment(ref _keptDown[node]);
        return new Undo(() => Interlocked.Decrement(ref _keptDown[node]));
    }

    /// <summary>SIGSTOP until Dispose.</summary>
    public IDisposable Pause(int node)
    {
        Signal(node, Native.SignalStop);
        return new Undo(() => Signal(node, Native.SignalContinue));
    }

    /// <summary>
    /// Lowers a member's limit of open files until the result is disposed. Null if the tested binary does not serve.
    /// </summary>
    public IDisposable? TryLimitDescriptors(int node, long limit)
    {
        lock (_locks[node])
        {
            if (!ServesWithTestedBinary(node)) { return null; }
            (int process, Life life) = (Servers[node].ProcessId, _lives[node]);
            if (Native.SetFileLimit(process, limit) is not { } old) { return null; }
            return new Undo(() =>
            {
                lock (_locks[node])
                {
                    if (life == _lives[node] && Servers[node].IsRunning) { Native.SetFileLimit(process, old); }
                }
            });
        }
    }

    /// <summary>True if a server runs, is ready, and nobody has told it to end.</summary>
    public bool IsServing(int node)
    {
        lock (_locks[node])
        {
            return Servers[node] is { IsRunning: true, IsReady: true } && _lives[node] is { EndIsWanted: false, IsTerminated: false };
        }
    }

    /// <summary>True if a server serves, and its process is not of the last release.</summary>
    public bool ServesWithTestedBinary(int node)
    {
        lock (_locks[node]) { return IsServing(node) && _lives[node].Build == ServerProcess.Binary; }
    }

    /// <summary>Sets the build with which a server starts from now on, and returns the number of its life.</summary>
    public int Install(int node, string build)
    {
        lock (_locks[node])
        {
            Servers[node].Build = build;
            return _lives[node].Number;
        }
    }

    /// <summary>Waits until a server serves; false if it does not in time, or the wait is stopped.</summary>
    public async Task<bool> WaitUntilServingAsync(int node, TimeSpan most, CancellationToken stop)
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < most && !stop.IsCancellationRequested; await RealTime.PassAsync(20, CancellationToken.None))
        {
            if (IsServing(node)) { return true; }
        }

        return false;
    }

    /// <summary>True while the kernel says that a server is stopped.</summary>
    public bool IsPaused(int node)
    {
        lock (_locks[node])
        {
            if (!Servers[node].IsRunning) { return false; }
            try
            {
                return File.ReadAllText($"/proc/{Servers[node].ProcessId}/status").Contains("State:\tT", StringComparison.Ordinal);
            }
            catch (IOException)
            {
                return false; // It has just ended.
            }
        }
    }

    /// <summary>The member that the one asked first takes for the leader, or a random one if none knows.</summary>
    public async Task<int> LeaderOrAnyAsync(Random random)
    {
        foreach (int node in Enumerable.Range(0, Servers.Length).OrderBy(_ => random.Next()).ToArray())
        {
            try
            {
                using RpcClient client = Connect([Endpoints.ElementAt(node)], TimeSpan.FromMilliseconds(300));
                StatusResponse status = await client.CallAsync(Rpcs.Status, new StatusRequest(), TimeSpan.FromMilliseconds(500));
                if (status.Leader == status.Header.MemberId && status.Leader != 0) { return node; }
            }
            catch (RpcFailure)
            {
                // Down or cut off; the next one may know.
            }
        }

        return random.Next(Servers.Length);
    }

    /// <summary>The log of each process, except those of the last release, whose errors nobody can fix.</summary>
    public IEnumerable<string> LogsOfTestedBinary() => Servers.SelectMany((server, node) =>
    {
        lock (_locks[node])
        {
            (string log, List<string> logs) = (server.Log, []);
            for (Life? life = _lives[node]; life is not null; (log, life) = (log[..life.LogStart], life.Previous))
            {
                if (life.Build == ServerProcess.Binary) { logs.Add(log[life.LogStart..]); }
            }

            return logs;
        }
    });

    /// <summary>What each server printed, for a report.</summary>
    public void SaveLogs(string directory)
    {
        foreach (ServerProcess server in Servers) { File.WriteAllText(Path.Combine(directory, server.Name + ".log"), server.Log); }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _operator.Wait();
        for (int node = 0; node < Servers.Length; node++) { Signal(node, Native.SignalContinue); }
        foreach (ServerProcess server in Servers) { server.Dispose(); }
        foreach (IDisposable disk in (IDisposable[])[.. _disks, .. _loopDisks]) { disk.Dispose(); }
        foreach (Shim shim in _shims) { shim.Dispose(); }
        foreach (Lazy<RpcClient> client in _adminClients) { client.Value.Dispose(); }
        Http.Dispose();
        _repairs.Dispose();
        _stop.Dispose();
    }

    private ServerProcess NewServer(int node, string build, string[] settings)
    {
        return new ServerProcess(
            $"n{node}", AddressOf(node, ServedProtocol.Etcd).Port, PeerPort,
            ["start", "--data-dir", DataDirectoryOf(node), .. ListenFlags(node), .. settings])
        {
            Host = HostOf(node),
            Build = build,
            Loops = Shape.UsesDataLoop ? 3 : ServerProcess.TestedLoops,
            Launch = start =>
            {
                if (_wasErased[node]) { start.ArgumentList.Add("--initial-cluster-state=existing"); }
                if (_shims.Length > 0) { _shims[node].AddTo(start); }
                start.Environment.Remove("DOTNET_gcConcurrent"); // These two are meant for a load generator.
                start.Environment.Remove("DOTNET_GCgen0size");
                if (Shape.HeapBytes is { } heap) { start.Environment["DOTNET_GCHeapHardLimit"] = $"{heap:X}"; }
                return _lab?.Launch(node, start) ?? Process.Start(start)!;
            },
        };
    }

    private async Task OperateAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            for (int node = 0; node < Servers.Length; node++)
            {
                lock (_locks[node])
                {
                    if (!Servers[node].IsRunning) { Operate(node); }
                }
            }

            await RealTime.PassAsync(50, CancellationToken.None);
        }
    }

    private void Operate(int node)
    {
        ServerProcess server = Servers[node];
        Life life = _lives[node];
        if (!life.IsOver)
        {
            life.IsOver = true;
            int code = server.WaitForExit(); // Its last words, too.
            string log = server.Log[life.LogStart..];

            // The runtime takes a second to start on a busy machine; told to stop before its first line, it ends by the signal itself.
            bool wasYoung = !log.Contains("event=starting", StringComparison.Ordinal);

            // After SIGTERM, a member no longer waits for a file descriptor, and logs why it cannot stop cleanly.
            bool couldNotStop = life.IsTerminated && log.Split('\n').Any(static line =>
                line.Contains("event=fatal", StringComparison.Ordinal)
                && line.Contains(LoggedErrors.NoDescriptors, StringComparison.Ordinal));
            bool isExplained = couldNotStop || life.EndIsWanted || Volatile.Read(ref _endsExpected[node]) > 0
                || (life.MayBeKilled && code == Native.Killed) || (life.IsTerminated && (code == 0 || wasYoung))
                || ExplainedEnds.Any(end => log.Contains(end, StringComparison.Ordinal)) || CouldNotJoin(node, log);
            if (!isExplained) { Complaints.Enqueue($"{server.Name} ended with {code}:\n{log}"); }
        }

        if (Volatile.Read(ref _keptDown[node]) > 0) { return; }
        _lives[node] = new Life(server.Build)
        {
            Previous = life,
            Number = life.Number + 1,
            LogStart = server.Log.Length,
            MayBeKilled = Volatile.Read(ref _endsExpected[node]) > 0,
        };
        server.Start();
    }

    private void Signal(int node, int signal)
    {
        lock (_locks[node])
        {
            if (Servers[node].IsRunning) { _ = Native.Kill(Servers[node].ProcessId, signal); }
        }
    }

    /// <summary>One life of a server, from a start to an end.</summary>
    private sealed class Life(string build)
    {
        public string Build => build;

        public Life? Previous { get; init; }

        public int Number { get; init; }

        public int LogStart { get; init; }

        public bool EndIsWanted { get; set; }

        public bool IsTerminated { get; set; }

        public bool MayBeKilled { get; set; }

        public bool IsOver { get; set; }
    }
}
