using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Loop;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node;

// Starts and stops the node's threads. A node stops gracefully, abruptly as in a crash, or after a fatal error.
public sealed partial class NodeRuntime
{
    /// <summary>
    /// Starts a node. It locks and opens the data directory, replays the log, listens for peers, and starts its
    /// threads.
    /// </summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="log">Receives the node's log messages.</param>
    /// <param name="environment">Replacements for system dependencies in tests, or null for the real system.</param>
    /// <param name="directoryLock">
    /// The directory's lock, if the caller has already taken it. The node then owns the lock. If this argument is null,
    /// the node takes the lock itself.
    /// </param>
    /// <exception cref="ArgumentException">The options are invalid. The message lists the problems.</exception>
    /// <exception cref="DataDirectoryInUseException">Another process uses the directory.</exception>
    /// <exception cref="WrongDataDirectoryException">
    /// The directory belongs to another node. Nothing was changed.
    /// </exception>
    /// <exception cref="CorruptFileException">A file is damaged. No data was discarded.</exception>
    /// <exception cref="DiskException">A disk operation failed.</exception>
    /// <exception cref="IOException">The node cannot listen on the peer port.</exception>
    public static NodeRuntime Start(
        NodeRuntimeOptions options, INodeLog log, NodeEnvironment? environment = null,
        DataDirectoryLock? directoryLock = null)
    {
        string[] problems = [.. options.Problems()];
        if (problems.Length > 0) { throw new ArgumentException(string.Join(Environment.NewLine, problems), nameof(options)); }

        var node = new NodeRuntime(options, log, environment ?? new NodeEnvironment(), directoryLock);
        node.StartThreads();
        return node;
    }

    /// <summary>
    /// Stops gracefully within the stop timeout. The node transfers its leaderships, makes its pending log writes
    /// durable, and closes its files.
    /// </summary>
    /// <remarks>
    /// This method may be called repeatedly. After <see cref="Fatal"/> has completed, it only releases threads, sockets
    /// and the directory lock.
    /// </remarks>
    public Task StopAsync() => Stop(isGraceful: true);

    /// <summary>Stops as in a crash, without transferring leaderships or flushing. For tests and embedding.</summary>
    public Task AbandonAsync() => Stop(isGraceful: false);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private void StartThreads()
    {
        _loops.Prepare(_core, _network, _sync, _jobs);
        _space.Start(Supervisor, TimeSpan.FromSeconds(1));
        _core.DiskNearlyFull = _space.IsNearlyFull;
        _directory.Check();
        foreach (PeerAddress peer in _options.Peers)
        {
            if (peer.Node != Node) { _network.SetPeer(peer); }
        }

        _log.Write(
            LogSeverity.Info, "node-started", new("node", Node.ToString()), new("cluster", Cluster.ToString()),
            new("peer-address", string.Join(',', _network.LocalEndPoints)),
            new("data-directory", _options.DataDirectory));
        _sync.Start();
        _jobs.Start();
        _loops.Start();
        _network.Start();
        _loopChecks = Supervisor.Every("loop-watch", TimeSpan.FromSeconds(1), _health.CheckProgress);
        _directoryChecks = Supervisor.Every("directory-watch", TimeSpan.FromSeconds(1), _directory.Check);
    }

    // Halts the node permanently. Once the loops halt, nothing is acknowledged or sent. Thread-safe.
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
            _fatal.TrySetResult(error); // The server must exit even if logging fails for lack of memory.
        }
    }

    private Task Stop(bool isGraceful)
    {
        lock (_stopGate)
        {
            _isStopping = true;
            return _stopped ??= OnNewThread(() => StopThreads(isGraceful));
        }
    }

    // Stopping joins the node's threads, so it must not run on the caller's thread, which may be one of those threads.
    private static Task OnNewThread(Action action)
    {
        try
        {
            return Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            // The system cannot create another thread. Fall back to the thread pool, which has a free thread unless all
            // its threads are waiting for the disk.
            return Task.Run(action);
        }
    }

    private void StopThreads(bool isGraceful)
    {
        long deadline = Environment.TickCount64 + (long)_options.StopTimeout.TotalMilliseconds;
        _space.Dispose();
        _limiter.Dispose();
        _loopChecks?.Dispose();
        _directoryChecks?.Dispose();
        _directory.Dispose();
        Supervisor.Dispose();
        if (isGraceful) { _loops.System.Post(() => _loops.System.BeginStop(deadline)); }
        else { Abandon(); }

        // The loops get two seconds beyond their deadline before they count as hung.
        bool loopEnded = _loops.Join(TimeLeft(deadline) + TimeSpan.FromSeconds(2));
        bool wasGraceful = loopEnded && !_loops.HasFailed;
        if (wasGraceful) { _network.Close(TimeSpan.FromSeconds(1)); }
        else { _network.Dispose(); }

        bool threadsEnded = _jobs.Stop(TimeLeft(deadline) + TimeSpan.FromSeconds(1))
            & _sync.Stop(TimeLeft(deadline) + TimeSpan.FromSeconds(1)) & loopEnded;
        wasGraceful &= threadsEnded && !_loops.HasFailed; // The final fsync may have failed after the loops ended.
        if (wasGraceful)
        {
            // Closing the write-ahead log marks all of its records as synced, so the log must not be closed after a
            // failure.
            _core.Dispose();
            _wal.Dispose();
        }

        // Fail the requests that are still pending. After a graceful stop, these can only be reads that one event loop
        // was passing to another loop.
        foreach (NodeLoop loop in loopEnded ? _loops.All : [])
        {
            loop.Context.Pending.AbandonAll(RequestOutcome.Unknown);
        }

        _log.Write(
            threadsEnded ? LogSeverity.Info : LogSeverity.Warning, "node-stopped", new("node", Node.ToString()),
            new("graceful", wasGraceful ? "yes" : "no"));

        // The directory lock is kept while any thread of this node may still write to the directory.
        if (threadsEnded) { _lock.Dispose(); }
    }

    private void Abandon()
    {
        Interlocked.Exchange(ref _isFailing, 1);
        _loops.Halt();
    }

    private static TimeSpan TimeLeft(long deadline) =>
        TimeSpan.FromMilliseconds(Math.Max(0, deadline - Environment.TickCount64));
}
