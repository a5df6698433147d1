using System.Collections.Immutable;

namespace Quorate.StateMachines.Cluster;

/// <summary>For how many hours and days a schedule retains the first backup. Those without one do not count.</summary>
/// <param name="Hours">The number of hours.</param>
/// <param name="Days">The number of days, in UTC.</param>
public readonly record struct KeptPeriods(int Hours, int Days)
{
    /// <summary>True if it retains any backup, which needs feature level 26.</summary>
    public bool IsSet => this != default;

    /// <summary>Selects among the ids of backups, which begin with their time and are given oldest first.</summary>
    internal IEnumerable<string> Select(ImmutableArray<string> ids) =>
        FirstOfEach(ids, "yyyyMMddTHH".Length).TakeLast(Hours)
            .Concat(FirstOfEach(ids, "yyyyMMdd".Length).TakeLast(Days));

    private static IEnumerable<string> FirstOfEach(ImmutableArray<string> ids, int prefix) =>
        ids.DistinctBy(id => id[..Math.Min(prefix, id.Length)]);
}
