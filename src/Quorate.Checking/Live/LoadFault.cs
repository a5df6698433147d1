using Quorate.Checking.Checkers;

namespace Quorate.Checking.Live;

/// <summary>Something that was done to the nodes. Times are microseconds since the run began.</summary>
/// <param name="Text">What, in words: <c>n2 is cut off from the others</c>.</param>
/// <param name="From">When it began.</param>
/// <param name="To">When it ended; <see cref="long.MaxValue"/>: it lasts.</param>
public sealed record LoadFault(string Text, long From, long To = long.MaxValue)
{
    /// <summary>The lines of a history.</summary>
    internal IEnumerable<HistoryEvent> ToHistory()
    {
        yield return HistoryEvent.Create(-1, HistoryEventType.Info, "began", From, value: Text);
        if (To != long.MaxValue) { yield return HistoryEvent.Create(-1, HistoryEventType.Info, "ended", To, value: Text); }
    }
}
