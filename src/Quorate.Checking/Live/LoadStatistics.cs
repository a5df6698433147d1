using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Live;

/// <summary>
/// The statistics of a generated workload, for the dashboard: counts, latencies, each node's outcomes in the last
/// minute, and availability gaps. A gap is an interval of at least 300 ms in which writes or linearizable reads were
/// waiting and none succeeded. If a write is waiting, only a successful write ends the gap. Not thread-safe.
/// </summary>
public sealed class LoadStatistics
{
    private const long BucketMicros = 500_000;
    private const int BucketCount = 120;
    private const long MinGapMicros = 300_000;
    private const int MaxGaps = 20;

    private readonly SortedDictionary<LoadKind, KindStatistics> _kinds = [];

    // For each half second and node: the numbers of successful, rejected, unknown and stale responses.
    private readonly SortedDictionary<long, SortedDictionary<string, int[]>> _buckets = [];
    private readonly SortedDictionary<int, (long From, long To)> _gaps = [];
    private int _lastGapId;
    private int _writesInFlight;

    // True if a write has waited during the current gap. A successful read then does not end the gap.
    private bool _gapHasWrite;
    private long _waitingSince = -1; // The time since which requests have waited without any success, or -1.

    /// <summary>Records a request.</summary>
    public void RecordRequest(LoadKind kind, long now)
    {
        // Linearizable reads can start a gap too: during an election, every client may be waiting for such a read, so
        // that no client sends a write.
        if (kind == LoadKind.Eventual) { return; }
        if (_waitingSince < 0) { _waitingSince = now; }
        if (kind != LoadKind.Write) { return; }
        _writesInFlight++;
        _gapHasWrite = true;
    }

    /// <summary>Records a completion.</summary>
    /// <param name="kind">The type of the request.</param>
    /// <param name="node">Its target.</param>
    /// <param name="outcome">Its outcome.</param>
    /// <param name="invoked">The time of the request.</param>
    /// <param name="now">The time of the response.</param>
    /// <param name="isStale">True for an eventually consistent read that returned a stale value.</param>
    public void RecordCompletion(
        LoadKind kind, string node, LoadOutcome outcome, long invoked, long now, bool isStale = false)
    {
        if (!_kinds.TryGetValue(kind, out KindStatistics? counts)) { _kinds.Add(kind, counts = new()); }
        counts.Add(outcome, now - invoked);
        if (!_buckets.TryGetValue(now / BucketMicros, out SortedDictionary<string, int[]>? bucket))
        {
            DropOldBuckets(now);
            _buckets.Add(now / BucketMicros, bucket = new(StringComparer.Ordinal));
        }

        if (!bucket.TryGetValue(node, out int[]? outcomes)) { bucket.Add(node, outcomes = new int[4]); }
        outcomes[outcome switch { LoadOutcome.Ok => 0, LoadOutcome.Refused => 1, _ => 2 }]++;
        if (isStale) { outcomes[3]++; }
        if (kind == LoadKind.Linearizable && outcome == LoadOutcome.Ok && !_gapHasWrite) { EndGap(now, -1); }
        if (kind != LoadKind.Write) { return; }
        _writesInFlight--;
        if (outcome == LoadOutcome.Ok) { EndGap(now, _writesInFlight > 0 ? now : -1); }
    }

    /// <summary>Ends the current gap, if any, because the workload has paused.</summary>
    public void RecordPause(long now) => EndGap(now, -1);

    /// <summary>Returns the <c>load</c> field of the JSON document that the dashboard renders.</summary>
    public JsonObject ToJson(LoadSettings settings, long now)
    {
        DropOldBuckets(now);
        JsonObject json = settings.ToJson();
        json["by"] = new JsonObject(_kinds.Select(static kind => KeyValuePair.Create(NameOf(kind.Key), (JsonNode?)kind.Value.ToJson())));
        json["spans"] = new JsonObject(_buckets.Select(static bucket => KeyValuePair.Create(
            Text(bucket.Key),
            (JsonNode?)new JsonObject(bucket.Value.Select(static node => KeyValuePair.Create(node.Key, (JsonNode?)new JsonArray([.. node.Value.Select(static n => (JsonNode)n)])))))));
        var gaps = new JsonObject(_gaps.Select(static gap => KeyValuePair.Create(Text(gap.Key), (JsonNode?)new JsonArray(ToSeconds(gap.Value.From), ToSeconds(gap.Value.To)))));
        if (_waitingSince >= 0 && now - _waitingSince >= MinGapMicros) { gaps[Text(_lastGapId + 1)] = new JsonArray(ToSeconds(_waitingSince)); }
        json["gaps"] = gaps;
        return json;
    }

    /// <summary>Converts microseconds to the seconds that the dashboard uses.</summary>
    public static double ToSeconds(long micros) => Math.Round(micros / 1e6, 6);

    private void DropOldBuckets(long now)
    {
        long last = (now / BucketMicros) - BucketCount;
        while (_buckets.Count > 0 && _buckets.Keys.First() <= last) { _buckets.Remove(_buckets.Keys.First()); }
    }

    private void EndGap(long now, long waitingSince)
    {
        if (_waitingSince >= 0 && now - _waitingSince >= MinGapMicros)
        {
            _gaps.Add(++_lastGapId, (_waitingSince, now));
            _gaps.Remove(_lastGapId - MaxGaps);
        }

        _waitingSince = waitingSince;
        _gapHasWrite = waitingSince >= 0;
    }

    private static string NameOf(LoadKind kind) => kind switch { LoadKind.Write => "write", LoadKind.Linearizable => "linearizable", _ => "eventual" };

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private sealed class KindStatistics
    {
        private readonly long[] _latencies = new long[1000]; // A ring buffer of recent latencies, in microseconds.
        private long _ok;
        private long _refused;
        private long _unknown;

        public void Add(LoadOutcome outcome, long latency)
        {
            switch (outcome)
            {
                case LoadOutcome.Ok: _latencies[_ok++ % _latencies.Length] = latency; break;
                case LoadOutcome.Refused: _refused++; break;
                default: _unknown++; break;
            }
        }

        public JsonObject ToJson()
        {
            var json = new JsonObject { ["ok"] = _ok, ["refused"] = _refused, ["unknown"] = _unknown };
            if (_ok == 0) { return json; }
            long[] sorted = _latencies[..(int)Math.Min(_ok, _latencies.Length)];
            Array.Sort(sorted);
            json["p50"] = Math.Round(sorted[sorted.Length / 2] / 1e3, 2);
            json["p99"] = Math.Round(sorted[sorted.Length * 99 / 100] / 1e3, 2);
            return json;
        }
    }
}
