using Quorate.Node.Logging;

namespace Quorate.Node;

/// <summary>
/// The thread limits of a server: as many threads as are useful, or fewer if the operating system allows fewer. The
/// limits are set once per process, like the limits of the thread pool.
/// </summary>
internal static class ServerThreads
{
    /// <summary>
    /// The number of threads per processor that may wait for the disk at once. This number applies separately to the
    /// socket threads and to the thread pool. In benchmarks, more threads did not make reads faster.
    /// </summary>
    public const int ThreadsPerCore = 8;

    private const int MinSharedThreads = 8; // For the sockets and the pool together, in addition to FixedThreads.
    private const int MinJobs = 2;
    private const int MaxJobs = 8;

    // A compaction holds about 2 MiB of buffers, and 8 bytes for each key of the file that it writes.
    private const long MemoryPerJob = 128 * 1024 * 1024;

    /// <summary>
    /// The number of processors on which the thread counts are based. The number is capped at 16, which is about as
    /// many processors as the nine event loops of a large machine can use, and which allows 128 concurrent disk reads.
    /// </summary>
    public static int Cores { get; } = Math.Min(Environment.ProcessorCount, 16);

    /// <summary>
    /// The number of threads for flushes and compactions, excluding the thread that is reserved for the cluster's
    /// metadata and the keyspace <c>default</c>.
    /// </summary>
    public static int JobThreadCount { get; } = DefaultJobThreadCount(Cores, ServerMemory.Available);

    // The threads outside the socket groups and the pool: event loops, the log, jobs and the links to four members; the
    // runtime's timers, sockets and signals; and password verification.
    private static int FixedThreads => 24 + Cores + (JobThreadCount - MinJobs) + DefaultLoopCount(Cores) - 1;

    /// <summary>
    /// The maximum number of threads in one socket group, a pool of threads that serves client sockets.
    /// </summary>
    public static int MaxSocketThreads { get; private set; } = ThreadsPerCore * Cores;

    /// <summary>
    /// True if the system allows enough threads for a second socket group, so that the keyspace <c>default</c> can have
    /// a group of its own.
    /// </summary>
    public static bool AllowsTwoSocketGroups { get; private set; } = true;

    // This limit is higher than normal operation needs, so that a hanging disk does not quickly block the whole pool.
    private static int MaxPoolThreads => Math.Max(64, 2 * ThreadsPerCore * Cores);

    /// <summary>
    /// Tests how many threads the system allows, and sets the limits for the sockets and the thread pool. The limits
    /// are needed because the runtime terminates the process if the pool fails to start a thread.
    /// </summary>
    /// <param name="log">Receives a warning if the system allows fewer threads than the server could use.</param>
    /// <exception cref="IOException">The system allows too few threads to run a server.</exception>
    public static void Prepare(INodeLog log)
    {
        int wanted = FixedThreads + (2 * MaxSocketThreads) + MaxPoolThreads;
        int allowed = ProbeThreadLimit(wanted, static thread => thread.UnsafeStart());
        (MaxSocketThreads, int poolThreads) = DivideThreads(allowed);
        AllowsTwoSocketGroups = allowed == wanted;
        if (allowed < wanted)
        {
            log.Write(
                LogSeverity.Warning, "thread-limit", new LogField("allowed", allowed), new LogField("of-use", wanted),
                new LogField("reason", $"requests may queue when many clients read from disk; {RaiseLimitHint}"));
        }

        // Requests read from the disk on pool threads. With the default of one thread per core, a few such reads would
        // block all other requests.
        ThreadPool.GetMinThreads(out _, out int minIoThreads);
        ThreadPool.GetMaxThreads(out _, out int maxIoThreads);
        ThreadPool.SetMinThreads(Math.Min(ThreadsPerCore * Cores, poolThreads), minIoThreads);
        ThreadPool.SetMaxThreads(poolThreads, maxIoThreads);
    }

    /// <summary>
    /// Measures the thread limit by starting threads that all run at the same time, and then ending them. Only such a
    /// test detects every kind of limit (container, service and user).
    /// </summary>
    /// <param name="max">The maximum number of threads to start.</param>
    /// <param name="start">Starts a thread, or throws as <see cref="Thread.Start()"/> does.</param>
    /// <returns>The number of threads that started.</returns>
    public static int ProbeThreadLimit(int max, Action<Thread> start)
    {
        using var end = new ManualResetEventSlim();
        var started = new List<Thread>(max);
        try
        {
            while (started.Count < max)
            {
                var thread = new Thread(end.Wait) { IsBackground = true };
                start(thread);
                started.Add(thread);
            }
        }
        catch (OutOfMemoryException)
        {
            // The system refuses to start more threads.
        }

        end.Set();
        started.ForEach(static thread => thread.Join());
        return started.Count;
    }

    /// <summary>
    /// Returns the default number of event loops: one loop with fewer than four processors, and otherwise one loop plus
    /// one for every two processors, up to nine loops in total.
    /// </summary>
    public static int DefaultLoopCount(int processors) => processors < 4 ? 1 : 1 + Math.Min(8, processors / 2);

    /// <summary>
    /// Returns the number of job threads: half of the processors, from 2 to 8, but fewer if memory is short.
    /// </summary>
    public static int DefaultJobThreadCount(int processors, long memoryBytes) =>
        (int)Math.Clamp(Math.Min(processors / 2, memoryBytes / MemoryPerJob), MinJobs, MaxJobs);

    /// <summary>Divides the allowed threads between the sockets and the thread pool.</summary>
    /// <exception cref="IOException">Too few threads are allowed.</exception>
    public static (int AtSockets, int InPool) DivideThreads(int allowed)
    {
        int left = allowed - FixedThreads;
        if (left < MinSharedThreads)
        {
            throw new IOException(
                $"the system allows only {allowed} more threads, and a server needs {FixedThreads + MinSharedThreads}; "
                + $"{RaiseLimitHint}");
        }
        int socketThreads = Math.Min(ThreadsPerCore * Cores, left / 3);
        return (socketThreads, Math.Min(MaxPoolThreads, left - socketThreads));
    }

    private const string RaiseLimitHint = "raise pids.max of the container, TasksMax of the service or ulimit -u of the user";
}
