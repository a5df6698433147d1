using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>A fault injected into the nodes. Times are microseconds since the start of the run.</summary>
/// <param name="Text">A description, such as <c>n2 is cut off from the others</c>.</param>
/// <param name="From">The start time.</param>
/// <param name="To">The end time, or <see cref="long.MaxValue"/> while the fault lasts.</param>
public sealed record LoadFault(string Text, long From, long To = long.MaxValue)
{
    /// <summary>Converts the fault to history events.</summary>
    internal IEnumerable<HistoryEvent> ToHistory()
    {
        yield return HistoryEvent.Create(-1, HistoryEventType.Info, "began", From, value: Text);
        if (To != long.MaxValue) { yield return HistoryEvent.Create(-1, HistoryEventType.Info, "ended", To, value: Text); }
    }
}
