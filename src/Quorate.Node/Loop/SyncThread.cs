using System.Diagnostics;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Storage.Wal;

namespace Quorate.Node.Loop;

/*
 * Writes and syncs the log on a thread of its own. It takes the next batches of the LogQueue, writes them, and syncs
 * once. The loops build the next batches meanwhile, so batching follows from the load and needs no timer. While this
 * thread sleeps, a door's thread that brings a write may do its work (DoorThread). The lock admits one of them.
 *
 * A failed write or sync is final. The kernel may have dropped the pages and forgotten the error, so a second sync that
 * "succeeds" would prove nothing (Rebello et al., "Can Applications Recover from fsync Failures?", 2020).
 */
internal sealed class SyncThread
{
    private static readonly TimeSpan FullDiskPause = TimeSpan.FromMilliseconds(20); // Between attempts at a segment.

    private static readonly TimeSpan QuickSync = TimeSpan.FromMilliseconds(0.5);

    private static readonly TimeSpan ShrinkPeriod = TimeSpan.FromSeconds(15); // See WriteAheadLog.EndPeriod.

    private const int MostTurnsElsewhere = 16; // Then a door's thread is the clients' again.

    private const int SyncsPerSample = 7;

    private readonly object _gate = new();
    private readonly WriteAheadLog _log;
    private readonly Action<List<LogBatch>> _persisted;
    private readonly Action<Exception> _failed;
    private readonly LatencyCounter _latency;
    private readonly JobPace _pace;
    private readonly Thread _thread;
    private readonly LogQueue _waiting;
    private readonly List<LogBatch> _taken = new(8);
    private bool _sleeps;
    private bool _isDoneElsewhere; // By a door's thread.
    private bool _isStopping;
    private bool _mustPrepare = true; // Even if no batch arrives.
    private long _foundFull; // When no segment did fit; 0 if the last attempt has succeeded.
    private Thread? _job;
    private long _syncs;
    private long _cpuTicks;
    private long _periodBegan = Stopwatch.GetTimestamp();
    private TimeSpan _lastSync;
    private volatile bool _hasFailed;

    public SyncThread(
        WriteAheadLog log, LogQueue queue, LatencyCounter latency, JobPace pace, Action<List<LogBatch>> persisted,
        Action<Exception> failed)
    {
        _waiting = queue;
        _log = log;
        _log.StartJob = StartJob;
        _pace = pace;
        _latency = latency;
        _persisted = persisted;
        _failed = failed;
        _thread = new Thread(Run) { IsBackground = true, Name = "quorate-sync" };
    }

    public (int Batches, long Bytes) Waiting
    {
        get { lock (_gate) { return (_waiting.Count, _waiting.Bytes); } }
    }

    /// <summary>An estimate from a sample of the writes and fsyncs, whichever thread has run them.</summary>
    public TimeSpan CpuTime => new(Volatile.Read(ref _cpuTicks));

    private bool IsPeriodOver => Stopwatch.GetElapsedTime(_periodBegan) >= ShrinkPeriod;

    public void Start() => _thread.Start();

    public void Post(LogBatch batch)
    {
        lock (_gate)
        {
            _waiting.Add(batch);
            if (!_sleeps || _isDoneElsewhere) { return; }
            if (_waiting.Count == 1 && !_isStopping && !_hasFailed && DoorThread.TryOwe(this))
            {
                _isDoneElsewhere = true;
                return;
            }

            _sleeps = false;
            Monitor.Pulse(_gate);
        }
    }

