using System.Diagnostics;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Node.Loop;

/*
 * Writes and syncs the log on its own thread, with group commit: it takes the next batches of the LogQueue, writes
 * them, and syncs once. The event loops build further batches meanwhile, so batching follows from the load and needs no
 * timer. While this thread sleeps, a protocol server's thread (a door's thread) that submits a write may claim this
 * work and do it itself, which saves a wake-up; see DoorThread. Only one thread at a time has the claim, which is
 * granted under the lock.
 *
 * A failed write or fsync is fatal. The kernel may have dropped the pages and forgotten the error, so a second fsync
 * that succeeds would prove nothing (Rebello et al., "Can Applications Recover from fsync Failures?", 2020).
 */
internal sealed class SyncThread
{
    // The pause between two attempts to create a segment on a full disk.
    private static readonly TimeSpan FullDiskPause = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan FastSyncThreshold = TimeSpan.FromMilliseconds(0.5);

    // The minimum interval between two calls of WriteAheadLog.EndPeriod.
    private static readonly TimeSpan ShrinkPeriod = TimeSpan.FromSeconds(15);

    private const int MaxInlineSyncs = 16; // After that, a door's thread returns to its clients.

    private const int SyncsPerSample = 7; // CPU time is measured for one of this many fsyncs.

    private readonly object _gate = new();
    private readonly WriteAheadLog _log;
    private readonly Action<List<LogBatch>> _persisted;
    private readonly Action<Exception> _failed;
    private readonly LatencyCounter _latency;
    private readonly JobRateLimiter _limiter;
    private readonly Thread _thread;
    private readonly LogQueue _waiting;
    private readonly List<LogBatch> _currentBatches = new(8);
    private bool _isSleeping; // The sync thread waits in WaitForWork, and no post has woken it yet.

    // Invariant: one thread at a time uses _log and _currentBatches. That is a door's thread while this is true, and
    // otherwise the sync thread. It becomes true only while _isSleeping, and only the claiming thread resets it.
    private bool _isClaimed;
    private bool _isStopping;
    private bool _mustPrepare = true; // The next segment must be prepared even if no batch arrives.
    private long _diskFullAt; // When a segment last failed for lack of space; 0 if the last attempt succeeded.
    private Thread? _segmentThread;
    private long _syncs;
    private long _cpuTicks;
    private long _periodBegan = Stopwatch.GetTimestamp();
    private TimeSpan _lastSyncDuration;
    private volatile bool _hasFailed; // Never becomes false again.

    public SyncThread(
        WriteAheadLog log, LogQueue queue, LatencyCounter latency, JobRateLimiter limiter,
        Action<List<LogBatch>> persisted, Action<Exception> failed)
    {
        _waiting = queue;
        _log = log;
        _log.StartJob = StartJob;
        _limiter = limiter;
        _latency = latency;
        _persisted = persisted;
        _failed = failed;
        _thread = new Thread(Run) { IsBackground = true, Name = "quorate-sync" };
    }

    public (int Batches, long Bytes) Waiting
    {
        get { lock (_gate) { return (_waiting.Count, _waiting.Bytes); } }
    }

    /// <summary>The CPU time of the log's writes and fsyncs, estimated from a sample on any thread.</summary>
    public TimeSpan CpuTime => new(Volatile.Read(ref _cpuTicks));

    private bool IsPeriodOver => Stopwatch.GetElapsedTime(_periodBegan) >= ShrinkPeriod;

    public void Start() => _thread.Start();

    public void Post(LogBatch batch)
    {
        lock (_gate)
        {
            _waiting.Add(batch);
            if (!_isSleeping || _isClaimed) { return; }
            if (_waiting.Count == 1 && !_isStopping && !_hasFailed && DoorThread.TryClaim(this))
            {
                _isClaimed = true;
                return;
            }

            _isSleeping = false;
            Monitor.Pulse(_gate);
        }
    }

