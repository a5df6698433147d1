namespace Quorate.Node.Logging;

/// <summary>
/// Rate-limits log lines that a remote party can trigger, to one line per key in each interval. Thread-safe.
/// </summary>
public sealed class LineLimiter
{
    // A key names an event and a configured peer, and must not contain text from a remote party. The number of keys is
    // therefore small, and this limit only guards against a bug.
    private const int MaxKeys = 1000;

    private readonly Lock _gate = new();
    private readonly TimeSpan _interval;
    private readonly Dictionary<string, (long LastWritten, long Suppressed)> _lines = [];

    /// <summary>Creates a limiter.</summary>
    /// <param name="interval">The minimum time between two lines with the same key.</param>
    public LineLimiter(TimeSpan interval) => _interval = interval;

    internal MemberClock Clock { get; init; } = MemberClock.Real;

    /// <summary>True if a line with this key may be written now.</summary>
    /// <param name="key">The event and its subject.</param>
    /// <param name="suppressed">
    /// The number of lines with this key that were suppressed since the last written line.
    /// </param>
    public bool MayWrite(string key, out long suppressed)
    {
        long now = Clock.GetTimestamp();
        lock (_gate)
        {
            bool known = _lines.TryGetValue(key, out (long LastWritten, long Suppressed) line);
            suppressed = line.Suppressed;
            if (known && Clock.GetElapsedTime(line.LastWritten, now) < _interval)
            {
                _lines[key] = (line.LastWritten, line.Suppressed + 1);
                return false;
            }

            if (!known && _lines.Count >= MaxKeys) { _lines.Clear(); }
            _lines[key] = (now, 0);
            return true;
        }
    }
}
