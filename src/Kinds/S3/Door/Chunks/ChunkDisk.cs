using Quorate.Core;
using Quorate.S3.Machine.Chunks;

namespace Quorate.S3.Door.Chunks;

/// <summary>
/// Runs file operations on disk threads, and turns disk errors into statuses. The caller resumes on the disk thread,
/// which saves a thread switch. Reads have their own threads, so they never queue behind an fsync. Thread-safe.
/// </summary>
internal sealed class ChunkDisk(ChunkServiceOptions options) : IDisposable
{
    private readonly Action<Action> _reads = ThreadsOf(options, "quorate-chunk-r", 8);
    private readonly Action<Action> _writes = ThreadsOf(options, "quorate-chunk-w", 16);
    private readonly Lock _gate = new();

    // A directory is listed while its sync is queued or running, with the callers that need the next one.
    private readonly Dictionary<string, List<TaskCompletionSource<ChunkStatus>>> _syncs = [];
    private volatile bool _isDisposed;

    /// <summary>Runs a short read.</summary>
    public Task<ChunkStatus> ReadAsync(Func<ChunkStatus> job) => RunAsync(_reads, job);

    /// <summary>Runs any other job.</summary>
    public Task<ChunkStatus> RunAsync(Func<ChunkStatus> job) => RunAsync(_writes, job);

    /// <summary>Waits for a sync of a directory that begins after this call. All callers that wait share it.</summary>
    public Task<ChunkStatus> SyncAsync(string directory)
    {
        var synced = new TaskCompletionSource<ChunkStatus>();
        bool isFirst;
        lock (_gate)
        {
            isFirst = _syncs.TryAdd(directory, []);
            _syncs[directory].Add(synced);
        }

        if (isFirst) { _writes(() => Sync(directory)); }
        return synced.Task;
    }

    /// <summary>Fails all jobs that have not begun.</summary>
    public void Dispose() => _isDisposed = true;

    private static Action<Action> ThreadsOf(ChunkServiceOptions options, string name, int count) =>
        options.Disk ?? (options.Scheduler.HasThreads ? new DiskThreads(name, count).Run : options.Scheduler.Begin);

    private Task<ChunkStatus> RunAsync(Action<Action> threads, Func<ChunkStatus> job)
    {
        var done = new TaskCompletionSource<ChunkStatus>();
        threads(() => done.SetResult(Try(job)));
        return done.Task;
    }

    private void Sync(string directory)
    {
        List<TaskCompletionSource<ChunkStatus>> waiters;
        lock (_gate) { (waiters, _syncs[directory]) = (_syncs[directory], []); }
        ChunkStatus status = Try(() =>
        {
            options.Volumes.Files.SyncDirectory(directory);
            return ChunkStatus.Ok;
        });

        bool isLast;
        lock (_gate) { isLast = _syncs[directory].Count == 0 && _syncs.Remove(directory); }
        if (!isLast) { _writes(() => Sync(directory)); }
        foreach (TaskCompletionSource<ChunkStatus> waiter in waiters) { waiter.SetResult(status); }
    }

    private ChunkStatus Try(Func<ChunkStatus> job)
    {
        try { return _isDisposed ? ChunkStatus.Failed : job(); }
        catch (DiskException e) when (e.Fault == DiskFault.NotFound) { return ChunkStatus.Missing; }
        catch (DiskException e) when (e.Fault == DiskFault.Full) { return ChunkStatus.Full; }
        catch (DiskException e) when (e.Fault is DiskFault.Exists or DiskFault.InUse) { return ChunkStatus.Busy; }
        catch (DiskException e) when (e is { Fault: DiskFault.Failed, Operation: "read" })
        {
            return ChunkStatus.Damaged; // An unreadable sector needs the same repair as a wrong checksum.
        }
        catch (Exception e) when (e is DiskException || options.Scheduler.HasThreads)
        {
            // The filter lets a simulated power cut pass.
            options.Node.Supervisor.Report("s3-chunk-disk", e);
            return ChunkStatus.Failed;
        }
    }
}