    // Ends the thread once the waiting batches are durable. Returns false if it still runs after the timeout, in which
    // case the log must not be closed.
    public bool Stop(TimeSpan timeout)
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        return _thread.Join(timeout) && _segmentThread?.Join(timeout) != false;
    }

    // Returns the work to the sync thread, because the door's thread that claimed it must wait for something else.
    public void ReleaseClaim()
    {
        lock (_gate)
        {
            _isClaimed = false;
            Monitor.Pulse(_gate);
        }
    }

    // Writes and syncs the log on a door's thread, which has claimed the work with DoorThread.TryClaim. It also handles
    // the batches that arrive meanwhile, for a limited number of rounds.
    public void SyncInline()
    {
        // If fsyncs are slow, another thread takes over this thread's clients meanwhile. If they are fast, this thread
        // serves those clients sooner than another could, and as one batch.
        if (_lastSyncDuration > FastSyncThreshold) { DoorThread.BeforeBlocking(); }
        for (int round = 1; ; round++)
        {
            lock (_gate) { _waiting.DequeueForSync(_currentBatches); }
            WriteAndSync();
            lock (_gate)
            {
                // An event loop that this thread has claimed meanwhile must not wait for the fsyncs of the other loops.
                bool mayContinue = round < MaxInlineSyncs && !DoorThread.HasClaimedWork && !_isStopping && !_hasFailed;
                if (_waiting.Count > 0 && mayContinue) { continue; }
                _isClaimed = false;
                if (_waiting.Count == 0 && !_isStopping && !_hasFailed && !_mustPrepare) { return; }
                Monitor.Pulse(_gate);
                return;
            }
        }
    }

    private void Run()
    {
        while (WaitForWork())
        {
            if (_currentBatches.Count > 0) { WriteAndSync(); }
            else { PrepareSegment(); }
        }
    }

    private void WriteAndSync()
    {
        try
        {
            Invariant.Holds(_isClaimed == (Thread.CurrentThread != _thread), $"the log has a second writer");
            TimeSpan? cpuStart = ++_syncs % SyncsPerSample == 0 ? Libc.ThreadCpuTime() : null;
            long start = Stopwatch.GetTimestamp();
            long bytes = 0;
            foreach (LogBatch batch in _currentBatches)
            {
                bytes += batch.Records.Bytes;
                _log.Write(batch.Records);
            }

            _log.Sync();
            _lastSyncDuration = Stopwatch.GetElapsedTime(start);
            _latency.Add(_lastSyncDuration, bytes);
            foreach (LogBatch batch in _currentBatches) { batch.MarkSynced(); }
            if (cpuStart is { } since) { _cpuTicks += (Libc.ThreadCpuTime() - since).Ticks * SyncsPerSample; }
            _persisted(_currentBatches);
            _currentBatches.Clear();
            if (_diskFullAt == 0 || Stopwatch.GetElapsedTime(_diskFullAt) >= FullDiskPause) { PrepareSegment(); }
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    // After any failure, it is unknown which writes are durable, so nothing more is written.
    private void Fail(Exception e)
    {
        _hasFailed = true;
        _failed(e);
    }

    // The log runs one job at a time to create or delete segments. The job gets a new thread, because all job threads
    // may be busy with long compactions.
    private void StartJob(SegmentJob job)
    {
        _segmentThread = new Thread(RunJob) { IsBackground = true, Name = "quorate-segment" };
        _segmentThread.Start();

        void RunJob()
        {
            try { _limiter.Run(job.Run); }
            catch (Exception e) { Fail(e); }
            RequestPrepare();
        }
    }

    private void RequestPrepare()
    {
        lock (_gate)
        {
            _mustPrepare = true;
            Monitor.Pulse(_gate);
        }
    }

    private void PrepareSegment()
    {
        try
        {
            if (IsPeriodOver)
            {
                _periodBegan = Stopwatch.GetTimestamp();
                _log.EndPeriod();
            }

            if (_log.TryShrink()) { RequestPrepare(); }
            else { _log.PrepareNext(); }
            _diskFullAt = 0;
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            // The log is intact and still has room. SpaceMonitor normally refuses new writes long before this.
            _diskFullAt = Stopwatch.GetTimestamp();
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    // Waits for work. It takes no batch if there is only the next segment to prepare.
    private bool WaitForWork()
    {
        lock (_gate)
        {
            while ((_waiting.Count == 0 || _isClaimed) && !_hasFailed)
            {
                if (_isStopping && !_isClaimed) { return false; }
                if ((_mustPrepare || IsPeriodOver) && !_isClaimed)
                {
                    _mustPrepare = false;
                    return true;
                }

                _isSleeping = true;
                Monitor.Wait(_gate, ShrinkPeriod / 3);
                _isSleeping = false;
            }

            if (_hasFailed) { return false; }
            _waiting.DequeueForSync(_currentBatches);
            return true;
        }
    }
}
