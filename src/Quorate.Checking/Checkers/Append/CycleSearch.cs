namespace Quorate.Checking.Checkers;

/// <summary>
/// Finds cycles that use only the given edge types. It can be restricted to cycles without two adjacent
/// anti-dependencies, which are the ones that snapshot isolation forbids (Cerone and Gotsman, "Analysing snapshot
/// isolation", 2016).
/// </summary>
/// <remarks>
/// A search state is a node plus a flag that says whether an anti-dependency led to it. In the restricted search, a
/// flagged state has no outgoing anti-dependency. Cycles of states are then exactly the wanted cycles, and Tarjan's
/// algorithm finds them in linear time.
/// </remarks>
internal sealed class CycleSearch
{
    private readonly DependencyGraph _graph;
    private readonly Dependency _kinds;
    private readonly bool _isAdjacentForbidden;

    // The strongly connected component of each state. A state is encoded as node * 2 + flag.
    private readonly int[] _component;

    public CycleSearch(DependencyGraph graph, Dependency kinds, bool isAdjacentForbidden)
    {
        _graph = graph;
        _kinds = kinds | Dependency.Continued;
        _isAdjacentForbidden = isAdjacentForbidden;
        _component = new int[graph.Nodes * 2];
    }

    /// <summary>Returns the edges of one short cycle from each strongly connected component.</summary>
    public IEnumerable<DependencyEdge[]> Cycles()
    {
        foreach (int[] part in Components())
        {
            DependencyEdge[]? best = null;
            foreach (int state in part.Where(s => _graph.IsTransaction(s >> 1)).OrderByDescending(BackInTime).Take(MaxStarts))
            {
                DependencyEdge[] cycle = ShortestFrom(state);
                if (best is null || Length(cycle) < Length(best)) { best = cycle; }
            }

            if (best is not null) { yield return best; }
        }
    }

    // Even in a large component, a few start nodes yield a readable cycle if they are near the anomaly.
    private const int MaxStarts = 8;

    // Returns how far back in time the outgoing edges of a state point within its component, measured by request times.
    // Most edges point forward in time, so the edge that points back furthest is the likely cause of a cycle.
    private long BackInTime(int state)
    {
        long max = long.MinValue;
        foreach (DependencyEdge edge in _graph.From(state >> 1))
        {
            if (!Follow(state, edge, out int to) || _component[to] != _component[state] || !_graph.IsTransaction(edge.To)) { continue; }
            max = Math.Max(max, _graph.Transactions[edge.From].Source.Invoked - _graph.Transactions[edge.To].Source.Invoked);
        }

        return max;
    }

    private int Length(DependencyEdge[] cycle) => cycle.Count(e => _graph.IsTransaction(e.From));

    private bool Follow(int state, DependencyEdge edge, out int next)
    {
        next = edge.To * 2;
        if ((edge.Kind & _kinds) == 0) { return false; }
        if (!_isAdjacentForbidden) { return true; }
        bool entered = (state & 1) == 1;
        if (edge.Kind == Dependency.Continued) { next += state & 1; }
        if (edge.Kind == Dependency.Anti) { next++; }
        return !(entered && edge.Kind == Dependency.Anti);
    }

    // Tarjan's strongly connected components, without recursion. The graph has no self-loops, so a component of one
    // state has no cycle.
    private List<int[]> Components()
    {
        int count = _component.Length;
        int[] order = new int[count];
        int[] low = new int[count];
        bool[] isOpen = new bool[count];
        int[] edge = new int[count];
        var open = new Stack<int>();
        var path = new Stack<int>();
        var parts = new List<int[]>();
        int next = 1;
        int components = 1;
        for (int root = 0; root < count; root++)
        {
            if (order[root] != 0) { continue; }
            path.Push(root);
            while (path.TryPeek(out int state))
            {
                if (order[state] == 0)
                {
                    order[state] = low[state] = next++;
                    isOpen[state] = true;
                    open.Push(state);
                }

                ReadOnlySpan<DependencyEdge> edges = _graph.From(state >> 1);
                bool isDeeper = false;
                while (edge[state] < edges.Length)
                {
                    if (!Follow(state, edges[edge[state]++], out int to)) { continue; }
                    if (order[to] == 0)
                    {
                        path.Push(to);
                        isDeeper = true;
                        break;
                    }

                    if (isOpen[to]) { low[state] = Math.Min(low[state], order[to]); }
                }

                if (isDeeper) { continue; }
                path.Pop();
                if (path.TryPeek(out int parent)) { low[parent] = Math.Min(low[parent], low[state]); }
                if (low[state] != order[state]) { continue; }
                var part = new List<int>();
                int member;
                do
                {
                    member = open.Pop();
                    isOpen[member] = false;
                    _component[member] = components;
                    part.Add(member);
                }
                while (member != state);
                components++;
                if (part.Count > 1) { parts.Add([.. part]); }
            }
        }

        return parts;
    }

    // A breadth-first search within the component. The graph's auxiliary nodes, which are not transactions, add no
    // length, so the length is the number of transactions.
    private DependencyEdge[] ShortestFrom(int start)
    {
        var cameBy = new Dictionary<int, (int State, DependencyEdge Edge)>();
        var queue = new LinkedList<int>([start]);
        while (queue.First is { } node)
        {
            int state = node.Value;
            queue.RemoveFirst();
            foreach (DependencyEdge edge in _graph.From(state >> 1))
            {
                if (!Follow(state, edge, out int to) || _component[to] != _component[start] || cameBy.ContainsKey(to)) { continue; }
                cameBy.Add(to, (state, edge));
                if (to == start) { return PathTo(start, cameBy); }
                if (_graph.IsTransaction(to >> 1)) { queue.AddLast(to); } else { queue.AddFirst(to); }
            }
        }

        throw Core.Invariant.Unreachable(start);
    }

    private static DependencyEdge[] PathTo(int start, Dictionary<int, (int State, DependencyEdge Edge)> cameBy)
    {
        var path = new List<DependencyEdge>();
        int state = start;
        do
        {
            (state, DependencyEdge edge) = cameBy[state];
            path.Add(edge);
        }
        while (state != start);
        path.Reverse();
        return [.. path];
    }
}
