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
    // Long enough not to stand in the way of a client that asks again as soon as it is answered.
    private static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan QuickSync = TimeSpan.FromMilliseconds(0.5);

    private static readonly TimeSpan ShrinkPeriod = TimeSpan.FromSeconds(15); // See WriteAheadLog.EndPeriod.

    private const int MostTurnsElsewhere = 16; // Then a door's thread is the clients' again.

    private const int SyncsPerSample = 7;

    private readonly object _gate = new();
    private readonly WriteAheadLog _log;
    private readonly Action<List<LogBatch>> _persisted;
    private readonly Action<Exception> _failed;
    private readonly LatencyCounter _latency;
    private readonly Thread _thread;
    private readonly LogQueue _waiting;
    private readonly List<LogBatch> _taken = new(8);
    private bool _sleeps;
    private bool _isDoneElsewhere; // By a door's thread.
    private bool _sleepsForLong; // For seconds, unless it is woken.
    private bool _isStopping;
    private bool _isPrepared;
    private bool _isShrinking;
    private long _lastTaken;
    private long _syncs;
    private long _cpuTicks;
    private long _periodBegan = Stopwatch.GetTimestamp();
    private TimeSpan _lastSync;
    private volatile bool _hasFailed;

    public SyncThread(
        WriteAheadLog log, LogQueue queue, LatencyCounter latency, Action<List<LogBatch>> persisted,
        Action<Exception> failed)
    {
        _waiting = queue;
        _log = log;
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

        return _thread.Join(timeout);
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
            lock (_gate) { TakeNext(); }
            WriteTaken();
            lock (_gate)
            {
                // A loop to which this thread now owes a turn must not wait for the fsyncs of the other loops.
                bool mayGoOn = turn < MostTurnsElsewhere && !DoorThread.IsOwing && !_isStopping && !_hasFailed;
                if (_waiting.Count > 0 && mayGoOn) { continue; }
                _isDoneElsewhere = false;
                if (_waiting.Count == 0 && !_isStopping && !_hasFailed && !_sleepsForLong) { return; }
                _sleepsForLong = false;
                Monitor.Pulse(_gate);
                return;
            }
        }
    }

    private void Run()
    {
        Prepare(); // While the rest of the node starts.
        while (Take()) { WriteTaken(); }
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

    // The next segment is made ready while nobody waits for a sync.
    private void PrepareOutside()
    {
        Monitor.Exit(_gate);
        try { Prepare(); }
        finally { Monitor.Enter(_gate); }
    }

    private void Prepare()
    {
        _isPrepared = true;
        try
        {
            if (IsPeriodOver)
            {
                _periodBegan = Stopwatch.GetTimestamp();
                _log.EndPeriod();
            }

            _isShrinking = _log.TryShrink();
            if (_isShrinking) { _isPrepared = false; }
            else { _log.PrepareNext(); }
        }
        catch (DiskException e) when (e.Fault == DiskFault.Full)
        {
            // The log is whole and has room yet; the watch of free space has refused new writes long before.
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    private bool Take()
    {
        lock (_gate)
        {
            while ((_waiting.Count == 0 || _isDoneElsewhere) && !_hasFailed)
            {
                if (_isStopping && !_isDoneElsewhere) { return false; }
                _sleeps = true;
                _sleepsForLong = _isPrepared;
                Monitor.Wait(_gate, _isPrepared ? ShrinkPeriod / 3 : IdleTime);
                _sleeps = false;
                bool isIdle = _waiting.Count == 0 && !_isDoneElsewhere && Environment.TickCount64 - _lastTaken >= IdleTime.TotalMilliseconds;
                bool isShrinkDue = _waiting.Count == 0 && !_isDoneElsewhere && (_isShrinking || IsPeriodOver);
                if (((isIdle && !_isPrepared) || isShrinkDue) && !_isStopping && !_hasFailed) { PrepareOutside(); }
            }

            if (_hasFailed) { return false; }
            TakeNext();
            return true;
        }
    }

    private void TakeNext()
    {
        _isPrepared = false;
        _lastTaken = Environment.TickCount64;
        _waiting.Take(_taken);
    }
}
