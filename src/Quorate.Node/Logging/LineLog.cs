using System.Text;

namespace Quorate.Node.Logging;

/// <summary>The format of a log line.</summary>
public enum LogFormat
{
    /// <summary><c>time=... level=info event=became-leader shard=1 term=4</c></summary>
    Logfmt,

    /// <summary>
    /// One JSON object per line, with strings for all values. The first keys are those of etcd's log: level, ts and
    /// msg.
    /// </summary>
    Json,

    /// <summary>etcd's console format: time, level, message and the other fields as JSON, separated by tabs.</summary>
    Console,
}

/// <summary>
/// Writes log lines to streams, such as standard error or files. The writes happen on a dedicated thread, so that a
/// blocked stream does not block callers. While <see cref="MaxQueuedLines"/> lines are queued, new lines are dropped
/// and counted.
/// </summary>
public sealed class LineLog : INodeLog, IDisposable
{
    /// <summary>The maximum number of queued lines.</summary>
    public const int MaxQueuedLines = 1000;

    private readonly object _gate = new();
    private readonly Queue<string> _lines = new();
    private readonly Stream[] _streams;
    private readonly LineFormatter _formatter;
    private readonly LogSeverity _minSeverity;
    private readonly Thread _writer;
    private long _dropped;
    private bool _isWriting;
    private bool _isClosed;

    /// <summary>Starts a log.</summary>
    /// <param name="stream">The destination, which the log does not close.</param>
    /// <param name="format">The format of the lines.</param>
    /// <param name="clock">The source of the lines' timestamps.</param>
    public LineLog(Stream stream, LogFormat format, TimeProvider? clock = null)
        : this([stream], format, LogSeverity.Info, clock)
    {
    }

    /// <summary>Starts a log.</summary>
    /// <param name="streams">The destinations, which the log does not close. Every line goes to each stream.</param>
    /// <param name="format">The format of the lines.</param>
    /// <param name="minSeverity">The minimum severity that is written.</param>
    /// <param name="clock">The source of the timestamps.</param>
    public LineLog(IEnumerable<Stream> streams, LogFormat format, LogSeverity minSeverity, TimeProvider? clock = null)
    {
        _streams = [.. streams];
        _formatter = new LineFormatter(format, clock ?? TimeProvider.System);
        _minSeverity = minSeverity;
        _writer = new Thread(WriteLines) { IsBackground = true, Name = "quorate-log" };
        _writer.Start();
    }

    /// <inheritdoc/>
    public void Write(LogSeverity severity, string name, params ReadOnlySpan<LogField> fields)
    {
        if (severity < _minSeverity) { return; }
        string line = _formatter.Render(severity, name, fields);
        lock (_gate)
        {
            if (_isClosed) { return; }
            if (_lines.Count >= MaxQueuedLines)
            {
                _dropped++;
                return;
            }

            _lines.Enqueue(line);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>
    /// Waits until all lines are written or the timeout expires. Call this method before the process exits.
    /// </summary>
    /// <param name="timeout">The maximum wait.</param>
    public void Flush(TimeSpan timeout)
    {
        long deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        lock (_gate)
        {
            while (_lines.Count > 0 || _isWriting)
            {
                long left = deadline - Environment.TickCount64;
                if (left <= 0 || !Monitor.Wait(_gate, (int)left)) { return; }
            }
        }
    }

    /// <summary>Waits up to a second for the queued lines to be written, and then stops the writer thread.</summary>
    public void Dispose()
    {
        Flush(TimeSpan.FromSeconds(1));
        lock (_gate)
        {
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }
    }

    private void WriteLines()
    {
        while (true)
        {
            string line;
            lock (_gate)
            {
                _isWriting = false;
                Monitor.PulseAll(_gate);
                while (_lines.Count == 0 && !_isClosed) { Monitor.Wait(_gate); }
                if (_lines.Count == 0) { return; }
                line = _lines.Dequeue();
                if (_dropped > 0 && _lines.Count == 0)
                {
                    line += _formatter.Render(LogSeverity.Warning, "log-lines-dropped", [new("count", _dropped)]);
                    _dropped = 0;
                }

                _isWriting = true;
            }

            byte[] bytes = Encoding.UTF8.GetBytes(line);
            foreach (Stream stream in _streams)
            {
                try
                {
                    if (stream.CanSeek) { stream.Seek(0, SeekOrigin.End); } // Log rotation may have truncated the file.
                    stream.Write(bytes);
                    stream.Flush();
                }
                catch (Exception e) when (e is IOException or ObjectDisposedException)
                {
                    // The log itself has failed, so there is nowhere to report this.
                }
            }
        }
    }
}
