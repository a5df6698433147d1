using Quorate.Core;

namespace Quorate.Doors.Safety;

/// <summary>Collects what the checks of <see cref="SafetyModel"/> find.</summary>
internal sealed class VerdictDraft(SafetyFacts facts)
{
    private const int MaxNamed = 5;

    private readonly List<SafetyFinding> _findings = [];
    private readonly List<(SafetyFinding Finding, string Noun, long Count, ShardId Shard)> _counted = [];
    private readonly SortedSet<NodeId> _needed = [];
    private int? _tolerance;

    public BrokenLinks Links { get; } = new(facts);

    /// <summary>A number with its noun.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";

    /// <summary>The first few of some names.</summary>
    public static string List(IEnumerable<string> names)
    {
        string[] all = [.. names.Distinct().Order(StringComparer.Ordinal)];
        return string.Join(", ", all.Take(MaxNamed)) + (all.Length > MaxNamed ? " and others" : "");
    }

    public void Add(SafetyFinding finding) => _findings.Add(finding);

    public void Add(SafetyCheck check, SafetyLevel level, string text, bool isHealing = false) =>
        _findings.Add(new(check, level, text) { IsHealing = isHealing });

    /// <summary>Adds a finding about a shard. Those with one text are merged, and its # becomes their sum.</summary>
    public void Add(ShardId shard, long count, string noun, SafetyFinding finding) =>
        _counted.Add((finding, noun, count, shard));

    /// <summary>Notes that some data can lose only so many of these members.</summary>
    public void Limit(int tolerance, IEnumerable<NodeId> members)
    {
        _tolerance = Math.Clamp(tolerance, 0, _tolerance ?? int.MaxValue);
        if (tolerance <= 0) { _needed.UnionWith(members); }
    }

    /// <summary>Notes that some data could lose any so many of these members, if they all reached each other.</summary>
    public void LimitByLinks(int tolerance, NodeId[] members)
    {
        if (Links.CutOffAmong(members) is not (> 0 and var cutOff)) { return; }
        Limit(tolerance - cutOff, members.Where(one => Links.CutOffAmong(members.Except([one])) >= tolerance));
    }

    public SafetyVerdict Finish()
    {
        IEnumerable<SafetyFinding> merged =
            from one in _counted
            group one by (one.Finding.Check, one.Finding.Text, one.Noun) into same
            let sum = Count(same.Sum(static one => one.Count), same.Key.Noun)
            let keyspaces = List(same.Select(one => facts.KeyspaceOf(one.Shard)))
            select same.First().Finding with
            {
                Text = same.Key.Text.Replace("#", $"{sum} ({keyspaces})", StringComparison.Ordinal),
                IsHealing = same.Any(static one => one.Finding.IsHealing),
                Receivers = [.. same.SelectMany(static one => one.Finding.Receivers).Distinct()],
            };
        return new(
            [.. _findings.Concat(merged).OrderByDescending(static one => one.Level).ThenBy(static one => one.Check)],
            _tolerance ?? 0, [.. _needed]);
    }
}
