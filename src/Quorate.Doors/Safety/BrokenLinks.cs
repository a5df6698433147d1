using Quorate.Core;

namespace Quorate.Doors.Safety;

/// <summary>The pairs of reachable full members that have no connection to each other.</summary>
internal sealed class BrokenLinks
{
    public BrokenLinks(SafetyFacts facts)
    {
        HashSet<NodeId> reachable =
        [
            .. facts.Placement.Nodes.Where(static one => one is { IsReachable: true, Traits.IsStandby: false })
                .Select(static one => one.Node),
        ];
        IEnumerable<(NodeId, NodeId)> pairs =
            from member in reachable
            from other in facts.Reports?.GetValueOrDefault(member)?.Disconnected ?? []
            where reachable.Contains(other)
            select member.CompareTo(other) < 0 ? (member, other) : (other, member);
        Pairs = [.. pairs.Distinct().Order()];
    }

    public (NodeId One, NodeId Other)[] Pairs { get; }

    /// <summary>
    /// The number of these members that must be left out so that the others all reach each other. A member that reaches
    /// a quorum is not enough: it cannot win an election if one of those has a longer log. The choice is greedy, so the
    /// number can be too high, but never too low.
    /// </summary>
    public int CutOffAmong(IEnumerable<NodeId> members)
    {
        if (Pairs.Length == 0) { return 0; }
        HashSet<NodeId> set = [.. members];
        List<(NodeId One, NodeId Other)> left =
            [.. Pairs.Where(pair => set.Contains(pair.One) && set.Contains(pair.Other))];
        int count = 0;
        for (; left.Count > 0; count++)
        {
            NodeId worst = left.SelectMany(static pair => (NodeId[])[pair.One, pair.Other]).CountBy(static one => one)
                .MaxBy(static one => one.Value).Key;
            left.RemoveAll(pair => pair.One == worst || pair.Other == worst);
        }

        return count;
    }
}
