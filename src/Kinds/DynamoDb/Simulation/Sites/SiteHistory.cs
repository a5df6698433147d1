using Quorate.Checking.Checkers;

namespace Quorate.DynamoDb.Simulation;

/// <summary>A put, a delete or an addition, as its client saw it.</summary>
/// <param name="Key">The item.</param>
/// <param name="Value">The unique value of a put, the unique bit of an addition, or null for a delete.</param>
/// <param name="Quorum">W.</param>
/// <param name="Invoked">When it was sent.</param>
internal sealed record SiteWrite(string Key, long? Value, int Quorum, long Invoked)
{
    public HistoryEventType Outcome { get; set; } = HistoryEventType.Info;

    /// <summary>When it was acknowledged, or never.</summary>
    public long Acknowledged { get; set; } = long.MaxValue;

    /// <summary>The value that it replaced at its site.</summary>
    public long? Replaced { get; set; }
}

/// <summary>Judges what clients of an available keyspace saw. It knows nothing about versions or clocks.</summary>
/// <param name="sites">N.</param>
/// <param name="losesSites">True if one site at a time can lose its data.</param>
internal sealed class SiteHistory(int sites, bool losesSites)
{
    private readonly List<SiteWrite> _writes = [];

    public IEnumerable<string> Keys => _writes.Select(static write => write.Key).Distinct();

    public static bool IsCounter(string key) => key.StartsWith('n');

    public void Add(SiteWrite write) => _writes.Add(write);

    /// <summary>A read must reflect each earlier write with R + W > N. Returns what is wrong, or null.</summary>
    public string? JudgeRead(string key, long? value, int quorum, long invoked) =>
        Judge(key, value, write => !losesSites && write.Acknowledged < invoked && write.Quorum + quorum > sites);

    /// <summary>The final value must reflect each write whose W exceeds the sites that are lost at once.</summary>
    /// <param name="key">The item.</param>
    /// <param name="value">Its final value.</param>
    /// <param name="conflicts">The values in the table of conflicts.</param>
    public string? JudgeEnd(string key, long? value, HashSet<long?> conflicts)
    {
        if (Judge(key, value, write => write.Outcome == HistoryEventType.Ok && (write.Quorum > 1 || !losesSites))
            is { } problem)
        {
            return problem;
        }

        // Each write with an unknown outcome may have replaced one value.
        List<SiteWrite> writes = Of(key);
        int vanished = writes.Count(put =>
            put is { Outcome: HistoryEventType.Ok, Value: not null } && put.Value != value
            && !conflicts.Contains(put.Value) && !writes.Exists(later => later.Replaced == put.Value));
        return losesSites || IsCounter(key)
            || vanished <= writes.Count(static one => one.Outcome != HistoryEventType.Ok)
            ? null
            : $"a put of {key} lost without a record of the conflict: {string.Join('\n', writes)}";
    }

    private List<SiteWrite> Of(string key) =>
        _writes.FindAll(write => write.Key == key && write.Outcome != HistoryEventType.Fail);

    private string? Judge(string key, long? value, Predicate<SiteWrite> isRequired)
    {
        List<SiteWrite> writes = Of(key);
        List<SiteWrite> required = writes.FindAll(isRequired);
        long bits = value ?? 0;
        bool isLegal = IsCounter(key)
            ? (bits & ~writes.Sum(static one => one.Value)) == 0 && (~bits & required.Sum(static one => one.Value)) == 0
            : (value is null && required.Count == 0)
                || writes.Exists(source => source.Value == value && !required.Exists(later => HasSeen(later, source)));
        return isLegal ? null : $"{key} cannot be '{value}' after these writes:\n{string.Join('\n', writes)}";
    }

    private bool HasSeen(SiteWrite later, SiteWrite earlier) =>
        (earlier.Value is not null && later.Replaced == earlier.Value)
        || (!losesSites && earlier.Quorum == sites && earlier.Acknowledged < later.Invoked);
}