    // Ends after what waits is durable. False if it still works when the time is up: the log must not be closed then.
    public bool Stop(TimeSpan timeout)
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        return _thread.Join(timeout) && _job?.Join(timeout) != false;
    }

    // Who has promised to do it must wait for something else first.
    public void TakeBack()
    {
        lock (_gate)
        {
            _isDoneElsewhere = false;
            Monitor.Pulse(_gate);
        }
    }

    // In the sleeping thread's place: what TryOwe has promised, and what comes meanwhile, for a while.
    public void SyncHere()
    {
        if (_lastSync > QuickSync) { DoorThread.WillWait(); } // Else the clients that come meanwhile are served sooner, and together, by this thread.
        for (int turn = 1; ; turn++)
        {
            lock (_gate) { _waiting.Take(_taken); }
            WriteTaken();
            lock (_gate)
            {
                // A loop to which this thread now owes a turn must not wait for the fsyncs of the other loops.
                bool mayGoOn = turn < MostTurnsElsewhere && !DoorThread.IsOwing && !_isStopping && !_hasFailed;
                if (_waiting.Count > 0 && mayGoOn) { continue; }
                _isDoneElsewhere = false;
                if (_waiting.Count == 0 && !_isStopping && !_hasFailed && !_mustPrepare) { return; }
                Monitor.Pulse(_gate);
                return;
            }
        }
    }

    private void Run()
    {
        while (Take())
        {
            if (_taken.Count > 0) { WriteTaken(); }
            else { Prepare(); }
        }
    }

    private void WriteTaken()
    {
        try
        {
            TimeSpan? began = ++_syncs % SyncsPerSample == 0 ? Libc.ThreadTime() : null;
            long start = Stopwatch.GetTimestamp();
            long bytes = 0;
            foreach (LogBatch batch in _taken)
            {
                bytes += batch.Records.Bytes;
                _log.Write(batch.Records);
            }

            _log.Sync();
            _lastSync = Stopwatch.GetElapsedTime(start);
            _latency.Add(_lastSync, bytes);
            foreach (LogBatch batch in _taken) { batch.NoteSynced(); }
            if (began is { } since) { _cpuTicks += (Libc.ThreadTime() - since).Ticks * SyncsPerSample; }
            _persisted(_taken);
            _taken.Clear();
            if (_foundFull == 0 || Stopwatch.GetElapsedTime(_foundFull) >= FullDiskPause) { Prepare(); }
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    // Whatever it was, nobody can say what is durable now, and nothing more is written.
    private void Fail(Exception e)
    {
        _hasFailed = true;
        _failed(e);
    }

    // The log has one job at a time. The job threads could all be busy with long compactions.
    private void StartJob(SegmentJob job)
    {
        _job = new Thread(RunJob) { IsBackground = true, Name = "quorate-segment" };
        _job.Start();

        void RunJob()
        {
            try { _pace.Run(job.Run); }
            catch (Exception e) { Fail(e); }
            PrepareAgain();
        }
    }

    private void PrepareAgain()
    {
        lock (_gate)
        {
            _mustPrepare = true;
            Monitor.Pulse(_gate);
        }
    }

    private void Prepare()
    {
        try
        {
            if (IsPeriodOver)
            {
                _periodBegan = Stopwatch.GetTimestamp();
                _log.EndPeriod();
            }

            if (_log.TryShrink()) { PrepareAgain(); }
            else { _log.PrepareNext(); }
            _foundFull = 0;
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            // The log is whole and has room yet; the watch of free space has refused new writes long before.
            _foundFull = Stopwatch.GetTimestamp();
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    // Waits for work. It takes no batch if there is only the next segment to prepare.
    private bool Take()
    {
        lock (_gate)
        {
            while ((_waiting.Count == 0 || _isDoneElsewhere) && !_hasFailed)
            {
                if (_isStopping && !_isDoneElsewhere) { return false; }
                if ((_mustPrepare || IsPeriodOver) && !_isDoneElsewhere)
                {
                    _mustPrepare = false;
                    return true;
                }

                _sleeps = true;
                Monitor.Wait(_gate, ShrinkPeriod / 3);
                _sleeps = false;
            }

            if (_hasFailed) { return false; }
            _waiting.Take(_taken);
            return true;
        }
    }
}
