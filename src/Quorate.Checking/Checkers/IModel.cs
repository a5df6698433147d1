namespace Quorate.Checking.Checkers;

/// <summary>The isolation level to check. The levels are listed from the strongest to the weakest.</summary>
public enum ConsistencyLevel
{
    /// <summary>Transactions appear to run one at a time, in an order that respects real time.</summary>
    StrictSerializable,

    /// <summary>Transactions appear to run one at a time, in any order. Stale reads are allowed.</summary>
    Serializable,

    /// <summary>
    /// Each transaction reads one snapshot. Of two concurrent transactions that write the same object, at most one
    /// commits.
    /// </summary>
    SnapshotIsolation,
}

/// <summary>The options of a check.</summary>
public sealed record CheckOptions
{
    /// <summary>The maximum number of threads. Default: 1, which the simulator requires.</summary>
    public int Threads { get; init; } = 1;

    /// <summary>The maximum width of a diagram, in columns. Default: 110.</summary>
    public int Width { get; init; } = 110;

    /// <summary>
    /// The maximum number of states that the linearizability search may visit for one key. If the search reaches this
    /// limit, the verdict is undecided. Default: 2 million states, which take about 20 seconds.
    /// </summary>
    public int MaxStates { get; init; } = 2_000_000;

    /// <summary>The isolation level for transactions. Default: strict serializability.</summary>
    public ConsistencyLevel Level { get; init; } = ConsistencyLevel.StrictSerializable;
}

/// <summary>A consistency model: a guarantee about what clients observe. Immutable.</summary>
public interface IModel
{
    /// <summary>The model's name on the command line and in a history's header.</summary>
    string Name { get; }

    /// <summary>The guarantee, in one sentence.</summary>
    string Description { get; }

    /// <summary>Checks a history against the guarantee, without modifying the history.</summary>
    /// <exception cref="HistoryException">An event is not valid for this model.</exception>
    Verdict Check(History history, CheckOptions options);
}
