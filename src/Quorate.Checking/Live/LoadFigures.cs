using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Live;

/// <summary>
/// The statistics of a generated workload, for the dashboard: counts, latencies, each node's outcomes in the last
/// minute, and availability gaps. A gap is a period of at least 300 ms in which writes or linearizable reads were
/// waiting and none succeeded. If a write is waiting, only a successful write ends the gap. The lock of
/// <see cref="LiveVerdict"/> guards this object.
/// </summary>
internal sealed class LoadFigures
{
    private const long SpanMicros = 500_000;
    private const int Spans = 120;
    private const long MinGap = 300_000;
    private const int MaxGaps = 20;

    private readonly SortedDictionary<LoadKind, Counts> _kinds = [];

    // For each half second and node: the numbers of successful, rejected, unknown and stale responses.
    private readonly SortedDictionary<long, SortedDictionary<string, int[]>> _spans = [];
    private readonly SortedDictionary<int, (long From, long To)> _gaps = [];
    private int _lastGap;
    private int _openWrites;
    private bool _gapHasWrite; // True if a write is among the waiting requests. A read then does not end the gap.
    private long _waitingSince = -1; // When requests began to wait for the leader without success, or -1.

    /// <summary>Records a request.</summary>
    public void Asked(LoadKind kind, long now)
    {
        // Linearizable reads count too: during an election, all clients may be waiting for one, and send no write.
        if (kind == LoadKind.Eventual) { return; }
        if (_waitingSince < 0) { _waitingSince = now; }
        if (kind != LoadKind.Write) { return; }
        _openWrites++;
        _gapHasWrite = true;
    }

    /// <summary>Records a completion.</summary>
    /// <param name="operation">The completed operation.</param>
    /// <param name="isStale">True for an eventually consistent read that returned a stale value.</param>
    public void Ended(LoadOperation operation, bool isStale)
    {
        long now = operation.Returned;
        LoadKind kind = operation.Question.Kind;
        LoadOutcome outcome = operation.Answer.Outcome;
        if (!_kinds.TryGetValue(kind, out Counts? counts)) { _kinds.Add(kind, counts = new()); }
        counts.Add(outcome, now - operation.Invoked);
        if (!_spans.TryGetValue(now / SpanMicros, out SortedDictionary<string, int[]>? span)) { _spans.Add(now / SpanMicros, span = new(StringComparer.Ordinal)); }
        if (!span.TryGetValue(operation.Node, out int[]? outcomes)) { span.Add(operation.Node, outcomes = new int[4]); }
        outcomes[outcome switch { LoadOutcome.Ok => 0, LoadOutcome.Refused => 1, _ => 2 }]++;
        if (isStale) { outcomes[3]++; }
        if (kind == LoadKind.Linearizable && outcome == LoadOutcome.Ok && !_gapHasWrite) { EndGap(now, -1); }
        if (kind != LoadKind.Write) { return; }
        _openWrites--;
        if (outcome == LoadOutcome.Ok) { EndGap(now, _openWrites > 0 ? now : -1); }
    }

    /// <summary>Ends any open gap, because the load has paused.</summary>
    public void Stopped(long now) => EndGap(now, -1);

    /// <summary>Returns the <c>load</c> field of the JSON document that the dashboard renders.</summary>
    public JsonObject ToJson(LoadSettings settings, long now)
    {
        while (_spans.Count > 0 && _spans.Keys.First() <= now / SpanMicros - Spans) { _spans.Remove(_spans.Keys.First()); }
        JsonObject json = settings.ToJson();
        json["by"] = new JsonObject(_kinds.Select(static kind => KeyValuePair.Create(NameOf(kind.Key), (JsonNode?)kind.Value.ToJson())));
        json["spans"] = new JsonObject(_spans.Select(static span => KeyValuePair.Create(
            Text(span.Key),
            (JsonNode?)new JsonObject(span.Value.Select(static node => KeyValuePair.Create(node.Key, (JsonNode?)new JsonArray([.. node.Value.Select(static n => (JsonNode)n)])))))));
        var gaps = new JsonObject(_gaps.Select(static gap => KeyValuePair.Create(Text(gap.Key), (JsonNode?)new JsonArray(Seconds(gap.Value.From), Seconds(gap.Value.To)))));
        if (_waitingSince >= 0 && now - _waitingSince >= MinGap) { gaps[Text(_lastGap + 1)] = new JsonArray(Seconds(_waitingSince)); }
        json["gaps"] = gaps;
        return json;
    }

    /// <summary>Converts microseconds to the seconds that the dashboard uses.</summary>
    public static double Seconds(long micros) => Math.Round(micros / 1e6, 6);

    private void EndGap(long now, long waitingSince)
    {
        if (_waitingSince >= 0 && now - _waitingSince >= MinGap)
        {
            _gaps.Add(++_lastGap, (_waitingSince, now));
            _gaps.Remove(_lastGap - MaxGaps);
        }

        _waitingSince = waitingSince;
        _gapHasWrite = waitingSince >= 0;
    }

    private static string NameOf(LoadKind kind) => kind switch { LoadKind.Write => "write", LoadKind.Linearizable => "linearizable", _ => "eventual" };

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private sealed class Counts
    {
        private readonly long[] _latest = new long[1000]; // The latest latencies, in microseconds.
        private long _ok;
        private long _refused;
        private long _unknown;

        public void Add(LoadOutcome outcome, long took)
        {
            switch (outcome)
            {
                case LoadOutcome.Ok: _latest[_ok++ % _latest.Length] = took; break;
                case LoadOutcome.Refused: _refused++; break;
                default: _unknown++; break;
            }
        }

        public JsonObject ToJson()
        {
            var json = new JsonObject { ["ok"] = _ok, ["refused"] = _refused, ["unknown"] = _unknown };
            if (_ok == 0) { return json; }
            long[] sorted = _latest[..(int)Math.Min(_ok, _latest.Length)];
            Array.Sort(sorted);
            json["p50"] = Math.Round(sorted[sorted.Length / 2] / 1e3, 2);
            json["p99"] = Math.Round(sorted[sorted.Length * 99 / 100] / 1e3, 2);
            return json;
        }
    }
}
