using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/*
 * Measures the disk's free bytes and inodes, once a second and as the log grows. When free space falls below a
 * configured reserve, most commands are rejected, so that the log can still close segments and flushes can still
 * finish. Commands are accepted again once the free space is 25% above the reserve, so that the state does not flap.
 * The keyspace `default` may use half of the reserve, so it stays writable for longer when another keyspace fills the
 * disk.
 */
internal sealed class SpaceMonitor : IDisposable
{
    private const long MinBytesPerCheck = 512 * 1024;
    private const string RefusalMessage = "writes are refused (to default, below half of the reserve), reads continue";

    private readonly long _reserve;
    private readonly Func<DiskSpace> _measure;
    private readonly Action<bool> _onFullChanged;
    private readonly INodeLog _log;
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly Lock _gate = new();
    private IDisposable? _timer;
    private long _freeBytes = -1;
    private long _totalBytes;
    private long _usableBytes = -1;
    private long _freeInodes = -1;
    // The number of files that volumes (the shards that store large S3 objects as files) may still create before the
    // free inodes are measured again.
    private long _filesBeforeCheck;
    private long _logBytes; // The bytes written to the log since a log write last triggered a measurement.
    private long _volumeBytes; // The bytes written to volumes since a volume write last triggered a measurement.
    private volatile bool _isDisposed;
    private volatile bool _isNearlyFull;
    private volatile bool _isFullForDefault;
    private volatile bool _lacksInodes;
    private SpaceLevel _level;

    public SpaceMonitor(long reserveBytes, Func<DiskSpace> measure, INodeLog log, Action<bool> onFullChanged)
    {
        _reserve = reserveBytes;
        _measure = measure;
        _log = log;
        _onFullChanged = onFullChanged;
    }

    public bool IsNearlyFull => _isNearlyFull;

    public bool HasSpaceForDefault => !_isFullForDefault;

    public bool LacksInodes => _lacksInodes;

    public Action<SpaceLevel>? LevelChanged { get; init; }

    // The free space that this member reports to the other members (DiskSpace.UsableBytes). Negative if unknown.
    public long UsableBytes => Volatile.Read(ref _usableBytes);

    // Negative if the file system has no inode limit, or before the first measurement.
    public long FreeInodes => Volatile.Read(ref _freeInodes);

    public long FreeBytes => Volatile.Read(ref _freeBytes);

    // 0 if unknown.
    public long TotalBytes => Volatile.Read(ref _totalBytes);

    private long BytesPerCheck => Math.Max(MinBytesPerCheck, (FreeBytes - _reserve) / 8);

    public void Start(Supervisor supervisor, TimeSpan period)
    {
        Measure();
        _timer = supervisor.Every("space-watch", period, Measure);
    }

    // Triggers a measurement once enough bytes were written to the log, because a fast writer can fill the reserve of a
    // small disk between two periodic measurements. Only one thread at a time may call this method.
    public void RecordLogWrite(long bytes)
    {
        _logBytes += bytes;
        if (_logBytes < BytesPerCheck) { return; }
        _logBytes = 0;
        MeasureSoon();
    }

    public void MeasureSoon() =>
        ThreadPool.UnsafeQueueUserWorkItem(static monitor => monitor.Measure(), this, preferLocal: false);

    // Returns true if a volume may create a file. The call may block on the disk. Thread-safe.
    public bool AdmitsFile()
    {
        if (Interlocked.Decrement(ref _filesBeforeCheck) < 0) { Measure(); }
        return !_isNearlyFull;
    }

    // Returns true if a volume may write this many bytes. The call may block on the disk. Thread-safe.
    public bool AdmitsWrite(long bytes)
    {
        if (Interlocked.Add(ref _volumeBytes, bytes) >= BytesPerCheck)
        {
            Volatile.Write(ref _volumeBytes, 0);
            Measure();
        }

        return !_isNearlyFull;
    }

    public void Measure()
    {
        if (!_gate.TryEnter()) { return; } // Threads must not queue up behind an unresponsive disk.
        try
        {
            if (_isDisposed) { return; } // A measurement could create the reserve file again.
            DiskSpace space = _measure();
            Volatile.Write(ref _freeBytes, space.FreeBytes);
            Volatile.Write(ref _totalBytes, space.TotalBytes);
            long reserve = Math.Min(_reserve, space.TotalBytes / 10);
            long inodeReserve = _reserve == 0 ? 0 : space.ReservedInodes;
            bool hasInodes = space.TotalInodes > 0;
            Volatile.Write(ref _usableBytes, space.UsableBytes);
            Volatile.Write(ref _freeInodes, hasInodes ? space.FreeInodes : -1);
            Volatile.Write(ref _filesBeforeCheck, hasInodes ? (space.FreeInodes - inodeReserve) / 8 : long.MaxValue);
            SpaceLevel level = new MemberDisk(space.TotalBytes, space.UsableBytes, RefusesWrites: false).Level;
            if (level != _level)
            {
                _level = level;
                LevelChanged?.Invoke(level);
            }

            _isFullForDefault = space.FreeBytes < Threshold(reserve / 2, _isFullForDefault)
                || space.FreeInodes < Threshold(inodeReserve / 2, _isFullForDefault);
            _lacksInodes = space.FreeInodes < Threshold(inodeReserve, _isNearlyFull);
            bool isNearlyFull = space.FreeBytes < Threshold(reserve, _isNearlyFull) || _lacksInodes;
            if (isNearlyFull == _isNearlyFull) { return; }

            _isNearlyFull = isNearlyFull;
            // The callback runs before the line is logged, because an operator may act on that line immediately.
            _onFullChanged(isNearlyFull);
            _log.Write(
                isNearlyFull ? LogSeverity.Error : LogSeverity.Info, isNearlyFull ? "disk-nearly-full" : "disk-has-room",
                new LogField("free-bytes", space.FreeBytes), new LogField("reserve-bytes", reserve),
                new LogField("effect", isNearlyFull ? RefusalMessage : "writes are accepted"),
                new LogField("free-inodes", FreeInodes), new LogField("reserve-inodes", inodeReserve));
        }
        catch (DiskException e)
        {
            Volatile.Write(ref _freeBytes, -1);
            Volatile.Write(ref _usableBytes, -1);
            if (_limiter.MayWrite("space", out _))
            {
                _log.Write(LogSeverity.Warning, "disk-space-unknown", new LogField("reason", e.Message));
            }
        }
        finally
        {
            _gate.Exit();
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
        // Wait for a running measurement, but give up after a second in case the disk is unresponsive.
        if (_gate.TryEnter(TimeSpan.FromSeconds(1))) { _gate.Exit(); }
    }

    private static long Threshold(long reserve, bool isBelow) => isBelow ? reserve + (reserve / 4) : reserve;
}
