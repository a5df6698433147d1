using Quorate.Checking.Checkers;

namespace Quorate.DynamoDb.Simulation;

/// <summary>An update that adds its own bit to an ordinary number, alone or in a transaction.</summary>
/// <param name="Key">The item.</param>
/// <param name="Bit">The bit.</param>
/// <param name="HasQuorum">True if its W is a majority or more.</param>
/// <param name="Invoked">When it was sent.</param>
internal sealed record SiteUpdate(string Key, long Bit, bool HasQuorum, long Invoked)
{
    public HistoryEventType Outcome { get; set; } = HistoryEventType.Info;

    /// <summary>When it was acknowledged, or never.</summary>
    public long Acknowledged { get; set; } = long.MaxValue;

    /// <summary>The bits that it found in the item, if it has returned them.</summary>
    public long Found { get; set; }
}

/// <summary>Judges values by the updates that they descend from. It knows nothing about versions or clocks.</summary>
/// <param name="isHealthy">True if no member or link fails, so that no update may be lost.</param>
internal sealed class UpdateHistory(bool isHealthy)
{
    private readonly SortedDictionary<string, List<SiteUpdate>> _updates = new(StringComparer.Ordinal);

    public IEnumerable<string> Keys => _updates.Keys;

    /// <summary>Returns the bits of the updates of an item that a majority has acknowledged.</summary>
    public long Acknowledged(string key) =>
        _updates[key].Where(static one => one is { HasQuorum: true, Outcome: HistoryEventType.Ok })
            .Sum(static one => one.Bit);

    public SiteUpdate Begin(string key, bool hasQuorum, long now)
    {
        List<SiteUpdate> updates = _updates[key] = _updates.GetValueOrDefault(key) ?? [];
        updates.Add(new(key, 1L << updates.Count, hasQuorum, now));
        return updates[^1];
    }

    /// <summary>Judges what a consistent read or a write has found. Returns what is wrong, or null.</summary>
    /// <param name="key">The item.</param>
    /// <param name="bits">Its value.</param>
    /// <param name="invoked">When the request was sent, or never for the final value.</param>
    public string? Judge(string key, long bits, long invoked)
    {
        List<SiteUpdate> all = _updates.GetValueOrDefault(key) ?? [];
        List<SiteUpdate> applied = all.FindAll(one => (bits & one.Bit) != 0 && one.Outcome != HistoryEventType.Fail);
        SiteUpdate? lost = all.Find(one => one.Acknowledged < invoked && (bits & one.Bit) == 0
            && (one.HasQuorum || (isHealthy && invoked == long.MaxValue))
            && (isHealthy || !applied.Exists(other => MayUndo(other, one))));
        string? problem = applied.Sum(static one => one.Bit) != bits ? "has an update that was refused or never sent"
            : lost is not null ? $"has lost the acknowledged update {lost.Bit}"
            : null;
        return problem is null ? null : $"{key} = {bits} at {invoked} {problem}:\n{string.Join('\n', all)}";
    }

    // Only a write with W = 1 may do that.
    private static bool MayUndo(SiteUpdate later, SiteUpdate update) =>
        (update.Found & later.Bit) == 0 && !later.HasQuorum;
}
