using System.Text;
using System.Threading.Channels;
using Quorate.Node.Logging;

namespace Quorate.Doors.Audit;

/// <summary>Passes lines to the destination, and keeps them while it is slow or fails. Thread-safe.</summary>
internal sealed class AuditWriter
{
    /// <summary>The size of the lines that may wait. Only urgent lines get the second half.</summary>
    public const int MaxWaitingBytes = 16 * 1024 * 1024;

    /// <summary>The pause after a failure of the destination.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private const int MaxBatchBytes = 64 * 1024;

    private readonly Channel<(byte[] Text, long Events)> _lines = Channel.CreateUnbounded<(byte[], long)>();
    private readonly LineLimiter _limiter = new(TimeSpan.FromMinutes(1));
    private readonly Action<byte[]> _append;
    private readonly INodeLog _log;
    private readonly TimeProvider _clock;
    private readonly Task _writing;
    private long _bytes;
    private long _events;
    private volatile bool _isClosed;

    /// <param name="append">Writes whole lines to the destination.</param>
    /// <param name="log">Gets a line if the destination fails.</param>
    /// <param name="clock">Times the pauses.</param>
    public AuditWriter(Action<byte[]> append, INodeLog log, TimeProvider clock)
    {
        (_append, _log, _clock) = (append, log, clock);
        _writing = Task.Run(WriteAsync);
    }

    /// <summary>Adds a line that stands for a number of events. Returns false if there is no room.</summary>
    public bool TryAdd(string line, long events, bool isUrgent)
    {
        if (Interlocked.Read(ref _bytes) >= (isUrgent ? MaxWaitingBytes : MaxWaitingBytes / 2)) { return false; }
        byte[] text = Encoding.UTF8.GetBytes(line);
        Interlocked.Add(ref _bytes, text.Length);
        Interlocked.Add(ref _events, events);
        return _lines.Writer.TryWrite((text, events));
    }

    /// <summary>Writes for at most two more seconds, and returns the number of events that are left.</summary>
    public async Task<long> CloseAsync()
    {
        _isClosed = true;
        _lines.Writer.TryComplete();
        await _writing.WaitAsync(2 * RetryPause, _clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Interlocked.Read(ref _events);
    }

    private async Task WriteAsync()
    {
        var batch = new List<byte>(2 * MaxBatchBytes);
        while (await _lines.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            long events = 0;
            while (batch.Count < MaxBatchBytes && _lines.Reader.TryRead(out (byte[] Text, long Events) line))
            {
                batch.AddRange(line.Text);
                events += line.Events;
            }

            while (!TryAppend(batch))
            {
                if (_isClosed) { return; }
                await Task.Delay(RetryPause, _clock).ConfigureAwait(false);
            }

            Interlocked.Add(ref _bytes, -batch.Count);
            Interlocked.Add(ref _events, -events);
            batch.Clear();
        }
    }

    // A file that reaches its size limit causes an ArgumentOutOfRangeException, so no type is exempt.
    private bool TryAppend(List<byte> batch)
    {
        try
        {
            _append([.. batch]);
            return true;
        }
        catch (Exception e)
        {
            if (_limiter.MayWrite("", out _))
            {
                _log.Write(LogSeverity.Error, "audit-log-failed", new LogField("reason", e.Message));
            }

            return false;
        }
    }
}
