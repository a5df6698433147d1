namespace Quorate.Checking.Checkers;

/// <summary>
/// Finds cycles that use only the given edge types. The search can be restricted to cycles without two adjacent
/// anti-dependencies. Snapshot isolation forbids exactly those cycles (Cerone and Gotsman, "Analysing snapshot
/// isolation", 2016).
/// </summary>
/// <remarks>
/// A search state is a node plus a flag that is set if the search reached the node through an anti-dependency. In the
/// restricted search, a flagged state has no outgoing anti-dependency. A cycle of states therefore never has two
/// adjacent anti-dependencies. Tarjan's algorithm finds the strongly connected components of the states in linear time.
/// </remarks>
internal sealed class CycleSearch
{
    private readonly DependencyGraph _graph;
    private readonly Dependency _kinds;
    private readonly bool _excludesAdjacentAntiEdges;

    // The strongly connected component of each state. A state is encoded as node * 2 + flag.
    private readonly int[] _componentOf;

    public CycleSearch(DependencyGraph graph, Dependency kinds, bool excludesAdjacentAntiEdges)
    {
        _graph = graph;
        _kinds = kinds | Dependency.AntiContinuation;
        _excludesAdjacentAntiEdges = excludesAdjacentAntiEdges;
        _componentOf = new int[graph.NodeCount * 2];
    }

    /// <summary>Returns the edges of one short cycle from each strongly connected component that has a cycle.</summary>
    public IEnumerable<DependencyEdge[]> FindCycles()
    {
        foreach (int[] component in FindComponents())
        {
            DependencyEdge[]? best = null;
            foreach (int state in component.Where(s => _graph.IsTransaction(s >> 1)).OrderByDescending(LongestBackwardEdge).Take(MaxStartNodes))
            {
                DependencyEdge[] cycle = ShortestCycleFrom(state);
                if (best is null || Length(cycle) < Length(best)) { best = cycle; }
            }

            if (best is not null) { yield return best; }
        }
    }

    // The maximum number of start nodes that the search for a short cycle tries in one component. Even in a large
    // component, a few start nodes yield a short cycle if they are near the anomaly.
    private const int MaxStartNodes = 8;

    // Returns how far back in time the outgoing edges of a state point within its component, measured by request times.
    // Most edges point forward in time, so the edge that points back furthest is the likely cause of a cycle.
    private long LongestBackwardEdge(int state)
    {
        long max = long.MinValue;
        foreach (DependencyEdge edge in _graph.From(state >> 1))
        {
            if (!TryFollow(state, edge, out int to) || _componentOf[to] != _componentOf[state] || !_graph.IsTransaction(edge.To)) { continue; }
            max = Math.Max(max, _graph.Transactions[edge.From].Source.Invoked - _graph.Transactions[edge.To].Source.Invoked);
        }

        return max;
    }

    private int Length(DependencyEdge[] cycle) => cycle.Count(e => _graph.IsTransaction(e.From));

    private bool TryFollow(int state, DependencyEdge edge, out int next)
    {
        next = edge.To * 2;
        if ((edge.Kind & _kinds) == 0) { return false; }
        if (!_excludesAdjacentAntiEdges) { return true; }
        bool isAfterAnti = (state & 1) == 1;
        if (edge.Kind == Dependency.AntiContinuation) { next += state & 1; }
        if (edge.Kind == Dependency.Anti) { next++; }
        return !(isAfterAnti && edge.Kind == Dependency.Anti);
    }

    // Tarjan's strongly connected components, without recursion. The graph has no self-loops, so a component of one
    // state has no cycle.
    private List<int[]> FindComponents()
    {
        int count = _componentOf.Length;
        int[] visitIndex = new int[count];
        int[] lowLink = new int[count];
        bool[] isOnStack = new bool[count];
        int[] nextEdge = new int[count];
        var stack = new Stack<int>();
        var path = new Stack<int>();
        var cyclicComponents = new List<int[]>();
        int next = 1;
        int nextComponentId = 1;
        for (int root = 0; root < count; root++)
        {
            if (visitIndex[root] != 0) { continue; }
            path.Push(root);
            while (path.TryPeek(out int state))
            {
                if (visitIndex[state] == 0)
                {
                    visitIndex[state] = lowLink[state] = next++;
                    isOnStack[state] = true;
                    stack.Push(state);
                }

                ReadOnlySpan<DependencyEdge> edges = _graph.From(state >> 1);
                bool hasDescended = false;
                while (nextEdge[state] < edges.Length)
                {
                    if (!TryFollow(state, edges[nextEdge[state]++], out int to)) { continue; }
                    if (visitIndex[to] == 0)
                    {
                        path.Push(to);
                        hasDescended = true;
                        break;
                    }

                    if (isOnStack[to]) { lowLink[state] = Math.Min(lowLink[state], visitIndex[to]); }
                }

                if (hasDescended) { continue; }
                path.Pop();
                if (path.TryPeek(out int parent)) { lowLink[parent] = Math.Min(lowLink[parent], lowLink[state]); }
                if (lowLink[state] != visitIndex[state]) { continue; }
                var component = new List<int>();
                int member;
                do
                {
                    member = stack.Pop();
                    isOnStack[member] = false;
                    _componentOf[member] = nextComponentId;
                    component.Add(member);
                }
                while (member != state);
                nextComponentId++;
                if (component.Count > 1) { cyclicComponents.Add([.. component]); }
            }
        }

        return cyclicComponents;
    }

    // Runs a breadth-first search within the component of the start state. The length of a cycle is its number of
    // transactions. The graph's auxiliary nodes are not counted.
    private DependencyEdge[] ShortestCycleFrom(int start)
    {
        var predecessors = new Dictionary<int, (int State, DependencyEdge Edge)>();
        var queue = new LinkedList<int>([start]);
        while (queue.First is { } node)
        {
            int state = node.Value;
            queue.RemoveFirst();
            foreach (DependencyEdge edge in _graph.From(state >> 1))
            {
                if (!TryFollow(state, edge, out int to) || _componentOf[to] != _componentOf[start] || predecessors.ContainsKey(to)) { continue; }
                predecessors.Add(to, (state, edge));
                if (to == start) { return PathTo(start, predecessors); }
                if (_graph.IsTransaction(to >> 1)) { queue.AddLast(to); } else { queue.AddFirst(to); }
            }
        }

        throw Core.Invariant.Unreachable(start);
    }

    private static DependencyEdge[] PathTo(int start, Dictionary<int, (int State, DependencyEdge Edge)> predecessors)
    {
        var path = new List<DependencyEdge>();
        int state = start;
        do
        {
            (state, DependencyEdge edge) = predecessors[state];
            path.Add(edge);
        }
        while (state != start);
        path.Reverse();
        return [.. path];
    }
}
