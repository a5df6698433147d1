namespace Quorate.Admin.Dashboard.Reports;

/// <summary>What has happened lately, as the difference of counters that only grow. They are looked at only while somebody asks. One thread at a time.</summary>
internal sealed class RecentCounts
{
    /// <summary>The longest that it looks back, in milliseconds.</summary>
    public const long Longest = 10_000;

    /// <summary>The shortest; also the time between two looks that are kept.</summary>
    public const long Shortest = 900;

    private readonly List<(long At, IReadOnlyDictionary<string, long[]> Counts)> _looks = [];
    private (long At, IReadOnlyDictionary<string, long[]> Counts) _now = (0, new Dictionary<string, long[]>());

    /// <summary>Takes all counters as they are now.</summary>
    /// <param name="now">Milliseconds.</param>
    /// <param name="counts">By name; always in the same order.</param>
    public void Look(long now, IReadOnlyDictionary<string, long[]> counts)
    {
        if (now - _now.At > Longest) { _looks.Clear(); } // Nobody has asked meanwhile.
        if (_looks.Count == 0 || now - _looks[^1].At >= Shortest) { _looks.Add((now, counts)); }
        while (_looks.Count > 1 && now - _looks[1].At >= Longest) { _looks.RemoveAt(0); }
        _now = (now, counts);
    }

    /// <summary>By how much the counters of a name have grown, and in how many seconds; null if nothing is known of the time before.</summary>
    /// <param name="name">The name.</param>
    /// <param name="span">How far to look back, in milliseconds; less if less is known.</param>
    public (long[] Grown, double Seconds)? Since(string name, long span = Longest)
    {
        if (_looks.Count == 0 || !_now.Counts.TryGetValue(name, out long[]? now)) { return null; }
        (long at, IReadOnlyDictionary<string, long[]> counts) = _looks[Math.Max(0, _looks.FindLastIndex(look => _now.At - look.At >= span))];
        if (at == _now.At) { return null; }
        long[]? before = counts.GetValueOrDefault(name);
        return ([.. now.Select((count, i) => Math.Max(0, count - (before?[i] ?? 0)))], (_now.At - at) / 1000.0);
    }

    /// <summary>The value below which a share of what was measured lies; null if nothing was.</summary>
    /// <param name="counts">How many values each bucket holds.</param>
    /// <param name="bound">Upper bound of a bucket.</param>
    /// <param name="share">0.99 for p99.</param>
    public static double? Percentile(ReadOnlySpan<long> counts, Func<int, double> bound, double share)
    {
        long all = 0;
        foreach (long count in counts) { all += count; }
        if (all == 0) { return null; }
        double left = all * share;
        for (int i = 0; i < counts.Length; i++)
        {
            if (left > counts[i])
            {
                left -= counts[i];
                continue;
            }

            double least = i == 0 ? 0 : bound(i - 1);
            return least + ((bound(i) - least) * left / counts[i]); // As if they lay evenly in the bucket.
        }

        return bound(counts.Length - 1);
    }
}
