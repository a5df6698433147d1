using Quorate.Node.Logging;

namespace Quorate.Node;

/// <summary>How many threads a server may have: as many as are of use, or as the system allows. Set once for the process, as the thread pool's bounds are.</summary>
internal static class ServerThreads
{
    /// <summary>Threads for each of <see cref="Cores"/> that may wait for the disk at the same time, both at the sockets and in the pool; with more, reads were no faster.</summary>
    public const int PerCore = 8;

    private const int Least = 8; // Besides those below.
    private const int MinJobs = 2;
    private const int MaxJobs = 8;

    // A compaction holds about 2 MiB of buffers, and 8 bytes for each key of the file that it writes.
    private const long MemoryPerJob = 128 * 1024 * 1024;

    /// <summary>
    /// Processors that get threads of their own. What all threads bring goes through one loop, and 128 reads at once keep any disk busy: a host with more cores than this has no use for more.
    /// </summary>
    public static int Cores { get; } = Math.Min(Environment.ProcessorCount, 16);

    /// <summary>Threads for flushes and compactions, without the one that is reserved for the system shards.</summary>
    public static int Jobs { get; } = JobsFor(Cores, ServerMemory.Available);

    // Loop, log, jobs, links to four members; the runtime's timers, sockets and signals; and passwords that are compared.
    private static int Others => 24 + Cores + (Jobs - MinJobs) + LoopsFor(Cores) - 1;

    /// <summary>The maximum number of threads in one group that serves sockets.</summary>
    public static int MostAtSockets { get; private set; } = PerCore * Cores;

    /// <summary>True if the system allows a second such group, so that <c>default</c> can have its own.</summary>
    public static bool AllowsTwoSocketGroups { get; private set; } = true;

    // More than are of use, so that a disk that hangs does not soon have all of them.
    private static int MostInPool => Math.Max(64, 2 * PerCore * Cores);

    /// <summary>Sees how many threads the system allows, and sets the bounds of sockets and thread pool: the runtime ends the process if the pool cannot have a thread that it wants.</summary>
    /// <param name="log">Is told if there are fewer than are of use.</param>
    /// <exception cref="IOException">There are not enough to serve at all.</exception>
    public static void Prepare(INodeLog log)
    {
        int wanted = Others + (2 * MostAtSockets) + MostInPool;
        int allowed = CountAllowed(wanted, static thread => thread.UnsafeStart());
        (MostAtSockets, int inPool) = Share(allowed);
        AllowsTwoSocketGroups = allowed == wanted;
        if (allowed < wanted)
        {
            log.Write(
                LogSeverity.Warning, "thread-limit", new LogField("allowed", allowed), new LogField("of-use", wanted),
                new LogField("reason", $"requests may queue when many clients read from disk; {HowToAllowMore}"));
        }

        // Requests read on the pool's threads. With one for each core, as by default, hardly any other is served while one waits for the disk.
        ThreadPool.GetMinThreads(out _, out int leastOthers);
        ThreadPool.GetMaxThreads(out _, out int mostOthers);
        ThreadPool.SetMinThreads(Math.Min(PerCore * Cores, inPool), leastOthers);
        ThreadPool.SetMaxThreads(inPool, mostOthers);
    }

    /// <summary>Starts threads, all at once, and ends them again: the only question to which every limit there is gives its answer.</summary>
    /// <param name="most">How many at most.</param>
    /// <param name="start">Starts one, or throws what <see cref="Thread.Start()"/> does.</param>
    /// <returns>How many could be started.</returns>
    public static int CountAllowed(int most, Action<Thread> start)
    {
        using var end = new ManualResetEventSlim();
        var started = new List<Thread>(most);
        try
        {
            while (started.Count < most)
            {
                var thread = new Thread(end.Wait) { IsBackground = true };
                start(thread);
                started.Add(thread);
            }
        }
        catch (OutOfMemoryException)
        {
            // The system allows no more.
        }

        end.Set();
        started.ForEach(static thread => thread.Join());
        return started.Count;
    }

    /// <summary>Returns the default number of loops: the system loop, and up to eight data loops.</summary>
    public static int LoopsFor(int processors) => processors < 4 ? 1 : 1 + Math.Min(8, processors / 2);

    /// <summary>Returns half of the processors, from 2 to 8, but fewer if memory is short.</summary>
    public static int JobsFor(int processors, long memoryBytes) =>
        (int)Math.Clamp(Math.Min(processors / 2, memoryBytes / MemoryPerJob), MinJobs, MaxJobs);

    /// <summary>Divides what is allowed.</summary>
    /// <exception cref="IOException">It is not enough.</exception>
    public static (int AtSockets, int InPool) Share(int allowed)
    {
        int left = allowed - Others;
        if (left < Least) { throw new IOException($"the system allows only {allowed} more threads, and a server needs {Others + Least}; {HowToAllowMore}"); }
        int atSockets = Math.Min(PerCore * Cores, left / 3);
        return (atSockets, Math.Min(MostInPool, left - atSockets));
    }

    private const string HowToAllowMore = "raise pids.max of the container, TasksMax of the service or ulimit -u of the user";
}
