using Quorate.Node.Logging;

namespace Quorate.Node.Health;

/// <summary>The failures of one background task since the node started.</summary>
/// <param name="Name">The task's name.</param>
/// <param name="Count">The number of times that the task has failed.</param>
/// <param name="LastError">The type name of the task's last exception.</param>
/// <param name="IsFailing">
/// True until the task has run for <see cref="Supervisor.RecoveryPeriod"/> without a failure.
/// </param>
public sealed record TaskFailures(string Name, long Count, string LastError, bool IsFailing);

/// <summary>
/// Runs the background tasks of a server. The supervisor logs failures, restarts a failed task with exponential
/// backoff, and reports failing tasks to health checks and metrics. Thread-safe.
/// </summary>
/// <remarks>
/// The threads that own the log, the replicas and the peer links are not restarted, because their state cannot be
/// trusted after a failure. A failure on such a thread stops the node with a <see cref="FatalError"/>.
/// </remarks>
/// <param name="log">Receives a message for each failure, limited to one message per task every ten seconds.</param>
/// <param name="time">The clock for backoffs and periodic actions.</param>
public sealed class Supervisor(INodeLog log, TimeProvider time) : IDisposable
{
    /// <summary>The backoff after a first failure.</summary>
    public static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum backoff.</summary>
    public static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    /// <summary>How long a restarted task must run without a failure before it counts as healthy.</summary>
    public static readonly TimeSpan RecoveryPeriod = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, FailureState> _failures = new(StringComparer.Ordinal);
    private readonly LineLimiter _limiter = new(TimeSpan.FromSeconds(10));
    private volatile bool _isDisposed;

    /// <summary>
    /// The supervisor for a protocol server that runs without a real node, as in a simulation. It lets exceptions
    /// propagate.
    /// </summary>
    public static Supervisor None { get; } = new(NoLog.Instance, MemberClock.Real) { _isDisposed = true };

    /// <summary>The tasks that have ever failed, ordered by name.</summary>
    public IReadOnlyList<TaskFailures> Failures
    {
        get
        {
            lock (_gate)
            {
                return [.. _failures.Select(pair => new TaskFailures(
                    pair.Key, pair.Value.Count, pair.Value.LastError, IsFailing(pair.Value)))];
            }
        }
    }

    /// <summary>Runs a task, starting on the calling thread, until it returns or is cancelled.</summary>
    /// <param name="name">A stable name in kebab-case, which becomes a label of a metric.</param>
    /// <param name="work">The task's function, which is called again after each exception.</param>
    /// <param name="stop">The token that cancels the task.</param>
    public async Task RunAsync(string name, Func<Task> work, CancellationToken stop = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        do
        {
            try
            {
                await work().ConfigureAwait(false);
                return;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure) when (this != None)
            {
                TimeSpan backoff = Report(name, failure);
                await Task.Delay(backoff, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        while (!stop.IsCancellationRequested && !_isDisposed);
    }

    /// <summary>Calls an action periodically on the thread pool, until the returned object is disposed of.</summary>
    /// <param name="name">The task's name, as in <see cref="RunAsync"/>.</param>
    /// <param name="period">The time between two calls. Calls never overlap.</param>
    /// <param name="action">The action. A call may still be running after the returned object is disposed of.</param>
    public IDisposable Every(string name, TimeSpan period, Action action)
    {
        var timer = new PeriodicTimer(period, time is MemberClock member ? member.Coalescing : time);
        _ = RunAsync(name, async () =>
        {
            while (await timer.WaitForNextTickAsync().ConfigureAwait(false)) { action(); }
        });
        return timer;
    }

    /// <summary>Logs and counts a failure of a task that handles its own retries.</summary>
    /// <param name="name">The task's name, as in <see cref="RunAsync"/>.</param>
    /// <param name="failure">The exception.</param>
    /// <param name="subject">What the task was working on, for the log.</param>
    /// <returns>How long the task should wait before it retries.</returns>
    public TimeSpan Report(string name, Exception failure, string subject = "-")
    {
        ArgumentNullException.ThrowIfNull(failure);
        if (_isDisposed && this != None && failure is OperationCanceledException) { return MinBackoff; }
        TimeSpan backoff = MaxBackoff;
        try
        {
            backoff = Count(name, failure);
            if (_limiter.MayWrite(name, out long suppressed))
            {
                log.Write(
                    LogSeverity.Error, "task-failed", new("task", name), new("subject", subject),
                    new("retry-ms", (long)backoff.TotalMilliseconds), new("suppressed", suppressed),
                    new("reason", failure.ToString()));
            }
        }
        catch (OutOfMemoryException)
        {
            // The task must be restarted even if there is not enough memory to log the failure.
        }

        return backoff;
    }

    /// <summary>Stops restarting tasks.</summary>
    /// <remarks>
    /// A stopping node cancels the calls that tasks make to the node, so after disposal a cancellation no longer counts
    /// as a failure.
    /// </remarks>
    public void Dispose() => _isDisposed = true;

    private TimeSpan Count(string name, Exception failure)
    {
        lock (_gate)
        {
            FailureState? last = _failures.GetValueOrDefault(name);
            TimeSpan backoff = last is null || !IsFailing(last) ? MinBackoff
                : last.Backoff * 2 < MaxBackoff ? last.Backoff * 2 : MaxBackoff;
            _failures[name] = new((last?.Count ?? 0) + 1, failure.GetType().Name, time.GetTimestamp(), backoff);
            return backoff;
        }
    }

    private bool IsFailing(FailureState state) => time.GetElapsedTime(state.Timestamp) < state.Backoff + RecoveryPeriod;

    private sealed record FailureState(long Count, string LastError, long Timestamp, TimeSpan Backoff);
}
