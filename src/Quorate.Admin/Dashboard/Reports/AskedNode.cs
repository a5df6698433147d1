using System.Text.Json.Nodes;
using Quorate.Doors.Traces;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>What <see cref="ReportCollector"/> knows of a node. It is asked by one thread at a time; the collector's lock guards what it is told.</summary>
internal sealed class AskedNode(string name)
{
    private const int MostTrips = 8;

    private readonly Queue<(double RoundTrip, double Clock)> _trips = [];
    private long _silentSince; // By Environment.TickCount64.
    private long _since;
    private int _missed; // Questions, since it last answered.

    /// <summary>Where it listens now.</summary>
    public ReportedNode Node { get; set; } = new(name, null);

    /// <summary>The question under way, or the last one.</summary>
    public Task Asking { get; set; } = Task.CompletedTask;

    /// <summary>What it is asked next.</summary>
    public ReportQuestion Question { get; private set; }

    private JsonObject? Report { get; set; }

    private bool? IsUp { get; set; }

    /// <summary>As it is shown now.</summary>
    public SeenNode Seen => new(name, IsUp, Report)
    {
        Since = _since,
        Silence = IsUp == false ? Environment.TickCount64 - _silentSince : 0,
        // The quickest answer tells the time best, as in NTP's clock filter (RFC 5905, 10).
        Clock = _trips.Count == 0 ? 0 : _trips.MinBy(static trip => trip.RoundTrip) is var (roundTrip, clock) && Math.Abs(clock) > roundTrip / 2 ? clock : 0,
    };

    /// <summary>It has answered.</summary>
    /// <param name="report">What it says.</param>
    /// <param name="asked">When it was asked, in milliseconds of Unix time.</param>
    /// <param name="roundTrip">How long it took to answer, in milliseconds.</param>
    public void Answered(JsonObject report, double asked, double roundTrip)
    {
        _missed = 0;
        (Report, IsUp) = (report.Count == 0 ? Report ?? report : report, true);
        if (report.Count == 0) { return; } // Of a release that does not know the question.
        _trips.Enqueue((roundTrip, Node.IsSelf ? 0 : report.Number("now") - asked - (roundTrip / 2)));
        if (_trips.Count > MostTrips) { _trips.Dequeue(); }
        ulong run = report["run"] is JsonValue value && value.TryGetValue(out ulong number) ? number : 0;
        Question = new(run, LastOf(report, "events", run, Question.Events), LastOf(report, "slow", run, Question.Slow), LastOf(report, "traces", run, Question.Traces));
    }

    /// <summary>It has not answered. On a busy machine an answer may be late once: then it is asked again before anybody is alarmed.</summary>
    /// <param name="asked">When it was asked, in milliseconds of Unix time.</param>
    /// <param name="isGone">Nobody listens there.</param>
    public void Failed(double asked, bool isGone)
    {
        if (_missed++ == 0) { (_since, _silentSince) = ((long)asked, Environment.TickCount64); }
        if (isGone || _missed > 1) { IsUp = false; }
        _trips.Clear();
    }

    // Each begins with its number.
    private long LastOf(JsonObject report, string list, ulong run, long known) =>
        (report[list] as JsonArray ?? []).Select(static one => (long)((one as JsonArray)?.FirstOrDefault().AsNumber() ?? 0)).Append(run == Question.Run ? known : 0).Max();
}
