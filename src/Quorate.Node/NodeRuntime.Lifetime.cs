using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Loop;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node;

// How the node's threads start and end: by a graceful stop, as in a crash, or after a fatal error.
public sealed partial class NodeRuntime
{
    /// <summary>Starts a node: locks and opens its data directory, replays, listens, and begins to take part.</summary>
    /// <param name="options">What it needs.</param>
    /// <param name="log">Takes its lines.</param>
    /// <param name="surroundings">For tests; null: the real machine.</param>
    /// <param name="held">The directory's lock if the caller has taken it, which becomes the node's; null: it is taken here.</param>
    /// <exception cref="ArgumentException">The options have problems; the message lists them.</exception>
    /// <exception cref="DataDirectoryInUseException">Another process has the directory.</exception>
    /// <exception cref="WrongDataDirectoryException">The directory is another node's. Nothing was changed.</exception>
    /// <exception cref="CorruptFileException">Something durable is damaged. Nothing was dropped.</exception>
    /// <exception cref="DiskException">The disk refused.</exception>
    /// <exception cref="IOException">The peer port cannot be listened on.</exception>
    public static NodeRuntime Start(
        NodeRuntimeOptions options, INodeLog log, NodeSurroundings? surroundings = null, DataDirectoryLock? held = null)
    {
        string[] problems = [.. options.Problems()];
        if (problems.Length > 0) { throw new ArgumentException(string.Join(Environment.NewLine, problems), nameof(options)); }

        var node = new NodeRuntime(options, log, surroundings ?? new NodeSurroundings(), held);
        node.Begin();
        return node;
    }

    /// <summary>Stops gracefully: hands leaderships over, makes durable what was taken, closes. Bounded by the stop timeout.</summary>
    /// <remarks>Safe to call more than once. After <see cref="Fatal"/> it only lets go of threads, sockets and the lock.</remarks>
    public Task StopAsync() => Stop(isGraceful: true);

    /// <summary>Stops as a crash would: nothing is handed over, finished or flushed. For tests and embedding.</summary>
    public Task AbandonAsync() => Stop(isGraceful: false);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private void Begin()
    {
        _loops.Prepare(_core, _network, _sync, _jobs);
        _space.Start(Supervisor, TimeSpan.FromSeconds(1));
        _core.DiskNearlyFull = _space.IsNearlyFull;
        _directory.Look();
        foreach (PeerAddress peer in _options.Peers)
        {
            if (peer.Node != Node) { _network.SetPeer(peer); }
        }

        _log.Write(
            LogSeverity.Info, "node-started", new("node", Node.ToString()), new("cluster", Cluster.ToString()),
            new("peer-address", string.Join(',', _network.Locals)), new("data-directory", _options.DataDirectory));
        _sync.Start();
        _jobs.Start();
        _loops.Start();
        _network.Start();
        _loopChecks = Supervisor.Every("loop-watch", TimeSpan.FromSeconds(1), _health.CheckLoop);
        _directoryChecks = Supervisor.Every("directory-watch", TimeSpan.FromSeconds(1), _directory.Look);
    }

    // Final. Any thread. Once the loops halt, nothing is acknowledged and nothing is sent.
    private void Fail(Exception cause)
    {
        Supervisor.Dispose();
        _loops.Halt();
        if (Interlocked.Exchange(ref _isFailing, 1) != 0) { return; }
        var error = new FatalError(cause);
        try
        {
            bool isDisk = cause is DiskException or CorruptFileException;
            _log.Write(
                LogSeverity.Error, "fatal", new("exit-code", error.ExitCode), new("kind", cause.GetType().Name),
                new("reason", cause.Message), new("stack", isDisk ? "-" : cause.StackTrace ?? "-"));
        }
        finally
        {
            _fatal.TrySetResult(error); // Without memory the log line fails too, and the server must still end.
        }
    }

    private Task Stop(bool isGraceful)
    {
        lock (_stopGate)
        {
            _isStopping = true;
            return _stopped ??= OnThreadOfItsOwn(() => StopThreads(isGraceful));
        }
    }

    // Joins threads, so it must not run on the caller's, which may be a continuation of one of ours.
    private static Task OnThreadOfItsOwn(Action action)
    {
        try
        {
            return Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            return Task.Run(action); // The system allows no more threads. The pool has some, unless all of them wait for the disk.
        }
    }

    private void StopThreads(bool isGraceful)
    {
        long until = Environment.TickCount64 + (long)_options.StopTimeout.TotalMilliseconds;
        _space.Dispose();
        _pace.Dispose();
        _loopChecks?.Dispose();
        _directoryChecks?.Dispose();
        _directory.Dispose();
        Supervisor.Dispose();
        if (isGraceful) { _loops.System.Post(() => _loops.System.StopBy(until)); }
        else { Abandon(); }

        // A loop that hangs is given two seconds more than the time it was told.
        bool loopEnded = _loops.Join(Left(until) + TimeSpan.FromSeconds(2));
        bool wasGraceful = loopEnded && !_loops.HasFailed;
        if (wasGraceful) { _network.Close(TimeSpan.FromSeconds(1)); }
        else { _network.Dispose(); }

        bool isQuiet = _jobs.Stop(Left(until) + TimeSpan.FromSeconds(1)) & _sync.Stop(Left(until) + TimeSpan.FromSeconds(1)) & loopEnded;
        wasGraceful &= isQuiet && !_loops.HasFailed; // The last sync of all may have failed after the loop had ended.
        if (wasGraceful)
        {
            // Only now: closing the log marks everything in it as synced, which after a failure would be a lie.
            _core.Dispose();
            _wal.Dispose();
        }

        // After a graceful stop, only a read that was on its way between two loops is left.
        foreach (NodeLoop loop in loopEnded ? _loops.All : [])
        {
            loop.Guard.Pending.AbandonAll(RequestOutcome.Unknown);
        }

        _log.Write(
            isQuiet ? LogSeverity.Info : LogSeverity.Warning, "node-stopped", new("node", Node.ToString()),
            new("graceful", wasGraceful ? "yes" : "no"));

        // While a thread of ours may still write there, the directory is not free for another node.
        if (isQuiet) { _lock.Dispose(); }
    }

    private void Abandon()
    {
        Interlocked.Exchange(ref _isFailing, 1);
        _loops.Halt();
    }

    private static TimeSpan Left(long until) => TimeSpan.FromMilliseconds(Math.Max(0, until - Environment.TickCount64));
}
