using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Scores the distribution of a shard's replicas over zones. At each level of <c>region/rack</c>, no zone should hold
/// more replicas than necessary. A move must lower the score, so replicas do not move forever when an even distribution
/// is impossible.
/// </summary>
internal sealed class ZoneRules
{
    private const int Radix = 8; // The radix of the score. Each level's excess is capped at Radix - 1.

    private readonly Dictionary<NodeId, int[]> _zones = []; // The id of each node's zone at each level.
    private readonly int[] _counts; // The number of zones at each level.

    /// <param name="nodes">
    /// The members that hold or may get replicas, including those that are temporarily down.
    /// </param>
    public ZoneRules(IReadOnlyCollection<MemberTraits> nodes)
    {
        string[][] names = [.. nodes.Select(static node => node.Zone.Split('/'))];
        int levels = names.Select(static name => name.Length).DefaultIfEmpty(1).Max();
        _counts = new int[levels];
        var numbers = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach ((MemberTraits node, string[] name) in nodes.Zip(names))
        {
            int[] zones = new int[levels];
            for (int level = 0; level < levels; level++)
            {
                string prefix = $"{level}:{string.Join('/', name.Take(level + 1))}";
                if (numbers.TryAdd(prefix, numbers.Count)) { _counts[level]++; }
                zones[level] = numbers[prefix];
            }

            _zones[node.Node] = zones;
        }
    }

    /// <summary>The rules for a cluster, without the members that are lost or leaving.</summary>
    public static ZoneRules Of(ImmutableArray<NodeFacts> nodes) =>
        new([.. nodes.Where(static node => node is { IsVoter: true, IsLost: false } && node.Mode != MemberMode.Leaving).Select(static node => node.Traits)]);

    /// <summary>
    /// Returns the score of the members that host a shard, which is 0 if no zone has too many replicas. Outer levels,
    /// such as the region, weigh more than inner levels.
    /// </summary>
    public int Excess(IReadOnlyCollection<NodeId> hosts, int replicas)
    {
        int excess = 0;
        for (int level = 0; level < _counts.Length; level++)
        {
            int quota = (replicas + _counts[level] - 1) / Math.Max(1, _counts[level]);
            int tooMany = 0;
            foreach (NodeId host in hosts)
            {
                // Each host beyond its zone's quota counts as one excess replica.
                if (!_zones.TryGetValue(host, out int[]? zones)) { continue; }
                int before = 0;
                foreach (NodeId other in hosts)
                {
                    if (other == host) { break; }
                    if (_zones.TryGetValue(other, out int[]? others) && others[level] == zones[level]) { before++; }
                }

                if (before >= quota) { tooMany++; }
            }

            excess = (excess * Radix) + Math.Min(tooMany, Radix - 1);
        }

        return excess;
    }
}
