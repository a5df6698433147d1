using System.Buffers;
using System.Text;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>Writes whole lines to the destination, or throws.</summary>
/// <param name="lines">The lines.</param>
/// <param name="flush">True if they must be on the disk before it returns.</param>
internal delegate void AppendLines(ReadOnlySpan<byte> lines, bool flush);

/// <summary>Passes lines to the destination in batches, and keeps them while it fails. Thread-safe.</summary>
internal sealed class AuditWriter
{
    /// <summary>The size of the lines that may wait.</summary>
    public const int MaxWaitingBytes = 16 * 1024 * 1024;

    /// <summary>The pause after a failure of the destination.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>A destination counts as failing once a write has taken so long.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(5);

    private const int BatchBytes = 256 * 1024;
    private const int MaxBatches = MaxWaitingBytes / BatchBytes;

    // The rest of the third quarter is left for the changes that are already running.
    private const int MaxBatchesBeforeRefusal = MaxBatches / 8 * 5;

    private readonly Queue<Batch> _batches = new(); // Also the monitor. The first batch may be in a write.
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly AppendLines _append;
    private readonly INodeLog _log;
    private readonly TimeProvider _clock;
    private readonly ITimer _stall;
    private readonly Task _writing;
    private Batch? _open;
    private bool _isAppending;
    private bool _isClosed;
    private volatile bool _isFailing;
    private volatile bool _isBehind;

    /// <param name="append">The destination.</param>
    /// <param name="log">Gets a line if the destination fails.</param>
    /// <param name="clock">Times the pauses.</param>
    public AuditWriter(AppendLines append, INodeLog log, TimeProvider clock)
    {
        (_append, _log, _clock) = (append, log, clock);
        _stall = clock.CreateTimer(_ => NoteStall(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        // A flush blocks its thread, and other requests need the pool.
        _writing = Task.Factory.StartNew(
            Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>True if the last write has failed or hangs, or if too many lines wait.</summary>
    public bool IsFailing => _isFailing || _isBehind;

    /// <summary>Adds a line. Returns null if there is no room.</summary>
    /// <param name="line">The line.</param>
    /// <param name="events">The number of events that it stands for.</param>
    /// <param name="isUrgent">True if it may use the last quarter of the room.</param>
    /// <param name="isChange">True if a reply waits for it. It may use the third quarter.</param>
    public AuditReceipt? TryAdd(string line, long events, bool isUrgent, bool isChange)
    {
        int length = Encoding.UTF8.GetByteCount(line);
        int maxBatches = MaxBatches / 4 * (isUrgent ? 4 : isChange ? 3 : 2);
        lock (_batches)
        {
            bool fits = _open is not null && _open.Length + length <= _open.Bytes.Length;
            if (_isClosed || _batches.Count + (fits ? 0 : 1) > maxBatches) { return null; }
            if (!fits)
            {
                _batches.Enqueue(_open = new(ArrayPool<byte>.Shared.Rent(Math.Max(BatchBytes, length))));
                _isBehind = _batches.Count > MaxBatchesBeforeRefusal;
                Monitor.Pulse(_batches);
            }

            _open!.Length += Encoding.UTF8.GetBytes(line, _open.Bytes.AsSpan(_open.Length));
            _open.Events += events;
            _open.HasChange |= isChange;
            if (!isChange || _isFailing) { return default(AuditReceipt); }
            _open.Settled ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return new(_open.Settled.Task);
        }
    }

    /// <summary>Writes for at most two more seconds, and returns the number of events that are left.</summary>
    public async Task<long> CloseAsync()
    {
        lock (_batches)
        {
            _isClosed = true;
            Monitor.Pulse(_batches);
        }

        await _writing.WaitAsync(2 * RetryPause, _clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_batches)
        {
            _stall.Dispose();
            foreach (Batch waiting in _batches) { waiting.Release(); }
            return _batches.Sum(static batch => batch.Events);
        }
    }

    private void Run()
    {
        while (WaitForBatch() is { } batch)
        {
            string? failure = Append(batch);
            lock (_batches)
            {
                _isAppending = false;
                if (failure is null)
                {
                    _batches.Dequeue();
                    (_isFailing, _isBehind) = (false, _batches.Count > MaxBatchesBeforeRefusal);
                    batch.Release();
                    ArrayPool<byte>.Shared.Return(batch.Bytes);
                    continue;
                }

                Fail();
            }

            Report(failure);
            if (Volatile.Read(ref _isClosed)) { return; }
            Task.Delay(RetryPause, _clock).Wait();
        }
    }

    private Batch? WaitForBatch()
    {
        lock (_batches)
        {
            while (_batches.Count == 0 && !_isClosed) { Monitor.Wait(_batches); }
            if (_batches.TryPeek(out Batch? first) && first == _open) { _open = null; }
            _isAppending = first is not null;
            if (_isAppending && !_isClosed) { _stall.Change(StallTimeout, Timeout.InfiniteTimeSpan); }
            return first;
        }
    }

    // A file that reaches its size limit causes an ArgumentOutOfRangeException, so no type is exempt.
    private string? Append(Batch batch)
    {
        try
        {
            _append(batch.Bytes.AsSpan(0, batch.Length), batch.HasChange);
            return null;
        }
        catch (Exception e)
        {
            return e.Message;
        }
    }

    private void NoteStall()
    {
        lock (_batches)
        {
            if (!_isAppending) { return; }
            Fail();
        }

        Report($"a write has not returned within {StallTimeout.TotalSeconds} s");
    }

    // The caller holds the lock. The changes that wait have taken effect, so their replies must not wait any longer.
    private void Fail()
    {
        _isFailing = true;
        foreach (Batch waiting in _batches) { waiting.Release(); }
    }

    private void Report(string reason)
    {
        if (!_limiter.MayWrite("", out _)) { return; }
        _log.Write(LogSeverity.Error, "audit-log-failed", new LogField("reason", reason));
    }

    private sealed class Batch(byte[] bytes)
    {
        public byte[] Bytes => bytes;

        public int Length { get; set; }

        public long Events { get; set; }

        public bool HasChange { get; set; }

        public TaskCompletionSource? Settled { get; set; }

        public void Release() => Settled?.TrySetResult();
    }
}
