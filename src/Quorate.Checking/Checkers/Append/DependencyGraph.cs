namespace Quorate.Checking.Checkers;

/// <summary>The reason why a transaction A must precede a transaction B (Adya, 1999).</summary>
[Flags]
internal enum Dependency
{
    None = 0,

    /// <summary>ww: B appended to the same list after A.</summary>
    Write = 1,

    /// <summary>wr: B read what A appended.</summary>
    Read = 2,

    /// <summary>rw, an anti-dependency: B appended a value that A's read did not see.</summary>
    Anti = 4,

    /// <summary>A completed before B began.</summary>
    RealTime = 8,

    /// <summary>The second half of an anti-dependency that passes through an auxiliary node.</summary>
    AntiContinuation = 16,
}

/// <summary>An edge of the graph.</summary>
/// <param name="From">The earlier node.</param>
/// <param name="To">The later node.</param>
/// <param name="Kind">The type of dependency.</param>
/// <param name="Append">The append that causes the dependency, or null for a real-time edge.</param>
internal readonly record struct DependencyEdge(int From, int To, Dependency Kind, ListAppend? Append);

/// <summary>
/// The dependency graph of the committed transactions. Auxiliary nodes, numbered after the transactions, keep the
/// number of edges linear. A chain of auxiliary nodes, one per completion time, represents real-time order. Each list
/// may also have one auxiliary node. That node represents the anti-dependencies from all transactions that read the
/// list's longest observed version to all appends that no read observed.
/// </summary>
internal sealed class DependencyGraph
{
    private readonly List<DependencyEdge> _edges = [];

    // The adjacency lists: the edges are sorted by source node, and this array holds the index of each node's first
    // edge.
    private int[] _firstEdgeIndex = [];
    private DependencyEdge[] _edgesBySource = [];

    private DependencyGraph(IReadOnlyList<Transaction> transactions)
    {
        Transactions = transactions;
        NodeCount = transactions.Count;
    }

    public IReadOnlyList<Transaction> Transactions { get; }

    public int NodeCount { get; private set; }

    /// <summary>True for a transaction, false for an auxiliary node.</summary>
    public bool IsTransaction(int node) => node < Transactions.Count;

    /// <summary>Returns the outgoing edges of a node.</summary>
    public ReadOnlySpan<DependencyEdge> From(int node) =>
        _edgesBySource.AsSpan(_firstEdgeIndex[node].._firstEdgeIndex[node + 1]);

    public static DependencyGraph Build(IReadOnlyList<Transaction> committed, IEnumerable<AppendList> lists, bool withRealTime)
    {
        var graph = new DependencyGraph(committed);
        foreach (AppendList list in lists) { graph.Add(list); }
        if (withRealTime) { graph.AddRealTimeEdges(); }
        graph.BuildAdjacencyIndex();
        return graph;
    }

    private void Add(AppendList list)
    {
        for (int i = 1; i < list.VersionOrder.Length; i++) { Add(list.VersionOrder[i - 1].Txn, list.VersionOrder[i].Txn, Dependency.Write, list.VersionOrder[i]); }
        if (list.VersionOrder.Length > 0)
        {
            foreach (ListAppend unseen in list.UnobservedAppends)
            {
                Add(list.VersionOrder[^1].Txn, unseen.Txn, Dependency.Write, unseen);
            }
        }

        int auxiliary = -1;
        HashSet<Transaction> unseenWriters = [.. list.UnobservedAppends.Select(a => a.Txn)];
        bool isLostUpdate =
            list.Reads.Count(
                r => r.ObservedValues.Length == list.VersionOrder.Length && unseenWriters.Contains(r.Txn)) > 1;
        foreach (ListRead read in list.Reads)
        {
            int readLength = read.ObservedValues.Length;
            if (readLength > list.VersionOrder.Length) { continue; } // The list's version order is unknown.
            if (readLength > 0)
            {
                Add(list.VersionOrder[readLength - 1].Txn, read.Txn, Dependency.Read,
                    list.VersionOrder[readLength - 1]);
            }
            if (readLength < list.VersionOrder.Length)
            {
                Add(read.Txn, list.VersionOrder[readLength].Txn, Dependency.Anti, list.VersionOrder[readLength]);
            }
            else if (unseenWriters.Contains(read.Txn))
            {
                // The transaction read the longest observed version of the list and then appended, so its append is the
                // next version. Two such transactions form a lost update. VersionOrders has already reported that
                // anomaly, so a limited number of edges suffices. The auxiliary node is not used, because it would
                // create a cycle from the transaction to itself.
                foreach (ListAppend unseen in list.UnobservedAppends.Where(a => a.Txn != read.Txn).Take(isLostUpdate ? MaxLostUpdateEdges : int.MaxValue))
                {
                    Add(read.Txn, unseen.Txn, isLostUpdate ? Dependency.Anti : Dependency.Write, unseen);
                }
            }
            else if (unseenWriters.Count > 0)
            {
                if (auxiliary < 0)
                {
                    auxiliary = NodeCount++;
                    foreach (ListAppend unseen in list.UnobservedAppends) { _edges.Add(new(auxiliary, unseen.Txn.Node, Dependency.AntiContinuation, unseen)); }
                }

                _edges.Add(new(read.Txn.Node, auxiliary, Dependency.Anti, list.UnobservedAppends[0]));
            }
        }
    }

    // The maximum number of anti-dependencies from one read in a lost update. The limit keeps the number of edges
    // linear.
    private const int MaxLostUpdateEdges = 64;

    private void Add(Transaction from, Transaction to, Dependency kind, ListAppend append)
    {
        if (from != to) { _edges.Add(new(from.Node, to.Node, kind, append)); }
    }

    // Builds a chain of auxiliary nodes, one per completion, in time order. Each completed transaction has an edge to
    // its node in the chain. Each transaction has an edge from the node of the last completion before its request.
    private void AddRealTimeEdges()
    {
        Transaction[] byCompletion = [.. Transactions.Where(t => !t.Source.IsUnknown).OrderBy(t => t.Source.Returned)];
        int chainStart = NodeCount;
        NodeCount += byCompletion.Length;
        for (int i = 0; i < byCompletion.Length; i++)
        {
            _edges.Add(new(byCompletion[i].Node, chainStart + i, Dependency.RealTime, null));
            if (i > 0) { _edges.Add(new(chainStart + i - 1, chainStart + i, Dependency.RealTime, null)); }
        }

        int completedCount = 0;
        foreach (Transaction transaction in Transactions.OrderBy(t => t.Source.Invoked))
        {
            while (completedCount < byCompletion.Length
                && byCompletion[completedCount].Source.Returned < transaction.Source.Invoked)
            {
                completedCount++;
            }

            if (completedCount > 0)
            {
                _edges.Add(new(chainStart + completedCount - 1, transaction.Node, Dependency.RealTime, null));
            }
        }
    }

    private void BuildAdjacencyIndex()
    {
        _firstEdgeIndex = new int[NodeCount + 1];
        foreach (DependencyEdge edge in _edges) { _firstEdgeIndex[edge.From + 1]++; }
        for (int i = 0; i < NodeCount; i++) { _firstEdgeIndex[i + 1] += _firstEdgeIndex[i]; }
        int[] next = [.. _firstEdgeIndex];
        _edgesBySource = new DependencyEdge[_edges.Count];
        foreach (DependencyEdge edge in _edges) { _edgesBySource[next[edge.From]++] = edge; }
        _edges.Clear();
    }
}
