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
    Continued = 16,
}

/// <summary>An edge of the graph.</summary>
/// <param name="From">The earlier node.</param>
/// <param name="To">The later node.</param>
/// <param name="Kind">The type of dependency.</param>
/// <param name="Append">The append that causes the dependency, or null for a real-time edge.</param>
internal readonly record struct DependencyEdge(int From, int To, Dependency Kind, ListAppend? Append);

/// <summary>
/// The dependency graph of the committed transactions. Auxiliary nodes, numbered after the transactions, keep the
/// number of edges linear. A chain of them, one per completion time, represents real-time order. Each list may have one
/// more. It stands for the anti-dependencies from all transactions that read the list's longest observed version to all
/// appends that no read observed.
/// </summary>
internal sealed class DependencyGraph
{
    private readonly List<DependencyEdge> _edges = [];

    // The adjacency lists: the edges are sorted by source node, and this is the index of each node's first edge.
    private int[] _first = [];
    private DependencyEdge[] _sorted = [];

    private DependencyGraph(IReadOnlyList<Transaction> transactions)
    {
        Transactions = transactions;
        Nodes = transactions.Count;
    }

    public IReadOnlyList<Transaction> Transactions { get; }

    public int Nodes { get; private set; }

    /// <summary>True for a transaction, false for an auxiliary node.</summary>
    public bool IsTransaction(int node) => node < Transactions.Count;

    /// <summary>Returns the outgoing edges of a node.</summary>
    public ReadOnlySpan<DependencyEdge> From(int node) => _sorted.AsSpan(_first[node].._first[node + 1]);

    public static DependencyGraph Build(IReadOnlyList<Transaction> committed, IEnumerable<AppendList> lists, bool withRealTime)
    {
        var graph = new DependencyGraph(committed);
        foreach (AppendList list in lists) { graph.Add(list); }
        if (withRealTime) { graph.AddRealTime(); }
        graph.Sort();
        return graph;
    }

    private void Add(AppendList list)
    {
        for (int i = 1; i < list.Order.Length; i++) { Add(list.Order[i - 1].Txn, list.Order[i].Txn, Dependency.Write, list.Order[i]); }
        if (list.Order.Length > 0)
        {
            foreach (ListAppend unseen in list.Unseen)
            {
                Add(list.Order[^1].Txn, unseen.Txn, Dependency.Write, unseen);
            }
        }

        int auxiliary = -1;
        HashSet<Transaction> unseenWriters = [.. list.Unseen.Select(a => a.Txn)];
        bool isLostUpdate =
            list.Reads.Count(r => r.Seen.Length == list.Order.Length && unseenWriters.Contains(r.Txn)) > 1;
        foreach (ListRead read in list.Reads)
        {
            int seen = read.Seen.Length;
            if (seen > list.Order.Length) { continue; } // The list's version order is unknown.
            if (seen > 0) { Add(list.Order[seen - 1].Txn, read.Txn, Dependency.Read, list.Order[seen - 1]); }
            if (seen < list.Order.Length)
            {
                Add(read.Txn, list.Order[seen].Txn, Dependency.Anti, list.Order[seen]);
            }
            else if (unseenWriters.Contains(read.Txn))
            {
                // The transaction read the whole order and then appended, so its append is the next version. Two such
                // transactions are a lost update, which is already reported, so a few edges suffice. The auxiliary node
                // is not used, because it would create a cycle from the transaction to itself.
                foreach (ListAppend unseen in list.Unseen.Where(a => a.Txn != read.Txn).Take(isLostUpdate ? MaxDirectEdges : int.MaxValue))
                {
                    Add(read.Txn, unseen.Txn, isLostUpdate ? Dependency.Anti : Dependency.Write, unseen);
                }
            }
            else if (unseenWriters.Count > 0)
            {
                if (auxiliary < 0)
                {
                    auxiliary = Nodes++;
                    foreach (ListAppend unseen in list.Unseen) { _edges.Add(new(auxiliary, unseen.Txn.Node, Dependency.Continued, unseen)); }
                }

                _edges.Add(new(read.Txn.Node, auxiliary, Dependency.Anti, list.Unseen[0]));
            }
        }
    }

    // The maximum number of anti-dependencies from one read in a lost update, which keeps the number of edges linear.
    private const int MaxDirectEdges = 64;

    private void Add(Transaction from, Transaction to, Dependency kind, ListAppend append)
    {
        if (from != to) { _edges.Add(new(from.Node, to.Node, kind, append)); }
    }

    // Each transaction points to its completion time in a chain, and the chain points to the transactions that begin
    // later.
    private void AddRealTime()
    {
        Transaction[] ends = [.. Transactions.Where(t => !t.Source.IsUnknown).OrderBy(t => t.Source.Returned)];
        int chain = Nodes;
        Nodes += ends.Length;
        for (int i = 0; i < ends.Length; i++)
        {
            _edges.Add(new(ends[i].Node, chain + i, Dependency.RealTime, null));
            if (i > 0) { _edges.Add(new(chain + i - 1, chain + i, Dependency.RealTime, null)); }
        }

        int ended = 0;
        foreach (Transaction begins in Transactions.OrderBy(t => t.Source.Invoked))
        {
            while (ended < ends.Length && ends[ended].Source.Returned < begins.Source.Invoked) { ended++; }
            if (ended > 0) { _edges.Add(new(chain + ended - 1, begins.Node, Dependency.RealTime, null)); }
        }
    }

    private void Sort()
    {
        _first = new int[Nodes + 1];
        foreach (DependencyEdge edge in _edges) { _first[edge.From + 1]++; }
        for (int i = 0; i < Nodes; i++) { _first[i + 1] += _first[i]; }
        int[] next = [.. _first];
        _sorted = new DependencyEdge[_edges.Count];
        foreach (DependencyEdge edge in _edges) { _sorted[next[edge.From]++] = edge; }
        _edges.Clear();
    }
}
