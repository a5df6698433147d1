internal sealed record TagCount(string Tag, long Count);

/// <summary>The counts of one window. Its tags are the top hashtags of the report.</summary>
internal sealed record Window(long Start, long Received, long OnTime, long Late, Dictionary<string, long> Tags);

internal sealed record WindowReport(long From, long WindowMs, TagCount[] Top, Window[] Windows);

/// <summary>The latest count of each term in each recent window.</summary>
internal sealed class WindowTable
{
    private const string Received = "received";

    private readonly Lock _lock = new();
    private readonly SortedList<long, Dictionary<string, long>> _windows = [];

    public void Set(long start, string term, long count)
    {
        lock (_lock) { CountsOf(start)[term] = count; }
    }

    public void AddReceived(long start)
    {
        lock (_lock)
        {
            Dictionary<string, long> counts = CountsOf(start);
            counts[Received] = counts.GetValueOrDefault(Received) + 1;
        }
    }

    public WindowReport Report(long since, int top)
    {
        long first = Contract.WindowStart(since);
        lock (_lock)
        {
            var recent = _windows.Where(window => window.Key >= first).ToList();
            TagCount[] tags =
            [
                .. recent.SelectMany(static window => window.Value)
                    .Where(static term => term.Key.StartsWith('#'))
                    .GroupBy(static term => term.Key, static term => term.Value)
                    .Select(static counts => new TagCount(counts.Key, counts.Sum()))
                    .OrderByDescending(static tag => tag.Count)
                    .ThenBy(static tag => tag.Tag, StringComparer.Ordinal)
                    .Take(top),
            ];
            IEnumerable<Window> windows = recent.Select(window => new Window(
                window.Key,
                window.Value.GetValueOrDefault(Received),
                window.Value.GetValueOrDefault(Contract.OnTime),
                window.Value.GetValueOrDefault(Contract.Late),
                tags.ToDictionary(static tag => tag.Tag, tag => window.Value.GetValueOrDefault(tag.Tag))));
            return new WindowReport(first, Contract.WindowMs, tags, [.. windows]);
        }
    }

    private Dictionary<string, long> CountsOf(long start)
    {
        if (_windows.TryGetValue(start, out Dictionary<string, long>? counts)) { return counts; }

        while (_windows.Count > 0 && _windows.Keys[0] < start - Contract.HistoryMs) { _windows.RemoveAt(0); }
        return _windows[start] = [];
    }
}
